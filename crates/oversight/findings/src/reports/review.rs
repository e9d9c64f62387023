//! The access review: each grant's terms in force, and whether it is still used.

mod last_uses;
mod omissions;
mod uses;

use muniment_core::limits::{CLAIMED_TIME_MS, FUTURE_MS};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_io::utc;
use muniment_reader::grant::{ENDING_DAYS, GrantFacts, GrantState, PresentGrant, terms_at};
use muniment_reader::words::local;
use muniment_reader::{Basis, DAY_MS, Error, Ledger, Result, Source};
use muniment_state_machine::state::entities::Authorisation;
use muniment_state_machine::state::period::Period;
use serde::Serialize;

pub use self::last_uses::USES;
use self::last_uses::{LastUses, Use};
pub use self::omissions::Omissions;
use self::omissions::{Unstated, offered_items};
pub use self::uses::Uses;
use crate::figures::Table;
use crate::grants::Grants;
use crate::known::Known;
use crate::read::Evaluator;
use crate::sum::Sum as _;

/// An authorisation's terms at some time.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "ReviewedTerms"))]
pub struct Terms {
    /// The grant or the amendment that states them.
    pub leaf: u64,
    amended: bool,
    /// The data sets that they cover.
    pub data_sets: Vec<String>,
    items: Vec<String>,
    purposes: Vec<String>,
    processor: String,
    /// The start of their validity.
    pub valid_from_ms: u64,
    /// Its end, if it has one.
    pub valid_to_ms: Option<u64>,
    quota_rows: u64,
    onward_allowed: bool,
}

impl Terms {
    /// The terms that apply at a time.
    #[must_use]
    pub fn at(authorisation: &Authorisation, at: UnixMillis) -> Self {
        let version = terms_at(authorisation, at).clone();
        Self {
            leaf: version.leaf.0,
            amended: version.leaf != authorisation.versions[0].leaf,
            data_sets: version.data_sets,
            items: version.items,
            purposes: version.purposes,
            processor: version.processor,
            valid_from_ms: version.valid.from.0,
            valid_to_ms: Some(version.valid.until)
                .filter(|end| *end != Period::ALWAYS.until)
                .map(|end| end.0),
            quota_rows: version.quota_rows,
            onward_allowed: version.onward_allowed,
        }
    }
}

/// What a review looks at.
#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct ReviewOptions {
    /// The time of the review.
    pub at_ms: u64,
    /// How many days before it are searched for uses.
    pub unused_days: u32,
    /// A grant that ends within this many days after it is expiring.
    pub expiring_days: u32,
}

impl ReviewOptions {
    /// The default of [`Self::unused_days`].
    pub const UNUSED_DAYS: u32 = 90;
    /// The default of [`Self::expiring_days`].
    pub const EXPIRING_DAYS: u32 = ENDING_DAYS;
}

/// A review of the grants that the caller may read. Its basis counts grants.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct Review {
    /// What it covers.
    pub basis: Basis,
    #[serde(flatten)]
    options: ReviewOptions,
    grants: Vec<Reviewed>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct Reviewed {
    leaf: u64,
    submitter: u32,
    #[cfg_attr(feature = "typescript", ts(type = "GrantState"))]
    state: GrantState,
    unshared: Vec<String>,
    grantor: String,
    grantee: String,
    terms: Terms,
    ends_at_ms: Option<u64>,
    provider: Usage,
    consumer: Usage,
    marks: Vec<Mark>,
    #[serde(skip)]
    authorisation: Authorisation,
}

/// One side's use of a grant.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "SideUse"))]
struct Usage {
    /// One member's current counter.
    rows: Option<u64>,
    last_use: Option<Use>,
    /// Its accesses in the reviewed days that state no purpose or no items, although the grant limits them.
    unstated: Unstated,
}

impl Review {
    /// Reviews all grants by their records alone. [`Self::checked`] completes the result.
    pub async fn read(source: &dyn Source, options: ReviewOptions) -> Result<Self> {
        Self::with_known(source, None, options).await
    }

