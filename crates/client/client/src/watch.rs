//! Watches sealed records, without gaps or duplicates, across reconnections.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::Stream;
use futures::stream::try_unfold;
use muniment_core::{LeafIndex, TreeSize};
use muniment_proto::bounds::PROGRESS_INTERVAL;
use muniment_proto::error_code::{Retry, retry_of};
use muniment_proto::header::Freshness;
use muniment_proto::stored_record::StoredRecord;
use muniment_proto::{FieldError, v1};
use tokio::time::{Instant, timeout};
use tonic::{Status, Streaming};

use crate::call::{CertificateRefusals, Fault, Purpose, is_lost};
use crate::client::{Client, ledger, malformed, refuted};
use crate::error::Error;
use crate::evidence::EvidenceError;
use crate::member::Member;
use crate::record::LedgerRecord;

const CALL: &str = "WatchRecords";
/// A member that is silent for this long has failed, because an idle member sends progress messages.
const SILENCE_MAX: Duration = PROGRESS_INTERVAL.saturating_add(Duration::from_secs(5));

/// What is watched.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WatchOptions {
    /// First leaf. The `next_leaf` of the last [`Watched::Progress`] resumes a watch.
    pub from: LeafIndex,
    /// Which leaves; none = all.
    pub filter: Option<v1::RecordFilter>,
}

/// What a watch delivers.
#[derive(Clone, Debug, PartialEq)]
pub enum Watched {
    /// The next record, checked against its stub and proven under a checkpoint.
    Record(Box<LedgerRecord>),
    /// All leaves below `next_leaf` were delivered, or are not among those watched.
    Progress {
        /// Where to resume.
        next_leaf: LeafIndex,
        /// Size at which the ledger was last sealed.
        sealed_size: TreeSize,
    },
}

struct Watch {
    client: Client,
    options: WatchOptions,
    with_expired: bool,
    next: LeafIndex,
    ready: VecDeque<Watched>,
    open: Option<(Arc<Member>, Streaming<v1::WatchRecordsResponse>)>,
    /// When the current run of failures began.
    failing_since: Option<Instant>,
    refusals: CertificateRefusals,
    round: u32,
}

impl Client {
    /// Streams the sealed records from a leaf on, including future ones. If a member fails, the watch resumes
    /// at another one, after the last delivered leaf. With a filter, only the own bureau's nodes are asked.
    ///
    /// Only an error ends it: evidence that fails verification, a refusal, a certificate that every member
    /// refuses, or no message from any member within the deadline.
    pub fn watch(&self, options: WatchOptions) -> impl Stream<Item = Result<Watched, Error>> + Send + use<> {
        self.start_watch(options, false)
    }

    /// As [`Self::watch`], but a [deleted](LedgerRecord::is_deleted) report comes as its proven stub, instead of
    /// ending the watch with PRUNED.
    pub fn watch_with_expired(
        &self,
        options: WatchOptions,
    ) -> impl Stream<Item = Result<Watched, Error>> + Send + use<> {
        self.start_watch(options, true)
    }

    fn start_watch(
        &self,
        options: WatchOptions,
        with_expired: bool,
    ) -> impl Stream<Item = Result<Watched, Error>> + Send + use<> {
        let watch = Watch {
            client: self.clone(),
            next: options.from,
            options,
            with_expired,
            ready: VecDeque::new(),
            open: None,
            failing_since: None,
            refusals: CertificateRefusals::default(),
            round: 0,
        };

        try_unfold(watch, |mut watch| async move {
            loop {
                if let Some(watched) = watch.ready.pop_front() {
                    return Ok(Some((watched, watch)));
                }
                watch.step().await?;
            }
        })
    }
}

impl Watch {
    /// Nothing proves that a filtered watch skips no record.
    const fn purpose(&self) -> Purpose {
        if self.options.filter.is_some() { Purpose::Read } else { Purpose::Proven }
    }

    /// Receives one message, or reconnects.
    async fn step(&mut self) -> Result<(), Error> {
        let Some((member, stream)) = &mut self.open else { return self.reopen().await };
        let member = Arc::clone(member);
        let message = timeout(SILENCE_MAX, stream.message()).await;
        let message = message.unwrap_or_else(|_| Err(Status::deadline_exceeded("the stream timed out")));

        let fault = match message {
            Ok(Some(message)) => {
                self.failing_since = None;
                self.round = 0;
                member.responded();
                return self.check_message(&member, message).await;
            }
            Ok(None) => Fault::of(&Status::unavailable("the watch ended")),
            Err(status) => Fault::of(&status),
        };

        self.open = None;
        self.handle_fault(&member, fault).await
    }

