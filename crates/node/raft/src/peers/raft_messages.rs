//! The encoding of Raft's own messages between nodes (append, vote, pre-vote, transfer of leadership).

use bytes::Bytes;
use muniment_core::reader::Reader;
use openraft::AsyncRuntime;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest, VoteRequest, VoteResponse,
};

use crate::log::codec::{
    CodecError, decode_entry, put_as_block, put_count, put_entry, put_optional_log_id, put_vote, read_bool,
    read_count, read_optional_log_id, read_vote,
};
use crate::log::type_config::{RaftLogId, RaftVote, TypeConfig};

const ENTRIES_MAX: u32 = 65_536;

pub(crate) fn put_append<Rt: AsyncRuntime>(
    bytes: &mut Vec<u8>,
    request: &AppendEntriesRequest<TypeConfig<Rt>>,
) {
    put_vote(bytes, &request.vote);
    put_optional_log_id(bytes, request.prev_log_id.as_ref());
    put_optional_log_id(bytes, request.leader_commit.as_ref());
    put_count(bytes, request.entries.len());
    for entry in &request.entries {
        put_as_block(bytes, |bytes| put_entry(bytes, entry));
    }
}

/// Reads an append request; batches stay slices of `message`.
pub(crate) fn read_append<Rt: AsyncRuntime>(
    reader: &mut Reader<'_>,
    message: &Bytes,
) -> Result<AppendEntriesRequest<TypeConfig<Rt>>, CodecError> {
    let vote = read_vote(reader)?;
    let prev_log_id = read_optional_log_id(reader)?;
    let leader_commit = read_optional_log_id(reader)?;

    let count = read_count(reader, "entries", ENTRIES_MAX)?;
    let mut entries = Vec::new();
    for _ in 0..count {
        let block = reader.block()?;
        let end = reader.at();
        entries.push(decode_entry(&message.slice(end - block.len()..end))?);
    }

    Ok(AppendEntriesRequest { vote, prev_log_id, entries, leader_commit })
}

/// Leaves out the hint of a conflict, for which the format has no field. The leader then bisects its log.
pub(crate) fn encode_stream_result<Rt: AsyncRuntime>(result: &AppendResult<TypeConfig<Rt>>) -> Bytes {
    let mut bytes = Vec::new();
    match result {
        Ok(upto) => {
            bytes.push(1);
            put_optional_log_id(&mut bytes, upto.as_ref());
        }
        Err(AppendError::Conflict { log_id, hint: _ }) => {
            bytes.push(2);
            put_optional_log_id(&mut bytes, Some(log_id));
        }
        Err(AppendError::HigherVote(vote)) => {
            bytes.push(3);
            put_vote(&mut bytes, vote);
        }
    }

    bytes.into()
}

pub(crate) fn decode_stream_result<Rt: AsyncRuntime>(
    bytes: &[u8],
) -> Result<AppendResult<TypeConfig<Rt>>, CodecError> {
    let mut reader = Reader::new(bytes);
    let result = match reader.u8()? {
        1 => Ok(read_optional_log_id(&mut reader)?),
        2 => {
            let log_id = read_optional_log_id(&mut reader)?;
            let absent = CodecError::Unknown { what: "presence byte of a conflict", found: 0 };
            Err(AppendError::Conflict { log_id: log_id.ok_or(absent)?, hint: None })
        }
        3 => Err(AppendError::HigherVote(read_vote(&mut reader)?)),
        found => return Err(CodecError::Unknown { what: "append answer", found }),
    };

    reader.end()?;
    Ok(result)
}

pub(crate) fn put_vote_request<Rt: AsyncRuntime>(bytes: &mut Vec<u8>, request: &VoteRequest<TypeConfig<Rt>>) {
    put_vote(bytes, &request.vote);
    put_optional_log_id(bytes, request.last_log_id.as_ref());
    bytes.push(u8::from(request.leadership_transfer_from.is_some()));
}

/// Reads a request to a node whose vote is `own`.
///
/// The message says that a leader asked for the election, but not which one. It was the leader of the Raft
/// term before the candidate's, so a request that was delayed cannot depose a later leader.
pub(crate) fn read_vote_request<Rt: AsyncRuntime>(
    reader: &mut Reader<'_>,
    own: Option<RaftVote>,
) -> Result<VoteRequest<TypeConfig<Rt>>, CodecError> {
    let vote = read_vote(reader)?;
    let last_log_id = read_optional_log_id(reader)?;
    let is_transfer = read_bool(reader, "transfer mark")?;
    let asked =
        |own: &RaftVote| is_transfer && vote.leader_id.term.checked_sub(1) == Some(own.leader_id.term);
    Ok(VoteRequest { vote, last_log_id, leadership_transfer_from: own.filter(asked) })
}

pub(crate) fn encode_vote_response<Rt: AsyncRuntime>(response: &VoteResponse<TypeConfig<Rt>>) -> Bytes {
    let mut bytes = Vec::new();
    put_vote(&mut bytes, &response.vote);
    bytes.push(u8::from(response.vote_granted));
    put_optional_log_id(&mut bytes, response.last_log_id.as_ref());
    bytes.into()
}

