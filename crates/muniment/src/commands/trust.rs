//! Keeps the trust file current: `muniment trust update`, and after every other command.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::Subcommand;
use muniment_admin::founders::read_trust;
use muniment_client::Client;
use muniment_client::contexts::resolve;
use muniment_core::trust::TrustFile;
use muniment_io::console;

use crate::cli::Connection;
use crate::contexts::Chosen;
use crate::exit::Exit;
use crate::output_file::OutputFile;

/// The commands of `muniment trust` that call a ledger.
#[derive(Debug, Subcommand)]
pub(crate) enum OnlineTrustCommand {
    /// Add the member lists after the last one in the context's trust file.
    ///
    /// Each new list is verified by its handover, which a quorum of the previous members signed, so the
    /// responding member is not trusted. Receipts that verified before still do. Every other command
    /// also adds the lists that it meets, unless the file is read-only. `muniment member sync` does this too,
    /// and updates the contexts.
    Update {
        /// Write here, and leave the context's trust file as it is.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    command: OnlineTrustCommand,
) -> anyhow::Result<Exit> {
    let OnlineTrustCommand::Update { out } = command;
    client.roster().await?;
    let trust = client.current_trust();
    let added = trust.epochs.len() - client.trust().epochs.len();

    let file = out.clone().map_or_else(|| file_of_context(connection), Ok)?;
    if added > 0 || out.is_some() {
        OutputFile::Trust.write(&file, trust.to_json().as_bytes())?;
    }

    if let Some(list) = trust.epochs.last() {
        let codes: Vec<&str> = list.members.iter().map(|member| member.code.as_str()).collect();
        console::result(format_args!(
            "{} ends at epoch {} ({added} added): {}",
            file.display(),
            list.epoch,
            codes.join(", ")
        ))?;
    }
    Ok(Exit::Ok)
}

/// Saves the epochs that the client has verified. A trust file without them accepts the keys of members that
/// have left. A file that cannot be written gets a note, because the command itself has succeeded.
pub(crate) fn save_new_epochs(connection: &Connection, client: &Client) -> anyhow::Result<()> {
    let verified = client.current_trust();
    if verified.epochs.len() == client.trust().epochs.len() {
        return Ok(());
    }

    let file = file_of_context(connection)?;
    if let Err(error) = extend(&file, &verified) {
        console::note(format_args!(
            "muniment: the members have changed, and {} cannot be updated ({error:#}). It still accepts the \
             keys of members that have left: replace it with the file from `muniment trust update --out \
             FILE`",
            file.display()
        ))?;
    }
    Ok(())
}

fn extend(file: &Path, verified: &TrustFile) -> anyhow::Result<()> {
    // This or another command may have written the file since the client read it.
    let stored = read_trust(file)?;
    let is_behind =
        stored.epochs.len() < verified.epochs.len() && verified.epochs.starts_with(&stored.epochs);
    if !is_behind {
        return Ok(());
    }

    ensure!(!std::fs::metadata(file)?.permissions().readonly(), "it is read-only");
    OutputFile::Trust.write(file, verified.to_json().as_bytes())
}

fn file_of_context(connection: &Connection) -> anyhow::Result<PathBuf> {
    let Chosen { file, context, .. } = Chosen::read(connection)?;
    Ok(resolve(&file, &context.trust))
}
