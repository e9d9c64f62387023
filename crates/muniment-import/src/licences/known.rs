//! What the ledger has about a bureau's licences, in a table on disk, and how a row compares with that.

use std::io;
use std::path::Path;

use anyhow::Context as _;
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, LicenceIssued, Record};
use muniment_core::{BureauNumber, Kind, RulesVersion, UnixMillis};
use muniment_intake::Import;
use muniment_ledger::state::period::Period;
use muniment_proto::v1::RecordFilter;
use thiserror::Error;

use crate::Owners;
use crate::cache::PAGE_SIZE;
use crate::key::{ImportKey, Name};
use crate::tally::Tally;

const KINDS: [Kind; 4] =
    [Kind::LicenceIssued, Kind::LicenceChanged, Kind::LicenceSuspended, Kind::LicenceRevoked];

/// The terms of an issue that are compared, as conflicts name them.
const TERMS: [&str; 4] = ["`valid` or `consent_required`", "`digest`", "`type`", "`holder_tag`"];

/// The bureau recorded the issue. It can also have ended a licence that another bureau recorded.
const ISSUED: u32 = 1;

/// A revocation is in force.
const REVOKED: u32 = 2;
/// A revocation takes effect later. Its time has an entry of its own.
const PLANNED: u32 = 4;
/// The bits from this one on count the suspensions that are in force.
const SUSPENDED: u32 = 8;

/// The context of an error in the table's file.
pub(super) const USING: &str = "use a temporary file in the context's state directory";

/// How a row contradicts the ledger, and the remedy.
#[derive(Debug, Error)]
pub(super) enum Conflict {
    #[error(
        "this number was issued with another {0}, in an earlier row or run; correct the row. If the validity, \
         consent or document has changed, submit a `licence_changed` record and import the row again. The \
         digest also differs under another import key"
    )]
    Terms(String),
    #[error(
        "the ledger has this licence as revoked, which is final; correct the row, or issue it under a new number"
    )]
    Revoked,
    #[error(
        "the ledger has this licence as suspended; correct the row. If the suspension was lifted, import it with \
         its start and its actual end, which needs rules version 4"
    )]
    Suspended,
    #[error("the ledger has an earlier revocation, which cannot be postponed; correct the row")]
    Postponed,
    #[error(
        "the ledger has this suspension with another end; correct the row, or submit a `licence_suspended` \
         record with the same start. Only rules version 4 lets that shorten it"
    )]
    SuspensionEnd,
}

/// Which records of a row the ledger lacks.
#[derive(Clone, Copy)]
pub(super) struct Lacking {
    pub(super) issue: bool,
    pub(super) end: bool,
}

pub(super) struct Known<'a> {
    /// For each licence, its flags and a keyed hash of each of its [`TERMS`]. A hash of 0 is not compared.
    table: Tally<5>,
    key: ImportKey,
    /// Which names are one issuer. Before rules version 3, each name is its own.
    owners: Option<&'a Owners>,
    bureau: BureauNumber,
    /// The version in force.
    pub(super) rules: RulesVersion,
    now: fn() -> UnixMillis,
}

impl<'a> Known<'a> {
    pub(super) fn new(dir: &Path, key: ImportKey, owners: &'a Owners, import: &Import) -> io::Result<Self> {
        let owners = (import.rules >= RulesVersion::PARTIES).then_some(owners);
        Ok(Self {
            table: Tally::temporary(dir)?,
            key,
            owners,
            bureau: import.submitter,
            rules: import.rules,
            now: import.now,
        })
    }

