//! Loads that another program generates, so that each client library is measured as a service uses it.
//!
//! The program gets `callers CONTEXTS_FILE commit|receipt|permit CONTEXT=WORKERS...`, and makes one client with
//! default settings for each context. Its workers submit the record in the file `CONTEXT.record` beside the
//! contexts, each time with another number after its exchange ID. With `permit`, they ask for a permit that waits only
//! for the commit, and the record cites nothing. The program prints `ready`, and works until
//! its input ends. It then prints a line for each call: the context, the end in µs since 1970, and the µs
//! that it took.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, ensure};
use muniment_core::v1::Record;
use prost::Message as _;

use super::load::{Measured, Plan};
use super::mix::{Mix, Parties};
use super::records::Records;
use super::resource_usage as cost;
use crate::{Process, Processes};

/// What the workers call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    Commit,
    Receipt,
    Permit,
}

/// Runs this many workers at each member.
pub(super) async fn run(
    plan: &Plan<'_>,
    call: Call,
    workers: &BTreeMap<usize, usize>,
    processes: &Processes,
    leader: usize,
) -> anyhow::Result<Measured> {
    let (name, arguments): (&OsString, _) = plan.library.split_first().context("no program is named")?;
    let mut command = Command::new(name);
    command.args(arguments).arg("callers").arg(processes.dir().join("contexts.toml"));
    command.arg(match call {
        Call::Commit => "commit",
        Call::Receipt => "receipt",
        Call::Permit => "permit",
    });
    let context = |member: usize| &processes.nodes[member].code;
    for (&member, count) in workers {
        let record = access(processes, member, plan.record_bytes, call).await?;
        let file = processes.dir().join(format!("{}.record", context(member)));
        std::fs::write(&file, record.encode_to_vec()).with_context(|| format!("write {}", file.display()))?;
        command.arg(format!("{}={count}", context(member)));
    }
    let mut program = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
    ensure!(program.read_line()?.as_deref() == Some("ready"), "{} did not start", name.display());

    let pid = program.id().to_string();
    let sample = || anyhow::Ok((SystemTime::now(), (cost::usage(processes)?, cost::cpu(&pid)?)));
    tokio::time::sleep(plan.warm_up).await;
    let (from, before) = sample()?;
    tokio::time::sleep(plan.window).await;
    let (until, after) = sample()?;
    drop(program.stdin.take());

    let mut measured = Measured { before, after, ..Measured::default() };
    while let Some(line) = program.read_line()? {
        let (called, ended, took) = parse(&line).with_context(|| format!("{line:?} describes no call"))?;
        if (from..until).contains(&(SystemTime::UNIX_EPOCH + ended)) {
            let is_at_leader = called == context(leader);
            if is_at_leader { &mut measured.at_leader } else { &mut measured.at_followers }.push(took);
            measured.records += 1;
        }
    }
    program.wait_success().with_context(|| format!("{} failed", name.display()))?;
    Ok(measured)
}

fn parse(line: &str) -> Option<(&str, Duration, Duration)> {
    let mut words = line.split(' ');
    let context = words.next()?;
    let mut time = || words.next()?.parse().ok().map(Duration::from_micros);
    Some((context, time()?, time()?))
}

/// Makes a grant, and returns an access under it, as a service would pass it to its library.
async fn access(processes: &Processes, member: usize, bytes: usize, call: Call) -> anyhow::Result<Record> {
    let client = processes.client(member, &[member])?;
    let run = getrandom::u64()?;
    let records = Records::new(&client, &processes.nodes[member].region, bytes, run)?;

    let parties = Parties { own: format!("bureau:{}", processes.nodes[member].code), grantee: None };
    let mix = Mix::prepare(&client, Arc::new(records), run, parties, 1).await?;
    let Record { region, actor, body, .. } = if call == Call::Permit { mix.planned() } else { mix.access(0) };
    Ok(Record { region, actor, body, ..Record::default() })
}
