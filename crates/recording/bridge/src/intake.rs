//! `POST /v1/rows/SOURCE`: maps a body's rows, has the writer record them, and saves the bad ones.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use hyper::body::Incoming;
use muniment_client::Client;
use muniment_core::v1::{Record, Side, record};
use muniment_import::{ImportKey, Reading};
use muniment_log_parser::{Import, IntakeError, RowFault, Rows};
use serde::Serialize;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::block_in_place;
use tokio::time::timeout;

use crate::body::{self, Body, Unpacked, WAITING_BYTES_MAX};
use crate::envelope::{self, Envelope};
use crate::grants::Grants;
use crate::intake_key::IntakeKey;
use crate::listener::{Handler, REQUEST_TIMEOUT, Request, Response, respond, text};
use crate::metrics::{Metrics, RowCounts};
use crate::refusal::Refusal;
use crate::rejects::Rejects;
use crate::source::{Source, Sources};
use crate::tag_keys::with_tag_keys;
use crate::writer::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX, Entry, Outcome, Work};

/// A body is mapped in chunks of this many rows, because a record takes more memory than its row.
const CHUNK_ROWS: usize = BATCH_RECORDS_MAX / 2;
/// A chunk also ends after this many record bytes.
const CHUNK_BYTES: usize = BATCH_BYTES_MAX / 2;
/// The mapped rows of all requests that may wait for the writer.
const MAPPED_ROWS_MAX: usize = 8 * CHUNK_ROWS;

pub(crate) struct Intake {
    client: Client,
    sources: Sources,
    grants: Grants,
    metrics: Arc<Metrics>,
    rejects: Arc<Rejects>,
    pub(crate) key: IntakeKey,
    writer: mpsc::UnboundedSender<Work>,
    body_bytes: Arc<Semaphore>,
    mapped_rows: Semaphore,
}

/// One body on its way through the intake.
#[derive(Default)]
struct Delivery {
    counts: RowCounts,
    /// The bad rows, a line each.
    bad_rows: Vec<u8>,
    /// The body, if some of its rows cannot be saved on their own.
    bad_body: Option<Bytes>,
    first_fault: Option<String>,
}

#[derive(Default)]
struct Chunk {
    entries: Vec<Entry>,
    texts: Vec<Vec<u8>>,
    is_last: bool,
    /// The warning to log if this bureau does not own the provider of one of the rows.
    foreign: Option<&'static str>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Acknowledgement {
    #[serde(skip_serializing_if = "Option::is_none")]
    partial_success: Option<PartialSuccess>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PartialSuccess {
    error_message: &'static str,
    /// Protobuf's JSON has 64-bit numbers as strings.
    rejected_log_records: String,
}

impl Delivery {
    /// The body of a 200 response. Only OTLP has a field for the number of rejected rows, and that number is
    /// unknown if the request's body could not be split into rows.
    fn response(&self, envelope: Envelope) -> String {
        let has_count = envelope == Envelope::OtlpJson && !self.bad_rows.is_empty();
        let partial_success = has_count.then(|| PartialSuccess {
            error_message: "saved in the bridge's rejects: see its log",
            rejected_log_records: self.counts.rejected.to_string(),
        });
        serde_json::to_string(&Acknowledgement { partial_success }).unwrap_or_default()
    }

    fn reject_row(&mut self, row: &[u8], fault: impl ToString) {
        self.counts.rejected += 1;
        self.bad_rows.extend([row, b"\n"].concat());
        self.first_fault.get_or_insert_with(|| fault.to_string());
    }

