//! Judges the use of a licence again outside the state machine, by decisions that the ledger accepted later.

use muniment_core::v1::record::Body;
use muniment_core::{Flag, Kind, LeafIndex, RulesVersion, Stub, UnixMillis, Verdict, v1};

use super::grant::candidate;
use super::v1::authorisation::not_before_acceptance;
use super::v1::licence::{as_issued, suspend};
use super::v2::licence::{judge, terms_from};
use crate::state::entities::Licence;
use crate::state::history::LicenceTerms;
use crate::state::period::Period;

/// The kinds on which L01 and L02 rest.
pub const LICENCE_DECISIONS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

/// A record of [`LICENCE_DECISIONS`], with its leaf and stub.
pub type LicenceDecision = (LeafIndex, Stub, v1::Record);

/// The flags of a use that it would not get from the newest rules, after all of its licence's decisions, and
/// with its `corrected` values. Those must name the same licence as the `stated` ones.
///
/// The decisions must be in the order of their leaves. A flag that the earlier ones do not explain is never
/// cleared, since it may rest on a confidential one.
#[must_use]
pub fn cleared_flags(
    decisions: &[LicenceDecision],
    leaf: LeafIndex,
    stub: &Stub,
    [stated, corrected]: [&v1::Record; 2],
) -> Verdict {
    let flags = |record: &v1::Record, decisions, oldest: RulesVersion| {
        let Some(Body::LicenceUsed(body)) = &record.body else { return None };
        let occurred = Period::claimed(record.occurred_at.as_ref());
        let (licence, terms) = replay(decisions, oldest)?;
        Some(judge((&licence, &terms), stub.rules.max(oldest), &occurred, body).0)
    };
    let earlier = &decisions[..decisions.partition_point(|(decided, ..)| *decided < leaf)];
    let both =
        flags(stated, earlier, RulesVersion::FIRST).zip(flags(corrected, decisions, RulesVersion::NEWEST));
    Verdict(both.map_or(0, |(then, now)| stub.verdict.0 & then & !now))
}

/// A licence after its decisions. Each is applied by its own rules version, or by `oldest` if that is newer.
fn replay(decisions: &[LicenceDecision], oldest: RulesVersion) -> Option<(Licence, Vec<LicenceTerms>)> {
    let mut known = None;
    // A record with X01 was appended without effects.
    for (leaf, stub, record) in decisions.iter().filter(|(_, stub, _)| !stub.verdict.has(Flag::X01)) {
        let candidate = candidate(*leaf, stub, record)?;
        match (candidate.body, &mut known) {
            (Body::LicenceIssued(body), _) => {
                let terms = terms_from(UnixMillis(0), body.valid, body.consent_required);
                known = Some((as_issued(&candidate, body), vec![terms]));
            }
            (Body::LicenceChanged(body), Some((_, terms))) => {
                terms.push(terms_from(candidate.accepted_at, body.valid, body.consent_required));
            }
            (Body::LicenceSuspended(body), Some((licence, _))) => {
                suspend(licence, stub.rules.max(oldest), &candidate, body);
            }
            (Body::LicenceRevoked(body), Some((licence, _))) => {
                licence.revoked_from = Some(not_before_acceptance(&candidate, body.effective_ms));
            }
            _ => {}
        }
    }
    known
}
