//! `muniment anchor`: records a checkpoint's time stamp.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use muniment_client::Client;
use muniment_evidence::{Anchoring, Authorities, anchor};
use muniment_io::utc;
use serde::Serialize;

use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_one;

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("verification").required(true))]
pub(crate) struct AnchorArguments {
    /// The file that `muniment checkpoint save` wrote.
    #[arg(value_name = "NOTE")]
    note: PathBuf,
    /// The authority's RFC 3161 reply for that file, or the bare token, in DER format.
    #[arg(value_name = "REPLY")]
    reply: PathBuf,
    /// CA certificates of the time-stamp authority, in PEM format.
    #[arg(long, value_name = "FILE", group = "verification")]
    tsa_ca: Option<PathBuf>,
    /// Record a token that Muniment cannot verify, such as one in the authority's own format. It must contain
    /// the note's digest. Packages carry it, and `muniment verify` reports it as not verified.
    #[arg(long, group = "verification")]
    opaque: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct AnchorJson {
    size: u64,
    note_leaf: u64,
    token_leaf: u64,
    verified: bool,
    time: Option<String>,
    authority: Option<String>,
}

pub(super) async fn run(client: &Client, arguments: &AnchorArguments) -> anyhow::Result<Exit> {
    let authorities = arguments.tsa_ca.as_deref().map(Authorities::read).transpose()?;
    let Anchoring { size, note, token, stamp } =
        anchor(client, &arguments.note, &arguments.reply, authorities.as_ref()).await?;

    let stamped = stamp.as_ref().map(|stamp| format!("{}, by {}", utc(stamp.time), stamp.authority));
    let lines = [
        ("checkpoint", format!("{size} leaves")),
        ("time stamp", stamped.unwrap_or_else(|| "NOT VERIFIED: it is opaque".to_owned())),
        ("recorded", format!("the note at leaf {note}, the token at leaf {token}")),
    ];

    let json = AnchorJson {
        size: size.0,
        note_leaf: note.0,
        token_leaf: token.0,
        verified: stamp.is_some(),
        time: stamp.as_ref().map(|stamp| utc(stamp.time)),
        authority: stamp.map(|stamp| stamp.authority),
    };

    print_one(arguments.output, &lines, &json)?;
    Ok(Exit::Ok)
}
