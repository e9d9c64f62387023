//! One admission: its signer, its submissions against the window of request ids, its records one by one.

use std::borrow::Cow;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use muniment_core::admission::{KeptAdmission, Submission, is_timely};
use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::{
    BureauNumber, Flag, Kind, Nature, Reason, RequestId, RulesVersion, UnixMillis, Verdict, record,
};

use super::Run;
use super::commit::Admitted;
use crate::applied::{AdmissionOutcome, Alarm, Outcome, Rejection};
use crate::judge::{Accepted, Candidate, Effects};
use crate::verify::{CheckedRecord, SignedRecords, VerifiedAdmission, VerifiedRecord, submission_digest};
use crate::world::World;
use crate::world::entities::{AdmissionKey, Bureau};
use crate::world::objects::Located;
use crate::world::period::Period;
use crate::world::requests::{Request, RequestKey, RequestPlace};
use crate::world::stream::{CONTENTS_PER_NAME_MAX, Stream, StreamContent, StreamPlace, short_digest};
use crate::world::streams::{StreamName, stream_name};

/// Where a submission stands, for its records that have no stream.
#[derive(Debug)]
enum Standing {
    /// It is new under this id; the contents that the id held before (above 0: I01).
    New(u8),
    /// It is there.
    Duplicate(Request),
    /// It can't be accepted.
    Refused(Rejection),
}

/// Where the objects lie that record after record asks for.
#[derive(Default)]
pub(super) struct LastLocated {
    bureau: Option<(BureauNumber, Located<Bureau>)>,
    stream: Option<(String, StreamName, Located<Stream>)>,
}

/// Who signed an admission.
#[derive(Clone, Copy)]
struct Signer {
    bureau: BureauNumber,
    /// Whether the key is a member's node's, and not a client's.
    is_node: bool,
    /// Whether a record of this very admission was refused before. What was refused stays so, whoever brings it again: its
    /// submitter was told that nothing was written, and signs anew if it tries again.
    is_refused_again: bool,
}

/// Where a record comes from.
struct Source<'a> {
    signer: Signer,
    standing: &'a Standing,
    part: u32,
    /// Position in the admission.
    position: u32,
    /// Position in the submission.
    offset: u32,
}

