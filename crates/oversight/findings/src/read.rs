//! Feeds the core with a ledger's records.

mod collected;
mod corrections;
mod expired;
mod paired;
mod period;
mod plan;
mod retries;
mod reused_ids;
mod same_id;

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, UnixMillis};
use muniment_reader::corrections::copies::{MISUSE, is_forgotten_misuse};
use muniment_reader::governance::Governed;
use muniment_reader::reads::{CONCURRENCY, days, from_day_of, get_each, is_permitted, of_kinds, scan_until};
use muniment_reader::{
    Basis, Bureaus, Corrections, Directory, Error, Result, Source, Spool, Spooled, Visit, floor, governance,
};
use muniment_state_machine::Department;

pub use self::collected::{Counted, Sink, Split, sort_of_report};
use self::paired::Paired;
pub use self::period::on_days;
use self::plan::Plan;
pub use self::plan::is_found_by_name;
use self::same_id::WantedIds;
pub use self::same_id::spellings;
use crate::context::{Context, Counting, Needs, RowTotals, closed_case};
use crate::finding::Finding;
use crate::follow_up::{self, FollowUp};
use crate::grants::{DECISIONS, Grants};
use crate::known::Known;
use crate::view::View;

/// Reads a ledger at one tree size, and makes the views of its records.
pub struct Evaluator<'a> {
    pub(crate) source: &'a dyn Source,
    /// What need not be read.
    pub known: Option<&'a dyn Known>,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    /// What the results cover.
    pub basis: Basis,
    pub(crate) context: Context,
    /// The question whose answer the corrections are.
    corrections: Question,
    /// The time before the first record was read.
    pub(crate) now: UnixMillis,
    paired: Paired,
    /// The leaves of cases whose copies have been looked up.
    compared: BTreeSet<LeafIndex>,
    /// How a period's records are found. `None` until it is needed.
    plan: Option<Plan>,
    /// The established findings in expired reports. `None` until they are needed.
    expired_findings: Option<Vec<(Kind, Finding)>>,
}

/// Records whose views need more than names and corrections.
pub(crate) struct Deferred {
    records: Spool<LeafIndex, Spooled>,
    needs: Needs,
    /// The cases that the closings among them close.
    cases: BTreeSet<LeafIndex>,
}

impl Deferred {
    pub(crate) fn new() -> Self {
        Self { records: Spool::new(), needs: Needs::default(), cases: BTreeSet::new() }
    }

    /// Returns a record's view, or else keeps the record for [`Evaluator::finish`].
    pub(crate) fn view(&mut self, found: &LedgerRecord, context: &mut Context) -> Result<Option<View>> {
        let closed = closed_case(found);
        self.cases.extend(closed);

        if context.needs(found, &mut self.needs) || closed.is_some() {
            return self.records.push(found.leaf, &found.into()).map(|()| None);
        }
        Ok(Some(context.view(found)))
    }
}

impl<'a> Evaluator<'a> {
    /// Reads the names, and the corrections, replies and cases of the records that were accepted at or after
    /// `since`. Members see only its UTC day, which does not tell them which record is being read.
    ///
    /// # Errors
    /// If a call fails, or a governance record cannot be judged.
    pub async fn open(source: &'a dyn Source, since: UnixMillis) -> Result<Self> {
        Self::of_submitter(source, since, None).await
    }

