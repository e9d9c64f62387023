//! What a store needs from its ledger, besides answers to questions.

use std::ops::Range;

use anyhow::{Context as _, bail};
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use muniment_client::{LedgerRecord, ListOptions};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Kind, LeafIndex, TreeSize, UnixMillis};
use muniment_io::UsageError;

use crate::figures::Audience;
use crate::read::{
    Directory, Governed, Ledger, Source, is_not_found, is_not_permitted, of_kinds, proven_governance,
};

/// Raise this when the files or the rules of findings change within a release.
const FORMAT: u32 = 3;
const PAGE_SIZE: u16 = 1_000;
/// How many pages are fetched and verified while earlier ones are taken in.
const PAGES_AHEAD: usize = 16;

/// A ledger that can be followed.
pub trait Followed: Source {
    /// Its ID.
    fn ledger_id(&self) -> String;

    /// A verified checkpoint that covers the leaves before `end`.
    fn checkpoint(&self, end: LeafIndex) -> BoxFuture<'_, anyhow::Result<String>>;

    /// Fails unless such a checkpoint is part of the ledger's history.
    fn confirm<'a>(&'a self, checkpoint: &'a str) -> BoxFuture<'a, anyhow::Result<()>>;

    /// Every leaf of a range that is not empty, in order and proven.
    fn leaves(&self, range: Range<LeafIndex>) -> BoxStream<'_, anyhow::Result<Vec<LedgerRecord>>>;
}

impl Followed for Ledger<'_> {
    fn ledger_id(&self) -> String {
        self.client.trust().ledger_id.to_string()
    }

    fn checkpoint(&self, end: LeafIndex) -> BoxFuture<'_, anyhow::Result<String>> {
        async move { Ok(self.client.checkpoint(Some(TreeSize(end.0))).await?.to_note()) }.boxed()
    }

    fn confirm<'a>(&'a self, checkpoint: &'a str) -> BoxFuture<'a, anyhow::Result<()>> {
        async move { Ok(self.client.confirm_checkpoint(&Checkpoint::parse(checkpoint.as_bytes())?).await?) }
            .boxed()
    }

    fn leaves(&self, range: Range<LeafIndex>) -> BoxStream<'_, anyhow::Result<Vec<LedgerRecord>>> {
        let options = ListOptions {
            from: range.start,
            until: Some(range.end),
            page_size: Some(PAGE_SIZE.into()),
            ..ListOptions::default()
        };
        let proven = self.client.list_readable(options).map(|found| {
            let found = found?;
            found.included_in.with_context(|| format!("leaf {} has no proof", found.leaf))?;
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
pub(crate) struct Present {
    /// What a store must have been made for.
    pub(crate) identity: String,
    pub(crate) bureau: BureauNumber,
    pub(crate) audience: Audience,
    pub(crate) now: UnixMillis,
    pub(crate) end: LeafIndex,
    pub(crate) governed: Governed,
}

impl Present {
    /// `None` if the ledger is empty.
    pub(crate) async fn read(ledger: &dyn Followed) -> anyhow::Result<Option<Self>> {
        let now = ledger.now();
        let bureau =
            ledger.caller().ok_or_else(|| UsageError("a store needs a context with a bureau".to_owned()))?;

        // It matches nothing. Members refuse it to every role that may read less than its bureau.
        let probe = Question {
            submitters: vec![bureau.0],
            exchanges: vec!["-".to_owned()],
            ..of_kinds(&[Kind::Corrected])
        };
        let end = match ledger.scan(probe, &mut |_| Ok(())).await {
            Ok(basis) => basis.end.filter(|_| !ledger.may_be_stale()),
            Err(error) if is_not_found(&error) => return Ok(None),
            Err(error) if is_not_permitted(&error) => {
                return Err(error.context(
                    "a store or an export needs a certificate with the role reader, console, client or admin",
                ));
            }
            Err(error) => return Err(error),
        };
        let (Some(end), Directory::Roster(roster)) = (end, ledger.directory().await?) else {
            bail!("a store serves only reads that are proven and not stale");
        };

        let governed = proven_governance(ledger, &roster, Some(end)).await?;
        let release = env!("CARGO_PKG_VERSION");
        let identity =
            format!("bureau {bureau} of ledger {}, release {release}, format {FORMAT}", ledger.ledger_id());
        let audience = Audience::of(Some(bureau), &governed.bureaus);
        Ok(Some(Self { identity, bureau, audience, now, end, governed }))
    }
}
