//! What the commands that write replies and cases share.

use anyhow::{Context as _, bail};
use muniment_client::{Client, Prepared};
use muniment_core::limits::TEXT_BYTES_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record, Time};
use muniment_core::{BureauNumber, LeafIndex, Verdict};
use muniment_io::{UsageError, console, now};
use muniment_proto::submission::Level;
use muniment_reader::ReadPoint;

use super::submission::{Origin, Submission, guarded};

/// The context's bureau.
pub(super) fn own_bureau(client: &Client) -> Result<BureauNumber, UsageError> {
    client.bureau().ok_or_else(|| {
        UsageError("the context has no bureau: run `muniment context set NAME --bureau NUMBER`".to_owned())
    })
}

/// Completes a record, and checks it. `text` is what was typed for `option`.
pub(super) fn prepare(client: &Client, record: Record, option: &str, text: &str) -> anyhow::Result<Prepared> {
    // Replies and cases share their field with some fixed words.
    let field_bytes = match &record.body {
        Some(Body::Annotated(reply)) => reply.note.len(),
        Some(Body::CaseOpened(case)) => case.ground.len(),
        _ => text.len(),
    };
    if field_bytes > TEXT_BYTES_MAX {
        let bytes = text.len();
        let most = TEXT_BYTES_MAX + bytes - field_bytes;
        bail!(UsageError(format!("{option} has {bytes} bytes, at most {most} are allowed: shorten it")));
    }

    let actor = Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() });
    Ok(client.prepare(Record { actor, occurred_at: Some(Time::at(now())), ..record })?)
}

/// Waits until the record is cosigned, so that the next command's answer has it.
pub(super) async fn submit(
    client: &Client,
    read_point: ReadPoint,
    record: &Prepared,
) -> anyhow::Result<(LeafIndex, Submission)> {
    let record = Prepared { request_id: read_point.condition(record.request_id), ..record.clone() };
    let send = Box::pin(Submission::send(client, &record, Origin::Undated, Level::Cosigned));

    let submission = guarded(client, read_point, &record, send).await?;
    let place = submission.submitted.place.context("the response has no leaf index")?;

    if place.verdict != Verdict::NONE {
        console::note(format_args!(
            "leaf {} counts, but is flagged {}: check this machine's clock",
            place.leaf, place.verdict
        ))?;
    }
    Ok((place.leaf, submission))
}
