//! What the ledger has about a bureau's licences, in a table on disk.
//!
//! Each licence has a list of [`Fact`]s, one for each of its records, in the ledger's order. Numbers, tags
//! and digests are stored only as hashes under the import key. Tag keys play no part until a row is compared.

use std::io;
use std::path::Path;

use anyhow::Context as _;
use muniment_client::{Client, LedgerRecord};
use muniment_core::tag::Year;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{Kind, RulesVersion, UnixMillis};
use muniment_intake::Import;
use muniment_ledger::state::period::Period;
use muniment_proto::v1::RecordFilter;

use super::issuers::Issuers;
use crate::cache::{Cache, mark};
use crate::key::{ImportKey, Name};
use crate::tally::Tally;
use crate::tip::Tip;

const FILE: &str = "licences.cache";
/// Part of the table's mark. Change it with the meaning of [`Words`], so that stored tables are rebuilt.
const FORMAT: &[u8] = b"licences 1";

const KINDS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

/// The context of an error in the table's file.
pub(super) const USING: &str = "use a file in the context's state directory";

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

/// The facts that rows are compared with.
pub(super) struct Known<'a> {
    pub(super) registry: &'a Registry,
    /// What the ledger had when the import began.
    listed: Tally<8>,
    /// What this import wrote. It is not kept, because its times of acceptance are estimates.
    written: Tally<8>,
}

impl Known<'_> {
    /// Adds a record that this import wrote under `rules`.
    pub(super) fn add(
        &mut self,
        name: Name,
        record: &Record,
        rules: RulesVersion,
        now: UnixMillis,
    ) -> io::Result<()> {
        self.registry.add(&mut self.written, name, record, rules, now)
    }

    /// A licence's facts, oldest first.
    pub(super) fn facts(&self, name: Name) -> io::Result<Vec<Fact>> {
        let mut facts = self.registry.facts(&self.listed, name)?;
        facts.extend(self.registry.facts(&self.written, name)?);

        Ok(facts)
    }
}

/// Turns a bureau's licence records into tables of facts.
pub(super) struct Registry {
    cache: Cache,
    issuers: Issuers,
}

impl Registry {
    pub(super) async fn new(
        client: &Client,
        dir: &Path,
        key: ImportKey,
        import: &Import,
    ) -> anyhow::Result<Self> {
        let issuers = Issuers::read(client, import.rules).await?;
        let inputs = [&mark(client, import.submitter, &key)[..], &issuers.encode()].concat();

        let kinds = KINDS.map(|kind| kind.number().into()).into();
        let cache = Cache {
            dir: dir.to_owned(),
            file_name: FILE,
            mark: key.name(FORMAT, &inputs),
            key,
            filter: RecordFilter { submitter: Some(import.submitter.0), kinds, ..RecordFilter::default() },
            needed_kinds: KINDS.into(),
        };

        Ok(Self { cache, issuers })
    }

    /// Adds the ledger's new records to the stored table, and reports their running count to `progress`.
    pub(super) async fn read(&self, client: &Client, progress: impl Fn(u64)) -> anyhow::Result<Known<'_>> {
        let add = |found: LedgerRecord, table: &mut Tally<8>| {
            let Some(record) = &found.record else { return Ok(()) };
            self.add(table, self.name(record), record, found.stub.rules, found.stub.accepted_at)
        };

        let tip = Tip::read(client).await?;
        let listed = self.cache.read(client, tip, add, progress).await?;
        let written = Tally::temporary(&self.cache.dir).context(USING)?;

        Ok(Known { registry: self, listed, written })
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
        let issuer = self.issuers.resolve(issuer);
        self.cache.key.name(b"licence", &[issuer.as_bytes(), b"\0", number.as_bytes()].concat())
    }

    /// Adds a record that the ledger has accepted under `rules`.
    fn add(
        &self,
        table: &mut Tally<8>,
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
            let mut words = table.get(&name)?;
            if words[0] == 0 {
                return table.set(&name, fact.words());
            }
            if words[0] & HAS_NEXT == 0 {
                words[0] |= HAS_NEXT;
                table.set(&name, words)?;
            }
            name = self.next(&name);
        }
    }

    /// A licence's facts in one table, oldest first.
    fn facts(&self, table: &Tally<8>, mut name: Name) -> io::Result<Vec<Fact>> {
        let mut facts = Vec::new();
        loop {
            let words = table.get(&name)?;
            facts.extend(Fact::from_words(words));
            if words[0] & HAS_NEXT == 0 {
                return Ok(facts);
            }
            name = self.next(&name);
        }
    }

    /// The hash of a field of an [`Issue`].
    pub(super) fn hash(&self, value: &[u8]) -> u32 {
        let [a, b, c, d, ..] = self.cache.key.name(b"term", value);
        u32::from_be_bytes([a, b, c, d])
    }

    /// As [`Suspension::system`].
    pub(super) fn system(&self, record: &Record) -> u32 {
        self.hash(record.actor.as_ref().map_or(&[], |actor| actor.system.as_bytes()))
    }

    /// The name of the fact that follows.
    fn next(&self, name: &Name) -> Name {
        self.cache.key.name(b"next", name)
    }
}

/// The high and low half of a time.
fn halves(time: UnixMillis) -> [u32; 2] {
    let [a, b, c, d, e, f, g, h] = time.0.to_be_bytes();
    [u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h])]
}
