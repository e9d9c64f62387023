//! One licence as an export lists it: its rows, sorted into terms. The order of the rows plays no part.

use std::cmp::Reverse;

use muniment_core::UnixMillis;
use muniment_core::tag::Person;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceIssued, Record};
use muniment_state_machine::rules::LICENCE_HOLDERS_MAX;
use muniment_state_machine::state::period::Period;

use super::conflict::Conflict;
use super::row::{End, LicenceRow};

pub(super) struct Listing<'a> {
    /// The terms that a later one has replaced, oldest first. Unclear ones are left out.
    pub(super) past: Vec<ListedTerm<'a>>,
    /// The last term that has started, if any, and those that have yet to start.
    pub(super) live: Vec<ListedTerm<'a>>,
    /// The starts of the renewals that were revoked before they began. They are not live.
    pub(super) cancelled: Vec<UnixMillis>,
}

/// The rows with one start that count.
pub(super) struct ListedTerm<'a> {
    /// The newest row. The others differ from it only in holders, documents and dates of issue.
    pub(super) head: Entry<'a>,
    /// Each holder once, with a row that names them.
    pub(super) holders: Vec<(&'a Person, Entry<'a>)>,
    pub(super) entries: Vec<Entry<'a>>,
    /// The row's suspension or revocation, limited so that it spares the licence's other live terms.
    pub(super) end: Option<End>,
    /// Those of the rows with this start that do not count.
    pub(super) superseded_ends: Vec<End>,
}

/// A row that issues a licence.
#[derive(Clone)]
pub(super) struct Entry<'a> {
    pub(super) index: usize,
    pub(super) row: &'a LicenceRow,
    pub(super) record: &'a Record,
    pub(super) issue: &'a LicenceIssued,
    pub(super) valid: Period,
    issued_at: UnixMillis,
    end: Option<End>,
}

impl<'a> Listing<'a> {
    /// `now` must be from before the rows were read.
    pub(super) fn of(rows: &'a [LicenceRow], now: UnixMillis) -> Result<Self, Conflict> {
        if rows.iter().map(|row| row.holders.len()).sum::<usize>() > LICENCE_HOLDERS_MAX {
            return Err(Conflict::TooMany);
        }

        let mut entries: Vec<_> =
            rows.iter().enumerate().filter_map(|(index, row)| Entry::new(index, row, now)).collect();
        if entries.iter().any(|entry| entry.issue.valid.is_none()) {
            return Err(Conflict::BadSibling);
        }
        entries.sort_by_key(|entry| (entry.valid.from, Reverse(entry.recency())));

        let by_start: Vec<_> = entries.chunk_by(|one, next| one.valid.from == next.valid.from).collect();
        let current = by_start.iter().rposition(|entries| entries[0].valid.from <= now).unwrap_or_default();
        let (past, live) = by_start.split_at(current);

        let mut listing = Self {
            past: past.iter().filter_map(|entries| ListedTerm::of(entries, now).ok()).collect(),
            live: live.iter().map(|entries| ListedTerm::of(entries, now)).collect::<Result<_, _>>()?,
            cancelled: Vec::new(),
        };
        listing.remove_cancelled();
        if listing.has_shared_number(now) {
            return Err(Conflict::SharedNumber);
        }

        listing.separate_ends();
        Ok(listing)
    }

    /// The revocation of a renewal would also end the term before it.
    fn remove_cancelled(&mut self) {
        if self.live.first().is_some_and(|current| !current.is_revoked()) {
            let cancelled = self.live.extract_if(1.., |term| term.is_revoked_at(term.head.valid.from));
            self.cancelled = cancelled.map(|term| term.head.valid.from).collect();
        }
    }

    /// Whether a live term would replace what seems to be another licence, which is still in force.
    fn has_shared_number(&self, now: UnixMillis) -> bool {
        let mut in_force = self.past.iter().chain(&self.live).filter(|term| term.lasts_beyond(now));

        in_force.any(|earlier| {
            let mut replacing =
                self.live.iter().filter(|later| earlier.head.valid.contains(later.head.valid.from));
            replacing.any(|later| later.is_unrelated_to(earlier))
        })
    }

    /// The ledger applies a suspension or revocation to all recorded terms. So unless two terms share it, it
    /// must stay on its side of the later term's start.
    fn separate_ends(&mut self) {
        for later in 1..self.live.len() {
            let earlier = later - 1;
            if self.live[earlier].head.end == self.live[later].head.end {
                continue;
            }

            let start = self.live[later].head.valid.from;
            self.live[later].limit_end(&Period { from: start, ..Period::ALWAYS });

            // A revocation has no end. The later term is issued after it instead.
            if !self.live[earlier].is_revoked() {
                self.live[earlier].limit_end(&Period { until: start, ..Period::ALWAYS });
            }
        }
    }
}

