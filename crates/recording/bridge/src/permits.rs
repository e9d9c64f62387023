//! `/v1/permits`: the library's permit as JSON over HTTP. `openapi.json` describes it.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use http::request::Parts;
use http::{HeaderValue, Method, StatusCode, header};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::Incoming;
use muniment_client::{Class, Client, Denial, Error, LicenceStatus, Permit, PermitError};
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex};
use muniment_proto::FILE_DESCRIPTOR_SET;
use muniment_proto::submission::Level;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::error::BridgeError;
use crate::listener::{Handler, REQUEST_TIMEOUT, Request, Response, respond};
use crate::secrets::Tokens;

const OPENAPI: &str = include_str!("../openapi.json");
const JSON: &str = "application/json";
const BODY_BYTES_MAX: usize = 128 * 1024;

pub(crate) struct Permits {
    client: Client,
    tokens: Tokens,
}

/// A response other than 200.
struct Failure {
    status: StatusCode,
    body: Value,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct NotServed {
    reason: String,
}

impl Handler for Permits {
    async fn handle(self: Arc<Self>, request: Request) -> Response {
        let (head, body) = request.into_parts();
        if head.method == Method::GET && head.uri.path() == "/v1/openapi.json" {
            return respond(StatusCode::OK, JSON, OPENAPI);
        }

        // A timeout or a closed connection drops the call, and the library then corrects whatever has landed.
        let late = |_| {
            Err(Failure::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "unavailable",
                "the ledger did not answer in time",
            ))
        };
        let answered =
            timeout(REQUEST_TIMEOUT, Box::pin(self.answer(&head, body))).await.unwrap_or_else(late);

        match answered {
            Ok(body) => respond(StatusCode::OK, JSON, body.to_string()),
            Err(failure) => failure.into_response(),
        }
    }
}

impl Permits {
    pub(crate) fn open(client: Client, token_file: PathBuf) -> Result<Self, BridgeError> {
        client.check_trusted_member().map_err(|error| BridgeError::config("context", error))?;
        let tokens =
            Tokens::open(token_file).map_err(|what| BridgeError::config("permits.token_file", what))?;

        Ok(Self { client, tokens })
    }

    async fn answer(&self, head: &Parts, body: Incoming) -> Result<Value, Failure> {
        let authorization = head.headers.get(header::AUTHORIZATION).map(HeaderValue::as_bytes);
        if !self.tokens.accepts(authorization.unwrap_or_default()) {
            let advice = "send a token of `permits.token_file` as `Authorization: Bearer TOKEN`";
            return Err(Failure::new(StatusCode::UNAUTHORIZED, "token", advice));
        }

        let path = head.uri.path().strip_prefix("/v1/permits").filter(|_| head.method == Method::POST);
        let leaf =
            |path: &str| path.strip_prefix('/')?.strip_suffix("/not-served")?.parse().ok().map(LeafIndex);

        match (path, path.and_then(leaf)) {
            (Some(""), _) => self.permit(&read(body).await?).await,
            (_, Some(leaf)) => self.not_served(leaf, &read(body).await?).await,
            _ => {
                let advice = "POST to /v1/permits or /v1/permits/LEAF/not-served";
                Err(Failure::new(StatusCode::NOT_FOUND, "not_found", advice))
            }
        }
    }

    async fn permit(&self, body: &[u8]) -> Result<Value, Failure> {
        match self.client.permit(parse_record(body)?, Level::Cosigned).await {
            Ok(permit) => Ok(permit_json(&permit)),
            Err(PermitError::Denied(denial)) => Err(Failure::denied(&denial)),
            Err(PermitError::Failed(error)) => Err(error.into()),
        }
    }

    async fn not_served(&self, leaf: LeafIndex, body: &[u8]) -> Result<Value, Failure> {
        let given = if body.is_empty() { Ok(NotServed::default()) } else { serde_json::from_slice(body) };
        let NotServed { reason } = given.map_err(Failure::invalid)?;

        let correction = self.client.not_served(leaf, &reason).await?;
        Ok(json!({ "leaf": correction.place.map(|place| place.leaf.0) }))
    }
}

async fn read(body: Incoming) -> Result<Vec<u8>, Failure> {
    match Limited::new(body, BODY_BYTES_MAX).collect().await {
        Ok(collected) => Ok(collected.to_bytes().into()),
        Err(error) if error.is::<LengthLimitError>() => Err(Failure::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            "invalid",
            "the body is over 128 KiB: send one record",
        )),
        Err(error) => Err(Failure::invalid(error)),
    }
}

