//! A sheet of grants. A row's key is its grant's number, or else its parties, its data and its start.

mod pairing;
mod period;
mod recorded;
mod row;
mod terms;

use std::collections::{BTreeSet, HashMap, HashSet};

use muniment_core::LeafIndex;
use muniment_core::v1::AuthorisationGranted;
use muniment_core::v1::record::Body;
use muniment_reader::grant::GrantState;
use muniment_reader::words::time;
use prost::Message as _;

use self::pairing::{Pairing, pair};
use self::recorded::{Recorded, is_suspended};
pub use self::row::{COLUMNS, WITHHELD, listed, mapped};
use self::row::{GrantRow, RowReader, State};
use super::undoing::{Wanted, ensure_only_narrows, ensure_undoes_nothing};
use super::{Planned, Row, Verdict, refused};
use crate::RefusalKind::{Conflict, Invalid};
use crate::grant::{Grant, Step, terms_in};
use crate::history::records;
use crate::{Draft, Result, Sharing};

impl Sharing<'_> {
    /// Plans each row of a sheet of grants.
    pub async fn plan_grants(&self, rows: &[Row]) -> Result<Vec<Planned>> {
        let recorded = Recorded::read(self).await?;
        self.remember_entries(BTreeSet::from_iter(rows.iter().flat_map(row::codes_in)), false).await?;
        self.ensure_listed_whole()?;

        let mut plan = vec![Planned::default(); rows.len()];
        let mut reader = RowReader::new(self, &recorded);
        let mut read = Vec::new();

        for (index, row) in rows.iter().enumerate() {
            match reader.read(index, row).await {
                Ok(Some(row)) => read.push(row),
                Ok(None) => plan[index].verdict = Verdict::Skipped,
                Err(error) => plan[index].verdict = refused(error)?,
            }
        }

        let mut planner = Planner {
            sharing: self,
            recorded: &recorded,
            rows,
            firsts: HashMap::new(),
            issued: HashSet::new(),
        };
        for (row, pairing) in read.iter().zip(pair(&read, &recorded)) {
            let planned = match pairing {
                Pairing::Known(position) => planner.follow(row, position).await,
                Pairing::New => planner.issue(row).await,
                Pairing::Unclear(why) => Err(Conflict.because(why)),
            };
            plan[row.index] = Planned::or_refused(planned)?.within_sight_of(&rows[row.index]);
        }
        Ok(plan)
    }
}

struct Planner<'a> {
    sharing: &'a Sharing<'a>,
    recorded: &'a Recorded,
    rows: &'a [Row],
    /// The first row of each recorded grant.
    firsts: HashMap<usize, &'a GrantRow>,
    /// The encoded terms of the new grants.
    issued: HashSet<Vec<u8>>,
}

impl<'a> Planner<'a> {
    async fn issue(&mut self, row: &GrantRow) -> Result<Planned> {
        let sharing = self.sharing;
        if row.state.is_stopped() {
            return Err(Conflict.because(
                "no such grant is recorded, so nothing is suspended or revoked: check the row, or remove it",
            ));
        }

        let stated = row.terms.applied_to(AuthorisationGranted::default(), sharing.now);
        let changes = terms::changes(&AuthorisationGranted::default(), &stated);
        let terms = sharing.new_terms(row.grantor.clone(), &row.grantee, changes).await?;

        if row.state == State::Expired && !has_expired(&terms, sharing) {
            return Err(Invalid.because(NOT_EXPIRED));
        }
        if !self.issued.insert(terms.encode_to_vec()) {
            return Ok(Planned::default());
        }

        let draft = sharing.draft_grant_beside(terms, &self.recorded.parallel_to(row)).await?;
        let drafts = vec![sharing.as_issued(draft, COLUMNS, &self.rows[row.index])?];
        Ok(Planned { verdict: Verdict::Changed, drafts, before: None })
    }

