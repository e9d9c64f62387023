//! Applies one admission: checks its signer, looks up its submissions' request IDs, and applies each record.

use std::borrow::Cow;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use muniment_core::admission::{KeptAdmission, Submission, is_timely};
use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::{
    BureauNumber, Condition, Flag, Kind, Nature, Reason, RequestId, RulesVersion, UnixMillis, Verdict, record,
};

use super::commit::Admitted;
use super::guard::Guard;
use super::{BatchRun, allowed};
use crate::applied::{AdmissionOutcome, Alarm, Outcome, Rejection};
use crate::judge::{Accepted, Candidate, Effects};
use crate::rules::{is_copy, is_imported};
use crate::state::LedgerState;
use crate::state::entities::{AdmissionKey, Bureau};
use crate::state::objects::Located;
use crate::state::period::Period;
use crate::state::requests::{Request, RequestKey, RequestStatus};
use crate::state::store::StoreFault;
use crate::state::stream::{CONTENTS_PER_NAME_MAX, SequenceStatus, Stream, StreamContent, short_digest};
use crate::state::streams::{StreamName, stream_name};
use crate::verify::{CheckedRecord, SignedRecords, VerifiedAdmission, VerifiedRecord, submission_digest};

/// A submission's status in the request ID window. It applies to the records that have no stream.
#[derive(Debug)]
enum SubmissionStatus {
    /// It is new. The value is the number of contents that the ID already has; above 0 raises I01.
    New(u8),
    Duplicate(Request),
    Refused(Rejection),
    /// Its ID has a deadline, which has passed. This also applies to the records of a stream.
    Overdue,
}

/// Caches the locations of the last bureau and stream, which consecutive records usually share.
#[derive(Default)]
pub(super) struct LastLocated {
    bureau: Option<(BureauNumber, Located<Bureau>)>,
    stream: Option<(String, StreamName, Located<Stream>)>,
}

#[derive(Clone, Copy)]
struct Signer {
    bureau: BureauNumber,
    /// Whether the key belongs to a member's node rather than a client.
    is_node: bool,
    /// Whether a record of this same admission was refused before. It must stay refused if anyone resends it,
    /// because its submitter was informed that nothing was written. A real retry has a new signature.
    was_refused: bool,
}

struct Source<'a> {
    signer: Signer,
    status: &'a SubmissionStatus,
    /// Whether its request ID says that it has rows from a log.
    has_log_rows: bool,
    condition: Option<Condition>,
    part: u32,
    /// Position in the admission.
    position: u32,
    /// Position in the submission.
    offset: u32,
}

