//! Finds the reports that an ordinary bureau may read, without downloading the stubs of all others.
//!
//! It asks one question for each ground on which `muniment_ledger::may_read` opens a report. If a bureau has a
//! ground that no question finds, all reports are read.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::parties::Entry;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, RulesVersion, Verdict};

use super::corrections::get_present;
use super::{Reader, Source, Visit, is_permitted, of_kinds, scan_until, sort_of_report};
use crate::names::Parties;
use crate::spool::Spool;
use crate::spooled::Spooled;

/// Questions with submitters, but no kinds or times. Together they match every report that the caller may read.
pub(crate) struct OwnReports(Vec<Question>);

impl OwnReports {
    /// `None` if all reports must be read.
    pub(crate) async fn of(reader: &Reader<'_>) -> anyhow::Result<Option<Self>> {
        let Some(bureau) = reader.source.caller() else { return Ok(None) };
        let today = &reader.context.owners.today;
        let Some(names) = exact_names(bureau, today) else { return Ok(None) };

        // Only a proven read knows the earlier roles.
        let may_oversee = !reader.basis.complete || reader.audience().reads_all || reader.has_supervised;
        if may_oversee || !flags_wrong_supervisors(reader.source).await? {
            return Ok(None);
        }

        let mut grants = OwnGrants::default();
        let mut add = |found: &LedgerRecord| {
            grants.add(found, bureau, today);
            Ok(())
        };
        scan_until(reader.source, of_kinds(&OwnGrants::KINDS), reader.basis.end, &mut add).await?;

        Ok((!grants.may_lack_some).then(|| Self::new(bureau, today, &names, &Vec::from_iter(grants.leaves))))
    }

    fn new(bureau: BureauNumber, today: &Parties, names: &[String], grants: &[u64]) -> Self {
        let mut questions = vec![Question { submitters: vec![bureau.0], ..Question::default() }];

        // Naming the other submitters keeps the bureau's own reports from being downloaded again.
        let others = today.bureaus().map(|other| other.bureau).filter(|other| *other != bureau.0);
        for submitters in Vec::from_iter(others).chunks(VALUES_MAX) {
            let by_others = Question { submitters: submitters.to_vec(), ..Question::default() };

            for names in names.chunks(VALUES_MAX) {
                questions.push(Question { providers: names.to_vec(), ..by_others.clone() });
                questions.push(Question { consumers: names.to_vec(), ..by_others.clone() });
            }
            for grants in grants.chunks(VALUES_MAX) {
                questions.push(Question { authorisations: grants.to_vec(), ..by_others.clone() });
            }

            // A bureau reads a confidential report that names it as supervisor, even without that role.
            questions.push(Question { flags_any: Verdict::NONE.with(Flag::V01).0, ..by_others });
        }
        Self(questions)
    }

    /// The questions that replace one by kinds, submitters and times. `None` if it selects by more, or matches no
    /// report.
    fn narrowed(&self, whole: &Question) -> Option<Vec<Question>> {
        let admits = |list: &[u32], value: u32| list.is_empty() || list.contains(&value);

        let kinds = Kind::TABLE.iter().map(|row| row.kind);
        let asked = kinds.filter(|kind| admits(&whole.kinds, kind.number().into()));
        let (reports, other_kinds): (Vec<_>, Vec<_>) =
            asked.partition(|kind| sort_of_report(kind.number()).is_some());
        if reports.is_empty() || whole.flags_any != 0 || !whole.term_lists().is_empty() {
            return None;
        }

        let mut questions = self.0.clone();
        for question in &mut questions {
            question.kinds = of_kinds(&reports).kinds;
            question.occurred = whole.occurred;
            question.accepted = whole.accepted;
            question.submitters.retain(|submitter| admits(&whole.submitters, *submitter));
        }
        questions.retain(|question| !question.submitters.is_empty());

        if !other_kinds.is_empty() {
            questions.push(Question { kinds: of_kinds(&other_kinds).kinds, ..whole.clone() });
        }
        Some(questions)
    }
}