impl Run<'_> {
    /// Applies an admission.
    pub(super) fn admission(&mut self, part: u32, admission: &VerifiedAdmission) -> AdmissionOutcome {
        let log_index = self.log_index;
        if admission.fault {
            self.alarm(Alarm::VerifyFault { log_index, part });
        }
        let signed = admission.content.as_ref().map_err(Clone::clone);
        let signed = signed.and_then(|signed| Ok((signed, self.signer(admission, signed.name)?)));
        let (SignedRecords { name, records, groups }, signer) = match signed {
            Ok(signer) => signer,
            Err(rejection) => {
                self.alarm(Alarm::AdmissionDropped { log_index, part, rejection: rejection.clone() });
                let count =
                    usize::try_from(admission.admission.record_count()).expect("at most 2,048 records");
                let outcomes = vec![Outcome::Rejected(rejection.clone()); count];
                return AdmissionOutcome { outcomes, dropped: Some(rejection) };
            }
        };
        let records = &*within_rules(records, self.ledger.world.head.rules);
        let holding = records.iter().filter_map(|record| record.content.as_ref().ok());
        self.ledger.world.exchanges.fetch(holding.filter_map(|checked| checked.side.as_ref()));
        let leaves_before = self.applied.leaves.len();
        let mut outcomes = Vec::with_capacity(records.len());
        for (submission, range) in admission.submissions() {
            self.submission(signer, submission, range, records, part, &mut outcomes);
        }
        // Whatever is wrong with a record's bytes stays wrong; all else could come true when they are brought again. What found no
        // room was not judged.
        let is_judged = |outcome: &Outcome| match outcome {
            Outcome::Rejected(rejection) => rejection.reason != Reason::Overloaded,
            Outcome::Appended { .. } | Outcome::Duplicate { .. } => false,
        };
        let refused = outcomes
            .iter_mut()
            .zip(records)
            .filter(|(outcome, record)| is_judged(outcome) && record.content.is_ok());
        let mut refused = refused.map(|(outcome, _)| outcome).peekable();
        if !signer.is_refused_again && refused.peek().is_some() {
            let world = &mut self.ledger.world;
            if world.requests.is_full_for(signer.bureau, world.bureaus) {
                // What can't be remembered is not refused: its submitter is told to try again.
                refused.for_each(|outcome| *outcome = Outcome::Rejected(overloaded()));
            } else {
                world.requests.note_refused(signer.bureau, *name);
            }
        }
        if self.applied.leaves.len() > leaves_before {
            let absent = (0..).zip(&outcomes).zip(records);
            let absent = absent
                .filter(|((_, outcome), _)| !matches!(outcome, Outcome::Appended { .. }))
                .map(|((position, _), record)| (position, record.record_digest));
            let (admission, absent) = (admission.admission.clone(), absent.collect());
            let kept = KeptAdmission::Admission { admission, absent, groups: groups.clone() };
            self.applied.admissions.push(kept.encode());
        }
        AdmissionOutcome { outcomes, dropped: None }
    }

    /// Who signed an admission, if its key counts at this time.
    fn signer(&self, admission: &VerifiedAdmission, name: RequestId) -> Result<Signer, Rejection> {
        let (world, accepted_at) = (&self.ledger.world, self.applied.accepted_at);
        let (key, signed_at) = (&admission.admission.public_key, admission.admission.signed_at);
        if !is_timely(signed_at, accepted_at) {
            return Err(untimely(signed_at, accepted_at));
        }
        let bureau = world.signer(key, accepted_at).ok_or_else(unbound_key)?;
        let is_node = world.get::<AdmissionKey>(key).is_some_and(|key| key.certificate.is_none());
        Ok(Signer { bureau, is_node, is_refused_again: world.requests.is_refused(bureau, name) })
    }

    fn submission(
        &mut self,
        signer: Signer,
        submission: Submission,
        range: Range<usize>,
        records: &[VerifiedRecord],
        part: u32,
        outcomes: &mut Vec<Outcome>,
    ) {
        let Submission { request_id, count } = submission;
        let first = u32::try_from(range.start).expect("at most 2,048 records");
        let records = &records[range];
        // A record of a stream is judged by its sequence alone; the id matters to the others.
        let needs_id = records.iter().any(is_checked_without_stream);
        let digest = needs_id.then(|| submission_digest(self.ledger.world.suite, records));
        let standing = match &digest {
            Some(digest) => self.standing(signer.bureau, request_id, count, digest),
            None => Standing::New(0),
        };
        let first_leaf = self.ledger.world.head.size.next_leaf();
        let first_outcome = outcomes.len();
        for (offset, record) in (0..).zip(records) {
            let source = Source { signer, standing: &standing, part, position: first + offset, offset };
            let outcome = match &record.content {
                Err(rejection) => Outcome::Rejected(rejection.clone()),
                Ok(checked) => self.record(&source, record, checked),
            };
            outcomes.push(outcome);
        }
        let (Standing::New(content), Some(digest)) = (standing, digest) else { return };
        let appended = |outcome: &Outcome| matches!(outcome, Outcome::Appended { .. });
        let outcomes = &outcomes[first_outcome..];
        let any = outcomes
            .iter()
            .zip(records)
            .any(|(outcome, record)| appended(outcome) && is_checked_without_stream(record));
        if any {
            let absent = (0..).zip(outcomes).filter(|(_, outcome)| !appended(outcome));
            let absent = absent.map(|(position, _)| position).collect();
            let key = RequestKey { submitter: signer.bureau, request_id, content };
            self.ledger.world.requests.note(key, Request { first_leaf, count, digest, absent });
        }
    }

    /// Where a submission stands in the window of request ids.
    fn standing(&self, bureau: BureauNumber, id: RequestId, count: u32, digest: &[u8; 16]) -> Standing {
        let world = &self.ledger.world;
        let refuse = |reason, detail: &str| Standing::Refused(Rejection::new(reason, "request_id", detail));
        if !id.is_uuid_v7() {
            return refuse(Reason::RequestIdRequired, "is no UUIDv7: make one for each submission");
        }
        if id.time().0.abs_diff(self.applied.accepted_at.0) > REQUEST_ID_WINDOW_MS {
            let detail = "is further than 2 minutes from the ledger's time: look the record up by its digest, then \
                          submit what is missing under a new id";
            return refuse(Reason::Expired, detail);
        }
        match world.requests.place(bureau, id, count, digest, world.bureaus) {
            RequestPlace::New => Standing::New(0),
            RequestPlace::Reused(content) => Standing::New(content),
            RequestPlace::Duplicate(request) => Standing::Duplicate(request.clone()),
            RequestPlace::Exhausted => {
                let detail =
                    format!("holds {CONTENTS_PER_NAME_MAX} contents already: make an id for each submission");
                refuse(Reason::RequestIdReused, &detail)
            }
            RequestPlace::Full => Standing::Refused(overloaded()),
        }
    }

    /// Deduplicates, judges and commits one record.
    fn record(&mut self, source: &Source<'_>, record: &VerifiedRecord, checked: &CheckedRecord) -> Outcome {
        let world = &self.ledger.world;
        let bureau = self.located.bureau(world, BureauNumber(checked.record.submitter));
        let submitter = source.signer.bureau;
        if let Err(rejection) = check_submitter(world.objects.get_located(bureau), source.signer, checked) {
            return Outcome::Rejected(rejection);
        }
        let located = checked.record.stream.as_ref();
        let located = located.map(|stream| self.located.stream(world, submitter, &stream.id));
        let stream = located.as_ref().map(|(_, located)| located);
        let (flags, stream) = match deduplicate(world, source, stream, record, checked) {
            Ok(fresh) => fresh,
            Err(outcome) => return outcome,
        };
        if source.signer.is_refused_again {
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
            leaf: world.head.size.next_leaf(),
            accepted_at: self.applied.accepted_at,
            occurred: Period::claimed(checked.record.occurred_at.as_ref()),
            side: checked.side,
        };
        // Judging changes nothing, so unwinding out of it leaves the state as it was.
        let judged = catch_unwind(AssertUnwindSafe(|| self.ledger.rules().judge(world, &candidate)));
        let accepted = match judged {
            Ok(Ok(accepted)) => accepted,
            Ok(Err(rejection)) => return Outcome::Rejected(rejection),
            Err(panic) => {
                let message = panic_message(panic.as_ref());
                self.applied.alarms.push(Alarm::RuleFault { leaf: candidate.leaf, message });
                Accepted { verdict: Verdict::NONE.with(Flag::X01), effects: Effects::none() }
            }
        };
        let verdict = Verdict(accepted.verdict.0 | flags.0);
        let reused_request_id = flags.has(Flag::I01);
        let admitted =
            Admitted { record, checked, submitter, verdict, part: source.part, position: source.position };
        if let Some(((name, located), content)) = located.zip(stream) {
            self.ledger.world.note_stream(name, &located, content);
        }
        let leaf = self.commit(&admitted, accepted.effects);
        Outcome::Appended { leaf, verdict, reused_request_id }
    }
}