    fn reject_body(&mut self, body: &Bytes, fault: impl ToString) {
        self.counts.rejected += 1;
        self.bad_body = Some(body.clone());
        self.first_fault.get_or_insert_with(|| fault.to_string());
    }
}

impl Handler for Intake {
    async fn handle(self: Arc<Self>, request: Request) -> Response {
        let began = Instant::now();
        let (head, mut incoming) = request.into_parts();

        let name = head.uri.path().strip_prefix("/v1/rows/").filter(|_| head.method == Method::POST);
        let source = name.and_then(|name| self.sources.get(name.trim_end_matches('/')));

        let taken = timeout(REQUEST_TIMEOUT, Box::pin(self.take(source, &head, &mut incoming))).await;
        let late = |_| Err(Refusal::new("timeout", "the rows were not written in time: send them again"));
        let name = source.map_or("", |source| &source.name);
        let refusal = match taken.unwrap_or_else(late) {
            Ok(response) => {
                self.metrics.taken(name, began.elapsed());
                return respond(StatusCode::OK, "application/json", response);
            }
            Err(refusal) => refusal,
        };

        self.metrics.refused(name, &refusal);
        drop(timeout(REQUEST_TIMEOUT.saturating_sub(began.elapsed()), body::discard(&mut incoming)).await);

        let mut response = text(StatusCode::SERVICE_UNAVAILABLE, &refusal.message);
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        response
    }
}

impl Intake {
    pub(crate) fn new(
        (client, sources): (Client, Sources),
        (grants, metrics): (Grants, Arc<Metrics>),
        rejects: Arc<Rejects>,
        writer: mpsc::UnboundedSender<Work>,
    ) -> Self {
        let body_bytes = Arc::new(Semaphore::new(WAITING_BYTES_MAX));
        let mapped_rows = Semaphore::new(MAPPED_ROWS_MAX);
        Self {
            client,
            sources,
            grants,
            metrics,
            rejects,
            key: IntakeKey::default(),
            writer,
            body_bytes,
            mapped_rows,
        }
    }

    /// Returns the body of the response.
    async fn take(
        &self,
        source: Option<&Arc<Source>>,
        head: &Parts,
        incoming: &mut Incoming,
    ) -> Result<String, Refusal> {
        let source = source.ok_or_else(|| {
            Refusal::new(
                "unknown_source",
                "POST to /v1/rows/SOURCE, with a source of the bridge's configuration",
            )
        })?;

        let authorization = head.headers.get(header::AUTHORIZATION).map_or(&[][..], HeaderValue::as_bytes);
        if !source.tokens.as_ref().is_some_and(|tokens| tokens.accepts(authorization)) {
            return Err(Refusal::new(
                "token",
                "send `Authorization: Bearer TOKEN`, with this source's token",
            ));
        }

        source.envelope.check_headers(&head.headers)?;
        let body = Body::read(&head.headers, incoming, &self.body_bytes).await?;

        let mut delivery = Delivery::default();
        if let Some(lines) = block_in_place(|| lines(source, &head.headers, body, &mut delivery))? {
            let written = self.write(source, &lines, &mut delivery).await;
            // If the write failed, count only the rows that were written. The sender delivers the body again,
            // and the other rows are counted then.
            let written_rows = delivery.counts.written;
            let without_id = delivery.counts.without_id;
            let partial = RowCounts { written: written_rows, without_id, ..RowCounts::default() };
            written.inspect_err(|_| self.metrics.rows(&source.name, partial))?;
        }

        // Bad rows are saved last, so that the retries during an outage do not save them again and again.
        if let Some(fault) = &delivery.first_fault {
            let body = delivery.bad_body.as_deref();
            block_in_place(|| self.rejects.save(&source.name, &delivery.bad_rows, body)).map_err(
                |error| {
                    self.metrics.rows(
                        &source.name,
                        RowCounts { written: delivery.counts.written, ..RowCounts::default() },
                    );
                    Refusal::new("rejects", format_args!("cannot save the rejected rows in {error}"))
                },
            )?;
            tracing::warn!(
                source = source.name,
                rows = delivery.counts.rejected,
                "rejected; the first: {fault}"
            );
        }

        self.metrics.rows(&source.name, delivery.counts);
        Ok(delivery.response(source.envelope))
    }

    async fn write(&self, source: &Source, lines: &Bytes, delivery: &mut Delivery) -> Result<(), Refusal> {
        let import = source.import(&self.grants.current().await?);
        let import = block_in_place(|| with_tag_keys(&self.client, source, import))
            .map_err(|what| Refusal::new("tag_keys", what))?;

        let stopping = || Refusal::ledger("the bridge is stopping");
        let key = &self.key.opened().await.ok_or_else(stopping)?;
        if source.mapping.needs_grants() && import.grants.is_empty() {
            let what = "the mapping cites by `granted_to`, but this bureau has no authorisation to cite, and \
                        every row would be flagged: record the authorisations first";
            return Err(Refusal::new("no_grants", what));
        }

        let reading = key.reading(&source.mapping, import.rules);
        let mut rows = block_in_place(|| rows(source, lines, import))?;
        loop {
            let Ok(mut permits) = self.mapped_rows.acquire_many(CHUNK_ROWS.try_into().unwrap_or(1)).await
            else {
                return Err(stopping());
            };
            let chunk = block_in_place(|| self.map_chunk(&mut rows, (key, reading), lines, delivery))?;
            drop(permits.split(CHUNK_ROWS - chunk.entries.len()));
            chunk.foreign.into_iter().for_each(|why| self.metrics.log(&source.name, "provider", why));

            if !chunk.entries.is_empty() {
                let (reply, outcomes) = oneshot::channel();
                drop(self.writer.send(Work { entries: chunk.entries, reply }));
                for (outcome, row) in outcomes.await.map_err(|_| stopping())??.into_iter().zip(chunk.texts) {
                    match outcome {
                        Outcome::Written => delivery.counts.written += 1,
                        Outcome::Present => delivery.counts.present += 1,
                        Outcome::Rejected(fault) => delivery.reject_row(&row, fault),
                    }
                }
            }

            if chunk.is_last {
                break;
            }
        }

        delivery.counts.skipped = rows.skipped();
        if rows.lacks_rows() {
            delivery.counts.skipped = 0;
            delivery.reject_body(lines, "no row has the field that the mapping's `only` names");
        }
        Ok(())
    }

