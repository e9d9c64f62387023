//! `muniment certificate writes`.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use clap::Args;
use futures::TryStreamExt as _;
use muniment_admin::Certificate;
use muniment_admin::write_log::Logged;
use muniment_client::{Client, ListOptions};
use muniment_core::{BureauNumber, Hash, Kind, LeafIndex};
use muniment_io::{UsageError, console, utc};
use muniment_proto::v1::RecordFilter;
use serde::Serialize;
use serde_json::to_value;

use super::Named;
use crate::commands::follow_up::own_bureau;
use crate::commands::view::kind_name;
use crate::exit::Exit;
use crate::options::OutputFormat;

#[derive(Debug, Args)]
pub(crate) struct WritesArguments {
    #[command(flatten)]
    named: Named,
    /// Your member's logs, as text or JSON; - is stdin. If the certificate has a bound key, add those of the
    /// other members.
    #[arg(value_name = "LOG", required = true)]
    logs: Vec<PathBuf>,
    /// Output format. JSON has one object on each line.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct WriteJson {
    leaf: u64,
    accepted_at: String,
    writer: &'static str,
    kind: &'static str,
}

fn read(logs: &[PathBuf], wanted: (BureauNumber, Hash)) -> anyhow::Result<Logged> {
    let mut logged = Logged::default();
    for log in logs {
        let read = if log == Path::new("-") {
            logged.read(io::stdin().lock(), wanted)
        } else {
            File::open(log).and_then(|file| logged.read(BufReader::new(file), wanted))
        };
        if !read.map_err(|error| UsageError(format!("read {}: {error}", log.display())))? {
            console::note(format_args!(
                "{} names no writer of your bureau; is it compressed, or another log?",
                log.display()
            ))?;
        }
    }
    Ok(logged)
}

pub(super) async fn run(
    client: &Client,
    own: &Certificate,
    arguments: &WritesArguments,
) -> anyhow::Result<Exit> {
    let (key, _) = arguments.named.read(own)?;
    let bureau = own_bureau(client)?;

    let logged = read(&arguments.logs, (bureau, key))?;
    let from = logged.with_any.first().ok_or_else(|| {
        UsageError(format!(
            "no line of these logs names a writer of bureau {bureau}: give the uncompressed log of your member, at \
             the level info"
        ))
    })?;

    let filter = Some(RecordFilter { submitter: Some(bureau.0), ..RecordFilter::default() });
    let options = ListOptions {
        from: LeafIndex(from),
        filter,
        page_size: Some(1_000),
        with_expired: true,
        ..ListOptions::default()
    };
    let mut records = Box::pin(client.list(options));

    let mut written = 0_u64;
    let mut unknown = 0_u64;
    while let Some(found) = records.try_next().await? {
        let leaf = found.leaf.0;
        let kind = kind_name(found.stub.kind);
        let accepted_at = utc(found.stub.accepted_at);

        // The member writes these itself.
        let is_of_member = found.stub.kind == Kind::MemberCapabilities.number();
        let (writer, count) = match logged.with_key.contains(leaf) {
            true => ("certificate", &mut written),
            false if is_of_member || logged.with_any.contains(leaf) => continue,
            false => ("unknown", &mut unknown),
        };
        *count += 1;

        match arguments.output {
            OutputFormat::Table => {
                console::result(format_args!("{leaf:<10}  {accepted_at}  {writer:<11}  {kind}"))?
            }
            OutputFormat::Json => console::result(to_value(WriteJson { leaf, accepted_at, writer, kind })?)?,
        }
    }

    console::note(format_args!(
        "of your bureau's records from leaf {from} on, where the logs begin: {written} with this certificate, and \
         {unknown} whose writer the logs do not name. Earlier certificates of its name have other keys"
    ))?;
    Ok(Exit::Ok)
}
