//! The submissions that wait to be signed, and which of them may go into the next admission.
//!
//! Admissions in flight can overtake each other: on the way to the leader, and when each is resent to a new
//! one. The records of a stream must keep their order, or they get S01. So a stream is in at most one
//! admission in flight, and its later submissions wait for that one's outcome.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use muniment_core::batch::BATCH_HEADER_LENGTH;
use muniment_core::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX};
use prost::Message as _;

use crate::messages::Waiting;
use crate::submission::{Submission, Wait};

/// Bytes of a part beside its records: type, length, counts, root, key, signature.
pub(super) const PART_OVERHEAD: usize = 256;
/// Bytes of one submission's row in an admission, and also of a record's blind and length.
const SUBMISSION_OVERHEAD: usize = 20;

impl Waiting {
    pub(super) fn wait(&self) -> Wait {
        Wait::of_all(self.submissions.iter().map(|submission| submission.wait))
    }

    pub(super) fn records(&self) -> usize {
        self.submissions.iter().map(|submission| submission.records.len()).sum()
    }
}

/// The bytes that a submission takes in a part.
pub(super) fn weight(submission: &Submission) -> usize {
    let records: usize =
        submission.records.iter().map(|record| SUBMISSION_OVERHEAD + record.bytes.len()).sum();
    SUBMISSION_OVERHEAD + records
}

/// The names of streams.
pub(super) type Streams = BTreeSet<Bytes>;

/// The one field of a record that matters here. Decoding skips the others.
#[derive(prost::Message)]
struct StreamOfRecord {
    #[prost(message, optional, tag = "7")]
    stream: Option<StreamName>,
}

#[derive(prost::Message)]
struct StreamName {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
}

struct Queued {
    waiting: Waiting,
    bytes: usize,
    records: usize,
    streams: Streams,
    /// Such submissions share no admission with others, which a full leader would refuse as a whole.
    is_urgent: bool,
}

#[derive(Default)]
pub(super) struct AdmissionQueue {
    queued: VecDeque<Queued>,
    /// The streams of the admissions in flight.
    in_flight: Streams,
}

impl AdmissionQueue {
    pub(super) fn push(&mut self, waiting: Waiting) {
        let records = waiting.submissions.iter().flat_map(|submission| &submission.records);
        let streams =
            records.filter_map(|record| Some(StreamOfRecord::decode(record.bytes.clone()).ok()?.stream?.id));
        let streams = streams.collect();
        let bytes = waiting.submissions.iter().map(weight).sum();
        let is_urgent = waiting.submissions.iter().all(Submission::is_urgent);
        self.queued.push_back(Queued { records: waiting.records(), waiting, bytes, streams, is_urgent });
    }

    /// Takes the submissions for one admission, if `may_go` accepts it, given whether it is full and what it
    /// waits for. Its streams are in flight until [`Self::finish`].
    pub(super) fn take(
        &mut self,
        may_go: impl FnOnce(bool, Wait) -> bool,
    ) -> Option<(Vec<Waiting>, Streams)> {
        let mut bytes = BATCH_HEADER_LENGTH + PART_OVERHEAD;
        let mut records = 0;
        let mut is_full = false;
        let mut chosen = Vec::new();
        let mut held = BTreeSet::new();
        for (position, queued) in self.queued.iter().enumerate() {
            let is_held = |stream| self.in_flight.contains(stream) || held.contains(stream);
            let differs = |first: &usize| self.queued[*first].is_urgent != queued.is_urgent;
            if queued.streams.iter().any(is_held) || chosen.first().is_some_and(differs) {
                held.extend(&queued.streams);
                continue;
            }

            (bytes, records) = (bytes + queued.bytes, records + queued.records);
            is_full = !chosen.is_empty() && (bytes > BATCH_BYTES_MAX || records > BATCH_RECORDS_MAX);
            if is_full {
                break;
            }
            chosen.push(position);
        }

        let wait = Wait::of_all(chosen.iter().map(|position| self.queued[*position].waiting.wait()));
        if chosen.is_empty() || !may_go(is_full, wait) {
            return None;
        }

        let mut group = Vec::with_capacity(chosen.len());
        let mut streams = Streams::new();
        for (removed, position) in chosen.into_iter().enumerate() {
            let taken = self.queued.remove(position - removed)?;
            streams.extend(taken.streams);
            group.push(taken.waiting);
        }

        self.in_flight.extend(streams.iter().cloned());
        Some((group, streams))
    }

    /// Releases the streams of an admission that has its outcome.
    pub(super) fn finish(&mut self, streams: &Streams) {
        self.in_flight.retain(|stream| !streams.contains(stream));
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::record::NewRecord;
    use muniment_core::{Blind, RequestId, v1};

    use super::*;

    /// A submission with a record for each stream name. An empty name gives one without a stream.
    fn waiting(number: u8, streams: &[&str]) -> Waiting {
        let record = |id: &&str| {
            let stream = (!id.is_empty()).then(|| v1::Stream { id: (*id).to_owned(), sequence: 1 });
            let record = v1::Record { schema_version: 1, stream, historic: true, ..v1::Record::default() };
            NewRecord { blind: Blind([0; 16]), bytes: record.encode_to_vec().into() }
        };
        let records = streams.iter().map(record).collect();
        let submission = Submission { request_id: RequestId([number; 16]), records, wait: Wait::Committed };
        Waiting { submissions: vec![submission], done: tokio::sync::oneshot::channel().0 }
    }

    #[test]
    fn a_revocation_shares_no_admission_with_other_records() {
        let mut queue = AdmissionQueue::default();
        let body = Some(v1::record::Body::AuthorisationRevoked(Default::default()));
        let mut revocation = waiting(2, &[""]);
        revocation.submissions[0].records[0].bytes =
            v1::Record { body, ..Default::default() }.encode_to_vec().into();
        [waiting(1, &[""]), revocation, waiting(3, &[""])].into_iter().for_each(|it| queue.push(it));
        assert_eq!([take(&mut queue).0, take(&mut queue).0], [vec![1, 3], vec![2]]);
    }

    fn take(queue: &mut AdmissionQueue) -> (Vec<u8>, Streams) {
        let (group, streams) = queue.take(|_, _| true).unwrap_or_default();
        (group.iter().map(|it| it.submissions[0].request_id.0[0]).collect(), streams)
    }

    #[test]
    fn a_stream_waits_for_its_admission_in_flight_and_holds_back_nothing_else() {
        let mut queue = AdmissionQueue::default();
        queue.push(waiting(1, &["a"]));
        let (_, first) = take(&mut queue);
        for (number, streams) in (2..).zip([&["a"][..], &[""], &["b", "a"], &["b"], &["c"]]) {
            queue.push(waiting(number, streams));
        }
        assert_eq!(take(&mut queue).0, [3, 6], "5 must not overtake 4");
        assert_eq!(take(&mut queue).0, [0; 0]);
        queue.finish(&first);
        assert_eq!(take(&mut queue).0, [2, 4, 5]);
        assert!(queue.queued.is_empty());
    }

    #[test]
    fn an_admission_is_full_only_if_a_submission_does_not_fit() {
        let mut queue = AdmissionQueue::default();
        queue.push(waiting(1, &[""; BATCH_RECORDS_MAX]));
        assert!(queue.take(|is_full, _| is_full).is_none());
        queue.push(waiting(2, &[""]));
        assert_eq!(queue.take(|is_full, _| is_full).map(|(group, _)| group.len()), Some(1));
        assert_eq!(take(&mut queue).0, [2]);
    }
}