    /// Opens the watch at the next member.
    async fn reopen(&mut self) -> Result<(), Error> {
        let caller = self.client.caller();
        let purpose = self.purpose();
        if purpose == Purpose::Read {
            caller.trusted.check_named()?;
        }

        let limit = caller.deadline / 2;
        let Some(member) = caller.order(purpose).into_iter().next() else {
            let last = "no endpoint".to_owned();
            return Err(Error::Unreachable { call: CALL, waited: Duration::ZERO, last });
        };

        let request = v1::WatchRecordsRequest {
            with_expired: self.with_expired,
            from_leaf: self.next.0,
            filter: self.options.filter.clone(),
            decode: false,
        };

        let opened = async {
            let channel = caller.connect(purpose, &member, limit).await?;
            let opened = timeout(limit, ledger(channel).watch_records(request)).await;
            let opened = opened.unwrap_or_else(|_| Err(Status::deadline_exceeded("not opened in time")));
            opened.map(tonic::Response::into_inner).map_err(|status| Fault::of(&status))
        };

        match opened.await {
            Ok(stream) => {
                self.open = Some((member, stream));
                Ok(())
            }
            Err(fault) => self.handle_fault(&member, fault).await,
        }
    }

    /// Handles a fault, and waits before the next attempt. Fails if there will be none.
    async fn handle_fault(&mut self, member: &Member, fault: Fault) -> Result<(), Error> {
        let since = *self.failing_since.get_or_insert_with(Instant::now);
        let endpoint = &member.address;
        let mut retry_after = Duration::ZERO;
        let purpose = self.purpose();
        let fault = self.client.caller().without_unproven_absence(purpose, member, fault);
        let all_refused = self.refusals.note(self.client.caller(), purpose, member, &fault);

        match fault {
            Fault::Refused(report) if retry_of(report.reason) == Retry::No => {
                let error = Error::refused(CALL, endpoint, report);
                let pinned = self.client.pin().await?.filter(|pinned| pinned.body.size.0 >= self.next.0);
                return Err(match pinned {
                    Some(pinned) => self.client.map_rollback(error, &pinned.body),
                    None => error,
                });
            }
            Fault::Bare { code, message } if !is_lost(code) => {
                let endpoint = endpoint.clone();
                return Err(Error::Foreign { call: CALL, endpoint, code, message });
            }
            Fault::Refused(ref report) if retry_of(report.reason) == Retry::Same => {
                retry_after = report.retry_after.unwrap_or_default();
            }
            Fault::Untrusted(_) => {}
            Fault::Refused(_) | Fault::Bare { .. } | Fault::Dial(_) => member.failed().await,
        }

        let waited = since.elapsed();
        if all_refused || waited > self.client.caller().deadline {
            return Err(Error::unanswered(CALL, endpoint, fault, waited));
        }

        let pause = self.client.caller().retry.pause(self.round).max(retry_after);
        self.round += 1;
        tokio::time::sleep(pause).await;
        Ok(())
    }

    /// Checks a message: its leaves follow the previous ones without gaps or duplicates, each record matches
    /// its stub, and all are in a cosigned tree.
    async fn check_message(
        &mut self,
        member: &Member,
        message: v1::WatchRecordsResponse,
    ) -> Result<(), Error> {
        let endpoint = &member.address;
        self.client.header(CALL, endpoint, message.header)?;

        let mut page = Vec::with_capacity(message.records.len());
        for stored in message.records {
            let stored = StoredRecord::try_from(stored).map_err(|fault| malformed(CALL, endpoint, fault))?;
            let found = stored.leaf;
            let is_all = self.options.filter.is_none();
            if found < self.next || (is_all && found > self.next) {
                let fault = EvidenceError::Sequence { expected: self.next, found };
                return Err(refuted(CALL, endpoint, fault));
            }
            page.push(stored);
            self.next = LeafIndex(found.0.saturating_add(1));
        }

        // A watch needs no quorum, so neither does its floor.
        let freshness = Freshness::StaleOk { max_lag: None };
        let mut records = self.client.check_page(CALL, endpoint, page, self.with_expired, freshness).await?;
        self.client.prove_page(CALL, endpoint, &mut records, message.proof).await?;
        if let Some(unproven) = records.iter().find(|record| record.included_in.is_none()) {
            return Err(refuted(CALL, endpoint, EvidenceError::Unproven(unproven.leaf)));
        }

        self.ready.extend(records.into_iter().map(|record| Watched::Record(Box::new(record))));
        let (next_leaf, sealed_size) = (LeafIndex(message.next_leaf), TreeSize(message.sealed_size));
        let skips = self.options.filter.is_none() && next_leaf > self.next;
        if next_leaf < self.next || skips {
            let detail = format!("is {next_leaf}, after leaves up to {} were delivered", self.next);
            return Err(malformed(CALL, endpoint, FieldError::invalid("next_leaf", detail)));
        }

        self.next = next_leaf;
        self.ready.push_back(Watched::Progress { next_leaf, sealed_size });
        Ok(())
    }
}
