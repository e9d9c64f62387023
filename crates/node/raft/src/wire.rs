//! The formats of the messages that a node reads from others, for decoding them without a node.

use bytes::Bytes;
use muniment_core::reader::Reader;
use openraft_rt_tokio::TokioRuntime as Rt;

use crate::feed::messages::{Certified, Entries, Request};
use crate::log::codec::{self, CodecError};
use crate::peers::durable_state::RollbackResponse;
use crate::peers::health_reports::HealthReport;
use crate::peers::{peer_messages as peer, raft_messages as raft};

/// Decodes a message, without its kind, and encodes the result again. `None` if it is refused.
pub type Recode = fn(&Bytes) -> Option<Vec<u8>>;

/// Each format that has a decoder of its own, by name.
pub const FORMATS: [(&str, Recode); 15] = [
    ("append", |bytes| whole(bytes, |reader| raft::read_append::<Rt>(reader, bytes), raft::put_append)),
    ("stream result", |bytes| {
        Some(raft::encode_stream_result::<Rt>(&raft::decode_stream_result::<Rt>(bytes).ok()?).into())
    }),
    ("vote", |bytes| {
        whole(bytes, |reader| raft::read_vote_request::<Rt>(reader, None), raft::put_vote_request)
    }),
    ("vote response", |bytes| {
        Some(raft::encode_vote_response(&raft::decode_vote_response::<Rt>(bytes).ok()?).into())
    }),
    ("transfer leader", |bytes| whole(bytes, raft::read_transfer::<Rt>, raft::put_transfer)),
    ("snapshot", |bytes| {
        whole(bytes, raft::read_snapshot_request, |encoded, (vote, log_id)| {
            raft::put_snapshot_request(encoded, vote, log_id.as_ref());
        })
    }),
    ("membership", |bytes| {
        Some(codec::encode_stored_membership(&codec::decode_stored_membership(bytes).ok()?))
    }),
    ("submit", |bytes| {
        Some(peer::encode_submit(&peer::read_submit(&mut Reader::new(bytes), bytes).ok()?)[1..].to_vec())
    }),
    ("submit response", |bytes| {
        Some(peer::encode_submit_response(&peer::decode_submit_response(bytes).ok()?).into())
    }),
    ("cosignature", |bytes| whole(bytes, peer::read_signed_body, peer::put_signed_body)),
    ("health report", |bytes| Some(HealthReport::decode(bytes).ok()?.encode().into())),
    ("rollback response", |bytes| Some(RollbackResponse::decode(bytes).ok()?.encode().into())),
    ("feed request", |bytes| Some(Request::decode(bytes).ok()?.encode().into())),
    ("feed entries", |bytes| Some(Entries::decode(bytes).ok()?.encode().into())),
    ("certified snapshot", |bytes| Some(Certified::decode(bytes).ok()?.encode())),
];

fn whole<T>(
    bytes: &[u8],
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, CodecError>,
    put: impl FnOnce(&mut Vec<u8>, &T),
) -> Option<Vec<u8>> {
    let mut reader = Reader::new(bytes);
    let mut encoded = Vec::new();
    put(&mut encoded, &read(&mut reader).ok()?);
    reader.end().is_ok().then_some(encoded)
}
