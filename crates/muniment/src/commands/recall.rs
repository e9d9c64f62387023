//! `muniment recall`: asking a grantee to destroy data, and confirming that.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, ensure};
use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::{LeafIndex, UnixMillis, hex};
use muniment_io::UsageError;
use muniment_io::draft::write_new;
use muniment_sharing::Sharing;
use muniment_sharing::grant::Grant;
use muniment_sharing::recall::certificate_digest;
use muniment_sharing::typed::one_line;

use super::authorisation::Which;
use super::sharing::{Lines, Writing, open, words};
use crate::exit::Exit;
use muniment_reader::time_input::validity_end;

#[derive(Debug, Subcommand)]
pub(crate) enum RecallCommand {
    /// Ask a grantee to destroy the data that it got under a grant.
    Issue(IssueArguments),
    /// State that recalled data is destroyed.
    Confirm(ConfirmArguments),
}

#[derive(Debug, Args)]
pub(crate) struct IssueArguments {
    #[command(flatten)]
    which: Which,
    /// The last day for the confirmation, or a time.
    #[arg(long, value_name = "DAY", value_parser = validity_end)]
    due: UnixMillis,
    /// Why. The grantee can read this.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    reason: String,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct ConfirmArguments {
    /// The recall's number, from `muniment waiting`.
    #[arg(value_name = "NUMBER")]
    leaf: u64,
    /// The destruction certificate, in any format. Only a digest is recorded. Its salt is saved as FILE.salt.
    #[arg(long, value_name = "FILE")]
    evidence: PathBuf,
    #[command(flatten)]
    writing: Writing,
}

pub(crate) async fn run(client: &Client, command: RecallCommand) -> anyhow::Result<Exit> {
    match command {
        RecallCommand::Issue(arguments) => issue(client, arguments).await,
        RecallCommand::Confirm(arguments) => confirm(client, arguments).await,
    }
}

async fn issue(client: &Client, arguments: IssueArguments) -> anyhow::Result<Exit> {
    let IssueArguments { which, due, reason, writing } = arguments;
    let sharing = open(client, false).await?;
    let grant = which.find_to_change(&sharing).await?;

    let draft = sharing.issue_recall(&grant, due, reason.clone()).await?;

    let mut lines = recalled(&sharing, &grant);
    lines.extend([("due", words::end(due.0)), ("reason", reason)]);
    writing.write(&sharing, "recall", draft, lines).await
}

async fn confirm(client: &Client, arguments: ConfirmArguments) -> anyhow::Result<Exit> {
    let ConfirmArguments { leaf, evidence, writing } = arguments;
    let certificate = read_certificate(&evidence)?;

    // An earlier record may depend on a saved salt, so that is never replaced.
    let salt_path = evidence.with_added_extension("salt");
    let saved_salt = read_salt(&salt_path)?;
    let salt = saved_salt.map_or_else(random_salt, Ok)?;
    let digest = certificate_digest(&salt, &certificate);

    let sharing = open(client, false).await?;
    let (mut draft, grant) = sharing.confirm_recall(LeafIndex(leaf), digest).await?;

    let mut lines = vec![("confirms", format!("recall {leaf}"))];
    lines.extend(recalled(&sharing, &grant));

    if !writing.dry_run {
        let name = salt_path.display();

        // The salt is durable before the record is sent. A crash in between leaves it for the next run.
        if saved_salt.is_none() {
            let is_saved = write_new(&salt_path, &salt).with_context(|| format!("write {name}"))?;
            ensure!(is_saved, "another command has just written {name}: run this one again");
        }

        lines.push(("digest", hex(&digest.0)));
        draft.warnings.push(format!("keep {name} with the certificate: checking the digest needs both"));
    }
    writing.write(&sharing, "leaf", draft, lines).await
}

fn recalled(sharing: &Sharing<'_>, grant: &Grant) -> Lines {
    vec![
        ("grant", grant.leaf().to_string()),
        ("grantee", sharing.label(&grant.terms().grantee)),
        ("data sets", grant.terms().data_sets.join(", ")),
    ]
}

fn read_certificate(path: &Path) -> Result<Vec<u8>, UsageError> {
    let unusable = |problem: String| {
        UsageError(format!("{}: {problem}; give the destruction certificate's file", path.display()))
    };

    let metadata = fs::metadata(path).map_err(|error| unusable(error.to_string()))?;
    if !metadata.is_file() || metadata.len() == 0 {
        return Err(unusable("it is empty or no file".to_owned()));
    }
    fs::read(path).map_err(|error| unusable(error.to_string()))
}

fn read_salt(path: &Path) -> anyhow::Result<Option<[u8; 32]>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        result => result.with_context(|| format!("read {}", path.display()))?,
    };

    let foreign = |_| UsageError(format!("{} exists and is no salt of 32 bytes: rename it", path.display()));
    Ok(Some(bytes.try_into().map_err(foreign)?))
}

fn random_salt() -> anyhow::Result<[u8; 32]> {
    let mut salt = [0; 32];
    getrandom::fill(&mut salt).context("generate a salt")?;
    Ok(salt)
}