    fn map_chunk(
        &self,
        rows: &mut Rows,
        (key, reading): (&ImportKey, Reading),
        lines: &Bytes,
        delivery: &mut Delivery,
    ) -> Result<Chunk, Refusal> {
        let mut chunk = Chunk::default();
        let mut bytes = 0;

        for _ in 0..CHUNK_ROWS {
            match rows.next() {
                None => return Ok(Chunk { is_last: true, ..chunk }),
                Some(Ok(mut row)) => {
                    if let Some(error) = row.unwritable {
                        delivery.reject_row(rows.raw(), error);
                        continue;
                    }

                    self.key.admit(&row)?;
                    chunk.foreign =
                        chunk.foreign.or_else(|| self.grants.foreign(reporting_provider(&row.record)?));

                    let allowances = std::mem::take(&mut row.allowances);
                    let event = key.event_of(row, reading).map_err(Refusal::ledger)?;
                    let prepared = self.client.prepare_with(event.record, event.blind)?;
                    bytes += prepared.record.bytes.len();
                    delivery.counts.without_id += u64::from(!event.has_id);

                    chunk.entries.push(Entry {
                        prepared,
                        identity: event.identity,
                        earlier_identities: event.formers,
                        reading,
                        allowances,
                    });
                    chunk.texts.push(rows.raw().to_vec());
                }
                Some(Err(IntakeError::Row(error))) if error.fault != RowFault::FarTooLarge => {
                    delivery.reject_row(rows.raw(), error);
                }
                Some(Err(error)) => delivery.reject_body(lines, error),
            }

            if bytes >= CHUNK_BYTES {
                break;
            }
        }
        Ok(chunk)
    }
}

/// The record's provider, if the record is a report from the provider's side.
fn reporting_provider(record: &Record) -> Option<&str> {
    match record.body.as_ref()? {
        record::Body::AccessExecuted(access) if access.side() == Side::Provider => Some(&access.provider),
        record::Body::DataDelivered(delivery) => Some(&delivery.provider),
        _ => None,
    }
}

/// Decompresses a body and opens its envelope. `None` if it has no readable rows.
fn lines(
    source: &Source,
    headers: &HeaderMap,
    body: Body,
    delivery: &mut Delivery,
) -> Result<Option<Bytes>, Refusal> {
    let (body, fault) = match body.unpack()? {
        Unpacked::Damaged(body) => (body, "the body is not valid gzip"),
        Unpacked::Plain(mut body) => {
            match source.envelope.open(headers, &body.bytes, source.mapping.reads_json()) {
                Ok(opened) => {
                    if let Some(opened) = opened {
                        body.bytes = opened.lines;
                        for item in opened.others.split_inclusive(|byte| *byte == b'\n') {
                            delivery.reject_row(
                                item.trim_ascii_end(),
                                "an item of the body is cut off, or is not one row",
                            );
                        }
                    }
                    body.bytes = envelope::unwrapped(&body.bytes, &source.mapping).unwrap_or(body.bytes);
                    return Ok(Some(Bytes::from_owner(body)));
                }
                Err(fault) => (body, fault),
            }
        }
    };

    delivery.reject_body(&Bytes::from_owner(body), fault);
    Ok(None)
}

fn rows(source: &Source, lines: &Bytes, import: Arc<Import>) -> Result<Rows, Refusal> {
    Rows::of_bytes("body", lines.clone(), &source.mapping, import)
        .map_err(|error| Refusal::new("encoding", error))
}
