//! What the ledger has about a bureau's licences, in a table on disk.
//!
//! Each licence has a list of [`Fact`]s, one for each of its records, in the ledger's order. Numbers, tags
//! and digests are stored only as hashes under the import key. Tag keys play no part until a row is compared.

use std::io;
use std::path::Path;
use std::sync::Arc;

use muniment_client::{Client, LedgerRecord};
use muniment_core::tag::Year;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{RulesVersion, UnixMillis, record};
use muniment_log_parser::Import;
use muniment_proto::v1::RecordFilter;
use muniment_state_machine::state::period::Period;

use super::fact::{
    Fact, HAS_NEXT, KINDS, PRECAUTION_LIFTED, Rules, WORDS, continuation_time, precaution_reason,
};
use super::issuers::Issuers;
use super::lookalike::{essence, is_fragile};
use super::recorded::Recorded;
use crate::ImportError;
use crate::cache::{Cache, mark};
use crate::department::Department;
use crate::key::{ImportKey, Name};
use crate::tally::Tally;
use crate::tip::Tip;

const FILE: &str = "licences.cache";
/// Part of the table's mark. Change it with the meaning of [`Fact::words`], so that stored tables are rebuilt.
const FORMAT: &[u8] = b"licences 3";

/// What the ledger had when the import began.
pub(super) struct Known {
    pub(super) registry: Arc<Registry>,
    table: Tally<WORDS>,
}

impl Known {
    /// As for a ledger without licences.
    pub(super) fn nothing(registry: Arc<Registry>) -> io::Result<Self> {
        Ok(Self { table: Tally::temporary(registry.dir())?, registry })
    }

    /// Whether a recorded issue is like this one, but for what a spreadsheet does to a number.
    pub(super) fn has_lookalike(&self, issue: &Record) -> io::Result<bool> {
        let Some(name) = self.registry.lookalike_name(issue) else { return Ok(false) };
        Ok(self.table.get(&name)?[0] != 0)
    }

    pub(super) fn licence(&self, mut name: Name) -> io::Result<Recorded> {
        let mut licence = Recorded::default();
        loop {
            let words = self.table.get(&name)?;
            if let Some(fact) = Fact::from_words(words) {
                licence.add(fact);
            }
            if words[0] & HAS_NEXT == 0 {
                return Ok(licence);
            }
            name = self.registry.next(&name);
        }
    }
}

/// Turns a bureau's licence records into a table of facts.
pub(super) struct Registry {
    cache: Cache,
    issuers: Issuers,
}

impl Registry {
    pub(super) fn new(
        client: &Client,
        dir: &Path,
        key: ImportKey,
        import: &Import,
        issuers: Issuers,
        department: Option<Department>,
    ) -> Self {
        let inputs = [&mark(client, import.submitter, &key)[..], &issuers.encode()].concat();

        let kinds = KINDS.map(|kind| kind.number().into()).into();
        let cache = Cache {
            dir: dir.to_owned(),
            file_name: FILE,
            mark: key.name(FORMAT, &inputs),
            department,
            key,
            filter: RecordFilter { submitter: Some(import.submitter.0), kinds, ..RecordFilter::default() },
            needed_kinds: KINDS.into(),
            // Decisions about licences never expire.
            floor: UnixMillis(0),
        };

        Self { cache, issuers }
    }

    pub(super) const fn key(&self) -> &ImportKey {
        &self.cache.key
    }

    pub(super) const fn issuers(&self) -> &Issuers {
        &self.issuers
    }

    pub(super) fn dir(&self) -> &Path {
        &self.cache.dir
    }

    /// The context of an error in a table or a temporary file.
    pub(super) fn using(&self) -> String {
        format!("use a file in {}", self.dir().display())
    }

    /// Adds the ledger's new records to the stored table, and reports their running count to `progress`.
    pub(super) async fn read(
        self: &Arc<Self>,
        client: &Client,
        progress: impl Fn(u64),
    ) -> Result<Known, ImportError> {
        let add = |found: LedgerRecord, table: &mut Tally<WORDS>| {
            let Some(record) = &found.record else { return Ok(()) };
            let Some(fact) = self.fact(record, found.stub.rules, found.stub.accepted_at) else {
                return Ok(());
            };
            if let Some(name) = self.lookalike_name(record).filter(|_| is_fragile(record)) {
                table.set(&name, fact.words())?;
            }
            self.append(table, self.name(record), &fact)
        };

        let tip = Tip::read(client).await?;
        let table = self.cache.read(client, tip, add, progress).await?;

        Ok(Known { registry: Arc::clone(self), table })
    }

