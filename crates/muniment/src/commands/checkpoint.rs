//! `muniment checkpoint`: shows or saves the latest checkpoint, and compares the members' checkpoints.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muniment_client::{Client, Error, MemberCheckpoint};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::{Reason, TreeSize};
use muniment_io::console;
use serde::Serialize;

use super::stale;
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::output_file::OutputFile;
use crate::rows::{Rows, print_one};

#[derive(Debug, Subcommand)]
pub(crate) enum CheckpointCommand {
    /// Show the latest cosigned checkpoint.
    ///
    /// Verifies its signatures and its consistency with the last checkpoint that this context verified.
    Show(ShowArguments),
    /// Write the latest cosigned checkpoint's note to a file, to have it time-stamped.
    ///
    /// Waits until the checkpoint covers every record that is acknowledged now, and verifies it. An empty
    /// ledger has no checkpoint: no file is written, and the exit code is 0.
    Save(SaveArguments),
    /// Check that all endpoints' latest checkpoints are consistent.
    ///
    /// Compares each with the last checkpoint that this context verified, and thereby with the others.
    Compare(CompareArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// Wait for a checkpoint with at least this many leaves.
    #[arg(long, value_name = "LEAVES")]
    min_size: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct SaveArguments {
    /// The file to write.
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct CompareArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(crate) async fn run(client: &Client, command: CheckpointCommand) -> anyhow::Result<Exit> {
    match command {
        CheckpointCommand::Show(arguments) => show(client, &arguments).await,
        CheckpointCommand::Save(arguments) => save(client, &arguments).await,
        CheckpointCommand::Compare(arguments) => compare(client, &arguments).await,
    }
}

async fn show(client: &Client, arguments: &ShowArguments) -> anyhow::Result<Exit> {
    let checkpoint = client.checkpoint(arguments.min_size.map(TreeSize)).await?;
    let body = &checkpoint.body;
    let lines = [
        ("origin", body.origin.clone()),
        ("suite", body.suite.to_string()),
        ("size", body.size.to_string()),
        ("root", body.root.to_string()),
        ("members", format!("epoch {}", body.members_epoch)),
        ("signed by", signers(&checkpoint).join(" ")),
    ];
    print_one(arguments.output, &lines, &to_json(&checkpoint))?;
    Ok(Exit::Ok)
}

async fn save(client: &Client, arguments: &SaveArguments) -> anyhow::Result<Exit> {
    let mut size = None;
    // Without a majority, the last records may never be cosigned.
    if !stale::is_allowed() {
        size = Some(client.size_to_prove(stale::freshness()).await?);
    }

    let mut checkpoint = match client.checkpoint(size).await {
        Err(error) if size == Some(TreeSize(0)) && is_absent(&error) => {
            console::note("the ledger has no records yet, so no checkpoint was saved")?;
            return Ok(Exit::Ok);
        }
        checkpoint => checkpoint?,
    };

    // A receipt can then end with exactly these bytes.
    checkpoint.sort_lines();
    OutputFile::Checkpoint.write(&arguments.file, checkpoint.to_note().as_bytes())?;
    console::note(format_args!("saved the checkpoint of {} leaves", checkpoint.body.size))?;
    Ok(Exit::Ok)
}

/// Whether a member has no checkpoint. `Client::checkpoint` reports a rollback instead if it has seen one
/// before.
fn is_absent(error: &Error) -> bool {
    error.reason() == Some(Reason::NotFound)
}

fn signers(checkpoint: &Checkpoint) -> Vec<String> {
    checkpoint.lines.iter().map(|line| line.name.clone()).collect()
}

#[derive(Serialize)]
struct CheckpointJson {
    origin: String,
    suite: &'static str,
    size: u64,
    root: String,
    members_epoch: u64,
    signed_by: Vec<String>,
    note: String,
}

fn to_json(checkpoint: &Checkpoint) -> CheckpointJson {
    let body = &checkpoint.body;
    CheckpointJson {
        origin: body.origin.clone(),
        suite: body.suite.name(),
        size: body.size.0,
        root: body.root.to_string(),
        members_epoch: body.members_epoch,
        signed_by: signers(checkpoint),
        note: checkpoint.to_note(),
    }
}

#[derive(Serialize)]
struct ComparisonJson {
    endpoint: String,
    holds: bool,
    #[serde(flatten)]
    response: Response,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    Checkpoint(Option<CheckpointJson>),
    Error(String),
}

/// Returns the worst result of any member: a conflict outranks a failure to respond.
async fn compare(client: &Client, arguments: &CompareArguments) -> anyhow::Result<Exit> {
    let members = client.compare_checkpoints().await;
    let is_empty = members.iter().all(|member| member.checkpoint.is_err())
        && members.iter().any(|member| member.checkpoint.as_ref().is_err_and(is_absent))
        && client.checkpoint(None).await.is_err_and(|error| is_absent(&error));

    let mut rows = Rows::new(&["endpoint", "size", "root", "finding"]);
    let mut worst = Exit::Ok;
    for MemberCheckpoint { endpoint, checkpoint } in members {
        let ([size, root, finding], response) = match checkpoint {
            Err(error) if is_empty && is_absent(&error) => {
                (["0", "", "holds: no records yet"].map(str::to_owned), Response::Checkpoint(None))
            }
            Ok(checkpoint) => {
                let json = to_json(&checkpoint);
                (
                    [json.size.to_string(), json.root.clone(), "holds".to_owned()],
                    Response::Checkpoint(Some(json)),
                )
            }
            Err(error) => {
                let exit = Exit::of_class(error.class());
                if worst != Exit::Tampered && (worst == Exit::Ok || exit == Exit::Tampered) {
                    worst = exit;
                }
                ([String::new(), String::new(), error.to_string()], Response::Error(error.to_string()))
            }
        };

        let holds = matches!(response, Response::Checkpoint(_));
        rows.push(vec![endpoint.clone(), size, root, finding], ComparisonJson { endpoint, holds, response });
    }

    rows.print(arguments.output)?;
    Ok(worst)
}
