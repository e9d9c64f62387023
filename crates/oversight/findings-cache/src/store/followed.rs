//! What a store needs from its ledger, besides answers to questions.

use std::ops::Range;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _, stream};
use muniment_client::{LedgerRecord, ListOptions};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::v1::{Period, Question};
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, TreeSize, UnixMillis};
use muniment_findings::Audience;
use muniment_io::{UsageError, utc};
use muniment_reader::governance::Governed;
use muniment_reader::reads::of_kinds;
use muniment_reader::{Basis, Directory, Error, Ledger, Result, Source, governance};

use crate::unanswered;

/// Raise this when the files or the rules of findings change within a release.
const FORMAT: u32 = 6;
const PAGE_SIZE: u16 = 1_000;
/// How many pages are fetched and verified while earlier ones are taken in.
const PAGES_AHEAD: usize = 16;

/// A ledger that can be followed.
pub trait Followed: Source {
    /// Its ID.
    fn ledger_id(&self) -> String;

    /// A verified checkpoint that covers the leaves before `end`.
    fn checkpoint(&self, end: LeafIndex) -> BoxFuture<'_, Result<String>>;

    /// Fails unless such a checkpoint is part of the ledger's history.
    fn confirm<'a>(&'a self, checkpoint: &'a str) -> BoxFuture<'a, Result<()>>;

    /// Every leaf of a range that is not empty, in order and proven. A deleted report comes as its stub.
    fn leaves(&self, range: Range<LeafIndex>) -> BoxStream<'_, Result<Vec<LedgerRecord>>>;
}

impl Followed for Ledger<'_> {
    fn ledger_id(&self) -> String {
        self.client.trust().ledger_id.to_string()
    }

    fn checkpoint(&self, end: LeafIndex) -> BoxFuture<'_, Result<String>> {
        async move { Ok(self.client.checkpoint(Some(TreeSize(end.0))).await?.to_note()) }.boxed()
    }

    fn confirm<'a>(&'a self, checkpoint: &'a str) -> BoxFuture<'a, Result<()>> {
        async move {
            let checkpoint = Checkpoint::parse(checkpoint.as_bytes()).map_err(unanswered)?;
            Ok(self.client.confirm_checkpoint(&checkpoint).await?)
        }
        .boxed()
    }

    fn leaves(&self, range: Range<LeafIndex>) -> BoxStream<'_, Result<Vec<LedgerRecord>>> {
        let options = ListOptions {
            from: range.start,
            until: Some(range.end),
            page_size: Some(PAGE_SIZE.into()),
            with_expired: true,
            ..ListOptions::default()
        };
        let proven = self.client.list_readable(options).map(|found| {
            let found = found?;
            found
                .included_in
                .ok_or_else(|| Error::Inconsistent(format!("leaf {} has no proof", found.leaf)))?;
            Ok(found)
        });

        let mut pages = Box::pin(proven.chunks(PAGE_SIZE.into()));
        let (sender, mut receiver) = tokio::sync::mpsc::channel(PAGES_AHEAD);
        let fetching = tokio::spawn(async move {
            while let Some(page) = pages.next().await {
                if sender.send(page.into_iter().collect()).await.is_err() {
                    break;
                }
            }
        });

        // A task that was cancelled must not pass for the end of the range.
        let ended = stream::once(async move { Ok(fetching.await.map(|()| Vec::new())?) });
        stream::poll_fn(move |context| receiver.poll_recv(context)).chain(ended).boxed()
    }
}

/// The ledger's size and names, and the caller's place in it.
pub struct Present {
    /// What a store must have been made for.
    pub(crate) identity: String,
    /// The caller's bureau.
    pub bureau: BureauNumber,
    /// The caller's scope, if it is a department.
    pub acts_for: Option<ActsFor>,
    /// What the caller may read.
    pub audience: Audience,
    /// The time just before the ledger was asked.
    pub now: UnixMillis,
    /// The leaf after the last that a quorum has signed.
    pub end: LeafIndex,
    /// The names and roles before `end`.
    pub governed: Governed,
    /// Reports that were accepted before this time have expired. It is 0 without a floor.
    pub floor: UnixMillis,
}

impl Present {
    /// `None` if the ledger is empty.
    pub async fn read(ledger: &dyn Followed) -> Result<Option<Self>> {
        let now = ledger.now();
        let bureau =
            ledger.caller().ok_or_else(|| UsageError("a store needs a context with a bureau".to_owned()))?;

        // It matches nothing. Members refuse it to every role that may read less than its bureau.
        let probe = Question {
            submitters: vec![bureau.0],
            exchanges: vec!["-".to_owned()],
            ..of_kinds(&[Kind::Corrected])
        };
        let end = match Box::pin(proven_size(ledger, probe)).await {
            Ok(basis) => basis.end.filter(|_| !ledger.may_be_stale()),
            Err(error) if error.is_not_found() => return Ok(None),
            Err(error) if error.is_not_permitted() => {
                return Err(error.during(
                    "a store or an export needs a certificate with the role reader, console, client or admin",
                ));
            }
            Err(error) => return Err(error),
        };
        let (Some(end), Directory::Roster(roster)) = (end, ledger.directory().await?) else {
            return Err(unanswered("a store serves only reads that are proven and not stale"));
        };

        let governed = governance::proven(ledger, &roster, Some(end)).await?;
        let release = env!("CARGO_PKG_VERSION");
        let acts_for = ledger.acts_for().cloned();
        let scope = acts_for.as_ref().map(|scope| format!(", acting for {scope}")).unwrap_or_default();

        // A store from before the floor moved has expired reports. So nobody reads it, and its follower rebuilds it.
        let floor = ledger.floor().await?;
        let since = if floor.0 == 0 { String::new() } else { format!(", with reports from {}", utc(floor)) };
        let identity = format!(
            "bureau {bureau} of ledger {}{scope}{since}, release {release}, format {FORMAT}",
            ledger.ledger_id()
        );

        let audience = Audience::of(ledger, &governed.bureaus);
        Ok(Some(Self { identity, bureau, acts_for, audience, now, end, governed, floor }))
    }

    /// Whether the caller acts and reads under a name.
    #[must_use]
    pub fn owns(&self, name: &str) -> bool {
        self.governed.owners.today.is_own(self.bureau, self.acts_for.as_ref(), name)
    }
}

/// The basis of a probe's answer. No quorum signs a department's, so a second question without matches gives the size.
async fn proven_size(ledger: &dyn Followed, probe: Question) -> Result<Basis> {
    let basis = ledger.scan(probe, &mut |_| Ok(())).await?;
    if ledger.acts_for().is_none() {
        return Ok(basis);
    }

    let in_1970 =
        Question { accepted: Some(Period { from_ms: 0, to_ms: 1 }), ..of_kinds(&[Kind::Corrected]) };
    ledger.scan(in_1970, &mut |_| Ok(())).await
}