    /// As [`Self::read`], but it reads only those uses which are not known.
    pub async fn with_known(
        source: &dyn Source,
        known: Option<&dyn Known>,
        options: ReviewOptions,
    ) -> Result<Self> {
        let since = UnixMillis(options.at_ms.saturating_sub(u64::from(options.unused_days) * DAY_MS));
        let window = Period { from: since, until: UnixMillis(options.at_ms.saturating_add(1)) };
        let evaluator = Evaluator::open(source, source.now()).await?;
        check_no_use_has_expired(since, evaluator.context.floor)?;
        let grants = evaluator.read_grants(Grants::default()).await?;
        let offered = offered_items(&evaluator, &grants).await?;

        let stored = known.and_then(|known| {
            let mut uses = LastUses::new(&grants, &offered, window.clone());
            let (unread, basis) = uses.add_known(known, &evaluator.context.owners.today)?;
            Some((uses, unread, basis))
        });
        let (mut uses, unread, basis) = stored.unwrap_or_else(|| {
            let uses = LastUses::new(&grants, &offered, window.clone());
            let unread = [uses.days()].into();
            (uses, unread, evaluator.basis.clone())
        });

        for days in unread {
            let mut evaluator = Box::pin(Evaluator::for_periods(source)).await?;
            Box::pin(uses.read(&mut evaluator, days)).await?;
        }

        let open =
            grants.known.iter().filter_map(|(leaf, history)| Some((*leaf, history.as_ref()?.latest())));
        let reviewed: Vec<_> = open
            .map(|(leaf, latest)| Reviewed::of(leaf, latest, uses.of(leaf), uses.omissions.of(leaf), options))
            .collect();
        let basis =
            Basis { records: grants.known.len(), withheld: grants.known.len() - reviewed.len(), ..basis };
        Ok(Self { basis, options, grants: reviewed })
    }

    /// Adds one member's word on each side's rows until now, and on whether the data sets are shared. `chosen` is
    /// the time of the review, unless that is the present.
    pub async fn checked(mut self, ledger: Ledger<'_>, chosen: Option<UnixMillis>) -> Result<Self> {
        let at = UnixMillis(self.options.at_ms);
        let past = chosen.filter(|time| *time < ledger.now());

        let mut facts = past.map_or_else(GrantFacts::default, GrantFacts::of_past);
        for grant in &self.grants {
            facts.want(&grant.authorisation, at);
            facts.want_rows(&grant.authorisation);
        }
        facts.read(ledger).await?;

        for grant in &mut self.grants {
            let present = facts.present(&grant.authorisation, at);

            grant.state = present.state;
            grant.unshared = present.unshared;
            grant.provider.rows = present.rows_used.map(|rows| rows.provider);
            grant.consumer.rows = present.rows_used.map(|rows| rows.consumer);
        }
        Ok(self)
    }

    /// A row for each grant.
    #[must_use]
    pub fn table(&self) -> Table {
        let columns = [
            "leaf",
            "state",
            "marks",
            "grantor",
            "grantee",
            "processor",
            "data_sets",
            "items",
            "purposes",
            "amended_by",
            "ends",
            "provider_rows",
            "consumer_rows",
            "provider_last_use",
            "consumer_last_use",
            "provider_unstated",
            "consumer_unstated",
        ];
        Table { columns: columns.into(), rows: self.grants.iter().map(Reviewed::cells).collect() }
    }

    /// The counts, and what the review covers.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        let ReviewOptions { at_ms, unused_days, expiring_days } = self.options;
        let marked = |mark| self.grants.iter().filter(|grant| grant.marks.contains(&mark)).count();
        let [unused, expiring, unstated] = [Mark::NoUseReported, Mark::Expiring, Mark::Unstated].map(marked);

        vec![
            format!(
                "at {}: {unused} with no use reported in {unused_days} days, {expiring} expiring within {expiring_days} days",
                utc(UnixMillis(at_ms))
            ),
            format!("{unstated} with accesses in those days that state no purpose or no items, although the grant limits them"),
            format!("a last use is shown only within those {unused_days} days: for more, raise --unused"),
            "the rows are one member's counters of today, and are NOT PROVEN; without a quota they are as first reported".to_owned(),
            format!("grants: {}", self.basis),
        ]
    }
}

