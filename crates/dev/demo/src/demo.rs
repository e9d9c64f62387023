//! `muniment demo`: eight scenes on a ledger of three bureaus. Each fails unless what it shows is true.
//!
//! The members are separate processes, and every claim about the ledger comes from its public API. The
//! directory is kept, so that a later run can continue with further scenes.

mod accesses;
mod compare;
mod damage;
mod decisions;
mod failover;
mod figures;
mod files;
mod follow_up;
mod import;
mod licence;
mod members;
mod membership;
mod narrator;
mod next_steps;
mod offline;
mod scenario;
mod scenes;
mod sent;
mod stage;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context as _, anyhow, bail};
use clap::Args;
use muniment_core::verify::Verification;
use muniment_core::{LedgerId, Suite, UnixMillis};
use muniment_io::{UsageError, now, utc};
use muniment_log_parser::built_in;
use muniment_log_parser::{Import, Rows};

use narrator::{Narrator, Output};
use scenario::{MEMBERS, Scenario, Source, importer};
use scenes::Scenes;
use stage::Stage;

use crate::Processes;
use crate::SuiteName;

/// Verifies a receipt file against a trust file, as `muniment verify` does.
pub type VerifyFiles = fn(&Path, &Path) -> anyhow::Result<Verification>;

/// Arguments of `muniment demo`.
#[derive(Debug, Args)]
pub struct DemoArguments {
    /// File to import, plain or gzip. May be repeated; each file becomes a stream of one bureau. Default:
    /// synthetic traffic.
    #[arg(long, value_name = "FILE")]
    input: Vec<PathBuf>,
    /// How rows become records: a mapping file, or the name of a built-in mapping. Default: xroad-opmon.
    #[arg(long, value_name = "MAPPING", requires = "input")]
    mapping: Option<PathBuf>,
    /// Hash suite of the ledger.
    #[arg(long, value_enum, default_value_t = SuiteName::Blake3)]
    suite: SuiteName,
    /// Directory for the members' files, which is kept afterwards. Scene 1 requires it to be new or empty.
    /// Default: a new directory in the system's temporary directory.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Scenes to run, such as 1-4. A later run with the same --dir can continue with 5-8. In scene 8 a
    /// bureau joins and another leaves.
    #[arg(long, value_name = "SCENES", default_value = "1-7")]
    scenes: Scenes,
    /// Path of the node program. Default: munimentd in the same directory as this program.
    #[arg(long, value_name = "FILE")]
    munimentd: Option<PathBuf>,
    /// Print every step with its time, leaf numbers and files, instead of the short story.
    #[arg(long)]
    verbose: bool,
    /// Print one JSON document at the end, and send the lines of --verbose to stderr.
    #[arg(long)]
    json: bool,
    /// Where to write the receipt. Default: receipt.txt in the demo directory.
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// Where to write the trust file. Default: trust.json in the demo directory.
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,
    /// Stop the import at the first bad row. By default, bad rows are reported and skipped.
    #[arg(long)]
    strict: bool,
    /// Random seed for the synthetic traffic.
    #[arg(long, value_name = "NUMBER", default_value_t = 1, conflicts_with = "input")]
    seed: u64,
}

impl DemoArguments {
    fn output(&self) -> Output {
        match (self.json, self.verbose) {
            (true, _) => Output::Json,
            (false, true) => Output::Verbose,
            (false, false) => Output::Story,
        }
    }
}

