//! What the importer remembers of one licence record.

use muniment_core::tag::Year;
use muniment_core::v1::Time;
use muniment_core::{Kind, RulesVersion, UnixMillis};
use muniment_state_machine::state::period::Period;

pub(super) const KINDS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

pub(super) const WORDS: usize = 11;

/// A [`Fact`] in a table. The first word has its kind, flags and year, and is never 0.
pub(super) type Words = [u32; WORDS];

const KIND_MASK: u32 = 0xff;
const CONSENT_REQUIRED: u32 = 1 << 8;
const IS_CONTINUATION: u32 = 1 << 9;
const HAS_LIFTING: u32 = 1 << 10;
const HAS_TERMS: u32 = 1 << 11;
/// The licence has a further fact.
pub(super) const HAS_NEXT: u32 = 1 << 12;
const IS_PRECAUTION: u32 = 1 << 13;
const YEAR_SHIFT: u32 = 16;

/// The time of acceptance of a record that this import has yet to write.
pub(super) const PLANNED: UnixMillis = UnixMillis(0);

/// The reason of a precaution that a damaged file of this kind causes. Only a file of that kind lifts it. Ledgers have
/// these texts and [`PRECAUTION_LIFTED`], so they must not change.
pub(super) const fn precaution_reason(kind: Kind) -> &'static str {
    match kind {
        Kind::LicenceSuspended => {
            "A damaged list of suspensions names this licence. An intact one will decide."
        }
        Kind::LicenceRevoked => {
            "A damaged list of revocations names this licence. An intact one will decide."
        }
        _ => "A damaged export of the registry ends this licence. An intact one will decide.",
    }
}

pub(super) const PRECAUTION_LIFTED: &str = "An intact export of the registry has replaced the damaged one.";

/// One of [`KINDS`]. Texts, tags and digests are short hashes, or 0 if the kind lacks them.
#[derive(Clone)]
pub(super) struct Fact {
    pub(super) kind: Kind,
    /// The validity, the time of suspension, or all time from a revocation on.
    pub(super) period: Period,
    pub(super) consent_required: bool,
    /// Whether it claims a [`continuation_time`].
    pub(super) is_continuation: bool,
    /// Whether it is a suspension for a damaged export, or lifts one.
    pub(super) is_precaution: bool,
    pub(super) rules: Rules,
    pub(super) accepted_at: UnixMillis,
    pub(super) system: u32,
    pub(super) digest: u32,
    /// The type of a licence, or the reason of a precaution.
    pub(super) r#type: u32,
    pub(super) holder_tag: u32,
    /// The year whose key made the tag.
    pub(super) year: Option<Year>,
}

/// What a rules version allows.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    /// A suspension replaces those with the same start, and a change never invalidates an earlier use.
    pub(super) has_lifting: bool,
    /// A further issue begins a term or adds a holder.
    pub(super) has_terms: bool,
}

impl Rules {
    pub(super) fn of(version: RulesVersion) -> Self {
        Self {
            has_lifting: version >= RulesVersion::FOLLOW_UP,
            has_terms: version >= RulesVersion::LICENCE_TERMS,
        }
    }
}

/// The claimed time of an issue that continues one of the registry's terms, with other holders or another type.
///
/// Such an issue starts later than its row, which must not be mistaken for an old term on the next night. A span
/// of one millisecond marks it: that means the same as an exact time, and no mapping produces it.
pub(super) const fn continuation_time(now: UnixMillis) -> Time {
    Time { from_ms: now.0, until_ms: now.0 + 1 }
}

impl Fact {
    pub(super) fn is_planned(&self) -> bool {
        self.accepted_at == PLANNED
    }

    pub(super) fn has_conditions(&self, valid: &Period, consent_required: bool) -> bool {
        self.period == *valid && self.consent_required == consent_required
    }

    pub(super) fn words(&self) -> Words {
        let flag = |is_set: bool, bit: u32| if is_set { bit } else { 0 };
        let head = u32::from(self.kind.number())
            | flag(self.consent_required, CONSENT_REQUIRED)
            | flag(self.is_continuation, IS_CONTINUATION)
            | flag(self.is_precaution, IS_PRECAUTION)
            | flag(self.rules.has_lifting, HAS_LIFTING)
            | flag(self.rules.has_terms, HAS_TERMS)
            | u32::from(self.year.map_or(0, Year::get)) << YEAR_SHIFT;
        let times = [self.period.from, self.period.until, self.accepted_at].map(|time| halves(time.0));

        let mut words = [0; WORDS];
        words[0] = head;
        words[1..7].copy_from_slice(times.as_flattened());
        words[7..].copy_from_slice(&[self.system, self.digest, self.r#type, self.holder_tag]);
        words
    }

    pub(super) fn from_words(words: Words) -> Option<Self> {
        let [head, .., system, digest, r#type, holder_tag] = words;
        let time = |at: usize| UnixMillis(joined([words[at], words[at + 1]]));
        let has = |bit: u32| head & bit != 0;

        Some(Self {
            kind: KINDS.into_iter().find(|kind| u32::from(kind.number()) == head & KIND_MASK)?,
            period: Period { from: time(1), until: time(3) },
            consent_required: has(CONSENT_REQUIRED),
            is_continuation: has(IS_CONTINUATION),
            is_precaution: has(IS_PRECAUTION),
            rules: Rules { has_lifting: has(HAS_LIFTING), has_terms: has(HAS_TERMS) },
            accepted_at: time(5),
            system,
            digest,
            r#type,
            holder_tag,
            year: u16::try_from(head >> YEAR_SHIFT).ok().and_then(Year::new),
        })
    }
}

/// The high and low half of a number.
pub(super) const fn halves(number: u64) -> [u32; 2] {
    let [a, b, c, d, e, f, g, h] = number.to_be_bytes();
    [u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h])]
}

pub(super) fn joined([high, low]: [u32; 2]) -> u64 {
    u64::from(high) << 32 | u64::from(low)
}