    /// As [`Self::open`]. With `submitter`, it reads what a citizen may be told: only that bureau's
    /// corrections, and nothing confidential.
    pub(crate) async fn of_submitter(
        source: &'a dyn Source,
        since: UnixMillis,
        submitter: Option<BureauNumber>,
    ) -> Result<Self> {
        let now = source.now();
        let submitters = submitter.iter().map(|bureau| bureau.0).collect();
        let question = Question { submitters, accepted: from_day_of(since), ..of_kinds(&[Kind::Corrected]) };
        let (corrections, basis) = Corrections::scan(source, &question, None).await?;
        let floor = source.floor().await?;
        let Governed { owners, bureaus, supervisors, upgraded_at, .. } = match source.directory().await? {
            Directory::Roster(roster) => governance::proven(source, &roster, basis.end).await?,
            Directory::Stated(parties, bureaus) => governance::unproven(source, parties, bureaus).await?,
        };
        let mut follow_up = FollowUp::of(source);
        let mut add = |found: &LedgerRecord| {
            if submitter.is_none() || !found.stub.confidential {
                follow_up.add(found, &supervisors, now);
            }
            Ok(())
        };
        let replies = Question { accepted: question.accepted, ..of_kinds(&follow_up::KINDS) };
        scan_until(source, replies, basis.end, &mut add).await?;
        let mut submitters = BTreeMap::new();
        let mut add = |found: &LedgerRecord| {
            submitters.insert(found.leaf, found.stub.submitter.0);
            Ok(())
        };
        get_each(source, follow_up.targets(), &mut add).await?;
        follow_up.place(&submitters);
        read_told_closings(source, &mut follow_up).await?;

        let scope = source.caller().zip(source.acts_for().cloned());
        let department = scope.map(|(bureau, acts_for)| Department { bureau, acts_for });

        let mut evaluator = Self {
            source,
            known: None,
            bureaus,
            basis: with_floor(basis, floor),
            context: Context {
                upgraded_at,
                department,
                floor,
                ..Context::new(owners, corrections, follow_up)
            },
            corrections: question,
            now,
            paired: Paired::default(),
            compared: BTreeSet::new(),
            plan: None,
            expired_findings: None,
        };
        Box::pin(evaluator.link_flagged_retries()).await?;
        Ok(evaluator)
    }

