//! Compressing the pages and the JSON results.

use std::io::{self, Read as _};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use flate2::Compression;
use flate2::read::GzEncoder;

use crate::failure::Failure;

pub(crate) fn is_accepted(headers: &HeaderMap) -> bool {
    let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
    accepted.is_some_and(|accepted| accepted.split(',').any(|coding| coding.trim() == "gzip"))
}

pub(crate) fn compressed(content: &[u8], level: Compression) -> io::Result<Bytes> {
    let mut compressed = Vec::new();
    GzEncoder::new(content, level).read_to_end(&mut compressed)?;
    Ok(compressed.into())
}

/// Relayed evidence is mostly hashes, so only JSON and the party lists are compressed.
pub(crate) async fn json(request: Request, next: Next) -> Result<Response, Failure> {
    let is_accepted = is_accepted(request.headers());
    let has_parties = request.uri().path() == "/api/ListParties";
    let response = next.run(request).await;

    let is_json = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    let is_text = is_json || has_parties;
    if !is_accepted || !is_text {
        return Ok(response);
    }

    let (mut head, body) = response.into_parts();
    let content = to_bytes(body, usize::MAX).await?;
    let body = tokio::task::spawn_blocking(move || compressed(&content, Compression::fast())).await??;
    head.headers.remove(header::CONTENT_LENGTH);
    head.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    Ok(Response::from_parts(head, Body::from(body)))
}