/// A grant would seem unused if its last use has expired. A use can end long after the ledger has accepted it.
fn check_no_use_has_expired(since: UnixMillis, floor: UnixMillis) -> Result<()> {
    let earliest = UnixMillis(floor.0 + CLAIMED_TIME_MS + FUTURE_MS);
    if floor.0 == 0 || since >= earliest {
        return Ok(());
    }

    Err(Error::Expired(format!(
        "the review would look for uses since {}, but those before {} may have expired: review a later or shorter time",
        utc(since),
        utc(earliest)
    )))
}

/// Why a grant needs a look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
enum Mark {
    NoUseReported,
    Expiring,
    Unstated,
}

impl Mark {
    const fn in_words(self) -> &'static str {
        match self {
            Self::NoUseReported => "no use reported",
            Self::Expiring => "expiring",
            Self::Unstated => "purpose or items not stated",
        }
    }
}

impl Reviewed {
    fn of(
        leaf: LeafIndex,
        authorisation: &Authorisation,
        uses: [Option<Use>; 2],
        unstated: [Unstated; 2],
        options: ReviewOptions,
    ) -> Self {
        let at = UnixMillis(options.at_ms);
        let PresentGrant { state, ends_at_ms, unshared, .. } =
            PresentGrant::by_records_alone(authorisation, at);

        let mut marks = Vec::new();
        if matches!(state, GrantState::InForce | GrantState::Suspended) {
            let horizon_ms = at.0.saturating_add(u64::from(options.expiring_days) * DAY_MS);
            marks.extend((uses == [None; 2]).then_some(Mark::NoUseReported));
            marks.extend(ends_at_ms.is_some_and(|end| end <= horizon_ms).then_some(Mark::Expiring));
        }
        marks.extend((!unstated.is_zero()).then_some(Mark::Unstated));

        let [provider, consumer] =
            std::array::from_fn(|side| Usage { rows: None, last_use: uses[side], unstated: unstated[side] });
        let Authorisation { submitter, grantor, grantee, .. } = authorisation.clone();
        Self {
            leaf: leaf.0,
            submitter: submitter.0,
            state,
            unshared,
            grantor,
            grantee,
            terms: Terms::at(authorisation, at),
            ends_at_ms,
            provider,
            consumer,
            marks,
            authorisation: authorisation.clone(),
        }
    }

    fn cells(&self) -> Vec<String> {
        let day = |ms: Option<u64>| {
            let time = ms.and_then(|ms| local(UnixMillis(ms)));
            time.map(|time| time.date_naive().to_string()).unwrap_or_default()
        };
        let list = |values: &[String], none: &str| {
            if values.is_empty() { none.to_owned() } else { values.join(" ") }
        };

        let terms = &self.terms;
        let quota = if terms.quota_rows == 0 { String::new() } else { format!(" of {}", terms.quota_rows) };
        let rows = |side: &Usage| side.rows.map(|rows| format!("{rows}{quota}")).unwrap_or_default();
        let last_use = |side: &Usage| day(side.last_use.map(|used| used.at_ms));

        vec![
            self.leaf.to_string(),
            self.state.to_string(),
            self.marks.iter().map(|mark| mark.in_words()).collect::<Vec<_>>().join(", "),
            self.grantor.clone(),
            self.grantee.clone(),
            terms.processor.clone(),
            terms.data_sets.join(" "),
            list(&terms.items, "all"),
            list(&terms.purposes, "any"),
            if terms.amended { terms.leaf.to_string() } else { String::new() },
            day(self.ends_at_ms.map(|end| end.saturating_sub(1))),
            rows(&self.provider),
            rows(&self.consumer),
            last_use(&self.provider),
            last_use(&self.consumer),
            self.provider.unstated.in_words(),
            self.consumer.unstated.in_words(),
        ]
    }
}
