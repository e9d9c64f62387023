//! Records that end a right or govern the ledger. They may use a part of the disk reserve, because gateways
//! go on allowing a grant for as long as it cannot be revoked.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, Kind, Nature};
use parking_lot::Mutex;
use prost::encoding::{DecodeContext, decode_key, skip_field};

/// What a submission takes on disk besides its bytes: its admission, its entry and its checkpoint.
const OVERHEAD_BYTES: u64 = 4_096;
/// The copies of a record: the Raft log, the evidence, the index and the state.
const COPIES: u64 = 4;
/// A share is small even if the leader's reserve is large, because a follower's may be the smallest allowed.
const SHARE_BYTES_MAX: u64 = 2 << 20;

/// Whether an unvalidated record is urgent. It skips over the fields, and decodes none.
pub(crate) fn is_urgent(record: &[u8]) -> bool {
    kind(record).is_some_and(|kind| {
        kind.row().nature == Nature::Governance
            || matches!(
                kind,
                Kind::AuthorisationSuspended
                    | Kind::AuthorisationRevoked
                    | Kind::LicenceSuspended
                    | Kind::LicenceRevoked
                    | Kind::CatalogueWithdrawn
                    // A certificate is bound just before it is revoked.
                    | Kind::CertificateBound
                    | Kind::CertificateRevoked
            )
    })
}

fn kind(mut record: &[u8]) -> Option<Kind> {
    loop {
        let (field, wire_type) = decode_key(&mut record).ok()?;
        if let Some(kind) = u8::try_from(field).ok().and_then(Kind::from_number) {
            return Some(kind);
        }
        skip_field(wire_type, field, &mut record, DecodeContext::default()).ok()?;
    }
}

/// The reserve that each member's bureau has used under this leader, since the disks last had space. All
/// bureaus without a member are under `None`: there may be hundreds, and a share for each would exceed the
/// reserve.
#[derive(Default)]
pub(crate) struct Allowances(Mutex<BTreeMap<Option<BureauNumber>, u64>>);

impl Allowances {
    /// Counts a submission, unless it exceeds an equal share of a quarter of the reserve. `member` is the
    /// submitter, if it has a member.
    pub(crate) fn take(
        &self,
        member: Option<BureauNumber>,
        bytes: u64,
        reserve: u64,
        members: usize,
    ) -> bool {
        let mut all = self.0.lock();
        let used = all.entry(member).or_default();
        let after = used.saturating_add(OVERHEAD_BYTES + COPIES * bytes);

        let shares = members as u64 + 1;
        let fits = after <= SHARE_BYTES_MAX.min(reserve / 4 / shares);
        if fits {
            *used = after;
        }
        fits
    }

    pub(crate) fn renew(&self) {
        self.0.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::{self, record::Body};
    use prost::Message as _;

    use super::*;

    #[test]
    fn only_what_ends_a_right_or_governs_is_urgent() {
        for (body, expected) in [
            (Some(Body::AuthorisationRevoked(Default::default())), true),
            (Some(Body::MemberRemoved(Default::default())), true),
            (Some(Body::CertificateBound(Default::default())), true),
            (Some(Body::AuthorisationGranted(Default::default())), false),
            (Some(Body::AccessExecuted(Default::default())), false),
            (None, false),
        ] {
            let record = v1::Record { schema_version: 1, region: "a:b".into(), body, ..Default::default() };
            let bytes = record.encode_to_vec();
            assert_eq!(is_urgent(&bytes), expected, "{record:?}");
            assert!(!is_urgent(&bytes[..4]));
        }
    }

    #[test]
    fn a_bureau_cannot_use_up_the_share_of_another() {
        let allowances = Allowances::default();
        let take = |bureau| allowances.take(Some(BureauNumber(bureau)), 1_024, 4 * 4 * 2 * 8_192, 3);
        assert_eq!([take(1), take(1), take(1), take(2)], [true, true, false, true]);
        allowances.renew();
        assert!(take(1));
        assert!(!allowances.take(Some(BureauNumber(3)), 1 << 20, 1 << 40, 3));
    }

    #[test]
    fn all_shares_together_stay_within_a_quarter_of_the_reserve() {
        let allowances = Allowances::default();
        let reserve = 4 << 20;
        let members = (1..=17).map(|number| Some(BureauNumber(number)));
        let without_member = std::iter::repeat_n(None, 104);

        let mut used = 0;
        for submitter in members.chain(without_member) {
            while allowances.take(submitter, 1_024, reserve, 17) {
                used += 8_192;
            }
        }

        assert!((reserve / 5..=reserve / 4).contains(&used), "{used}");
    }
}
