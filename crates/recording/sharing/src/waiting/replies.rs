//! Finds the applications, objections and recalls that need a reply, or that needed one.

use std::collections::{BTreeMap, btree_map};

use muniment_client::Dossier;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CatalogueUpdated, ShareClass};
use muniment_core::{Kind, LeafIndex, RulesVersion, UnixMillis};
use muniment_proto::v1::ListDossiersRequest;
use muniment_reader::Owners;

use super::{Deadlines, Due, End, ReplySelection, Task, TaskKind, Topic};
use crate::application::{Application, State};
use crate::calendar::Calendar;
use crate::catalogue::EntryState;
use crate::grant::Grant;
use crate::objection::Objection;
use crate::pages::Pages;
use crate::recall::Recall;
use crate::{Event, Result, Sharing};

const MAYBE_UNANSWERABLE: &str =
    " (not one of your entries, so it may be answerable only after the upgrade to rules version 5)";

type AddTask<'a> = &'a mut (dyn FnMut(Task) -> Result<()> + Send);

/// The open dossiers that meet some conditions, and then those that have closed recently enough to be selected.
struct Candidates<'a> {
    open: Pages<'a>,
    changed: Option<Pages<'a>>,
}

impl Candidates<'_> {
    async fn next(&mut self) -> Result<Option<Vec<Dossier>>> {
        if let Some(page) = self.open.next().await? {
            return Ok(Some(page));
        }

        let Some(changed) = &mut self.changed else { return Ok(None) };
        let page = changed.next().await?;

        // It is not known when a withheld record has closed a dossier.
        let has_closed = |dossier: &Dossier| dossier.is_closed && !dossier.later.is_empty();
        Ok(page.map(|page| page.into_iter().filter(has_closed).collect()))
    }
}

