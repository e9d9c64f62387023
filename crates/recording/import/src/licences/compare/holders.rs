//! Compares a term's holders and type, and plans the issues that change them.

use muniment_core::UnixMillis;
use muniment_core::tag::Person;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_log_parser::RowFault;
use muniment_state_machine::state::period::Period;

use super::Comparison;
use super::terms::stated;
use crate::licences::conflict::Conflict;
use crate::licences::fact::{Fact, continuation_time};
use crate::licences::listing::{Entry, ListedTerm};
use crate::licences::recorded::Term;

/// What a row has that only an issue can record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Difference {
    /// It lacks a recorded holder.
    Holder,
    Type,
    /// It has all recorded holders, and more.
    JointHolder,
}

impl Difference {
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::Holder => "another holder",
            Self::Type => "another `type`",
            Self::JointHolder => "another number of joint holders",
        }
    }
}

impl Comparison<'_> {
    pub(super) fn difference(&self, listed: &ListedTerm<'_>, term: &Term) -> Option<Difference> {
        let is_listed = |issue: &Fact| listed.persons().any(|person| self.may_name(issue, person));

        if !term.issues().all(is_listed) {
            Some(Difference::Holder)
        } else if self.registry.hash(listed.head.issue.r#type.as_bytes()) != term.issue().r#type {
            Some(Difference::Type)
        } else if listed.holders.len() > 1 && !listed.persons().all(|person| self.holds(person, term)) {
            Some(Difference::JointHolder)
        } else {
            None
        }
    }

    pub(super) fn has_other_holders(&self, listed: &ListedTerm<'_>, term: &Term) -> bool {
        self.difference(listed, term).is_some_and(|difference| difference != Difference::Type)
    }

    fn holds(&self, person: &Person, term: &Term) -> bool {
        term.issues().any(|issue| self.may_name(issue, person))
    }

    /// Tag keys are yearly, and can be replaced. So the person is tagged with each key of the recorded issue's
    /// year. If those were destroyed, the issue may name anybody.
    fn may_name(&self, issue: &Fact, person: &Person) -> bool {
        let keys = self.import.tag_keys.as_ref().zip(issue.year);
        let tags = keys.and_then(|(keys, year)| keys.tags_in(person, year).ok());

        tags.is_none_or(|tags| tags.iter().any(|tag| self.registry.hash(tag) == issue.holder_tag))
    }

    /// Gives the newest term the row's holders and type, from the export's time on.
    pub(super) fn transfer(
        &mut self,
        listed: &ListedTerm<'_>,
        difference: Difference,
    ) -> Result<(), Conflict> {
        let Some(newest) = self.licence.terms.last() else { return Ok(()) };
        let is_whole_export = listed.entries.iter().any(|entry| !entry.row.is_retried);
        let exported =
            self.exported.filter(|_| is_whole_export).ok_or(Conflict::Identity(difference.text()))?;

        if newest.is_from_export_after(exported.at) {
            return Err(Conflict::Overtaken);
        }

        // A joint holder sees all uses of the term, so one who joins later needs a new term.
        let issue = newest.issue();
        let was_left_out = !issue.rules.has_terms && exported.at <= issue.accepted_at;
        let holds_from_start = was_left_out || exported.at <= newest.start();
        if difference == Difference::JointHolder && holds_from_start {
            self.add_holders(listed)?;
        } else {
            self.check_transfer_may_clear(listed, &[], &newest.ends)?;
            self.continue_term(listed, self.handover_time(listed, newest))?;
        }

        self.changes_hands |= difference != Difference::Type;
        Ok(())
    }

    fn add_holders(&mut self, listed: &ListedTerm<'_>) -> Result<(), Conflict> {
        // A joint holder's issue must repeat the term's validity and consent rule.
        self.follow_validity(listed)?;
        let Some(newest) = self.licence.terms.last() else { return Ok(()) };

        let lacking = listed.holders.iter().filter(|(person, _)| !self.holds(person, newest));
        let issues =
            lacking.map(|holder| self.issue(holder, &newest.current().period, Some(Time::at(self.now))));

        for issue in issues.collect::<Result<Vec<_>, _>>()? {
            self.write(issue);
        }
        Ok(())
    }

    /// Issues the newest term again, with the first start from `earliest` on that the ledger accepts. A term that
    /// has expired by then stays as it is.
    pub(super) fn continue_term(
        &mut self,
        listed: &ListedTerm<'_>,
        earliest: UnixMillis,
    ) -> Result<(), Conflict> {
        let Some(newest) = self.licence.terms.last() else { return Ok(()) };
        let from = earliest.max(UnixMillis(newest.latest_start().0 + 1));
        let Some(valid) = listed.head.valid.overlap(&Period { from, ..Period::ALWAYS }) else {
            return Ok(());
        };

        for issue in self.issues(listed, &valid, Some(continuation_time(self.now)))? {
            self.write(issue);
        }
        Ok(())
    }

    /// An issue for each holder. It claims `time`, or else its row's date of issue.
    pub(super) fn issues(
        &self,
        listed: &ListedTerm<'_>,
        valid: &Period,
        time: Option<Time>,
    ) -> Result<Vec<Record>, Conflict> {
        if listed.head.row.has_personal_number {
            return Err(RowFault::PersonalNumber.into());
        }

        // A recorded holder may be missing only because their row is unreadable.
        let mut recorded = self.licence.terms.iter().filter(|term| !term.issue().is_planned());
        let lacks_holder = recorded.any(|term| self.difference(listed, term) == Some(Difference::Holder));
        if lacks_holder && self.may_lack_row(listed, &(listed.head.valid.from..=valid.from)) {
            return Err(Conflict::NamelessRow);
        }

        listed.holders.iter().map(|holder| self.issue(holder, valid, time)).collect()
    }

    fn issue(
        &self,
        (person, entry): &(&Person, Entry<'_>),
        valid: &Period,
        time: Option<Time>,
    ) -> Result<Record, Conflict> {
        let mut record = entry.record.clone();
        record.occurred_at = time.or(record.occurred_at);

        let keys = self.import.tag_keys.as_ref().ok_or(RowFault::NoTagKeys)?;
        let issued_at = Period::claimed(record.occurred_at.as_ref()).from;
        let tag = keys.tag(person, issued_at).map_err(RowFault::TagKey)?;

        if let Some(Body::LicenceIssued(issue)) = &mut record.body {
            issue.holder_tag = tag.to_vec();
            issue.valid = Some(stated(valid));
        }
        Ok(record)
    }
}