    /// Reads what the views of some records need. `records` must call its argument with each of them, each
    /// time that it is called.
    pub async fn prepare(&mut self, records: impl Fn(Visit<'_>) -> Result<()>) -> Result<()> {
        Box::pin(self.read_unflagged_retries(&records)).await?;

        let (mut needs, context) = (Needs::default(), &mut self.context);
        records(&mut |found| {
            context.needs(found, &mut needs);
            Ok(())
        })?;
        self.supply(needs).await
    }

    /// Finds the retries without flag S04 whose cases or corrections could change the records' findings.
    async fn read_unflagged_retries(&mut self, records: &impl Fn(Visit<'_>) -> Result<()>) -> Result<()> {
        let has_cases = !self.context.follow_up.cases.is_empty();
        // A citizen's search has found the corrected retries itself.
        let has_corrections =
            self.corrections.submitters.is_empty() && self.context.corrections.all().next().is_some();
        if !has_cases && !has_corrections {
            return Ok(());
        }

        let mut since = UnixMillis(u64::MAX);
        let mut ids = WantedIds::default();
        records(&mut |found| {
            if is_forgotten_misuse(found) || self.context.follow_up.cases_about(found.leaf).next().is_some() {
                since = since.min(found.stub.accepted_at);
                self.want_id_of(found, &mut ids);
            }
            Ok(())
        })?;

        if has_cases {
            self.link_retries(&ids).await?;
        }
        if has_corrections {
            self.context.corrections.fetch_targets(self.source, since).await?;
        }
        Ok(())
    }

    /// Reads the grants that some records cite.
    pub(crate) async fn read_cited(&mut self, records: &[LedgerRecord]) -> Result<()> {
        let grants = records.iter().filter_map(|found| cited(found.record.as_ref()?)).collect();
        self.supply(Needs { grants, ..Needs::default() }).await
    }

    /// The view of a record for which the last call of [`Self::prepare_paired`] was made.
    pub fn view(&mut self, found: &LedgerRecord) -> View {
        self.paired.apply(self.context.view(found))
    }

    /// The views of some records.
    pub async fn views(&mut self, records: &[LedgerRecord]) -> Result<Vec<View>> {
        Box::pin(self.prepare_paired(|visit| records.iter().try_for_each(visit))).await?;
        Ok(records.iter().map(|found| self.view(found)).collect())
    }

    /// The views of those among some leaves that may have replies or cases. Each comes with its submitter.
    pub async fn followed_up(&mut self, leaves: &BTreeMap<LeafIndex, BureauNumber>) -> Result<Vec<View>> {
        let wanted = leaves
            .iter()
            .filter(|(leaf, submitter)| self.context.follow_up.may_be_about(**leaf, submitter.0));
        let records = self.get_all(wanted.map(|(leaf, _)| *leaf).collect::<Vec<_>>()).await?;
        self.views(&records).await
    }

    /// Whether a record is a report whose other half may have expired.
    #[must_use]
    pub fn may_lack_half(&self, found: &LedgerRecord) -> bool {
        self.context.may_lack_half(found)
    }

    /// The corrections that were read.
    #[must_use]
    pub const fn corrections(&self) -> &Corrections {
        &self.context.corrections
    }

    /// Visits the deferred records with their views.
    pub(crate) async fn finish(
        &mut self,
        mut deferred: Deferred,
        mut visit: impl FnMut(&LedgerRecord, View, &Context) -> Result<()>,
    ) -> Result<()> {
        Box::pin(self.read_cases(deferred.cases)).await?;
        self.supply(deferred.needs).await?;
        deferred.records.each(|spooled| {
            let found = spooled.try_into()?;
            visit(&found, self.context.view(&found), &self.context)
        })
    }

    async fn supply(&mut self, needs: Needs) -> Result<()> {
        let Needs { grants, recounts, licences, catalogue, copied_since, late, reused_ids } = needs;
        Box::pin(self.read_reused_ids(reused_ids)).await?;

        if catalogue && self.context.catalogue_changes.is_empty() {
            let mut add = |found: &LedgerRecord| {
                self.context.catalogue_changes.insert(found.stub.accepted_at);
                Ok(())
            };
            let changes = of_kinds(&[Kind::CatalogueUpdated, Kind::CatalogueWithdrawn]);
            scan_until(self.source, changes, self.basis.end, &mut add).await?;
        }

        self.context.licences =
            Box::pin(licences.read(self.source, &self.context.owners.today, self.basis.end)).await?;
        let corrected_since = copied_since.into_iter().chain(self.context.licences.first_accepted()).min();
        self.read_corrections_since(corrected_since).await?;
        self.read_forgotten(&late).await?;

        if grants.is_empty() {
            return Ok(());
        }
        self.context.grants = self.read_grants(Grants::of(grants)).await?;
        if let Some(more) = self.context.grants.with_parallel() {
            self.context.grants = self.read_grants(more).await?;
        }

        let with_quota = |leaf: &LeafIndex| {
            let history = self.context.grants.known.get(leaf)?.as_ref()?;
            history.has_quota().then_some((*leaf, history.granted.stub))
        };
        let recounts: Vec<_> = recounts
            .iter()
            .filter(|grant| !self.context.recounts.contains_key(grant))
            .filter_map(with_quota)
            .collect();

        // The grants may have corrections, and a recount needs those of all reports since.
        let granted =
            self.context.grants.known.values().flatten().map(|history| history.granted.stub.accepted_at);
        self.read_corrections_since(granted.min()).await?;
        for (grant, stub) in recounts {
            if stub.rules < RulesVersion::FOLLOW_UP {
                Box::pin(self.context.corrections.fetch_targets(self.source, stub.accepted_at)).await?;
            }
            self.recount(grant, stub.accepted_at).await?;
        }
        Ok(())
    }

    /// Reads the corrections again, if those since a time are not all known.
    pub(crate) async fn read_corrections_since(&mut self, since: Option<UnixMillis>) -> Result<()> {
        let accepted = since.and_then(from_day_of);
        if accepted
            .is_some_and(|wanted| Some(wanted.from_ms) < self.corrections.accepted.map(|known| known.from_ms))
        {
            self.corrections.accepted = accepted;
            let (read, _) = Corrections::scan(self.source, &self.corrections, self.basis.end).await?;
            let earlier = std::mem::replace(&mut self.context.corrections, read);
            self.context.corrections.copies.append(earlier.copies);
        }
        Ok(())
    }

    /// Notes the reports of a misuse that claim one of some times, if their rules version forgets them.
    async fn read_forgotten(&mut self, times: &BTreeSet<UnixMillis>) -> Result<()> {
        let Some((first, last)) = times.first().zip(times.last()) else { return Ok(()) };
        let question = Question {
            flags_any: MISUSE.0,
            submitters: self.corrections.submitters.clone(),
            occurred: days(first.0, last.0 + 1),
            ..of_kinds(&[Kind::AccessExecuted, Kind::DataDelivered])
        };
        let mut add = |found: &LedgerRecord| {
            if is_forgotten_misuse(found) && times.contains(&found.stub.occurred_at) {
                self.context.corrections.copies.add(found);
            }
            Ok(())
        };
        is_permitted(scan_until(self.source, question, self.basis.end, &mut add).await).map(drop)
    }

    /// The question names only kinds, so any bureau may ask it, and members do not learn which grants matter.
    pub(crate) async fn read_grants(&self, mut grants: Grants) -> Result<Grants> {
        let mut add = |found: &LedgerRecord| {
            grants.add(found, &self.context.owners.today);
            Ok(())
        };
        scan_until(self.source, of_kinds(&DECISIONS), self.basis.end, &mut add).await?;
        grants.withhold_outdated(self.source, &self.context.owners.today);
        Ok(grants)
    }

    async fn recount(&mut self, grant: LeafIndex, granted_at: UnixMillis) -> Result<()> {
        // The index has only a report's first citation.
        let corrected = Box::pin(self.fetch_citing(grant)).await?;

        let (source, end, context) = (self.source, self.basis.end, &mut self.context);
        let reports = |grant: LeafIndex, granted_at: UnixMillis| Question {
            authorisations: vec![grant.0],
            submitters: self.corrections.submitters.clone(),
            accepted: Some(Period { from_ms: granted_at.0, to_ms: 0 }),
            ..of_kinds(&[Kind::AccessExecuted, Kind::DataDelivered])
        };

        let mut counting = Counting::default();
        let mut count = |found: &LedgerRecord| {
            context.count(found, grant, &mut counting);
            Ok(())
        };
        if !is_permitted(scan_until(source, reports(grant, granted_at), end, &mut count).await)? {
            return Ok(());
        }

        for found in &corrected {
            context.count(found, grant, &mut counting);
        }

        for (other, granted_at) in context.untotalled(&counting) {
            let mut totals = RowTotals::default();
            let mut add = |found: &LedgerRecord| {
                context.corrections.note_first(found);
                if context.grants.is_under_quota(found) && !context.is_left_out_of_recount(found, granted_at)
                {
                    totals.add(found, &context.corrections);
                }
                Ok(())
            };
            is_permitted(scan_until(source, reports(other, granted_at), end, &mut add).await)?;
            context.row_totals.insert(other, totals);
        }

        let recount = counting.finish(granted_at, context);
        context.recounts.insert(grant, recount);
        Ok(())
    }

    /// Single records, in the order of their leaves.
    pub async fn get_all(&self, leaves: impl IntoIterator<Item = LeafIndex>) -> Result<Vec<LedgerRecord>> {
        let mut records = Vec::new();
        let mut add = |found: &LedgerRecord| {
            records.push(found.clone());
            Ok(())
        };
        get_each(self.source, leaves.into_iter().collect(), &mut add).await?;
        Ok(records)
    }
}

/// Makes a basis say that expired reports are left out, if the ledger has a floor.
#[must_use]
pub fn with_floor(basis: Basis, floor: UnixMillis) -> Basis {
    if floor.0 == 0 {
        return basis;
    }
    Basis { extent: format!("{}; {}", basis.extent, floor::in_words(floor)), ..basis }
}

/// Asks a member about each closing that is withheld.
async fn read_told_closings(source: &dyn Source, follow_up: &mut FollowUp) -> Result<()> {
    let ask = |closing| async move { Ok::<_, Error>((closing, source.told_closing(closing).await?)) };
    let mut responses = stream::iter(follow_up.withheld_closings()).map(ask).buffered(CONCURRENCY).boxed();

    while let Some((closing, told)) = responses.try_next().await? {
        if let Some(told) = told {
            follow_up.add_told(closing, &told);
        }
    }
    Ok(())
}
