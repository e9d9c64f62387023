//! `muniment demo`: eight scenes on a ledger of three bureaus. Each scene checks what it shows, and fails
//! otherwise.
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
mod import;
mod licence;
mod members;
mod membership;
mod narrator;
mod offline;
mod scenario;
mod scenes;
mod sent;
mod stage;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context as _, anyhow};
use muniment_core::LedgerId;
use muniment_core::UnixMillis;
use muniment_intake::{Import, Rows};

use crate::cli::DemoArguments;
use crate::console;
use crate::exit::{Exit, UsageError};
use narrator::Narrator;
use scenario::{Scenario, Source, importer};
use stage::Stage;

use crate::mappings;
use crate::utc::now;

pub(crate) use scenes::Scenes;

/// Plays the requested scenes, then prints where the files are.
///
/// # Errors
/// If a scene or one of its checks fails.
pub(crate) fn run(arguments: &DemoArguments) -> anyhow::Result<Exit> {
    check_arguments(arguments)?;
    let log = tracing_subscriber::fmt().with_max_level(tracing::Level::ERROR).with_writer(std::io::stderr);
    log.try_init().map_err(|error| anyhow!("start logging: {error}"))?;
    let dir = match &arguments.dir {
        Some(dir) => absolute(dir).with_context(|| format!("find {}", dir.display()))?,
        None => std::env::temp_dir().join(format!("muniment-demo-{:x}", now().0)),
    };
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().context("start threads")?;
    let program = arguments.munimentd.as_deref();
    let narrator = Narrator::new(arguments.json);
    let mut stage = if arguments.scenes.includes_first() {
        let scenario = scenario(arguments, &dir)?;
        Stage::bootstrap(program, dir.clone(), arguments.suite.into(), scenario, narrator)?
    } else {
        let scenario = Scenario::read(&dir)?;
        Stage::open(program, dir.clone(), scenario, narrator)?
    };
    stage.strict = arguments.strict;
    let played = runtime.block_on(scenes::play(&mut stage, &arguments.scenes));
    stage.narrator.finish(&dir)?;
    played?;
    print_next_steps(&stage, &dir)?;
    Ok(Exit::Ok)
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

/// Builds the scenario from the arguments. Opens each input, so that an unusable one fails before any file is
/// created.
fn scenario(arguments: &DemoArguments, dir: &Path) -> anyhow::Result<Scenario> {
    let full = |path: &PathBuf| absolute(path).with_context(|| format!("find {}", path.display()));
    let or_in_dir =
        |path: &Option<PathBuf>, name: &str| path.as_ref().map_or_else(|| Ok(dir.join(name)), full);
    let source = if arguments.input.is_empty() {
        Source::Generated { seed: arguments.seed, until_ms: now().0 }
    } else {
        let inputs = arguments.input.iter().map(full).collect::<anyhow::Result<Vec<_>>>()?;
        let name_or_full =
            |given: &PathBuf| if mappings::is_name(given) { Ok(given.clone()) } else { full(given) };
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

/// Prints where the demo's files are, and commands to try on them.
fn print_next_steps(stage: &Stage, dir: &Path) -> anyhow::Result<()> {
    let Scenario { receipt, trust, .. } = &stage.scenario;
    let (receipt, trust, dir) = (receipt.display(), trust.display(), dir.display());
    console::note(format_args!("receipt: {receipt}, trust file: {trust}"))?;
    for member in 0..stage.processes.len() {
        let data = stage.processes.data_dir(member);
        console::note(format_args!("{}'s evidence: {}", stage.name(member), data.join("ledger").display()))?;
    }
    console::note(format_args!(
        "change a byte in these files, then run: muniment demo --scenes 5 --dir {dir}"
    ))?;
    console::note(format_args!("verify offline:  muniment verify {receipt} --trust {trust}"))?;
    console::note(format_args!("keep it running:  munimentd dev --data {dir}"))?;
    Ok(())
}

fn format_time(ms: u64) -> String {
    crate::utc::utc(UnixMillis(ms))
}