fn parse_record(body: &[u8]) -> Result<Record, Failure> {
    static RECORD: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
        DescriptorPool::decode(FILE_DESCRIPTOR_SET).ok()?.get_message_by_name("muniment.v1.Record")
    });
    let no_schema = || Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "failed", "this build has no schema");

    let mut reader =
        serde_json::Deserializer::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body));
    let message = DynamicMessage::deserialize(RECORD.clone().ok_or_else(no_schema)?, &mut reader)
        .map_err(Failure::invalid)?;
    reader.end().map_err(Failure::invalid)?;

    message.transcode_to().map_err(Failure::invalid)
}

fn permit_json(permit: &Permit) -> Value {
    let receipt = permit.submitted.receipt.as_ref().map(|receipt| String::from_utf8_lossy(&receipt.text));

    json!({
        "leaf": permit.leaf.0,
        "authorisation": cited(&permit.record).map(|grant| grant.0),
        "occurred_at_ms": permit.record.occurred_at.map(|time| time.from_ms),
        "receipt": receipt,
    })
}

impl Failure {
    fn new(status: StatusCode, error: &str, message: &str) -> Self {
        Self { status, body: json!({ "error": error, "message": message }) }
    }

    fn invalid(error: impl std::fmt::Display) -> Self {
        Self::new(
            StatusCode::BAD_REQUEST,
            "invalid",
            &format!("the body is not what /v1/openapi.json describes: {error}"),
        )
    }

    fn denied(denial: &Denial) -> Self {
        let attempt = denial.attempt.as_ref().and_then(|attempt| attempt.place);

        let body = json!({
            "error": "denied",
            "message": denial.to_string(),
            "flags": Vec::from_iter(denial.verdict.flags().map(Flag::code)),
            "licence_status": denial.licence_status.map(LicenceStatus::name),
            "authorisation": denial.grant.map(|grant| grant.0),
            "unconfirmed": denial.unconfirmed.map(|grant| grant.0),
            "attempt": attempt.map(|place| place.leaf.0),
        });
        Self { status: StatusCode::FORBIDDEN, body }
    }

    fn into_response(self) -> Response {
        let mut response = respond(self.status, JSON, self.body.to_string());
        if self.status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let (status, name) = match error.class() {
            Class::Malformed => (StatusCode::BAD_REQUEST, "invalid"),
            Class::NotPermitted => (StatusCode::FORBIDDEN, "not_permitted"),
            Class::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            Class::Conflict => (StatusCode::CONFLICT, "conflict"),
            Class::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
            Class::Tampered | Class::Other => (StatusCode::BAD_GATEWAY, "failed"),
        };

        if status.is_server_error() {
            tracing::warn!("a call for a permit has failed: {error}");
        }
        Self::new(status, name, &error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn examples() -> Vec<Value> {
        let description: Value = serde_json::from_str(OPENAPI).unwrap();
        let examples =
            &description["paths"]["/v1/permits"]["post"]["requestBody"]["content"][JSON]["examples"];
        examples.as_object().unwrap().values().map(|example| example["value"].clone()).collect()
    }

    #[test]
    fn the_described_fields_are_those_of_the_schema() {
        let description: Value = serde_json::from_str(OPENAPI).unwrap();
        let pool = DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap();

        for name in ["Actor", "AccessExecuted", "LicenceUsed"] {
            let message = pool.get_message_by_name(&format!("muniment.v1.{name}")).unwrap();
            let mut fields = Vec::from_iter(message.fields().map(|field| field.name().to_owned()));
            let mut described = Vec::from_iter(
                description["components"]["schemas"][name]["properties"].as_object().unwrap().keys().cloned(),
            );

            fields.sort();
            described.sort();
            assert_eq!(described, fields);
        }
        assert!(examples().iter().all(|example| parse_record(example.to_string().as_bytes()).is_ok()));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_damaged_body_is_a_record_or_a_bad_request(at: prop::sample::Index, byte: u8, is_cut: bool) {
            let mut body = examples()[0].to_string().into_bytes();
            let at = at.index(body.len());
            body[at] = byte;
            if is_cut {
                body.truncate(at);
            }

            let status = parse_record(&body).err().map(|failure| failure.status);
            prop_assert!(status == Some(StatusCode::BAD_REQUEST) || status.is_none() && !is_cut);
        }
    }
}