/// As [`scan_until`]. With `own`, it may leave out withheld reports.
pub(crate) async fn scan_readable(
    source: &dyn Source,
    own: Option<&OwnReports>,
    whole: Question,
    end: Option<LeafIndex>,
    visit: Visit<'_>,
) -> anyhow::Result<()> {
    if let Some(questions) = own.and_then(|own| own.narrowed(&whole))
        && let Some(mut matches) = all_matches(source, questions, end).await?
    {
        let mut previous = None;
        return matches.each(|spooled| {
            let found = LedgerRecord::try_from(spooled)?;
            let is_repeated = previous.replace(found.leaf) == Some(found.leaf);
            if is_repeated { Ok(()) } else { visit(&found) }
        });
    }

    scan_until(source, whole, end, visit).await.map(drop)
}

/// `None` if a member refuses a question, as it does if a withheld report cited a grant before that was recorded.
async fn all_matches(
    source: &dyn Source,
    questions: Vec<Question>,
    end: Option<LeafIndex>,
) -> anyhow::Result<Option<Spool<LeafIndex, Spooled>>> {
    let mut matches = Spool::new();
    let mut add = |found: &LedgerRecord| matches.push(found.leaf, &Spooled::from(found));

    for question in questions {
        if !is_permitted(scan_until(source, question, end, &mut add).await)? {
            return Ok(None);
        }
    }
    Ok(Some(matches))
}

/// The names that a bureau owns. `None` if its party list has a prefix, for which no question can ask.
fn exact_names(bureau: BureauNumber, today: &Parties) -> Option<Vec<String>> {
    let listed = today.list(bureau);
    if listed.keys().any(|entry| Entry(entry).prefix().is_some()) {
        return None;
    }

    let names = today.of(bureau)?.own_names.iter().cloned().chain(listed.into_keys());
    Some(names.filter(|name| today.owner(name) == Some(bureau)).collect())
}

/// Whether the ledger has had flag V01 from its first record on.
async fn flags_wrong_supervisors(source: &dyn Source) -> anyhow::Result<bool> {
    let mut first_rules = RulesVersion::FIRST;
    let mut note = |first: &LedgerRecord| {
        first_rules = first.stub.rules;
        Ok(())
    };
    get_present(source, [LeafIndex(0)].into(), &mut note).await?;

    Ok(first_rules > RulesVersion::FIRST)
}

/// The grants of which a bureau is a party. It may not be able to read them: an amendment can make it the processor.
#[derive(Default)]
struct OwnGrants {
    leaves: BTreeSet<u64>,
    /// Its applications for names that have no owner.
    applications: BTreeSet<u64>,
    /// Whether a confidential grant, which it cannot read, may decide one of those.
    may_lack_some: bool,
}

impl OwnGrants {
    const KINDS: [Kind; 3] = [Kind::SharingApplied, Kind::AuthorisationGranted, Kind::AuthorisationAmended];

    fn add(&mut self, found: &LedgerRecord, bureau: BureauNumber, today: &Parties) {
        let owns = |name: &String| today.owner(name) == Some(bureau);
        let acts_for = |name: &String| found.stub.submitter == bureau && today.owner(name).is_none();

        match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::SharingApplied(application)) if acts_for(&application.applicant) => {
                self.applications.insert(found.leaf.0);
            }
            Some(Body::AuthorisationGranted(terms)) => {
                let is_named = [&terms.grantor, &terms.grantee, &terms.processor].into_iter().any(owns);
                let has_applied =
                    terms.application.is_some_and(|leaf| self.applications.contains(&leaf.index));

                if is_named || has_applied || acts_for(&terms.grantor) {
                    self.leaves.insert(found.leaf.0);
                }
            }
            Some(Body::AuthorisationAmended(amended)) => {
                let is_processor = amended.terms.as_ref().is_some_and(|terms| owns(&terms.processor));
                self.leaves.extend(amended.authorisation.filter(|_| is_processor).map(|grant| grant.index));
            }
            None if found.stub.kind == Kind::AuthorisationGranted.number() => {
                self.may_lack_some |= found.stub.confidential && !self.applications.is_empty();
            }
            _ => {}
        }
    }
}