impl LastLocated {
    fn bureau(&mut self, world: &World, number: BureauNumber) -> &Located<Bureau> {
        let last = self.bureau.take().filter(|(last, _)| *last == number);
        let (_, located) =
            self.bureau.insert(last.unwrap_or_else(|| (number, world.objects.locate(&number))));
        located
    }

    fn stream(&mut self, world: &World, bureau: BureauNumber, id: &str) -> (StreamName, Located<Stream>) {
        let last = self.stream.take().filter(|(last, (submitter, _), _)| *submitter == bureau && last == id);
        let (_, name, located) = self.stream.insert(last.unwrap_or_else(|| {
            let name = stream_name(world.suite, bureau, id);
            (id.to_owned(), name, world.objects.locate(&name))
        }));
        (*name, located.clone())
    }
}

/// The flags of a record that is new, and what its stream is to note.
type Fresh = (Verdict, Option<StreamContent>);

/// Whether the record is new: by its stream's sequence if it has one, else by its submission's request id.
fn deduplicate(
    world: &World,
    source: &Source<'_>,
    located: Option<&Located<Stream>>,
    record: &VerifiedRecord,
    checked: &CheckedRecord,
) -> Result<Fresh, Outcome> {
    let Some((stream, located)) = checked.record.stream.as_ref().zip(located) else {
        return match source.standing {
            Standing::New(0) => Ok((Verdict::NONE, None)),
            Standing::New(_) => Ok((Verdict::NONE.with(Flag::I01), None)),
            Standing::Refused(rejection) => Err(Outcome::Rejected(rejection.clone())),
            Standing::Duplicate(request) => Err(match request.leaf(source.offset) {
                Some(leaf) => Outcome::Duplicate { leaf: Some(leaf) },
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
    let place = match world.objects.get_located(located) {
        Some(known) => known.place(sequence, &digest),
        None if world.streams.is_full_for(source.signer.bureau, world.bureaus) => {
            let detail = "finds no room for another stream of its bureau: go on with one that there is";
            return Err(Outcome::Rejected(Rejection::new(Reason::Overloaded, "stream.id", detail)));
        }
        None => Stream::new().place(sequence, &digest),
    };
    let flags = match place {
        StreamPlace::Fits => Verdict::NONE,
        StreamPlace::AfterGap => Verdict::NONE.with(Flag::S01),
        StreamPlace::Reused => Verdict::NONE.with(Flag::S02),
        StreamPlace::Duplicate(leaf) => return Err(Outcome::Duplicate { leaf: Some(leaf) }),
        StreamPlace::Forgotten => return Err(Outcome::Duplicate { leaf: None }),
        StreamPlace::Exhausted => {
            let detail =
                format!("holds {CONTENTS_PER_NAME_MAX} contents already: give the record its own number");
            return refuse(Reason::RequestIdReused, &detail);
        }
    };
    Ok((flags, Some(StreamContent { sequence, leaf: world.head.size.next_leaf(), digest })))
}

/// The record's submitter is the bureau whose key signed; a suspended bureau's decisions are refused, its facts are not.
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
    // A receipt under the key that a record binds leads back to a member's node, and no further; and a service's key that was stolen
    // must not govern the ledger.
    let needs_node =
        checked.kind == Kind::CertificateBound || checked.kind.row().nature == Nature::Governance;
    if needs_node && !signer.is_node {
        let detail = "signed with a client's key: submit what binds a key or governs the ledger through a node of the bureau";
        return refuse(Reason::BadSignature, detail);
    }
    Ok(())
}

/// The records as a build without later rules versions verifies them: what those versions first accept is malformed.
fn within_rules(records: &[VerifiedRecord], rules: RulesVersion) -> Cow<'_, [VerifiedRecord]> {
    let mut within = Cow::Borrowed(records);
    for (position, verified) in records.iter().enumerate() {
        if let Ok(Err(error)) = verified.content.as_ref().map(|it| record::check_rules(&it.record, rules)) {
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

/// Why an admission that was signed too long before or after an entry's time is dropped whole.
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