impl Sharing<'_> {
    fn candidates(
        &self,
        kind: Kind,
        request: ListDossiersRequest,
        selection: ReplySelection,
    ) -> Candidates<'_> {
        let changed = selection.ended_since.map(|since| {
            self.pages(kind, ListDossiersRequest { changed_from_ms: since.0, ..request.clone() }, usize::MAX)
        });
        let open = self.pages(kind, ListDossiersRequest { open_only: true, ..request }, usize::MAX);

        Candidates { open, changed }
    }

    pub(super) async fn applications_to_decide(
        &self,
        selection: ReplySelection,
        calendar: &Calendar,
        deadlines: Deadlines,
        owners: &Owners,
        add: AddTask<'_>,
    ) -> Result<()> {
        let mut histories = BTreeMap::new();
        let mut pages = self.candidates(Kind::SharingApplied, to_provider(selection), selection);

        while let Some(page) = pages.next().await? {
            let applications = page.into_iter().map(|dossier| self.application_of(dossier));
            let mut applications = applications.collect::<Result<Vec<_>>>()?;
            self.add_entries(applications.iter_mut().collect()).await?;

            for application in applications {
                let is_unconditional = self.was_unconditional(&application, &mut histories).await?;
                let days =
                    if is_unconditional { deadlines.unconditional_days } else { deadlines.conditional_days };
                let end = end_of(&application);

                let is_owed = application.is_owed(owners);
                let has_owner = self.parties.owner(&application.dossier.provider).is_some();
                let is_received = has_owner || application.is_decidable_by_publisher();

                let Application { terms, dossier, .. } = application;
                let due = is_owed.then(|| Due::counted(calendar, dossier.first.stub.accepted_at, days));
                let what = format!("{}, for {}", terms.data_sets.join(", "), terms.purposes.join(", "));
                let topic =
                    Topic { data_sets: terms.data_sets, text: terms.purposes.join(", "), grant: None };
                let task = Task { topic, end, ..self.task(TaskKind::Application, &dossier, what, due) };

                if is_received {
                    add(task)?;
                } else if selection.bureau.is_none() {
                    add(Task { owed_by: None, due: None, ..task })?;
                }
            }
        }
        Ok(())
    }

    /// Judges by the entries as they were when the application was made, so that no update moves its deadline.
    async fn was_unconditional(
        &self,
        application: &Application,
        histories: &mut BTreeMap<LeafIndex, Vec<Event>>,
    ) -> Result<bool> {
        for entry in &application.entries {
            let has_changed = entry.dossier.later.last().is_some_and(|last| last.leaf > application.leaf());
            let class = if has_changed {
                let history = match histories.entry(entry.dossier.first.leaf) {
                    btree_map::Entry::Occupied(known) => known.into_mut(),
                    btree_map::Entry::Vacant(slot) => slot.insert(self.entry_history(entry).await?),
                };
                class_before(history, application.leaf())
            } else {
                Some(entry.current.share_class())
            };

            if class != Some(ShareClass::Unconditional) {
                return Ok(false);
            }
        }
        Ok(application.entries.len() == application.terms.data_sets.len())
    }

    pub(super) async fn objections_to_answer(
        &self,
        selection: ReplySelection,
        calendar: &Calendar,
        deadlines: Deadlines,
        owners: &Owners,
        add: AddTask<'_>,
    ) -> Result<()> {
        let mut pages = self.candidates(Kind::ObjectionRaised, to_provider(selection), selection);

        while let Some(page) = pages.next().await? {
            let objections = page.into_iter().map(Objection::of).collect::<Result<Vec<_>>>()?;
            let owed = self.owed_objections(&objections, owners).await?;

            for objection in &objections {
                let Objection { raised, dossier } = objection;
                let mut task = self.task(TaskKind::Objection, dossier, objection.summary(), None);
                task.topic.text.clone_from(&raised.ground);
                task.topic.data_sets.extend(Some(raised.data_set.clone()).filter(|code| !code.is_empty()));
                task.wanted_by = (raised.due_ms != 0).then_some(UnixMillis(raised.due_ms));

                // Before version 5, the rules refuse an answer about another bureau's entry.
                let may_be_refused = self.rules < RulesVersion::LICENCE_TERMS && !raised.data_set.is_empty();
                if owed.contains(&task.leaf) {
                    task.due = Some(Due::counted(calendar, task.accepted_at, deadlines.objection_days));
                } else if may_be_refused && !dossier.is_closed {
                    task.what.push_str(MAYBE_UNANSWERABLE);
                }
                add(task)?;
            }
        }
        Ok(())
    }

    pub(super) async fn recalls_to_confirm(
        &self,
        selection: ReplySelection,
        calendar: &Calendar,
        add: AddTask<'_>,
    ) -> Result<()> {
        let consumer_bureau = selection.bureau.map_or(0, |bureau| bureau.0);
        let received = ListDossiersRequest { consumer_bureau, ..Default::default() };
        let wants_own = selection.bureau == self.client.bureau();

        // The grantor's bureau confirms if none acts for the grantee.
        for (request, is_received) in [(received, true), (to_provider(selection), false)] {
            let mut pages = self.candidates(Kind::DataRecalled, request, selection);

            while let Some(mut page) = pages.next().await? {
                page.retain(|dossier| dossier.consumer_bureau.is_some() == is_received);
                for dossier in page {
                    let recall = Recall::of(dossier)?;
                    let grant = self.recalled_grant(&recall).await?;

                    // A department also reads the recalls that it has issued to a sibling.
                    let grantee = grant.as_ref().map_or("", |grant| &grant.authorisation.grantee);
                    if !wants_own || self.is_in_scope(grantee) {
                        add(self.recall_task(&recall, grant, calendar).await?)?;
                    }
                }
            }
        }
        Ok(())
    }

    async fn recall_task(&self, recall: &Recall, grant: Option<Grant>, calendar: &Calendar) -> Result<Task> {
        let owed_by = recall.dossier.consumer_bureau.or(recall.dossier.provider_bureau);
        let is_owed = match grant.as_ref().zip(owed_by) {
            Some((grant, bureau)) => self.is_recall_owed(recall, grant, bureau).await?,
            None => false,
        };

        let data_sets = grant.map(|grant| grant.terms().data_sets.clone()).unwrap_or_default();
        let data = if data_sets.is_empty() { "data".to_owned() } else { data_sets.join(", ") };
        let summary = format!("{data} of grant {}: {}", recall.grant, recall.issued.reason);

        let stated_ms = recall.issued.due_ms;
        let due = Due::stated(calendar, recall.dossier.first.stub.accepted_at, stated_ms).filter(|_| is_owed);
        let is_deadline = due.as_ref().is_some_and(|due| due.time.is_some());
        let wanted_by = (stated_ms != 0 && !is_deadline).then_some(UnixMillis(stated_ms));

        let topic = Topic { data_sets, text: recall.issued.reason.clone(), grant: Some(recall.grant) };
        Ok(Task { owed_by, wanted_by, topic, ..self.task(TaskKind::Recall, &recall.dossier, summary, due) })
    }

    fn task(&self, kind: TaskKind, dossier: &Dossier, what: String, due: Option<Due>) -> Task {
        let first = &dossier.first;
        let bureau = first.stub.submitter;
        let ending = dossier.is_closed.then(|| dossier.later.first().unwrap_or(first));

        Task {
            kind,
            leaf: first.leaf,
            from: self.bureaus.name(bureau),
            bureau,
            owed_by: dossier.provider_bureau,
            accepted_at: first.stub.accepted_at,
            what,
            topic: Topic::default(),
            due,
            wanted_by: None,
            end: ending.map(|ending| End { at: ending.stub.accepted_at, is_reply: true }),
        }
    }
}

fn to_provider(selection: ReplySelection) -> ListDossiersRequest {
    ListDossiersRequest {
        provider_bureau: selection.bureau.map_or(0, |bureau| bureau.0),
        ..Default::default()
    }
}

/// An application also ends when it is withdrawn, or one of its data sets is.
fn end_of(application: &Application) -> Option<End> {
    let last_time = |dossier: &Dossier| dossier.later.last().unwrap_or(&dossier.first).stub.accepted_at;
    let withdrawn = application.entries.iter().filter(|entry| entry.state() == EntryState::Withdrawn);
    let lapsed_at = withdrawn.map(|entry| last_time(&entry.dossier)).min();
    let at = last_time(&application.dossier);

    match application.state {
        State::Waiting => None,
        State::Approved(_) | State::Refused => Some(End { at, is_reply: true }),
        State::Lapsed => lapsed_at.map(|at| End { at, is_reply: false }),
        State::Withdrawn | State::Closed => {
            Some(End { at: lapsed_at.map_or(at, |lapsed_at| lapsed_at.min(at)), is_reply: false })
        }
    }
}

fn class_before(history: &[Event], end: LeafIndex) -> Option<ShareClass> {
    match &history.iter().rfind(|event| event.leaf < end.0)?.body {
        Body::CataloguePublished(entry) | Body::CatalogueUpdated(CatalogueUpdated { entry: Some(entry) }) => {
            Some(entry.share_class())
        }
        _ => None,
    }
}