/// Plays the requested scenes, then prints where the files are and what to try next.
///
/// # Errors
/// If a scene or one of its checks fails.
pub fn run(arguments: &DemoArguments, verify_files: VerifyFiles) -> anyhow::Result<()> {
    check_arguments(arguments)?;
    let log = tracing_subscriber::fmt().with_max_level(tracing::Level::ERROR).with_writer(std::io::stderr);
    log.try_init().map_err(|error| anyhow!("start logging: {error}"))?;

    let dir = match &arguments.dir {
        Some(dir) => absolute(dir).with_context(|| format!("find {}", dir.display()))?,
        None => std::env::temp_dir().join(format!("muniment-demo-{:x}", now().0)),
    };
    let runtime = tokio::runtime::Runtime::new().context("start threads")?;
    let program = arguments.munimentd.as_deref();
    let narrator = Narrator::new(arguments.output());
    let (scenario, processes) = if arguments.scenes.includes_first() {
        let scenario = scenario(arguments, &dir)?;
        let processes = bootstrap(program, &dir, arguments.suite.into(), &scenario)?;
        (scenario, processes)
    } else {
        (Scenario::read(&dir)?, Processes::open(program, &dir)?)
    };
    if processes.len() != MEMBERS {
        bail!("{} holds a ledger of {} members, not {MEMBERS}", dir.display(), processes.len());
    }

    let strict = arguments.strict;
    let mut stage =
        Stage { dir: dir.clone(), processes, scenario, narrator, strict, verify_files, figures: None };
    let played = runtime.block_on(scenes::play(&mut stage, &arguments.scenes));
    stage.narrator.finish(&dir)?;
    played?;

    match arguments.output() {
        Output::Story => next_steps::print_console_command(&stage),
        Output::Verbose | Output::Json => next_steps::print_files_and_commands(&stage),
    }
}

/// Bootstraps a ledger in `dir`, which must be new or empty.
fn bootstrap(
    program: Option<&Path>,
    dir: &Path,
    suite: Suite,
    scenario: &Scenario,
) -> anyhow::Result<Processes> {
    scenario::make_dir(dir)?;
    let processes = Processes::bootstrap(program, dir, suite)?;

    if scenario.trust != processes.trust_file() {
        let copied = std::fs::copy(processes.trust_file(), &scenario.trust);
        copied.with_context(|| format!("write {}", scenario.trust.display()))?;
    }

    scenario.write(dir)?;
    Ok(processes)
}

/// Rejects options that would be silently ignored, and two inputs that would share a stream.
fn check_arguments(arguments: &DemoArguments) -> Result<(), UsageError> {
    let DemoArguments { input, receipt, trust, scenes, dir, .. } = arguments;
    if !scenes.includes_first() {
        if dir.is_none() {
            return Err(UsageError(
                "these scenes continue an earlier run: pass its --dir, or include scene 1".to_owned(),
            ));
        }
        if !input.is_empty() || receipt.is_some() || trust.is_some() {
            let what = "--input, --receipt and --trust apply only to a run that includes scene 1: omit them";
            return Err(UsageError(what.to_owned()));
        }
    }

    let mut names = BTreeSet::new();
    match input.iter().find(|path| !names.insert(path.file_name())) {
        None => Ok(()),
        Some(path) => {
            let what = "another input has the same file name, which identifies its stream: rename one";
            Err(UsageError(format!("{}: {what}", path.display())))
        }
    }
}

/// Builds the scenario. Opens each input, so that an unusable one fails before any file is created.
fn scenario(arguments: &DemoArguments, dir: &Path) -> anyhow::Result<Scenario> {
    let full = |path: &PathBuf| absolute(path).with_context(|| format!("find {}", path.display()));
    let or_in_dir =
        |path: &Option<PathBuf>, name: &str| path.as_ref().map_or_else(|| Ok(dir.join(name)), full);

    let source = if arguments.input.is_empty() {
        Source::Generated { seed: arguments.seed, until_ms: now().0 }
    } else {
        let inputs = arguments.input.iter().map(full).collect::<anyhow::Result<Vec<_>>>()?;
        let name_or_full =
            |given: &PathBuf| if built_in::is_name(given) { Ok(given.clone()) } else { full(given) };
        let file = arguments.mapping.as_ref().map(name_or_full).transpose()?;
        let mapping = scenario::mapping(file.as_deref())?;

        for (position, input) in inputs.iter().enumerate() {
            let citations = sent::any_citations(&mapping);
            let (ledger_id, submitter) = (LedgerId([0; 32]), importer(position));
            let import = Import::new(ledger_id, submitter, citations, now);
            drop(Rows::open(input, &mapping, import)?);
        }
        Source::Files { inputs, mapping: file }
    };

    Ok(Scenario {
        source,
        receipt: or_in_dir(&arguments.receipt, "receipt.txt")?,
        trust: or_in_dir(&arguments.trust, "trust.json")?,
        licence: None,
        imported: false,
    })
}

fn format_time(ms: u64) -> String {
    utc(UnixMillis(ms))
}
