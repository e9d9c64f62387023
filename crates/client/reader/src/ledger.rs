//! A running ledger as a source of records.

use std::ops::ControlFlow;

use futures::future::BoxFuture;
use futures::{FutureExt as _, Stream, StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Answer, Class, Client, LedgerRecord, ListOptions, QueryError, QueryOptions};
use muniment_core::follow_up::ToldClosing;
use muniment_core::retention::reaches_before;
use muniment_core::v1::{Period, Question};
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, Reason, RulesVersion, UnixMillis};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse, RecordFilter};

use super::source::{Basis, Directory, Source, Visit, VisitWhile};
use crate::names::{Bureaus, Parties};
use crate::reads::earliest_acceptance;
use crate::words::extent;
use crate::{Error, Result, floor};

/// How records are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    /// By queries whose answers a quorum signs as complete.
    Quorum,
    /// By queries to the own bureau's nodes alone.
    OwnBureau,
    /// By one node's lists, and its queries where it answers them. That works without a quorum.
    List,
}

/// A running ledger.
#[derive(Clone, Copy, Debug)]
pub struct Ledger<'a> {
    /// The connection, whose bureau decides what is withheld.
    pub client: &'a Client,
    /// How fresh each read must be.
    pub freshness: Freshness,
    /// How records are found.
    pub proof: Proof,
}

impl Source for Ledger<'_> {
    fn scan_while<'a>(&'a self, question: Question, visit: VisitWhile<'a>) -> BoxFuture<'a, Result<Basis>> {
        async move {
            let mut visit = |found: &LedgerRecord| {
                if question.matches(&found.stub, found.record.as_ref()) {
                    visit(found)
                } else {
                    Ok(ControlFlow::Continue(()))
                }
            };

            match self.floor_within(&question).await? {
                Some(floor) => Box::pin(self.scan_across(&question, floor, &mut visit)).await,
                None => self.scan_part(&question, &mut visit).await,
            }
        }
        .boxed()
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, Result<()>> {
        let kinds = kinds.iter().map(|kind| kind.number().into()).collect();
        let filter = Some(RecordFilter { kinds, confidential_only: true, ..RecordFilter::default() });
        let options = ListOptions { filter, ..ListOptions::default() };

        async move {
            let mut records = Box::pin(self.list_unexpired(options).await?);
            while let Some(found) = records.try_next().await? {
                visit(&found)?;
            }
            Ok(())
        }
        .boxed()
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, Result<LedgerRecord>> {
        async move { Ok(self.client.get_with_expired(leaf, self.freshness).await?) }.boxed()
    }

    fn floor(&self) -> BoxFuture<'_, Result<UnixMillis>> {
        async move { Ok(self.client.floor(self.freshness).await?) }.boxed()
    }

    fn check(&self, request: CheckAccessRequest) -> BoxFuture<'_, Result<Option<CheckAccessResponse>>> {
        let request = CheckAccessRequest { stale_ok: self.freshness.into(), ..request };

        async move {
            match self.client.check_access(request).await {
                Ok(response) => Ok(Some(response)),
                // An outage must not reopen a cleared finding.
                Err(error) if matches!(error.class(), Class::Unavailable | Class::Tampered) => {
                    Err(error.into())
                }
                // The caller may lack the right, or a correction may state a time that no record can have.
                Err(_) => Ok(None),
            }
        }
        .boxed()
    }

    fn told_closing(&self, closing: LeafIndex) -> BoxFuture<'_, Result<Option<ToldClosing>>> {
        async move { Ok(self.client.told_closing(closing, self.freshness).await?) }.boxed()
    }

    fn directory(&self) -> BoxFuture<'_, Result<Directory>> {
        let Self { client, freshness, proof } = *self;
        async move {
            if proof == Proof::Quorum {
                return Ok(Directory::Roster(client.roster_with(freshness).await?.into()));
            }
            Ok(Directory::Stated(
                Parties::read(client, freshness).await?,
                Bureaus::read(client, freshness).await?,
            ))
        }
        .boxed()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.client.bureau()
    }

    fn acts_for(&self) -> Option<&ActsFor> {
        self.client.acts_for()
    }

    fn now(&self) -> UnixMillis {
        muniment_io::now()
    }

    fn may_be_stale(&self) -> bool {
        self.freshness != Freshness::Linearizable
    }
}

