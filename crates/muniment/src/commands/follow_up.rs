//! What the commands that write replies and cases share.

use anyhow::Context as _;
use muniment_client::{Client, Error, Prepared};
use muniment_core::v1::{Actor, Record, Time};
use muniment_core::{BureauNumber, LeafIndex, Verdict};
use muniment_io::{UsageError, console, now};
use muniment_proto::submission::Level;

/// The context's bureau.
pub(super) fn own_bureau(client: &Client) -> Result<BureauNumber, UsageError> {
    client.bureau().ok_or_else(|| {
        UsageError("the context has no bureau: run `muniment context set NAME --bureau NUMBER`".to_owned())
    })
}

/// Parses a text for a record, which cannot have line breaks.
pub(super) fn one_line(text: &str) -> Result<String, String> {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    Some(line).filter(|it| !it.is_empty()).ok_or_else(|| "it is empty".to_owned())
}

/// Completes a record, and checks it.
pub(super) fn prepare(client: &Client, record: Record) -> Result<Prepared, Error> {
    let actor = Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() });
    client.prepare(Record { actor, occurred_at: Some(Time::at(now())), ..record })
}

/// Waits until the record is cosigned, so that the next command's answer has it.
pub(super) async fn submit(client: &Client, record: &Prepared) -> anyhow::Result<LeafIndex> {
    let place =
        client.submit(record, Level::Cosigned).await?.place.context("the response has no leaf index")?;
    if place.verdict != Verdict::NONE {
        console::note(format_args!(
            "leaf {} counts, but is flagged {}: check this machine's clock",
            place.leaf, place.verdict
        ))?;
    }
    Ok(place.leaf)
}