impl BatchRun<'_> {
    pub(super) fn admission(
        &mut self,
        part: u32,
        admission: &VerifiedAdmission,
    ) -> Result<AdmissionOutcome, StoreFault> {
        let log_index = self.log_index;
        if admission.fault {
            self.alarm(Alarm::VerifyFault { log_index, part });
        }

        let signed = admission.content.as_ref().map_err(Clone::clone);
        let signed = signed.and_then(|signed| Ok((signed, self.signer(admission, signed.name)?)));
        let is_of_former_node = signed.is_err() && self.is_of_former_node(admission);
        self.ledger.state.settle(log_index)?;

        let (SignedRecords { name, records, groups }, signer) = match signed {
            Ok(signer) => signer,
            Err(rejection) => {
                if !is_of_former_node {
                    self.alarm(Alarm::AdmissionDropped { log_index, part, rejection: rejection.clone() });
                }

                let count =
                    usize::try_from(admission.admission.record_count()).expect("at most 2,048 records");
                let outcomes = vec![Outcome::Rejected(rejection.clone()); count];
                return Ok(AdmissionOutcome { outcomes, dropped: Some(rejection) });
            }
        };

        let records = &*within_rules(records, self.ledger.state.head.rules);
        let valid = records.iter().filter_map(|record| record.content.as_ref().ok());
        self.ledger
            .state
            .exchanges
            .prefetch(signer.bureau, valid.filter_map(|checked| checked.side.as_ref()));

        let leaves_before = self.applied.leaves.len();
        let mut outcomes = Vec::with_capacity(records.len());
        for (submission, range) in admission.submissions() {
            self.submission(signer, submission, range, records, part, &mut outcomes)?;
        }

        // Remember the refusals that depend on the state, because a resend could succeed. Invalid bytes stay
        // invalid, and a record that was refused for overload was not judged.
        let is_judged = |outcome: &Outcome| match outcome {
            Outcome::Rejected(rejection) => rejection.reason != Reason::Overloaded,
            Outcome::Appended { .. } | Outcome::Duplicate { .. } => false,
        };
        let refused = outcomes
            .iter_mut()
            .zip(records)
            .filter(|(outcome, record)| is_judged(outcome) && record.content.is_ok());
        let mut refused = refused.map(|(outcome, _)| outcome).peekable();

        if !signer.was_refused && refused.peek().is_some() {
            let state = &mut self.ledger.state;
            if state.requests.is_full_for(signer.bureau, state.bureaus) {
                // A refusal that cannot be remembered must not be final, so ask the submitter to retry.
                refused.for_each(|outcome| *outcome = Outcome::Rejected(overloaded()));
            } else {
                state.requests.insert_refused(signer.bureau, *name);
            }
        }

        if self.applied.leaves.len() > leaves_before {
            let absent = (0..).zip(&outcomes).zip(records);
            let absent = absent
                .filter(|((_, outcome), _)| !matches!(outcome, Outcome::Appended { .. }))
                .map(|((position, _), record)| (position, record.record_digest));
            let admission = admission.admission.clone();
            let absent = absent.collect();
            let kept = KeptAdmission::Admission { admission, absent, groups: groups.clone() };
            self.applied.admissions.push(kept.encode());
        }

        Ok(AdmissionOutcome { outcomes, dropped: None })
    }

    /// Whether a node that has left the ledger signed the admission. Under load, some of its admissions follow the
    /// handover in the log, so dropping them is no fault.
    fn is_of_former_node(&self, admission: &VerifiedAdmission) -> bool {
        let key = self.ledger.state.get::<AdmissionKey>(&admission.admission.public_key);
        admission.content.is_ok() && key.is_some_and(|key| key.retired)
    }

    /// The signer of an admission, if its signature is timely and its key is valid now.
    fn signer(&self, admission: &VerifiedAdmission, name: RequestId) -> Result<Signer, Rejection> {
        let state = &self.ledger.state;
        let accepted_at = self.applied.accepted_at;
        let key = &admission.admission.public_key;
        let signed_at = admission.admission.signed_at;
        if !is_timely(signed_at, accepted_at) {
            return Err(untimely(signed_at, accepted_at));
        }
        let bureau = state.signer(key, accepted_at).ok_or_else(unbound_key)?;
        let is_node = state.get::<AdmissionKey>(key).is_some_and(|key| key.certificate.is_none());
        Ok(Signer { bureau, is_node, was_refused: state.requests.is_refused(bureau, name) })
    }

    fn submission(
        &mut self,
        signer: Signer,
        submission: Submission,
        range: Range<usize>,
        records: &[VerifiedRecord],
        part: u32,
        outcomes: &mut Vec<Outcome>,
    ) -> Result<(), StoreFault> {
        let Submission { request_id, count } = submission;
        let first = u32::try_from(range.start).expect("at most 2,048 records");
        let records = &records[range];

        // A stream's record is deduplicated by sequence number alone. Only others need the request ID.
        let needs_id = records.iter().any(is_checked_without_stream);
        let digest = needs_id.then(|| submission_digest(self.ledger.state.suite, records));
        let is_overdue = self.ledger.state.head.rules >= RulesVersion::FOLLOW_UP
            && request_id.deadline().is_some_and(|deadline| deadline < self.applied.accepted_at);
        let status = match &digest {
            _ if is_overdue => SubmissionStatus::Overdue,
            Some(digest) => self.status(signer.bureau, request_id, count, digest),
            None => SubmissionStatus::New(0),
        };

        let has_log_rows =
            self.ledger.state.head.rules >= RulesVersion::FOLLOW_UP && request_id.is_for_log_rows();
        let mut guard = Guard::of(&self.ledger.state, request_id);
        let first_leaf = self.ledger.state.head.size.next_leaf();
        let first_outcome = outcomes.len();
        let leaves_before = self.applied.leaves.len();

        for (offset, record) in (0..).zip(records) {
            let source = Source {
                signer,
                status: &status,
                has_log_rows,
                condition: guard.condition,
                part,
                position: first + offset,
                offset,
            };
            let outcome = match &record.content {
                Err(rejection) => Outcome::Rejected(rejection.clone()),
                Ok(checked) => self.record(&source, &mut guard, record, checked),
            };
            self.ledger.state.settle(self.log_index)?;
            outcomes.push(outcome);
        }

        if let Some(leaf) = self.applied.leaves.get_mut(leaves_before) {
            leaf.first_of = Some(request_id);
        }

        let (SubmissionStatus::New(content), Some(digest)) = (status, digest) else { return Ok(()) };
        let appended = |outcome: &Outcome| matches!(outcome, Outcome::Appended { .. });
        let outcomes = &outcomes[first_outcome..];

        // What is not allowed now may be allowed later, when a delayed attempt arrives that nobody awaits.
        let is_denied = |outcome: &Outcome| {
            guard.condition == Some(Condition::Allowed)
                && matches!(outcome, Outcome::Rejected(rejection) if rejection.reason == Reason::ConditionFailed)
        };
        let is_decided = outcomes.iter().zip(records).any(|(outcome, record)| {
            (appended(outcome) || is_denied(outcome)) && is_checked_without_stream(record)
        });

        if is_decided {
            let absent = (0..).zip(outcomes).filter(|(_, outcome)| !appended(outcome));
            let absent = absent.map(|(position, _)| position).collect();
            let key = RequestKey { submitter: signer.bureau, request_id, content };
            self.ledger.state.requests.insert(key, Request { first_leaf, count, digest, absent });
        }

        Ok(())
    }

    fn status(&self, bureau: BureauNumber, id: RequestId, count: u32, digest: &[u8; 16]) -> SubmissionStatus {
        let state = &self.ledger.state;
        let refuse =
            |reason, detail: &str| SubmissionStatus::Refused(Rejection::new(reason, "request_id", detail));

        if !id.is_valid_under(state.head.rules) {
            return refuse(Reason::RequestIdRequired, "is no UUIDv7: make one for each submission");
        }
        if id.time().0.abs_diff(self.applied.accepted_at.0) > REQUEST_ID_WINDOW_MS {
            let detail = "is further than 2 minutes from the ledger's time: look the record up by its digest, then \
                          submit what is missing under a new id";
            return refuse(Reason::Expired, detail);
        }

        match state.requests.status(bureau, id, count, digest, state.bureaus) {
            RequestStatus::New => SubmissionStatus::New(0),
            RequestStatus::Reused(content) => SubmissionStatus::New(content),
            RequestStatus::Duplicate(request) => SubmissionStatus::Duplicate(request.clone()),
            RequestStatus::Exhausted => {
                let detail =
                    format!("holds {CONTENTS_PER_NAME_MAX} contents already: make an id for each submission");
                refuse(Reason::RequestIdReused, &detail)
            }
            RequestStatus::Full => SubmissionStatus::Refused(overloaded()),
        }
    }

    fn record(
        &mut self,
        source: &Source<'_>,
        guard: &mut Guard,
        record: &VerifiedRecord,
        checked: &CheckedRecord,
    ) -> Outcome {
        let state = &self.ledger.state;
        let bureau = self.located.bureau(state, BureauNumber(checked.record.submitter));
        let submitter = source.signer.bureau;
        if let Err(rejection) = check_submitter(state.objects.get_located(bureau), source.signer, checked) {
            return Outcome::Rejected(rejection);
        }

        let located = checked.record.stream.as_ref();
        let located = located.map(|stream| self.located.stream(state, submitter, &stream.id));
        let stream = located.as_ref().map(|(_, located)| located);
        let (flags, stream) = match deduplicate(state, source, stream, record, checked) {
            Ok(fresh) => fresh,
            Err(outcome) => return outcome,
        };

        if source.signer.was_refused {
            return Outcome::Rejected(refused_before());
        }
        let Some(body) = &checked.record.body else {
            return Outcome::Rejected(Rejection::new(Reason::InvalidRecord, "body", "is missing"));
        };

        let candidate = Candidate {
            record: &checked.record,
            bytes: &record.bytes,
            body,
            kind: checked.kind,
            submitter,
            leaf: state.head.size.next_leaf(),
            accepted_at: self.applied.accepted_at,
            occurred: Period::claimed(checked.record.occurred_at.as_ref()),
            side: checked.side,
            is_small: false,
        };

        if (source.has_log_rows || is_imported(state, &checked.record)) && is_copy(state, &candidate) {
            return Outcome::Duplicate { leaf: None };
        }
        if let Some(outcome) = guard.objection(state, &candidate) {
            return outcome;
        }

        // Judging changes nothing that outlasts the record, so unwinding out of it leaves the state as it was.
        let original = self.original(&checked.record);
        let judged = catch_unwind(AssertUnwindSafe(|| self.ledger.judge(&candidate, original.as_ref())));
        let accepted = match judged {
            Ok(Ok(accepted)) => accepted,
            Ok(Err(rejection)) => return Outcome::Rejected(rejection),
            Err(panic) => {
                let message = panic_message(panic.as_ref());
                self.applied.alarms.push(Alarm::RuleFault { leaf: candidate.leaf, message });
                Accepted { verdict: Verdict::NONE.with(Flag::X01), effects: Effects::none() }
            }
        };

        if source.condition == Some(Condition::Allowed) && accepted.verdict.has(Flag::S04) {
            return Outcome::Rejected(allowed::repeated(&candidate));
        }

        let verdict = Verdict(accepted.verdict.0 | flags.0);
        let reused_request_id = flags.has(Flag::I01);
        let admitted =
            Admitted { record, checked, submitter, verdict, part: source.part, position: source.position };

        if let Some(((name, located), content)) = located.zip(stream) {
            self.ledger.state.add_to_stream(name, &located, content);
        }
        let leaf = self.commit(&admitted, accepted.effects);
        Outcome::Appended { leaf, verdict, reused_request_id }
    }
}

