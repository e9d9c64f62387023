//! `muniment receipt get`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_io::console;
use serde::Serialize;

use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::output_file::OutputFile;
use crate::rows::print_sorted;

#[derive(Debug, Subcommand)]
pub(crate) enum ReceiptCommand {
    /// Fetch and verify a leaf's receipt, waiting until the leaf is cosigned.
    ///
    /// `muniment verify` checks the receipt offline.
    Get(GetArguments),
}

#[derive(Debug, Args)]
pub(crate) struct GetArguments {
    /// Leaf index of the record.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Write the receipt to this file instead of stdout.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Output format. `table` prints the receipt itself.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct ReceiptJson<'a> {
    leaf: u64,
    verified: bool,
    record_digest: String,
    withheld: bool,
    submitter: Option<&'a str>,
    checkpoint_size: u64,
    checkpoint_root: String,
    receipt: &'a str,
}

pub(crate) async fn run(client: &Client, command: ReceiptCommand) -> anyhow::Result<Exit> {
    let ReceiptCommand::Get(arguments) = command;
    let receipt = client.receipt(LeafIndex(arguments.leaf)).await?;
    // The receipt format is text, so this conversion loses nothing.
    let text = String::from_utf8_lossy(&receipt.text);

    if let Some(path) = &arguments.out {
        OutputFile::receipt(receipt.proven.stub.confidential).write(path, &receipt.text)?;
    }

    match arguments.output {
        OutputFormat::Table if arguments.out.is_some() => {}
        OutputFormat::Table => console::result(text.strip_suffix('\n').unwrap_or(&text))?,
        OutputFormat::Json => {
            let proven = &receipt.proven;
            print_sorted(&ReceiptJson {
                leaf: proven.index.0,
                verified: true,
                record_digest: proven.record_digest.to_string(),
                withheld: proven.body_withheld,
                submitter: proven.submitter.as_deref(),
                checkpoint_size: proven.checkpoint.size.0,
                checkpoint_root: proven.checkpoint.root.to_string(),
                receipt: &text,
            })?;
        }
    }

    console::note(format_args!(
        "verified against the checkpoint of {} leaves",
        receipt.proven.checkpoint.size
    ))?;
    Ok(Exit::Ok)
}
