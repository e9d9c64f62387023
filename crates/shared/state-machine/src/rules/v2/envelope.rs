//! C01, T03 and V01: the flags that follow from a record's envelope.

use muniment_core::limits::FUTURE_MS;
use muniment_core::record::is_confidential;
use muniment_core::{BureauNumber, Flag, Nature, v1};

use crate::judge::{Accepted, Candidate};
use crate::state::entities::{Bureau, Certificate};
use crate::state::history::StreamClock;
use crate::state::read_state::ReadState;
use crate::state::streams::stream_name;

pub(super) fn judge(state: &impl ReadState, candidate: &Candidate<'_>, accepted: &mut Accepted) {
    let record = candidate.record;
    if is_confidential(record) && !is_supervisor(state, BureauNumber(record.supervisor)) {
        accepted.verdict.raise(Flag::V01);
    }

    // Skip the checks below: an older system had other certificates, and exports its rows in any order.
    if record.historic {
        return;
    }
    let certificate = record.actor.as_ref().and_then(|actor| actor.certificate[..].try_into().ok());
    if certificate.is_some_and(|fingerprint| !is_valid(state, candidate, fingerprint)) {
        accepted.verdict.raise(Flag::C01);
    }

    if let Some(stream) = record.stream.as_ref().filter(|_| candidate.kind.row().nature == Nature::Fact) {
        judge_clock(state, candidate, stream, accepted);
    }
}

fn is_supervisor(state: &impl ReadState, bureau: BureauNumber) -> bool {
    let role = i32::from(v1::Role::Supervisor).unsigned_abs();
    state.object::<Bureau>(&bureau).is_some_and(|bureau| bureau.roles.contains(&role))
}

/// Whether a certificate of the submitter was valid and not revoked at some instant of the claimed time.
fn is_valid(state: &impl ReadState, candidate: &Candidate<'_>, fingerprint: [u8; 32]) -> bool {
    state.object::<Certificate>(&(candidate.submitter, fingerprint)).is_some_and(|certificate| {
        let valid = certificate.valid.overlap(&candidate.occurred);
        valid.is_some_and(|valid| certificate.revoked_from.is_none_or(|from| valid.from < from))
    })
}

fn judge_clock(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    stream: &v1::Stream,
    accepted: &mut Accepted,
) {
    let name = stream_name(state.suite(), candidate.submitter, &stream.id);
    let clock = state.object::<StreamClock>(&name);
    // A record that fills a gap is expected to be older.
    if clock.is_some_and(|clock| stream.sequence <= clock.sequence) {
        return;
    }

    let last = candidate.occurred.until.0.saturating_sub(1);
    if clock.is_some_and(|clock| clock.at.0.saturating_sub(last) > FUTURE_MS) {
        accepted.verdict.raise(Flag::T03);
    }

    // A time that is flagged as wrong must not make its successor look wrong.
    if !accepted.verdict.has(Flag::T02) {
        accepted.effects.put(&name, StreamClock { sequence: stream.sequence, at: candidate.occurred.from });
    }
}