impl LastLocated {
    fn bureau(&mut self, state: &LedgerState, number: BureauNumber) -> &Located<Bureau> {
        let last = self.bureau.take().filter(|(last, _)| *last == number);
        let (_, located) =
            self.bureau.insert(last.unwrap_or_else(|| (number, state.objects.locate(&number))));
        located
    }

    fn stream(
        &mut self,
        state: &LedgerState,
        bureau: BureauNumber,
        id: &str,
    ) -> (StreamName, Located<Stream>) {
        let last = self.stream.take().filter(|(last, (submitter, _), _)| *submitter == bureau && last == id);
        let (_, name, located) = self.stream.insert(last.unwrap_or_else(|| {
            let name = stream_name(state.suite, bureau, id);
            (id.to_owned(), name, state.objects.locate(&name))
        }));
        (*name, located.clone())
    }
}

/// The deduplication flags of a new record, and what its stream must remember.
type NewRecord = (Verdict, Option<StreamContent>);

/// Checks that a record is new: by its sequence number if it has a stream, otherwise by its request ID.
fn deduplicate(
    state: &LedgerState,
    source: &Source<'_>,
    located: Option<&Located<Stream>>,
    record: &VerifiedRecord,
    checked: &CheckedRecord,
) -> Result<NewRecord, Outcome> {
    let skips_copies = source.has_log_rows || source.condition == Some(Condition::FreeExchange);
    let in_time = !matches!(source.status, SubmissionStatus::Overdue);
    let Some((stream, located)) = checked.record.stream.as_ref().zip(located).filter(|_| in_time) else {
        return match source.status {
            SubmissionStatus::Overdue => {
                let detail = "has a deadline that has passed: submit under a later one";
                Err(Outcome::Rejected(Rejection::new(Reason::Expired, "request_id", detail)))
            }
            SubmissionStatus::New(0) => Ok((Verdict::NONE, None)),
            SubmissionStatus::New(_) => Ok((Verdict::NONE.with(Flag::I01), None)),
            SubmissionStatus::Refused(rejection) => Err(Outcome::Rejected(rejection.clone())),
            SubmissionStatus::Duplicate(request) => Err(match request.leaf(source.offset) {
                Some(leaf) => Outcome::Duplicate { leaf: Some(leaf) },
                // The rules refuse no report, so this one was a copy.
                None if skips_copies && checked.side.is_some() => Outcome::Duplicate { leaf: None },
                None if source.condition == Some(Condition::Allowed) => {
                    Outcome::Rejected(allowed::not_allowed(checked.kind))
                }
                None => Outcome::Rejected(refused_before()),
            }),
        };
    };

    let refuse =
        |reason, detail: &str| Err(Outcome::Rejected(Rejection::new(reason, "stream.sequence", detail)));
    let sequence = stream.sequence;
    if sequence == u64::MAX {
        return refuse(Reason::InvalidRecord, "is the last number there is: begin a new stream");
    }

    let digest = short_digest(&record.record_digest);
    let sequence_status = match state.objects.get_located(located) {
        Some(known) => known.status(sequence, &digest),
        None if state.streams.is_full_for(source.signer.bureau, state.bureaus) => {
            let detail = "finds no room for another stream of its bureau: go on with one that there is";
            return Err(Outcome::Rejected(Rejection::new(Reason::Overloaded, "stream.id", detail)));
        }
        None => Stream::new().status(sequence, &digest),
    };

    let flags = match sequence_status {
        SequenceStatus::New => Verdict::NONE,
        SequenceStatus::AfterGap | SequenceStatus::Reused if is_imported(state, &checked.record) => {
            Verdict::NONE
        }
        SequenceStatus::AfterGap => Verdict::NONE.with(Flag::S01),
        SequenceStatus::Reused => Verdict::NONE.with(Flag::S02),
        SequenceStatus::Duplicate(leaf) => return Err(Outcome::Duplicate { leaf: Some(leaf) }),
        SequenceStatus::TooOld => return Err(Outcome::Duplicate { leaf: None }),
        SequenceStatus::Exhausted => {
            let detail =
                format!("holds {CONTENTS_PER_NAME_MAX} contents already: give the record its own number");
            return refuse(Reason::RequestIdReused, &detail);
        }
    };

    Ok((flags, Some(StreamContent { sequence, leaf: state.head.size.next_leaf(), digest })))
}

