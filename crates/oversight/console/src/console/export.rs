//! Exporting a package as one zip file.

use std::fs::File;
use std::io::{self, Read as _};
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::http::header;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::stream;
use muniment_client::QueryOptions;
use muniment_core::{BureauNumber, LeafIndex};
use muniment_evidence::{Options, Tokens, Wanted};
use muniment_findings::Evaluator;
use muniment_findings::search::corrected_since;
use muniment_io::UsageError;
use muniment_reader::floor;
use serde::Deserialize;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use super::access::Staff;
use super::settings::Role;
use super::{Console, Shared};
use crate::failure::{Code, Failure, invalid};
use crate::results::question;

/// It ends before the proxy's timeout of five minutes.
const TIMEOUT: Duration = Duration::from_secs(270);
const CHUNK_BYTES: u64 = 256 * 1024;
/// The warnings travel in a header, and proxies limit those to a few kilobytes.
const WARNINGS_MAX: usize = 6;
const WARNING_CHARS_MAX: usize = 300;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    #[serde(default)]
    leaves: Vec<u64>,
    /// In base64.
    question: Option<String>,
    stamps_by: Option<u32>,
}

/// A package whose file no longer has a name.
struct Exported {
    file: File,
    not_stamped: usize,
    /// The number of confidential records whose content it has.
    confidential: usize,
    warnings: Vec<String>,
}

pub(super) async fn export(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(Role::Exporter)?;
    let request: Request = serde_json::from_slice(&body).map_err(invalid)?;
    if request.leaves.is_empty() == request.question.is_none() {
        return Err(invalid("give either leaves or a question").into());
    }

    let turn = Arc::clone(&console.exports).try_acquire_owned();
    let turn = turn.map_err(|_| {
        Failure::refused(Code::Busy, "another export is running: try again when it has ended")
    })?;
    let tag = console.logged(&staff.subject);

    let (mut sender, result) = oneshot::channel();
    // An export writes files, so it gets a thread. It ends early if the browser goes away.
    tokio::task::spawn_blocking(move || {
        let exported = Handle::current().block_on(async {
            tokio::select! {
                exported = Box::pin(write(&console, &request)) => Some(exported),
                () = sender.closed() => None,
            }
        });
        drop(turn);
        drop(exported.map(|exported| sender.send(exported)));
    });

    let late = || Failure::refused(Code::Timeout, "the export took too long: select fewer records");
    let Exported { file, not_stamped, confidential, warnings } =
        tokio::time::timeout(TIMEOUT, result).await.map_err(|_| late())???;
    let bytes = file.metadata()?.len();
    tracing::info!(%tag, bytes, "exported");

    let shortened = warnings
        .iter()
        .take(WARNINGS_MAX)
        .map(|warning| String::from_iter(warning.chars().take(WARNING_CHARS_MAX)));
    let response = Response::builder()
        .header(header::CONTENT_TYPE, "application/zip")
        .header(header::CONTENT_LENGTH, bytes)
        .header("x-muniment-not-stamped", not_stamped)
        .header("x-muniment-confidential", confidential)
        .header("x-muniment-warnings", STANDARD.encode(serde_json::to_string(&Vec::from_iter(shortened))?));
    Ok(response.body(Body::from_stream(stream::try_unfold(file, next_chunk)))?)
}

async fn next_chunk(file: File) -> io::Result<Option<(Vec<u8>, File)>> {
    let read = move || {
        let mut chunk = Vec::new();
        Ok(((&file).take(CHUNK_BYTES).read_to_end(&mut chunk)? > 0).then_some((chunk, file)))
    };
    tokio::task::spawn_blocking(read).await?
}

async fn write(console: &Console, request: &Request) -> Result<Exported, Failure> {
    let client = &console.api.client;
    let freshness = console.api.freshness;
    let dir = tempfile::tempdir()?;

    let leaves = Vec::from_iter(request.leaves.iter().copied().map(LeafIndex));
    let corrected;
    let mut omitted = None;
    let wanted = match request.question.as_deref().map(question).transpose()? {
        Some(question) => {
            let why = "an answer to a question with a tag is never signed: export its records instead";
            if muniment_client::names_persons(&question) {
                return Err(UsageError(why.to_owned()).into());
            }

            let (asked, warning) = floor::one_part(&question, client.floor(freshness).await?);
            omitted = warning;
            let options =
                QueryOptions { question: asked.clone(), freshness, unproven: false, page_size: None };
            let answer = client.query(options).await?;

            let ledger = console.api.ledger(false);
            let mut evaluator = Evaluator::open(&ledger, corrected_since(&question)).await?;
            corrected = evaluator.corrected_matches(&[asked]).await?;
            Wanted::Answer(Box::new(answer), &corrected)
        }
        None => Wanted::Leaves(&leaves),
    };

    let target = dir.path().join("package.zip");
    let options = Options {
        target: &target,
        freshness,
        stamps_by: request.stamps_by.map_or(console.bureau, BureauNumber),
        tokens: Tokens::Any,
        short_receipts: client.has_short_receipts(),
        progress: &|_| (),
    };
    let (package, warnings) = Box::pin(muniment_evidence::export(client, wanted, &options)).await?;
    let warnings = omitted.into_iter().chain(warnings).collect();
    Ok(Exported {
        file: File::open(&target)?,
        not_stamped: package.stamp_counts().not_stamped,
        confidential: package.confidential(),
        warnings,
    })
}
