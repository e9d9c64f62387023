//! `munimentd doctor`: checks a bureau's directory and its running member. It changes nothing.

mod directory;
mod member;
mod repositories;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use serde::Serialize;
use serde_json::Value;

use crate::cli::ConfigArguments;
use crate::config::Layers;
use crate::files::Files;
use crate::output::{Outcome, Output};
use crate::{describe, founding, setup};
use member::Pages;

const DAY: i64 = 86_400;

/// Arguments of `munimentd doctor`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The directory that `munimentd setup` created. Without it, the member's configuration is checked.
    dir: Option<PathBuf>,
    #[command(flatten)]
    given: ConfigArguments,
    /// The member's internal port, if it is not the configured one.
    #[arg(long, value_name = "IP:PORT")]
    member: Option<SocketAddr>,
    /// Also write the results, the settings and the member's metrics to this file, for support. It has no key
    /// and no record.
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Serialize)]
struct Check {
    subject: &'static str,
    finding: String,
    /// `None` unless the finding is a problem.
    remedy: Option<String>,
}

#[derive(Default)]
struct Checks(Vec<Check>);

impl Checks {
    fn add(&mut self, subject: &'static str, is_problem: bool, finding: String, remedy: &str) {
        self.0.push(Check { subject, finding, remedy: is_problem.then(|| remedy.to_owned()) });
    }

    fn expiry(&mut self, what: &str, (end, now): (i64, i64), is_due: bool, remedy: &str) {
        let finding = match (end - now) / DAY {
            _ if end <= now => format!("{what} has expired"),
            days => format!("{what} expires in {days} days"),
        };
        self.add("expiry", is_due, finding, remedy);
    }

    fn text(&self) -> String {
        let line = |Check { subject, finding, remedy }: &Check| match remedy {
            Some(remedy) => format!("PROBLEM  {subject}: {finding}\n         {remedy}\n"),
            None => format!("ok       {subject}: {finding}\n"),
        };
        format!("{}problems: {}", self.0.iter().map(line).collect::<String>(), self.problems())
    }

    fn problems(&self) -> usize {
        self.0.iter().filter(|check| check.remedy.is_some()).count()
    }
}

#[derive(Serialize)]
struct DoctorOutput<'a> {
    problems: usize,
    checks: &'a [Check],
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<ExitCode> {
    let mut checks = Checks::default();
    let now = setup::issue::now();

    let own = match &arguments.dir {
        Some(dir) => {
            directory::check(dir, now, &mut checks)?;
            setup::settings(&dir.join(setup::CONFIG))?.filter(|_| arguments.given.config.is_none())
        }
        None => None,
    };
    let layers = own.map_or_else(|| arguments.given.layers(), Ok)?;

    if arguments.dir.is_none() || arguments.given.config.is_some() {
        check_configuration(&arguments.given, &mut checks);
    }

    let mut address = arguments.member.map_or_else(|| layers.parse("internal.listen"), Ok)?;
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    let pages = member::check(address, identity(&layers).as_deref(), now, &mut checks);

    let outcome =
        Outcome::new(checks.text(), DoctorOutput { problems: checks.problems(), checks: &checks.0 });
    if let Some(file) = &arguments.bundle {
        setup::write(
            &std::path::absolute(file)?,
            format!("{:#}\n", bundle(outcome.json.clone(), &layers, pages, now)),
        )?;
    }

    arguments.output.print(outcome)?;
    Ok(if checks.problems() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The labels of the configured member's metric `muniment_member`.
fn identity(layers: &Layers) -> Option<String> {
    let roster = founding::read(Path::new(layers.require("founding").ok()?)).ok()?;
    let node: u64 = layers.parse("node").ok()?;

    Some(format!("ledger_id=\"{}\",node_id=\"{node}\"", roster.founding().ledger_id()))
}

fn check_configuration(given: &ConfigArguments, checks: &mut Checks) {
    match given.config().and_then(|config| Ok(Files::read(&config)?.remarks(&config))) {
        Ok(remarks) => {
            let finding = ["its keys and certificates can be used".to_owned()].into_iter().chain(remarks);
            checks.add("configuration", false, finding.collect::<Vec<_>>().join("; "), "");
        }
        Err(error) => {
            let remedy = "correct it before the next restart; or name the bureau's directory, or --config";
            checks.add("configuration", true, describe(&error), remedy);
        }
    }
}

/// Settings name the files of keys, and never hold one.
fn bundle(mut results: Value, layers: &Layers, pages: Option<Pages>, now: i64) -> Value {
    results["version"] = env!("MUNIMENT_BUILD_VERSION").into();
    results["created_at"] = now.into();
    for (key, value) in layers.values() {
        results["settings"][key.name] = Value::from(value.map(|(value, _)| value.as_str()));
    }
    if let Some(Pages { readiness, metrics }) = pages {
        results["readiness"] = readiness.lines().collect();
        results["metrics"] = metrics.lines().filter(|line| !line.starts_with('#')).collect();
    }
    results
}
