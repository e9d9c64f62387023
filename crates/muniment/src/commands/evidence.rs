//! `muniment evidence export`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_evidence::{Authorities, Options, Tokens, Wanted, export};
use muniment_io::{UsageError, console};
use muniment_reader::Bureaus;

use super::query::Conditions;
use super::{query, stale};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::progress_bar::Bar;
use crate::verify::package;

#[derive(Debug, Subcommand)]
pub(crate) enum EvidenceCommand {
    /// Write up to 10,000 records to a package, with all that is needed to verify them offline.
    ///
    /// Select the records as for `muniment query`, or with --leaf. The package also gets their corrections,
    /// the grants that they cite, the changes of those grants, the decisions about their licences and
    /// applications, their replies and cases, and the bureaus' official names. Each receipt is made under the
    /// first time-stamped checkpoint that covers it. `muniment verify PACKAGE` checks it.
    ///
    /// With --stale, one node's copy is exported, such as the archive of a lost ledger. Nothing then proves
    /// that the selection is complete.
    Export(Box<ExportArguments>),
}

#[derive(Debug, Args)]
pub(crate) struct ExportArguments {
    /// The zip file to create, if the name ends with `.zip`; otherwise the directory.
    #[arg(value_name = "PACKAGE")]
    target: PathBuf,
    #[command(flatten)]
    conditions: Conditions,
    /// Export this record instead of asking a question. May be repeated. Nothing then proves that the
    /// selection is complete.
    #[arg(long = "leaf", value_name = "LEAF", conflicts_with = "Conditions")]
    leaves: Vec<u64>,
    /// Use this bureau's time stamps, by name or number. Default: your own bureau's.
    #[arg(long, value_name = "BUREAU")]
    stamps_by: Option<String>,
    /// Use only the time stamps that verify under these CA certificates, in PEM format.
    #[arg(long, value_name = "FILE")]
    tsa_ca: Option<PathBuf>,
    /// Use only the time stamps that were recorded with `muniment anchor --opaque`, without verifying them.
    #[arg(long, conflicts_with = "tsa_ca")]
    opaque: bool,
    /// Omit the handovers from the records' receipts. One that is taken out of the package then needs a current
    /// trust file. This is the default if the context has short receipts, or the ledger has had over 16 members.
    #[arg(long)]
    short_receipts: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) async fn run(client: &Client, command: EvidenceCommand) -> anyhow::Result<Exit> {
    let EvidenceCommand::Export(arguments) = command;
    let authorities = arguments.tsa_ca.as_deref().map(Authorities::read).transpose()?;
    let tokens = authorities
        .as_ref()
        .map_or(if arguments.opaque { Tokens::Opaque } else { Tokens::Any }, Tokens::Under);

    let stamps_by = match &arguments.stamps_by {
        Some(name) => Bureaus::read(client, stale::freshness()).await?.find(name)?,
        None => client
            .bureau()
            .ok_or_else(|| UsageError("the context has no bureau: add --stamps-by".to_owned()))?,
    };

    let leaves: Vec<LeafIndex> = arguments.leaves.iter().copied().map(LeafIndex).collect();
    let corrected;
    let (wanted, mut warnings) = if leaves.is_empty() {
        let (answer, matches, warnings) = Box::pin(query::start(client, &arguments.conditions)).await?;
        corrected = matches;
        (Wanted::Answer(Box::new(answer), &corrected), warnings)
    } else {
        (Wanted::Leaves(&leaves), Vec::new())
    };

    let bar = Bar::new();
    let target = &arguments.target;
    let freshness = stale::freshness();
    let short_receipts = arguments.short_receipts || client.has_short_receipts();
    let options = Options {
        target,
        freshness,
        stamps_by,
        tokens,
        short_receipts,
        progress: &|progress| bar.show(progress),
    };
    let exported = Box::pin(export(client, wanted, &options)).await;
    drop(bar);
    let (package, skipped) = exported?;

    package::print(&package, arguments.output)?;

    warnings.extend(skipped);
    warnings.extend((package.stamp_counts().not_stamped > 0).then(|| {
        format!(
            "bureau {stamps_by} has no usable time stamp for some records: use the bureau that stamps \
             with --stamps-by, or export again after its next one"
        )
    }));
    warnings.iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}
