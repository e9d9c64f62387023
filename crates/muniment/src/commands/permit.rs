//! What `access permit`, `licence permit` and `record not-served` share.

use clap::Args;
use muniment_client::{Client, Denial, LicenceStatus, Permit, PermitError};
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex};
use muniment_io::console;
use muniment_proto::submission::Level;
use serde::Serialize;

use super::sharing::Lines;
use super::view;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;

#[derive(Debug, Args)]
pub(crate) struct NotServedArguments {
    /// The permit's leaf.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Why nothing was served.
    #[arg(long, value_name = "TEXT", default_value = "")]
    reason: String,
}

#[derive(Default, Serialize)]
struct PermitJson {
    permitted: bool,
    /// The permit's, or that of the refused attempt.
    leaf: Option<u64>,
    authorisation: Option<u64>,
    flags: Vec<String>,
    licence_status: Option<&'static str>,
}

/// Asks for a permit, and prints it or its denial. Only a permit gives the exit code 0.
pub(super) async fn request(client: &Client, planned: Record, output: OutputFormat) -> anyhow::Result<Exit> {
    let requested = tokio::select! {
        requested = Box::pin(client.permit(planned, Level::Cosigned)) => Some(requested),
        _ = tokio::signal::ctrl_c() => None,
    };

    match requested {
        Some(Ok(permit)) => print_permit(&permit, output).map(|()| Exit::Ok),
        Some(Err(PermitError::Denied(denial))) => print_denial(&denial, output).map(|()| Exit::Conflict),
        Some(Err(PermitError::Failed(error))) => {
            console::note("there is no permit: serve nothing")?;
            Err(error.into())
        }
        None => {
            console::note("interrupted, so there is no permit: serve nothing")?;
            Ok(Exit::Interrupted)
        }
    }
}

fn print_permit(permit: &Permit, output: OutputFormat) -> anyhow::Result<()> {
    let grant = cited(&permit.record).map(|leaf| leaf.0);

    let mut lines: Lines = vec![("permitted", "yes".to_owned()), ("leaf", permit.leaf.to_string())];
    lines.extend(grant.map(|grant| ("authorisation", grant.to_string())));

    let json = PermitJson {
        permitted: true,
        leaf: Some(permit.leaf.0),
        authorisation: grant,
        ..PermitJson::default()
    };
    print_one(output, &lines, &json)
}

fn print_denial(denial: &Denial, output: OutputFormat) -> anyhow::Result<()> {
    let attempt = denial.attempt.as_ref().and_then(|attempt| attempt.place).map(|place| place.leaf.0);
    let explained = |(flag, reason): &(Flag, &str)| ("flag", format!("{}: {reason}", flag.code()));

    let mut lines: Lines = vec![("permitted", "no".to_owned())];
    lines.extend(denial.licence_status.map(|status| ("status", status.to_string())));
    lines.extend(denial.grant.map(|grant| ("authorisation", grant.to_string())));
    lines.extend(denial.reasons.iter().map(explained));
    lines.push((
        "attempt",
        attempt.map_or_else(|| "not recorded".to_owned(), |leaf| format!("recorded as leaf {leaf}")),
    ));

    let json = PermitJson {
        permitted: false,
        leaf: attempt,
        authorisation: denial.grant.map(|grant| grant.0),
        flags: view::flags(denial.verdict),
        licence_status: denial.licence_status.map(LicenceStatus::name),
    };
    print_one(output, &lines, &json)
}

pub(super) async fn not_served(client: &Client, arguments: &NotServedArguments) -> anyhow::Result<Exit> {
    let leaf = LeafIndex(arguments.leaf);
    Box::pin(client.not_served(leaf, &arguments.reason)).await?;

    console::result(format_args!("leaf {leaf} is corrected as not served"))?;
    Ok(Exit::Ok)
}
