//! What the ledger has about a bureau's licences, in a table on disk.
//!
//! Each licence has a list of [`Fact`]s, one for each of its records, in the ledger's order.

use std::io;
use std::path::Path;

use anyhow::Context as _;
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::tag::Year;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{BureauNumber, Kind, RulesVersion, UnixMillis};
use muniment_intake::Import;
use muniment_ledger::state::period::Period;
use muniment_proto::v1::RecordFilter;

use crate::Owners;
use crate::cache::PAGE_SIZE;
use crate::key::{ImportKey, Name};
use crate::tally::Tally;

const KINDS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

/// The context of an error in the table's file.
pub(super) const USING: &str = "use a temporary file in the context's state directory";

/// A [`Fact`] in the table: its kind and flags, a period, and three words that depend on the kind.
type Words = [u32; 8];

const KIND_MASK: u32 = 7;
/// A fact's `consent_required` or `replaces`.
const FLAG: u32 = 8;
/// The licence has a further fact.
const HAS_NEXT: u32 = 16;
const YEAR_SHIFT: u32 = 16;

/// The terms against which the ledger checks each use of a licence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) valid: Period,
    pub(super) consent_required: bool,
}

impl Terms {
    pub(super) fn new(valid: Option<v1::Period>, consent_required: bool) -> Self {
        Self { valid: Period::of(valid.as_ref()), consent_required }
    }
}

/// The other fields of an issue, as short hashes.
#[derive(Clone, Copy)]
pub(super) struct Issue {
    pub(super) digest: u32,
    pub(super) r#type: u32,
    pub(super) holder_tag: u32,
    /// The year whose key made the tag.
    pub(super) year: Option<Year>,
}

pub(super) struct Suspension {
    pub(super) period: Period,
    /// Whether it replaces the suspensions with the same start.
    pub(super) replaces: bool,
    pub(super) accepted_at: UnixMillis,
    /// A short hash of the system that recorded it.
    pub(super) system: u32,
}

pub(super) enum Fact {
    /// Absent if the bureau has only ended a licence that another bureau recorded.
    Issued(Terms, Issue),
    Changed(Terms),
    Suspended(Suspension),
    Revoked(UnixMillis),
}