    /// Adds the bureau's records from the ledger, and reports their running count to `progress`.
    pub(super) async fn read(&mut self, client: &Client, progress: impl Fn(u64)) -> anyhow::Result<()> {
        let kinds = KINDS.map(|kind| kind.number().into()).into();
        let filter = Some(RecordFilter { submitter: Some(self.bureau.0), kinds, ..RecordFilter::default() });
        let options = ListOptions { filter, page_size: Some(PAGE_SIZE), ..ListOptions::default() };
        let (mut records, mut count) = (std::pin::pin!(client.list(options)), 0_u64);
        while let Some(found) = records.try_next().await? {
            if let Some(record) = &found.record {
                self.add(&self.name(record), record, found.stub.rules).context(USING)?;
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
    pub(super) fn add(&mut self, name: &Name, record: &Record, rules: RulesVersion) -> io::Result<()> {
        let (mut entry, now) = (self.table.get(name)?, (self.now)());
        match &record.body {
            Some(Body::LicenceIssued(issue)) => {
                entry[0] |= ISSUED;
                entry[1..].copy_from_slice(&self.terms(issue));
            }
            // Its submitter chose the new digest, so no row can give it.
            Some(Body::LicenceChanged(it)) => {
                (entry[1], entry[2]) = (self.validity(it.valid, it.consent_required), 0);
            }
            Some(Body::LicenceSuspended(it)) => {
                let [start, whole] = self.suspension(name, it.period);
                let [_, was_in_force, ..] = self.table.get(&start)?;
                let stays = was_in_force == 1 && rules < RulesVersion::FOLLOW_UP;
                let in_force = u32::from(stays || Period::of(it.period.as_ref()).contains(now));
                let [high, low] = halves(it.period.unwrap_or_default().to_ms);
                self.table.set(&start, [1, in_force, high, low, 0])?;
                self.table.set(&whole, [1, 0, 0, 0, 0])?;
                if in_force == was_in_force {
                    return Ok(());
                }
                entry[0] = entry[0] + in_force * SUSPENDED - was_in_force * SUSPENDED;
            }
            Some(Body::LicenceRevoked(it)) if it.effective_ms <= now.0 => entry[0] |= REVOKED,
            Some(Body::LicenceRevoked(it)) => {
                let [high, low] = halves(it.effective_ms);
                self.table.set(&self.key.name(b"revocation", name), [high, low, 0, 0, 0])?;
                entry[0] |= PLANNED;
            }
            _ => return Ok(()),
        }
        self.table.set(name, entry)
    }

    /// Compares the records of a row with what the ledger has about their licence.
    pub(super) fn compare(
        &self,
        name: &Name,
        issue: Option<&Record>,
        end: Option<&Record>,
    ) -> io::Result<Result<Lacking, Conflict>> {
        let ([flags, known @ ..], now) = (self.table.get(name)?, (self.now)().0);
        let issue = match issue.and_then(|issue| issue.body.as_ref()) {
            Some(Body::LicenceIssued(issue)) => Some(issue),
            _ => None,
        };
        if let Some(issue) = issue.filter(|_| flags & ISSUED != 0) {
            let pairs = self.terms(issue).into_iter().zip(known).zip(TERMS);
            let changed = pairs.filter(|((new, old), _)| new != old && *new != 0 && *old != 0);
            let changed: Vec<&str> = changed.map(|(_, term)| term).collect();
            if !changed.is_empty() {
                return Ok(Err(Conflict::Terms(changed.join(" and "))));
            }
        }
        // Whether the row claims that the licence is still alive, apart from its own end.
        let is_current = issue.is_some_and(|issue| Period::of(issue.valid.as_ref()).until.0 > now);
        let lacks_end = match end.and_then(|end| end.body.as_ref()) {
            Some(Body::LicenceRevoked(it)) if flags & REVOKED != 0 => {
                if it.effective_ms <= now {
                    Ok(false)
                } else {
                    Err(Conflict::Postponed)
                }
            }
            Some(Body::LicenceRevoked(it)) if flags & PLANNED != 0 => {
                let [high, low, ..] = self.table.get(&self.key.name(b"revocation", name))?;
                let (new, old) = (halves(it.effective_ms), [high, low]);
                if new <= old { Ok(new < old) } else { Err(Conflict::Postponed) }
            }
            Some(Body::LicenceRevoked(_)) => Ok(true),
            _ if is_current && flags & REVOKED != 0 => Err(Conflict::Revoked),
            Some(Body::LicenceSuspended(it)) => {
                let [start, whole] = self.suspension(name, it.period);
                let ([exists, _, high, low, _], was_recorded) =
                    (self.table.get(&start)?, self.table.get(&whole)?[0] == 1);
                let is_newest = [high, low] == halves(it.period.unwrap_or_default().to_ms);
                match (was_recorded, self.rules >= RulesVersion::FOLLOW_UP) {
                    // An older export must not bring back an end that was replaced.
                    (true, replaces) if replaces && !is_newest => Err(Conflict::SuspensionEnd),
                    (false, false) if exists == 1 => Err(Conflict::SuspensionEnd),
                    _ => Ok(!was_recorded),
                }
            }
            _ if is_current && flags >= SUSPENDED => Err(Conflict::Suspended),
            _ => Ok(false),
        };
        Ok(lacks_end.map(|end| Lacking { issue: issue.is_some() && flags & ISSUED == 0, end }))
    }

    /// The hashes of [`TERMS`].
    fn terms(&self, issue: &LicenceIssued) -> [u32; 4] {
        let validity = self.validity(issue.valid, issue.consent_required);
        [validity, self.term(&issue.digest), self.term(issue.r#type.as_bytes()), self.term(&issue.holder_tag)]
    }

    fn validity(&self, valid: Option<v1::Period>, consent_required: bool) -> u32 {
        let v1::Period { from_ms, to_ms } = valid.unwrap_or_default();
        self.term([from_ms, to_ms, consent_required.into()].map(u64::to_be_bytes).as_flattened())
    }

    /// Returns 0 only for an empty value.
    fn term(&self, value: &[u8]) -> u32 {
        let [a, b, c, d, ..] = self.key.name(b"term", value);
        if value.is_empty() { 0 } else { u32::from_be_bytes([a, b, c, d]).max(1) }
    }

    /// The names that mark a licence as having a suspension with this start, and with this whole period.
    /// The first entry also has whether it is in force, and the newest end.
    fn suspension(&self, name: &Name, period: Option<v1::Period>) -> [Name; 2] {
        let v1::Period { from_ms, to_ms } = period.unwrap_or_default();
        let start = self.key.name(b"suspension", &[&name[..], &from_ms.to_be_bytes()].concat());
        [start, self.key.name(b"suspension", &[&start[..], &to_ms.to_be_bytes()].concat())]
    }
}

/// The high and low half of a time. They sort as the time does.
fn halves(ms: u64) -> [u32; 2] {
    let [a, b, c, d, e, f, g, h] = ms.to_be_bytes();
    [u32::from_be_bytes([a, b, c, d]), u32::from_be_bytes([e, f, g, h])]
}