impl Ledger<'_> {
    /// Whether the ledger started under rules that earlier releases know, and so may contain their imports.
    pub async fn is_old(&self) -> bool {
        match Box::pin(self.client.get(RecordName::Leaf(LeafIndex(0)), self.freshness)).await {
            Ok(first) => first.stub.rules < RulesVersion::PARTIES,
            // A recovered archive may lack the leaf.
            Err(error) => error.reason() != Some(Reason::NotFound),
        }
    }

    /// The floor, if a question asks for reports before it.
    pub async fn floor_within(&self, question: &Question) -> Result<Option<UnixMillis>> {
        if !floor::may_cut(question) {
            return Ok(None);
        }
        Ok(Some(self.floor().await?).filter(|floor| reaches_before(question, *floor)))
    }

    /// Lists records with this ledger's freshness, and without the expired reports.
    pub async fn list_unexpired(
        &self,
        options: ListOptions,
    ) -> Result<impl Stream<Item = Result<LedgerRecord, muniment_client::Error>> + Send + use<>> {
        let filters = floor::filters(options.filter.clone(), self.floor().await?);
        let list =
            |filter| self.client.list(ListOptions { filter, freshness: self.freshness, ..options.clone() });

        Ok(stream::iter(Vec::from_iter(filters.into_iter().map(list))).flatten())
    }

    /// Leaves ascend by acceptance, so the two parts of a question give its matches in order.
    async fn scan_across(
        &self,
        question: &Question,
        floor: UnixMillis,
        visit: VisitWhile<'_>,
    ) -> Result<Basis> {
        let mut is_ended = false;
        if let Some(earlier) = floor::earlier_part(question, floor) {
            let mut visit_earlier =
                |found: &LedgerRecord| visit(found).inspect(|flow| is_ended = flow.is_break());
            self.scan_part(&earlier, &mut visit_earlier).await?;
        }
        if is_ended {
            return Ok(Basis::default());
        }

        // A period that ends before the floor still needs a checkpoint. `visit` skips the matches of this instant.
        let instant = Some(Period { from_ms: floor.0, to_ms: floor.0.saturating_add(1) });
        let later = floor::later_part(question, floor);
        let later = later.unwrap_or_else(|| Question { accepted: instant, ..question.clone() });

        let basis = self.scan_part(&later, visit).await?;
        Ok(Basis { extent: format!("{}; {}", basis.extent, floor::in_words(floor)), ..basis })
    }

    /// Visits the matches of a question that asks for no expired report.
    async fn scan_part(&self, question: &Question, visit: VisitWhile<'_>) -> Result<Basis> {
        if self.proof == Proof::List {
            return match Box::pin(self.read_indexed(question, visit)).await? {
                Some(rest) => self.list(question, rest, visit).await,
                None => Ok(Basis::default()),
            };
        }

        if self.is_department_lookup(question) {
            return Box::pin(self.look_up(question, visit)).await;
        }
        self.query(question, visit).await
    }

    async fn query(&self, question: &Question, visit: VisitWhile<'_>) -> Result<Basis> {
        match Box::pin(self.ask(question)).await.map_err(Error::from) {
            // An empty ledger answers no query.
            Err(error) if self.proof == Proof::OwnBureau && error.is_not_found() => Ok(Basis {
                extent: "as the ledger is empty; NOT PROVEN COMPLETE".to_owned(),
                ..Basis::default()
            }),
            answer => self.read(answer?, visit).await,
        }
    }

    fn is_department_lookup(&self, question: &Question) -> bool {
        self.acts_for().is_some() && self.caller().is_some_and(|bureau| question.is_lookup_by(bureau))
    }

    /// A department's search among its bureau's records. A proof would show a sibling's matches, so there is one only
    /// if the question names the department's own parties or grants.
    async fn look_up(&self, question: &Question, visit: VisitWhile<'_>) -> Result<Basis> {
        let Question { providers, consumers, authorisations, .. } = question;
        let may_name_own = !(providers.is_empty() && consumers.is_empty() && authorisations.is_empty());

        if self.proof == Proof::Quorum && may_name_own {
            match Box::pin(self.ask(question)).await.map_err(Error::from) {
                Err(error) if error.is_not_permitted() => {}
                answer => return self.read(answer?, visit).await,
            }
        }

        let basis = Self { proof: Proof::OwnBureau, ..*self }.query(question, visit).await?;
        Ok(Basis { extent: format!("only in the department's scope, {}", basis.extent), ..basis })
    }

    /// A list selects only by stubs, so it would read all accesses for those of one grant or one day. This
    /// visits such matches by a query, and returns the leaf from which a list must continue, unless `visit` breaks.
    async fn read_indexed(&self, question: &Question, visit: VisitWhile<'_>) -> Result<Option<LeafIndex>> {
        if !question.needs_records() {
            return Ok(Some(LeafIndex(0)));
        }

        // A stale query waits for no signatures. The list adds what follows its checkpoint.
        let cosigned = Self { freshness: Freshness::StaleOk { max_lag: None }, ..*self };
        // A registry is too large to list for a few licences.
        let may_list_all = question.licences.is_empty();

        match cosigned.ask(question).await {
            Ok(answer) => Ok(self.read(answer, visit).await?.end),
            // Nothing is cosigned yet.
            Err(error) if error.class() == Class::NotFound => Ok(Some(LeafIndex(0))),
            Err(error) if may_list_all && error.class() != Class::Tampered => Ok(Some(LeafIndex(0))),
            Err(error) => Err(error.into()),
        }
    }

    async fn list(&self, question: &Question, from: LeafIndex, visit: VisitWhile<'_>) -> Result<Basis> {
        let kinds = question.kinds.iter().map(|kind| kind.cast_signed()).collect();
        let (flags_any, accepted_from_ms) = (question.flags_any, earliest_acceptance(question));
        let accepted_until_ms = question.accepted.map_or(0, |period| period.to_ms);
        let filter = Some(RecordFilter {
            kinds,
            flags_any,
            accepted_from_ms,
            accepted_until_ms,
            ..RecordFilter::default()
        });

        let options = ListOptions {
            from,
            filter,
            page_size: Some(1_000),
            freshness: self.freshness,
            ..ListOptions::default()
        };

        let mut records = Box::pin(self.client.list(options));
        while let Some(record) = records.try_next().await? {
            if visit(&record)?.is_break() {
                break;
            }
        }
        Ok(Basis { extent: "NOT PROVEN COMPLETE".to_owned(), ..Basis::default() })
    }

    async fn ask(&self, question: &Question) -> Result<Answer, QueryError> {
        let (freshness, unproven) = (self.freshness, self.proof != Proof::Quorum);
        let options = QueryOptions { question: question.clone(), freshness, unproven, page_size: None };

        if question.is_by_days() {
            self.client.query_days(options).await
        } else {
            self.client.query(options).await
        }
    }

    /// Another task fetches and verifies the next page while this one is visited.
    async fn read(&self, mut answer: Answer, visit: VisitWhile<'_>) -> Result<Basis> {
        let (sender, mut pages) = tokio::sync::mpsc::channel(2);
        let fetching = tokio::spawn(async move {
            while let Some(page) = Box::pin(answer.next_page()).await? {
                if sender.send(page.records).await.is_err() {
                    break;
                }
            }
            Ok::<_, QueryError>(answer)
        });

        while let Some(records) = pages.recv().await {
            for found in &records {
                if visit(found)?.is_break() {
                    return Ok(Basis::default());
                }
            }
        }

        let answer = fetching.await??;
        let end = Some(answer.verified().checkpoint().checkpoint.body.size.next_leaf());
        Ok(Basis {
            complete: self.proof == Proof::Quorum,
            extent: extent(answer.verified()),
            end,
            ..Basis::default()
        })
    }
}