/// Checks that the submitter is the signer's bureau. A suspended bureau may submit facts but not decisions.
fn check_submitter(
    bureau: Option<&Bureau>,
    signer: Signer,
    checked: &CheckedRecord,
) -> Result<(), Rejection> {
    let refuse = |reason, detail: &str| Err(Rejection::new(reason, "submitter", detail));

    let Some(bureau) = bureau else {
        return refuse(Reason::UnknownBureau, "is no bureau of this ledger");
    };
    if checked.record.submitter != signer.bureau.0 {
        return refuse(
            Reason::BadSignature,
            "is another bureau than the one whose key signed: sign with its own key",
        );
    }
    if bureau.suspended && checked.kind.row().nature != Nature::Fact {
        return refuse(Reason::UnknownBureau, "is suspended: it may report facts, not decide");
    }

    // Only a node may bind a key, so that a receipt under that key leads to a member's node in one step. And
    // a stolen service key must not be able to govern the ledger.
    let needs_node =
        checked.kind == Kind::CertificateBound || checked.kind.row().nature == Nature::Governance;
    if needs_node && !signer.is_node {
        let detail = "signed with a client's key: submit what binds a key or governs the ledger through a node of the bureau";
        return refuse(Reason::BadSignature, detail);
    }

    Ok(())
}