    /// The name of the licence that a record is about.
    pub(super) fn name(&self, record: &Record) -> Name {
        let (issuer, number) = match &record.body {
            Some(Body::LicenceIssued(body)) => (&body.issuer, &body.licence),
            Some(Body::LicenceChanged(body)) => (&body.issuer, &body.licence),
            Some(Body::LicenceSuspended(body)) => (&body.issuer, &body.licence),
            Some(Body::LicenceRevoked(body)) => (&body.issuer, &body.licence),
            _ => return Name::default(),
        };
        let issuer = self.issuers.resolve(issuer);
        self.key().name(b"licence", &[issuer.as_bytes(), b"\0", number.as_bytes()].concat())
    }

    /// The name that an issue shares with its lookalikes. The digest cannot count, as it is salted with the number.
    fn lookalike_name(&self, record: &Record) -> Option<Name> {
        let Some(Body::LicenceIssued(issue)) = &record.body else { return None };

        let start = issue.valid?.from_ms.to_be_bytes();
        let number = essence(&issue.licence);
        let issuer = self.issuers.resolve(&issue.issuer);
        let parts =
            [issuer.as_bytes(), number.as_bytes(), issue.r#type.as_bytes(), &issue.holder_tag, &start];
        Some(self.key().name(b"lookalike", &parts.join(&0)))
    }

    /// The fact of a record that the ledger accepts under `rules`.
    pub(super) fn fact(&self, record: &Record, rules: RulesVersion, accepted_at: UnixMillis) -> Option<Fact> {
        let occurred = Period::claimed(record.occurred_at.as_ref()).from;
        let mut fact = Fact {
            kind: record::kind(record)?,
            period: Period::ALWAYS,
            consent_required: false,
            is_continuation: record.occurred_at == Some(continuation_time(occurred)),
            is_precaution: false,
            rules: Rules::of(rules),
            accepted_at,
            system: self.system(record),
            digest: 0,
            r#type: 0,
            holder_tag: 0,
            year: Year::of(occurred),
        };

        match record.body.as_ref()? {
            Body::LicenceIssued(issue) => {
                fact.period = Period::of(issue.valid.as_ref());
                fact.consent_required = issue.consent_required;
                fact.digest = self.hash(&issue.digest);
                fact.r#type = self.hash(issue.r#type.as_bytes());
                fact.holder_tag = self.hash(&issue.holder_tag);
            }
            Body::LicenceChanged(change) => {
                fact.period = Period::of(change.valid.as_ref());
                fact.consent_required = change.consent_required;
            }
            Body::LicenceSuspended(suspension) => {
                fact.period = Period::of(suspension.period.as_ref());

                let reason = &*suspension.reason;
                if reason == PRECAUTION_LIFTED || KINDS.map(precaution_reason).contains(&reason) {
                    fact.is_precaution = true;
                    fact.r#type = self.hash(reason.as_bytes());
                }
            }
            Body::LicenceRevoked(revocation) => fact.period.from = UnixMillis(revocation.effective_ms),
            _ => return None,
        }

        Some(fact)
    }

    fn append(&self, table: &mut Tally<WORDS>, mut name: Name, fact: &Fact) -> io::Result<()> {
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

    /// The hash of a field of a [`Fact`].
    pub(super) fn hash(&self, value: &[u8]) -> u32 {
        let [a, b, c, d, ..] = self.key().name(b"term", value);
        u32::from_be_bytes([a, b, c, d])
    }

    /// As [`Fact::system`].
    pub(super) fn system(&self, record: &Record) -> u32 {
        self.hash(record.actor.as_ref().map_or(&[], |actor| actor.system.as_bytes()))
    }

    /// The name of the fact that follows.
    fn next(&self, name: &Name) -> Name {
        self.key().name(b"next", name)
    }
}