impl Fact {
    fn words(&self) -> Words {
        let (head, flag, period, [x, y, z]) = match self {
            Self::Issued(terms, Issue { digest, r#type, holder_tag, year }) => {
                let head = u32::from(year.map_or(0, Year::get)) << YEAR_SHIFT | 1;
                (head, terms.consent_required, &terms.valid, [*digest, *r#type, *holder_tag])
            }
            Self::Changed(terms) => (2, terms.consent_required, &terms.valid, [0; 3]),
            Self::Suspended(Suspension { period, replaces, accepted_at, system }) => {
                let [high, low] = halves(*accepted_at);
                (3, *replaces, period, [high, low, *system])
            }
            Self::Revoked(from) => (4, false, &Period { from: *from, ..Period::ALWAYS }, [0; 3]),
        };
        let (from, until) = (halves(period.from), halves(period.until));
        [head | if flag { FLAG } else { 0 }, from[0], from[1], until[0], until[1], x, y, z]
    }

    fn from_words(words: Words) -> Option<Self> {
        let time = |at: usize| UnixMillis(u64::from(words[at]) << 32 | u64::from(words[at + 1]));
        let (period, flag) = (Period { from: time(1), until: time(3) }, words[0] & FLAG != 0);
        let [head, .., digest, r#type, holder_tag] = words;
        let year = u16::try_from(head >> YEAR_SHIFT).ok().and_then(Year::new);
        let terms = |valid| Terms { valid, consent_required: flag };
        match head & KIND_MASK {
            1 => Some(Self::Issued(terms(period), Issue { digest, r#type, holder_tag, year })),
            2 => Some(Self::Changed(terms(period))),
            3 => Some(Self::Suspended(Suspension {
                period,
                replaces: flag,
                accepted_at: time(5),
                system: words[7],
            })),
            4 => Some(Self::Revoked(period.from)),
            _ => None,
        }
    }
}

pub(super) struct Known<'a> {
    table: Tally<8>,
    key: ImportKey,
    /// Resolves an issuer's several names to one. `None` before rules version 3, where each name is a
    /// separate issuer.
    owners: Option<&'a Owners>,
    bureau: BureauNumber,
}

impl<'a> Known<'a> {
    pub(super) fn new(dir: &Path, key: ImportKey, owners: &'a Owners, import: &Import) -> io::Result<Self> {
        let owners = (import.rules >= RulesVersion::PARTIES).then_some(owners);
        Ok(Self { table: Tally::temporary(dir)?, key, owners, bureau: import.submitter })
    }

    /// Adds the bureau's records from the ledger, and reports their running count to `progress`.
    pub(super) async fn read(&mut self, client: &Client, progress: impl Fn(u64)) -> anyhow::Result<()> {
        let kinds = KINDS.map(|kind| kind.number().into()).into();
        let filter = Some(RecordFilter { submitter: Some(self.bureau.0), kinds, ..RecordFilter::default() });
        let options = ListOptions { filter, page_size: Some(PAGE_SIZE), ..ListOptions::default() };
        let (mut records, mut count) = (std::pin::pin!(client.list(options)), 0_u64);
        while let Some(found) = records.try_next().await? {
            if let Some(record) = &found.record {
                self.add(self.name(record), record, found.stub.rules, found.stub.accepted_at)
                    .context(USING)?;
            }
            count += 1;
            if count.is_multiple_of(PAGE_SIZE.into()) {
                progress(count);
            }
        }
        Ok(())
    }

    /// The name of the licence that a record is about.
    pub(super) fn name(&self, record: &Record) -> Name {
        let (issuer, number) = match &record.body {
            Some(Body::LicenceIssued(it)) => (&it.issuer, &it.licence),
            Some(Body::LicenceChanged(it)) => (&it.issuer, &it.licence),
            Some(Body::LicenceSuspended(it)) => (&it.issuer, &it.licence),
            Some(Body::LicenceRevoked(it)) => (&it.issuer, &it.licence),
            _ => return Name::default(),
        };
        let issuer = self.owners.and_then(|owners| owners.names_of(issuer).first()).unwrap_or(issuer);
        self.key.name(b"licence", &[issuer.as_bytes(), b"\0", number.as_bytes()].concat())
    }

    /// Adds a record that the ledger has accepted under `rules`.
    pub(super) fn add(
        &mut self,
        mut name: Name,
        record: &Record,
        rules: RulesVersion,
        accepted_at: UnixMillis,
    ) -> io::Result<()> {
        let fact = match &record.body {
            Some(Body::LicenceIssued(it)) => {
                let [digest, r#type, holder_tag] =
                    [&it.digest, it.r#type.as_bytes(), &it.holder_tag].map(|value| self.hash(value));
                let year = Year::of(Period::claimed(record.occurred_at.as_ref()).from);
                Fact::Issued(
                    Terms::new(it.valid, it.consent_required),
                    Issue { digest, r#type, holder_tag, year },
                )
            }
            Some(Body::LicenceChanged(it)) => Fact::Changed(Terms::new(it.valid, it.consent_required)),
            Some(Body::LicenceSuspended(it)) => {
                let (period, replaces) = (Period::of(it.period.as_ref()), rules >= RulesVersion::FOLLOW_UP);
                Fact::Suspended(Suspension { period, replaces, accepted_at, system: self.system(record) })
            }
            Some(Body::LicenceRevoked(it)) => Fact::Revoked(UnixMillis(it.effective_ms)),
            _ => return Ok(()),
        };
        loop {
            let mut words = self.table.get(&name)?;
            if words[0] == 0 {
                return self.table.set(&name, fact.words());
            }
            if words[0] & HAS_NEXT == 0 {
                words[0] |= HAS_NEXT;
                self.table.set(&name, words)?;
            }
            name = self.next(&name);
        }
    }

    /// A licence's facts, oldest first.
    pub(super) fn facts(&self, mut name: Name) -> io::Result<Vec<Fact>> {
        let mut facts = Vec::new();
        loop {
            let words = self.table.get(&name)?;
            facts.extend(Fact::from_words(words));
            if words[0] & HAS_NEXT == 0 {
                return Ok(facts);
            }
            name = self.next(&name);
        }
    }

    /// The hash of a field of an [`Issue`].
    pub(super) fn hash(&self, value: &[u8]) -> u32 {
        let [a, b, c, d, ..] = self.key.name(b"term", value);
        u32::from_be_bytes([a, b, c, d])
    }

    /// As [`Suspension::system`].
    pub(super) fn system(&self, record: &Record) -> u32 {
        self.hash(record.actor.as_ref().map_or(&[], |actor| actor.system.as_bytes()))
    }

    /// The name of the fact that follows.
    fn next(&self, name: &Name) -> Name {
        self.key.name(b"next", name)
    }
}

/// The high and low half of a time.
fn halves(time: UnixMillis) -> [u32; 2] {
    let [a, b, c, d, e, f, g, h] = time.0.to_be_bytes();
    [u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h])]
}
