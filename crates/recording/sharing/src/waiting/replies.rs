//! Finds the applications, objections and recalls that a bureau must reply to.

use std::collections::{BTreeMap, BTreeSet, btree_map};

use muniment_client::Dossier;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CatalogueUpdated, ShareClass};
use muniment_core::{Kind, LeafIndex, RulesVersion, UnixMillis};
use muniment_proto::v1::ListDossiersRequest;

use super::{Deadlines, Due, Task, TaskKind, Topic};
use crate::application::{Application, ApplicationFilter};
use crate::calendar::Calendar;
use crate::objection::Objection;
use crate::recall::Recall;
use crate::{Event, Result, Sharing};

const MAYBE_UNANSWERABLE: &str =
    " (not one of your entries, so it may be answerable only after the upgrade to rules version 5)";

type AddTask<'a> = &'a mut (dyn FnMut(Task) -> Result<()> + Send);

impl Sharing<'_> {
    pub(super) async fn applications_to_decide(
        &self,
        calendar: &Calendar,
        deadlines: Deadlines,
        add: AddTask<'_>,
    ) -> Result<()> {
        let filter = ApplicationFilter {
            provider_bureau: Some(self.bureau()?),
            waiting_only: true,
            ..Default::default()
        };
        let mut histories = BTreeMap::new();
        let mut pages = self.application_pages(&filter);

        while let Some(page) = pages.next().await? {
            for application in self.applications_in(page, &filter).await? {
                let is_unconditional = self.was_unconditional(&application, &mut histories).await?;
                let days =
                    if is_unconditional { deadlines.unconditional_days } else { deadlines.conditional_days };

                let Application { terms, dossier, .. } = application;
                let due = Due::counted(calendar, dossier.first.stub.accepted_at, days);
                let what = format!("{}, for {}", terms.data_sets.join(", "), terms.purposes.join(", "));
                let topic =
                    Topic { data_sets: terms.data_sets, text: terms.purposes.join(", "), grant: None };
                add(Task { topic, ..self.task(TaskKind::Application, &dossier, what, Some(due)) })?;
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
        calendar: &Calendar,
        deadlines: Deadlines,
        add: AddTask<'_>,
    ) -> Result<()> {
        let own = self.bureau()?;
        let request = ListDossiersRequest { provider_bureau: own.0, open_only: true, ..Default::default() };
        let mut pages = self.pages(Kind::ObjectionRaised, request, usize::MAX);

        while let Some(page) = pages.next().await? {
            let objections = page.into_iter().map(Objection::of).collect::<Result<Vec<_>>>()?;
            let doubtful = self.maybe_unanswerable(&objections).await?;

            for objection in &objections {
                let Objection { raised, dossier } = objection;
                let mut task = self.task(TaskKind::Objection, dossier, objection.summary(), None);
                task.topic.text.clone_from(&raised.ground);
                task.topic.data_sets.extend(Some(raised.data_set.clone()).filter(|code| !code.is_empty()));
                task.wanted_by = (raised.due_ms != 0).then_some(UnixMillis(raised.due_ms));

                if doubtful.contains(&raised.data_set) {
                    task.what.push_str(MAYBE_UNANSWERABLE);
                } else {
                    task.due = Some(Due::counted(calendar, task.accepted_at, deadlines.objection_days));
                }
                add(task)?;
            }
        }
        Ok(())
    }

    /// The data sets about which the rules may refuse the caller's answer.
    ///
    /// Before version 5 they do so for another bureau's entry. That is withheld, so it looks like no entry at all.
    async fn maybe_unanswerable(&self, objections: &[Objection]) -> Result<BTreeSet<String>> {
        let named = objections.iter().map(|objection| objection.raised.data_set.clone());
        let mut codes: BTreeSet<String> = named.filter(|code| !code.is_empty()).collect();
        if codes.is_empty() {
            return Ok(codes);
        }

        let rules = Box::pin(self.client.parties(self.freshness)).await?.rules;
        if rules >= u32::from(RulesVersion::LICENCE_TERMS.0) {
            return Ok(BTreeSet::new());
        }

        for entry in self.entries_of(&Vec::from_iter(codes.clone())).await? {
            if entry.dossier.provider_bureau == Some(self.bureau()?) {
                codes.remove(&entry.current.data_set);
            }
        }
        Ok(codes)
    }

    pub(super) async fn recalls_to_confirm(&self, calendar: &Calendar, add: AddTask<'_>) -> Result<()> {
        let own = self.bureau()?;
        let open = ListDossiersRequest { open_only: true, ..Default::default() };
        let received = ListDossiersRequest { consumer_bureau: own.0, ..open.clone() };
        let issued = ListDossiersRequest { provider_bureau: own.0, ..open };

        for (request, is_received) in [(received, true), (issued, false)] {
            let mut pages = self.pages(Kind::DataRecalled, request, usize::MAX);

            while let Some(mut page) = pages.next().await? {
                page.retain(|dossier| is_received || dossier.consumer_bureau.is_none());
                for dossier in page {
                    add(self.recall_task(&Recall::of(dossier)?, calendar).await?)?;
                }
            }
        }
        Ok(())
    }

    async fn recall_task(&self, recall: &Recall, calendar: &Calendar) -> Result<Task> {
        let grant = self.recalled_grant(recall).await?;
        let data_sets = grant.map(|grant| grant.terms().data_sets.clone()).unwrap_or_default();
        let data = if data_sets.is_empty() { "data".to_owned() } else { data_sets.join(", ") };
        let summary = format!("{data} of grant {}: {}", recall.grant, recall.issued.reason);

        let due = Due::stated(calendar, recall.dossier.first.stub.accepted_at, recall.issued.due_ms);
        let is_put_off = due.as_ref().is_some_and(|due| due.time.is_none());
        let wanted_by = is_put_off.then_some(UnixMillis(recall.issued.due_ms));

        let topic = Topic { data_sets, text: recall.issued.reason.clone(), grant: Some(recall.grant) };
        Ok(Task { wanted_by, topic, ..self.task(TaskKind::Recall, &recall.dossier, summary, due) })
    }

    fn task(&self, kind: TaskKind, dossier: &Dossier, what: String, due: Option<Due>) -> Task {
        let first = &dossier.first;
        let bureau = first.stub.submitter;

        Task {
            kind,
            leaf: first.leaf,
            from: self.bureaus.name(bureau),
            bureau,
            accepted_at: first.stub.accepted_at,
            what,
            topic: Topic::default(),
            due,
            wanted_by: None,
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
