//! Counts over all leaves up to a tree size, and their encoding.

use std::collections::BTreeMap;

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{BureauNumber, Stub};

pub(crate) const DAY_MS: u64 = 86_400_000;
/// Days that are counted. Without a limit, a submitter could make the table as large as it likes.
const DAYS: u64 = 366;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) kinds: BTreeMap<u8, u64>,
    /// By bit of the verdict.
    pub(crate) flags: BTreeMap<u8, u64>,
    pub(crate) submitters: BTreeMap<BureauNumber, u64>,
    /// Leaves with at least one flag.
    pub(crate) flagged: u64,
    /// All leaves and flagged ones, by days since 1970.
    pub(crate) days: BTreeMap<u64, [u64; 2]>,
    /// When the last anchor record was accepted. A watermark stores it after the encoded counts.
    pub(crate) anchored_at_ms: u64,
}

impl Counts {
    pub(crate) fn add(&mut self, stub: &Stub) {
        *self.kinds.entry(stub.kind).or_default() += 1;
        if stub.kind == muniment_core::Kind::Anchor.number() {
            self.anchored_at_ms = stub.accepted_at.0;
        }

        *self.submitters.entry(stub.submitter).or_default() += 1;
        for bit in stub.verdict.bits() {
            *self.flags.entry(bit).or_default() += 1;
        }

        let flagged = u64::from(stub.verdict.0 != 0);
        self.flagged += flagged;
        let day = self.days.entry(stub.occurred_at.min(stub.accepted_at).0 / DAY_MS).or_default();
        *day = [day[0] + 1, day[1] + flagged];

        while let Some(oldest) = self.days.first_entry()
            && oldest.key() + DAYS <= stub.accepted_at.0 / DAY_MS
        {
            oldest.remove();
        }
    }

    pub(crate) fn total(&self) -> u64 {
        self.kinds.values().sum()
    }

    /// Per table its length u32, then key and count u64 each; then `flagged` u64; then the number of days
    /// u64, and three u64 for each.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let mut table = |rows: Vec<(&[u8], u64)>| {
            out.extend_from_slice(&u32::try_from(rows.len()).unwrap_or(u32::MAX).to_be_bytes());
            for (key, count) in rows {
                out.extend_from_slice(key);
                out.extend_from_slice(&count.to_be_bytes());
            }
        };

        table(self.kinds.iter().map(|(kind, count)| (std::slice::from_ref(kind), *count)).collect());
        table(self.flags.iter().map(|(flag, count)| (std::slice::from_ref(flag), *count)).collect());
        let keys: Vec<([u8; 4], u64)> =
            self.submitters.iter().map(|(submitter, count)| (submitter.0.to_be_bytes(), *count)).collect();
        table(keys.iter().map(|(key, count)| (&key[..], *count)).collect());

        let days = self.days.iter().flat_map(|(day, [count, flagged])| [*day, *count, *flagged]);
        out.extend([self.flagged, self.days.len() as u64].into_iter().chain(days).flat_map(u64::to_be_bytes));
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, ShapeError> {
        let mut counts = Self::default();
        for _ in 0..reader.u32()? {
            counts.kinds.insert(reader.u8()?, reader.u64()?);
        }
        for _ in 0..reader.u32()? {
            counts.flags.insert(reader.u8()?, reader.u64()?);
        }
        for _ in 0..reader.u32()? {
            counts.submitters.insert(BureauNumber(reader.u32()?), reader.u64()?);
        }

        counts.flagged = reader.u64()?;
        for _ in 0..reader.u64()? {
            counts.days.insert(reader.u64()?, [reader.u64()?, reader.u64()?]);
        }
        Ok(counts)
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::{Hash, RetentionClass, RulesVersion, UnixMillis, Verdict};

    use super::*;

    #[test]
    fn a_leaf_counts_on_its_claimed_day_within_the_last_year_and_never_in_the_future() {
        let mut counts = Counts::default();
        let mut add = |occurred_ms, accepted_ms, verdict| {
            counts.add(&Stub {
                occurred_at: UnixMillis(occurred_ms),
                accepted_at: UnixMillis(accepted_ms),
                verdict: Verdict(verdict),
                kind: 48,
                rules: RulesVersion::NEWEST,
                class: RetentionClass::ThreeYears,
                historic: false,
                confidential: false,
                imprecise: false,
                submitter: BureauNumber(1),
                content: Hash([0; 32]),
            });
            counts.days.clone().into_iter().collect::<Vec<_>>()
        };
        let now = 1_000 * DAY_MS;
        assert_eq!(add(635 * DAY_MS - 1, now, 0), []);
        assert_eq!(add(635 * DAY_MS, now, 0), [(635, [1, 0])]);
        assert_eq!(add(u64::MAX, now, 6), [(635, [1, 0]), (1_000, [1, 1])]);
        assert_eq!(add(now + DAY_MS - 1, now + DAY_MS, 0), [(1_000, [2, 1])]);
    }

    #[test]
    fn counts_round_trip_and_truncated_bytes_are_refused() {
        let counts = Counts {
            kinds: [(20, 1), (48, 5)].into(),
            flags: [(2, 3), (63, 1)].into(),
            submitters: [(BureauNumber(1), 2), (BureauNumber(70_000), 4)].into(),
            flagged: 4,
            days: [(20_000, [5, 4]), (20_001, [1, 0])].into(),
            anchored_at_ms: 0,
        };
        let mut bytes = Vec::new();
        counts.encode(&mut bytes);
        assert_eq!(Counts::read(&mut Reader::new(&bytes)), Ok(counts));
        for end in 0..bytes.len() {
            assert!(Counts::read(&mut Reader::new(&bytes[..end])).is_err(), "cut at {end}");
        }
    }
}