impl<'a> ListedTerm<'a> {
    /// `entries` have the same start, and the newest comes first.
    fn of(entries: &[Entry<'a>], now: UnixMillis) -> Result<Self, Conflict> {
        if entries.iter().any(|entry| entry.row.is_bad) {
            return Err(Conflict::BadSibling);
        }

        // Of equally recent rows, a former holder's was revoked first.
        let newest = entries.iter().take_while(|entry| entry.recency() == entries[0].recency());
        let head = newest.max_by_key(|entry| entry.revoked_from()).unwrap_or(&entries[0]);

        let mut others = entries.iter().filter(|entry| !entry.agrees_with(head));
        let mut term = Self {
            head: head.clone(),
            holders: Vec::new(),
            entries: Vec::new(),
            end: head.end.clone(),
            superseded_ends: others.clone().filter_map(|entry| entry.end.clone()).collect(),
        };
        for entry in entries.iter().filter(|entry| entry.agrees_with(head)) {
            term.entries.push(entry.clone());
            term.holders.extend(entry.row.holders.iter().map(|holder| (holder, entry.clone())));
        }

        term.holders.sort_by_key(|(holder, _)| holder.expose());
        term.holders.dedup_by_key(|(holder, _)| *holder);

        let is_clear = others.all(|entry| term.supersedes(entry, now));
        if is_clear { Ok(term) } else { Err(Conflict::Contradiction) }
    }

    /// Whether a row with the same start is an earlier state of this term, or that of a former holder.
    fn supersedes(&self, other: &Entry<'_>, now: UnixMillis) -> bool {
        let is_older = other.recency() < self.head.recency();
        let has_ended = other.is_revoked() || other.valid.until <= now;
        let is_holder = |person: &Person| self.persons().any(|holder| holder == person);

        if other.row.holders.iter().all(is_holder) { is_older } else { has_ended }
    }

    fn is_unrelated_to(&self, other: &Self) -> bool {
        let is_common = |person: &Person| other.persons().any(|holder| holder == person);
        self.head.issue.r#type != other.head.issue.r#type && !self.persons().any(is_common)
    }

    /// Whether it has no revocation, and has not expired by this time.
    pub(super) fn lasts_beyond(&self, time: UnixMillis) -> bool {
        !self.is_revoked() && self.head.valid.until > time
    }

    pub(super) fn has_undated_revocation(&self) -> bool {
        self.is_revoked_at(UnixMillis(0))
    }

    /// A mapping lets a suspension start with its term if the registry has no date for it.
    pub(super) fn has_undated_end(&self) -> bool {
        let starts_with_term = |end: &End| !end.is_revocation() && end.period.from <= self.head.valid.from;
        self.has_undated_revocation() || self.end.as_ref().is_some_and(starts_with_term)
    }

    pub(super) fn persons(&self) -> impl Iterator<Item = &Person> {
        self.holders.iter().map(|(person, _)| *person)
    }

    fn limit_end(&mut self, limit: &Period) {
        self.end = self.end.take().and_then(|end| Some(End { period: end.period.overlap(limit)?, ..end }));
    }

    /// Whether the ledger accepts a further issue of its licence.
    pub(super) const fn may_be_issued(&self) -> bool {
        !self.head.row.has_personal_number
    }

    /// Whether it has a revocation, which may be a future one.
    pub(super) fn is_revoked(&self) -> bool {
        self.head.is_revoked()
    }

    pub(super) fn is_revoked_at(&self, time: UnixMillis) -> bool {
        self.end.as_ref().is_some_and(|end| end.is_revocation() && end.period.from <= time)
    }
}

impl<'a> Entry<'a> {
    fn new(index: usize, row: &'a LicenceRow, now: UnixMillis) -> Option<Self> {
        let record = row.issue.as_ref()?;
        let Some(Body::LicenceIssued(issue)) = &record.body else { return None };

        // A future date of issue became the time at which its row was read.
        let issued_at = Period::claimed(record.occurred_at.as_ref()).from.min(now);
        let end = row.end.as_ref().and_then(End::of);

        Some(Self { index, row, record, issue, valid: Period::of(issue.valid.as_ref()), issued_at, end })
    }

    /// Of two rows with the same start, the newer has the later date of issue, or else the later end.
    const fn recency(&self) -> (UnixMillis, UnixMillis) {
        (self.issued_at, self.valid.until)
    }

    fn is_revoked(&self) -> bool {
        self.end.as_ref().is_some_and(End::is_revocation)
    }

    fn revoked_from(&self) -> UnixMillis {
        let revocation = self.end.as_ref().filter(|end| end.is_revocation());
        revocation.map_or(Period::ALWAYS.until, |revocation| revocation.period.from)
    }

    fn agrees_with(&self, other: &Self) -> bool {
        self.valid == other.valid
            && self.end == other.end
            && self.issue.r#type == other.issue.r#type
            && self.issue.consent_required == other.issue.consent_required
    }
}
