//! Refreshes the import parameters that come from the ledger: the rules version, and the grants to cite.

use std::sync::Arc;
use std::time::Duration;

use muniment_client::Client;
use muniment_core::{ActsFor, BureauNumber, Kind, Nature};
use muniment_import::{GRANT_KINDS, GrantList, Parties, query_grants, read_rules};
use muniment_log_parser::Import;
use muniment_proto::header::Freshness;
use tokio::sync::{mpsc, oneshot, watch};

use crate::refusal::Refusal;

const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

type Reply = oneshot::Sender<Result<Arc<Import>, Refusal>>;

/// A handle to the task that refreshes the parameters.
#[derive(Clone)]
pub(crate) struct Grants {
    latest: watch::Receiver<Option<Arc<Import>>>,
    requests: mpsc::UnboundedSender<Reply>,
    /// Which bureau owns each name. It is read only if a mapping cites grants or a check has tables.
    owners: watch::Receiver<Option<Parties>>,
    pub(crate) bureau: BureauNumber,
    acts_for: Option<ActsFor>,
}

struct Refresher {
    client: Client,
    /// The parameters without rules version and grants.
    base: Import,
    needs_grants: bool,
    /// The number of governance and grant records at the last load, and the parameters that it gave. They
    /// stay valid until that number changes.
    loaded: Option<(u64, Arc<Import>)>,
    /// The number of governance records when the list was started, and the grants read since. A new
    /// governance record starts the list again.
    listed: (u64, GrantList),
    owners: watch::Sender<Option<Parties>>,
}

impl Grants {
    /// Returns the handle, and the task to run.
    pub(crate) fn new(client: Client, base: Import, needs_grants: bool) -> (Self, impl Future<Output = ()>) {
        let (publish, latest) = watch::channel(None);
        let (requests, queue) = mpsc::unbounded_channel();
        let (owners, known) = watch::channel(None);
        (
            Self {
                latest,
                requests,
                owners: known,
                bureau: base.submitter,
                acts_for: client.acts_for().cloned(),
            },
            Refresher { client, base, needs_grants, loaded: None, listed: Default::default(), owners }
                .run(publish, queue),
        )
    }

    pub(crate) fn knows_owners(&self) -> bool {
        self.owners.borrow().is_some()
    }

    /// If this context does not own the name `provider`, returns a message with the consequence and remedy.
    pub(crate) fn foreign(&self, provider: &str) -> Option<&'static str> {
        let owners = self.owners.borrow();
        let parties = owners.as_ref()?;

        match parties.owner(provider) {
            _ if parties.is_own(self.bureau, self.acts_for.as_ref(), provider) => None,
            Some(owner) if owner == self.bureau => Some(
                "the provider is outside the certificate's scope, so its reports are rejected: give the source that department's `context`",
            ),
            Some(_) => Some(
                "another bureau owns the provider, so these reports count for nothing: give the source that bureau's `context`",
            ),
            None => Some(
                "no bureau owns the provider, so others can report in its name: assign it with `muniment party add`",
            ),
        }
    }

    /// Whether one of this bureau's own grants, as last read, lists a data set.
    pub(crate) fn has_granted(&self, data_set: &String) -> bool {
        let latest = self.latest.borrow().clone();
        latest.is_some_and(|import| import.grants.values().flatten().any(|grant| grant.is_own_for(data_set)))
    }

    /// The parameters as last read. Waits until they have been read once.
    pub(crate) async fn latest(&self) -> Option<Arc<Import>> {
        self.latest.clone().wait_for(Option::is_some).await.ok()?.clone()
    }

    /// Parameters that reflect every record that was acknowledged before this call. A row that cited an older
    /// state would be flagged permanently.
    pub(crate) async fn current(&self) -> Result<Arc<Import>, Refusal> {
        let (reply, response) = oneshot::channel();
        drop(self.requests.send(reply));
        response.await.unwrap_or_else(|_| Err(Refusal::ledger("the bridge is stopping")))
    }
}

impl Refresher {
    async fn run(
        mut self,
        publish: watch::Sender<Option<Arc<Import>>>,
        mut queue: mpsc::UnboundedReceiver<Reply>,
    ) {
        let mut waiting = Vec::<Reply>::new();
        let mut has_failed = false;

        loop {
            let refreshed = Box::pin(self.refresh()).await;
            match &refreshed {
                Ok(import) => drop(publish.send_replace(Some(Arc::clone(import)))),
                Err(refusal) if !has_failed => tracing::warn!("cannot read the ledger: {}", refusal.message),
                Err(_) => {}
            }
            if std::mem::replace(&mut has_failed, refreshed.is_err()) && !has_failed {
                tracing::info!("the ledger answers again");
            }

            waiting.drain(..).for_each(|reply| drop(reply.send(refreshed.clone())));
            // All requests that are waiting share the next refresh, which starts after they arrived.
            if tokio::time::timeout(REFRESH_INTERVAL, queue.recv_many(&mut waiting, usize::MAX)).await
                == Ok(0)
            {
                return;
            }
        }
    }

    /// Usually one call: the ledger's counts by kind show whether anything has changed.
    async fn refresh(&mut self) -> Result<Arc<Import>, Refusal> {
        let statistics = self.client.statistics(Freshness::Linearizable).await?;

        let count = |matters: fn(Kind) -> bool| -> u64 {
            let kinds = statistics.by_kind.iter();
            kinds
                .filter(|total| {
                    u8::try_from(total.kind).ok().and_then(Kind::from_number).is_some_and(matters)
                })
                .map(|total| total.count)
                .sum()
        };
        let governance = count(|kind| kind.row().nature == Nature::Governance);
        let leaves = governance + count(|kind| GRANT_KINDS.contains(&kind));

        if let Some((_, import)) = self.loaded.as_ref().filter(|(before, _)| *before == leaves) {
            return Ok(Arc::clone(import));
        }

        let mut import = self.base.clone();
        read_rules(&self.client, &mut import).await?;
        if self.needs_grants && leaves > 0 {
            let owners = Parties::of_list(self.client.parties(Freshness::Linearizable).await?);
            // Names and roles decide which of the earlier records this bureau may read and cite.
            if self.listed.0 != governance {
                self.listed = (governance, GrantList::default());
            }
            query_grants(&self.client, &owners, &mut self.listed.1, &mut import).await?;
            self.owners.send_replace(Some(owners));
        }

        Ok(Arc::clone(&self.loaded.insert((leaves, Arc::new(import))).1))
    }
}