pub(crate) fn decode_vote_response<Rt: AsyncRuntime>(
    bytes: &[u8],
) -> Result<VoteResponse<TypeConfig<Rt>>, CodecError> {
    let mut reader = Reader::new(bytes);
    let vote = read_vote(&mut reader)?;
    let vote_granted = read_bool(&mut reader, "vote answer")?;
    let last_log_id = read_optional_log_id(&mut reader)?;
    reader.end()?;
    Ok(VoteResponse { vote, vote_granted, last_log_id })
}

/// Writes the leader's vote and the log ID of its snapshot. The files are fetched separately.
pub(crate) fn put_snapshot_request(bytes: &mut Vec<u8>, vote: &RaftVote, log_id: Option<&RaftLogId>) {
    put_vote(bytes, vote);
    put_optional_log_id(bytes, log_id);
}

pub(crate) fn read_snapshot_request(
    reader: &mut Reader<'_>,
) -> Result<(RaftVote, Option<RaftLogId>), CodecError> {
    Ok((read_vote(reader)?, read_optional_log_id(reader)?))
}

pub(crate) fn put_transfer<Rt: AsyncRuntime>(
    bytes: &mut Vec<u8>,
    request: &TransferLeaderRequest<TypeConfig<Rt>>,
) {
    put_vote(bytes, request.from_leader());
    bytes.extend_from_slice(&request.to_node_id().to_be_bytes());
    put_optional_log_id(bytes, request.last_log_id());
}

pub(crate) fn read_transfer<Rt: AsyncRuntime>(
    reader: &mut Reader<'_>,
) -> Result<TransferLeaderRequest<TypeConfig<Rt>>, CodecError> {
    let vote = read_vote(reader)?;
    let to = reader.u64()?;
    Ok(TransferLeaderRequest::new(vote, to, read_optional_log_id(reader)?))
}

#[cfg(test)]
mod tests {
    use openraft::raft::ConflictHint;
    use openraft_rt_tokio::TokioRuntime as Rt;

    use super::*;
    use crate::log::type_config::{EntryData, RaftEntry, RaftPayload, log_id};

    const VOTE: &str = "0000000000000005 0000000000000002 01";
    const LOG_ID: &str = "01 0000000000000004 0000000000000009";

    fn assert_bytes(bytes: &[u8], fields: &[&str]) {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, fields.concat().replace(' ', ""));
    }

    fn written<T>(put: fn(&mut Vec<u8>, &T), message: &T) -> Vec<u8> {
        let mut bytes = Vec::new();
        put(&mut bytes, message);
        bytes
    }

    /// Members of all releases exchange these bytes, whatever openraft's types become.
    #[test]
    fn messages_have_their_released_bytes() {
        let (vote, id) = (RaftVote::new_committed(5, 2), log_id(4, 9));
        let entry =
            RaftEntry { log_id: id, payload: RaftPayload::Normal(EntryData(Bytes::from_static(b"a"))) };
        let append =
            AppendEntriesRequest { vote, prev_log_id: Some(id), leader_commit: None, entries: vec![entry] };
        let entries = "00000001 00000013 01 0000000000000004 0000000000000009 01 61";
        assert_bytes(&written(put_append::<Rt>, &append), &[VOTE, LOG_ID, "00", entries]);

        let hint = Some(ConflictHint::new(vec![log_id(1, 1)]));
        for (result, fields) in [
            (Ok(Some(id)), ["01", LOG_ID]),
            (Err(AppendError::Conflict { log_id: id, hint }), ["02", LOG_ID]),
            (Err(AppendError::HigherVote(vote)), ["03", VOTE]),
        ] {
            assert_bytes(&encode_stream_result::<Rt>(&result), &fields);
        }

        let request = VoteRequest {
            vote,
            last_log_id: Some(id),
            leadership_transfer_from: Some(RaftVote::new_committed(4, 1)),
        };
        assert_bytes(&written(put_vote_request::<Rt>, &request), &[VOTE, LOG_ID, "01"]);
        let response = VoteResponse { vote, vote_granted: true, last_log_id: Some(id) };
        assert_bytes(&encode_vote_response::<Rt>(&response), &[VOTE, "01", LOG_ID]);
        let transfer = TransferLeaderRequest::new(vote, 3, Some(id));
        assert_bytes(&written(put_transfer::<Rt>, &transfer), &[VOTE, "0000000000000003", LOG_ID]);
    }

    #[test]
    fn a_transfer_overrides_only_the_lease_of_the_leader_that_asked_for_it() {
        let leader = |term| Some(RaftVote::new_committed(term, 1));
        for (sent, own, read) in [
            (leader(4), leader(4), leader(4)),
            (leader(4), leader(5), None),
            (leader(4), leader(3), None),
            (None, leader(4), None),
        ] {
            let request =
                VoteRequest { vote: RaftVote::new(5, 2), last_log_id: None, leadership_transfer_from: sent };
            let bytes = written(put_vote_request::<Rt>, &request);
            let request = read_vote_request::<Rt>(&mut Reader::new(&bytes), own).unwrap();
            assert_eq!(request.leadership_transfer_from, read, "sent {sent:?} to {own:?}");
        }
    }
}