/// Rejects as malformed the records that need a later rules version, as a build without it would.
fn within_rules(records: &[VerifiedRecord], rules: RulesVersion) -> Cow<'_, [VerifiedRecord]> {
    let mut within = Cow::Borrowed(records);
    for (position, verified) in records.iter().enumerate() {
        if let Ok(Err(error)) =
            verified.content.as_ref().map(|checked| record::check_rules(&checked.record, rules))
        {
            within.to_mut()[position].content = Err(error.into());
        }
    }
    within
}

fn is_checked_without_stream(record: &VerifiedRecord) -> bool {
    record.content.as_ref().is_ok_and(|checked| checked.record.stream.is_none())
}

fn unbound_key() -> Rejection {
    let detail = "the admission's key is bound to no bureau, or no longer: bind it by a certificate_bound record, or \
                  submit through a node of the bureau";
    Rejection::new(Reason::BadSignature, "", detail)
}

/// The rejection for an admission that was signed too long before or after its entry's time.
#[must_use]
pub fn untimely(signed_at: UnixMillis, accepted_at: UnixMillis) -> Rejection {
    let detail = format!(
        "the admission was signed at {signed_at} ms, more than 2 minutes from the ledger's time, {accepted_at} ms: sign \
         again, and set the clock if it is off"
    );
    Rejection::new(Reason::Expired, "", detail)
}

fn overloaded() -> Rejection {
    let detail = "finds its bureau's window full: retry with the same id and bytes";
    Rejection::new(Reason::Overloaded, "request_id", detail)
}

fn refused_before() -> Rejection {
    let detail =
        "was refused before, under this id or this signature: correct it and submit it under a new id";
    Rejection::new(Reason::DecisionRefused, "request_id", detail)
}

fn panic_message(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message").to_owned()
}
