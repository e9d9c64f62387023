//! Reads whose bytes pass through unchanged, for a caller that has its own verifier.

use bytes::{Buf as _, BufMut as _, Bytes};
use muniment_proto::bounds::RESPONSE_BYTES_MAX;
use muniment_proto::v1;
use prost::Message as _;
use tonic::Status;
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;

use crate::call::Purpose;
use crate::client::Client;
use crate::error::Error;
use crate::query::{names_persons, purpose_of};

/// The methods that a [`RawRead`] can name. None of them writes.
const PATHS: [&str; 8] = [
    "/muniment.v1.LedgerService/GetBureau",
    "/muniment.v1.LedgerService/GetCheckpoint",
    "/muniment.v1.LedgerService/GetMembers",
    "/muniment.v1.LedgerService/GetReceipt",
    "/muniment.v1.LedgerService/GetStatistics",
    "/muniment.v1.LedgerService/ListParties",
    "/muniment.v1.LedgerService/ListRecords",
    "/muniment.v1.LedgerService/Query",
];

/// A read method of `LedgerService`, for [`Client::read_raw`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RawRead {
    name: &'static str,
    path: &'static str,
}

impl RawRead {
    /// The method of this name: `GetBureau`, `GetCheckpoint`, `GetMembers`, `GetReceipt`, `GetStatistics`,
    /// `ListParties`, `ListRecords` or `Query`.
    ///
    /// ```
    /// use muniment_client::RawRead;
    ///
    /// assert!(RawRead::named("GetReceipt").is_some());
    /// assert!(RawRead::named("Submit").is_none());
    /// ```
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let method = |path: &'static str| Some(Self { name: path.rsplit_once('/')?.1, path });
        PATHS.into_iter().filter_map(method).find(|method| method.name == name)
    }
}

impl Client {
    /// Sends an encoded request, with the usual failover, and returns the encoded response. **Nothing in it
    /// is verified**, and its checkpoint is not compared with the pin.
    ///
    /// # Errors
    /// [`Error`], if the members refuse or none responds.
    pub async fn read_raw(&self, method: RawRead, request: Bytes) -> Result<Bytes, Error> {
        let send = move |channel, request| async move {
            let mut grpc = Grpc::new(channel).max_decoding_message_size(RESPONSE_BYTES_MAX);
            grpc.ready().await.map_err(|error| Status::unavailable(format!("not ready: {error}")))?;
            grpc.unary(request, PathAndQuery::from_static(method.path), Unchanged).await
        };
        let (purpose, request) = match method.name {
            "Query" => routed_query(request),
            "GetCheckpoint" | "GetMembers" | "GetReceipt" => (Purpose::Proven, request),
            _ => (Purpose::Read, request),
        };
        Ok(self.caller().call(method.name, purpose, request, send).await?.response)
    }
}

/// The purpose of an encoded query, and the query to send. One that names persons becomes unproven.
fn routed_query(request: Bytes) -> (Purpose, Bytes) {
    let Ok(query) = v1::QueryRequest::decode(request.clone()) else { return (Purpose::Private, request) };
    if !query.question.as_ref().is_some_and(names_persons) {
        return (purpose_of(&query), request);
    }

    // A later field replaces an earlier one, and the fields of a newer build stay.
    let unproven = v1::QueryRequest { unproven: true, ..v1::QueryRequest::default() };
    (Purpose::Private, [&request[..], &unproven.encode_to_vec()].concat().into())
}

/// Decoding and encoding again would drop the fields of a newer build, which a verifier must see.
struct Unchanged;

impl Codec for Unchanged {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Unchanged {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, target: &mut EncodeBuf<'_>) -> Result<(), Status> {
        target.put(item);
        Ok(())
    }
}

impl Decoder for Unchanged {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, source: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(source.copy_to_bytes(source.remaining())))
    }
}