    async fn follow(&mut self, row: &'a GrantRow, position: usize) -> Result<Planned> {
        let grant = &self.recorded.grants[position];
        let leaf = grant.leaf();

        let first = *self.firsts.entry(position).or_insert(row);
        if first.index != row.index {
            return self.repeat(first, row, grant);
        }

        let mut planned = Planned::default();
        match (row.state, grant.is_revoked()) {
            (State::Revoked, true) => return Ok(planned),
            (_, true) => return Err(Conflict.because(format!(
                "grant {leaf} was revoked, and no sheet undoes that: remove the row, or give it the state revoked. To \
                 allow the use again, run `muniment authorisation grant`"
            ))),
            (State::Revoked, false) => planned.drafts.push(self.stop(grant, Step::Revoke, row)?),
            (State::Suspended, false) if !is_suspended(grant) => planned.drafts.push(self.stop(grant, Step::Suspend, row)?),
            (State::Open, false) if is_suspended(grant) => return Err(Conflict.because(format!(
                "grant {leaf} is suspended, and no sheet undoes that: give the row the state suspended, or run \
                 `muniment authorisation resume {leaf}`"
            ))),
            _ => {}
        }

        if row.state != State::Revoked {
            match self.amendment(grant, row).await {
                Ok(amendment) => planned.drafts.extend(amendment),
                Err(error) => planned.verdict = refused(error)?,
            }
        }

        if !planned.drafts.is_empty() {
            planned.before = Some(Body::AuthorisationGranted(grant.terms().clone()));
            if planned.verdict == Verdict::Unchanged {
                planned.verdict = Verdict::Changed;
            }
        }
        Ok(planned)
    }

    /// A second row of a grant must say what the first does.
    fn repeat(&self, first: &GrantRow, row: &GrantRow, grant: &Grant) -> Result<Planned> {
        let wanted = |row: &GrantRow| (row.state, row.terms.applied_to(grant.terms().clone(), grant.now));
        if wanted(first) == wanted(row) {
            return Ok(Planned::default());
        }

        Err(Invalid.because(format!(
            "{} is also about grant {}, but differs: remove one of them. A row for a further grant needs an empty \
             `leaf`, and other terms or another start",
            self.rows[first.index].place,
            grant.leaf()
        )))
    }

    fn stop(&self, grant: &Grant, step: Step, row: &GrantRow) -> Result<Draft> {
        let resumption = grant.history.iter().rfind(|event| event.action == "resumed");
        let unseen = resumption.map(|event| LeafIndex(event.leaf)).filter(|leaf| !row.seen.includes(*leaf));

        if let Some(leaf) = unseen.filter(|_| step == Step::Suspend) {
            return Err(Conflict.because(format!(
                "the row may be older than the resumption at leaf {leaf}: give it the state in force. To suspend the \
                 grant again, edit a fresh list, or run `muniment authorisation suspend {}`",
                grant.leaf()
            )));
        }

        let parallel = self.recorded.parallel_to(row);
        let draft = self.sharing.draft_step(grant, (step, None), row.reason.clone(), &parallel)?;
        self.sharing.as_changed(draft)
    }

    async fn amendment(&self, grant: &Grant, row: &GrantRow) -> Result<Option<Draft>> {
        let sharing = self.sharing;

        // The state stays in a row whose end was extended.
        let has_ever_expired = grant.versions.iter().any(|terms| has_expired(terms, sharing));
        let is_met = row.terms.are_met_by(grant.terms(), grant.now)
            || row.terms.are_met_by(grant.newest_terms(), grant.now);
        if is_met {
            let is_wrong = row.state == State::Expired && !has_ever_expired;
            return if is_wrong { Err(Conflict.because(NOT_EXPIRED)) } else { Ok(None) };
        }

        let wanted = row.terms.applied_to(grant.terms().clone(), grant.now);
        let cells = |terms| listed(grant.leaf(), GrantState::InForce, terms);
        let versions = records(&grant.dossier).filter_map(|found| Some((found, cells(terms_in(found)?))));
        let versions = Vec::from_iter(versions.take(grant.versions.len() - grant.pending_terms().len() + 1));
        let command = format!("authorisation amend {}", grant.leaf());
        let asked = Wanted { cells: cells(&wanted), seen: row.seen, actor: &row.actor };
        ensure_undoes_nothing(COLUMNS, &versions, &asked, &command)?;

        let changes = terms::changes(grant.terms(), &wanted);
        let is_earlier = |from| from < grant.now && from < terms::validity(grant.terms()).from;
        if changes.from.is_some_and(is_earlier) {
            return Err(Conflict.because(format!(
                "the row starts in the past, and before grant {0}. Give it the grant's start, or cover the earlier \
                 uses with `muniment authorisation amend {0} --from DAY --at DAY`",
                grant.leaf()
            )));
        }

        ensure_only_narrows(row.seen, &terms::widened(grant.terms(), &wanted), &command)?;

        let mut draft = sharing.amend(grant, changes, None, row.reason.clone()).await?;
        let revoked_from = grant.authorisation.revoked_from;
        draft.warnings.extend(revoked_from.map(|from| format!("it is still revoked from {}", time(from))));
        sharing.as_changed(draft).map(Some)
    }
}

const NOT_EXPIRED: &str =
    "the state is expired, but the end is not past: give the last day, or the state revoked";

fn has_expired(terms: &AuthorisationGranted, sharing: &Sharing<'_>) -> bool {
    terms::validity(terms).until <= sharing.now
}
