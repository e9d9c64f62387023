//! A read replica, as the rest of its process sees it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::checkpoint::Checkpoint;
use muniment_core::reader::Reader;
use muniment_core::roster::Roster;
use muniment_core::signatures::HeldSignatures;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{LeafIndex, LogIndex, NodeId, RaftTerm, TreeSize, UnixMillis};
use muniment_raft::standalone::{Cosigned, LONG_POLL, Lifecycle, Published, Request, prove};
use muniment_raft::{Feed, LedgerView, NodeState, ProvenReceipt, ReadError, ReceiptError, Role, Status};
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk as _;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::deletion::DeletionRequest;
use crate::progress::Progress;
use crate::transfer::request_size;

/// How long a read waits for its member or for a checkpoint.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between attempts to have a read confirmed.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Why a replica without a member is not current.
const OFFLINE: &str = "it runs offline, without a member";

/// The options with which a replica is started.
pub struct ReplicaOptions {
    /// Its directory, which is created if needed.
    pub data_dir: PathBuf,
    /// The memory of changed objects at which they move to the object store.
    pub spill_bytes: u64,
    /// The founding file, or a later roster.
    pub roster: Roster,
    /// Its bureau's member. Responses carry this ID.
    pub member: NodeId,
    /// The connection to that member. Without one it serves what the directory has.
    pub feed: Option<Arc<dyn Feed>>,
}

/// How well a replica follows its member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Following {
    /// Zero while it has the latest checkpoint; otherwise the time since it last did, or since its start.
    pub lag: Duration,
    /// Whether it has been current since its start, or runs offline.
    pub has_caught_up: bool,
    /// Whether it runs without a member, and so is not expected to be current.
    pub is_offline: bool,
    /// Why it gets no updates from the member, if that is the cause of the lag.
    pub fault: Option<String>,
}

/// A running read replica. Cheap to clone.
#[derive(Clone)]
pub struct Replica(pub(super) Arc<Shared>);

/// The state shared by the follower thread and the readers.
pub(super) struct Shared {
    pub(super) options: ReplicaOptions,
    pub(super) lifecycle: Lifecycle,
    pub(super) published: Published,
    pub(super) cosigned: Cosigned,
    pub(super) progress: Progress,
    /// To the follower thread.
    pub(super) deletions: mpsc::UnboundedSender<DeletionRequest>,
    members: Mutex<(Arc<Roster>, Arc<ReceiptVerifier>)>,
    contact: Mutex<Contact>,
    /// When the last confirmation of a read began, and its result. Held while one is under way.
    confirmed: tokio::sync::Mutex<Option<(Instant, Result<TreeSize, String>)>>,
    /// Closes when the directory is released.
    ended: tokio::sync::Mutex<mpsc::Receiver<()>>,
}

/// The result of the last request to the member.
pub(super) struct Contact {
    pub(super) leader: Option<NodeId>,
    pub(super) raft_term: RaftTerm,
    /// When the replica last had the latest checkpoint, or started.
    pub(super) current_at: Instant,
    pub(super) is_current: bool,
    pub(super) has_caught_up: bool,
    pub(super) fault: Option<String>,
}

impl Shared {
    pub(super) fn new(
        options: ReplicaOptions,
        view: LedgerView,
        deletions: mpsc::UnboundedSender<DeletionRequest>,
        ended: mpsc::Receiver<()>,
    ) -> Self {
        let is_offline = options.feed.is_none();
        let contact = Contact {
            leader: None,
            raft_term: view.raft_term,
            current_at: Instant::now(),
            is_current: false,
            has_caught_up: is_offline,
            fault: is_offline.then(|| OFFLINE.to_owned()),
        };

        Self {
            members: Mutex::new(members_of(options.roster.clone())),
            options,
            lifecycle: Lifecycle::default(),
            published: Published::new(view),
            cosigned: Cosigned::default(),
            progress: Progress::default(),
            deletions,
            contact: Mutex::new(contact),
            confirmed: tokio::sync::Mutex::default(),
            ended: tokio::sync::Mutex::new(ended),
        }
    }

    pub(super) fn roster(&self) -> Arc<Roster> {
        Arc::clone(&self.members.lock().0)
    }

    pub(super) fn set_roster(&self, roster: Roster) {
        self.options.feed.iter().for_each(|feed| feed.set_roster(&roster));
        *self.members.lock() = members_of(roster);
    }

    pub(super) fn contact(&self) -> MutexGuard<'_, Contact> {
        self.contact.lock()
    }

    /// Serves a view whose leaves were checked against this checkpoint.
    pub(super) fn publish(&self, view: LedgerView, checkpoint: Checkpoint) {
        self.published.publish(view);
        self.cosigned.set(Arc::new(checkpoint));
        self.lifecycle.run();
    }
}

fn members_of(roster: Roster) -> (Arc<Roster>, Arc<ReceiptVerifier>) {
    let verifier = ReceiptVerifier::new(roster.trust_file(), HeldSignatures::default());
    (Arc::new(roster), Arc::new(verifier))
}

async fn within<T>(waited: Duration, what: String, wait: impl Future<Output = T>) -> Result<T, ReadError> {
    timeout(waited, wait).await.map_err(|_| ReadError::TimedOut { what, waited })
}

impl Replica {
    /// The member that it follows.
    #[must_use]
    pub fn member(&self) -> NodeId {
        self.0.options.member
    }

    /// The members over time.
    #[must_use]
    pub fn roster(&self) -> Arc<Roster> {
        self.0.roster()
    }

    /// The latest checkpoint whose leaves it has.
    #[must_use]
    pub fn cosigned(&self) -> Option<Arc<Checkpoint>> {
        self.0.cosigned.latest()
    }

    /// The latest view that matched a checkpoint.
    ///
    /// # Errors
    /// Before there is one, and after the replica has stopped.
    pub fn view(&self) -> Result<Arc<LedgerView>, ReadError> {
        match self.0.lifecycle.state() {
            NodeState::Running => Ok(self.0.published.view()),
            NodeState::Recovering => {
                let fault = self.following().fault.map(|fault| format!(" ({fault})")).unwrap_or_default();
                Err(ReadError::NotReadable(format!("this replica is still fetching the ledger{fault}")))
            }
            state => Err(ReadError::NotReadable(state.to_string())),
        }
    }

    /// A view with all that was committed before the call. It waits until that is cosigned.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn read_index_within(&self, max_wait: Duration) -> Result<Arc<LedgerView>, ReadError> {
        self.view()?;
        let feed =
            self.0.options.feed.as_deref().ok_or_else(|| ReadError::Unconfirmed(OFFLINE.to_owned()))?;
        let waited = max_wait.min(READ_TIMEOUT);
        let began = Instant::now();
        let mut fault = "its member does not respond".to_owned();

        let confirm = async {
            loop {
                match self.confirm(feed).await {
                    Ok(size) => return size,
                    Err(reason) => fault = reason,
                }
                sleep(RETRY_DELAY).await;
            }
        };
        let size = timeout(waited, confirm).await.map_err(|_| ReadError::Unconfirmed(fault))?;

        let what = format!("a cosigned checkpoint of {size} leaves");
        // An empty ledger has no checkpoint.
        if size.0 > 0 {
            within(waited.saturating_sub(began.elapsed()), what, self.0.cosigned.wait(size)).await?;
        }
        self.view()
    }

    /// Gets the member's committed size. Waiting reads share one call, which must begin after them.
    async fn confirm(&self, feed: &dyn Feed) -> Result<TreeSize, String> {
        let requested_at = Instant::now();
        let mut confirmed = self.0.confirmed.lock().await;
        if let Some((_, size)) = confirmed.as_ref().filter(|(began, _)| *began > requested_at) {
            return size.clone();
        }
        let began = Instant::now();
        confirmed.insert((began, request_size(feed).await)).1.clone()
    }

    /// As [`muniment_raft::Handle::advance_time`]. The time comes beside the view, because a replica gets an
    /// empty entry only with the next leaf. No leaf that the view lacks is accepted before that time.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn advance_time(&self, lag_ms: u64) -> Result<(Arc<LedgerView>, UnixMillis), ReadError> {
        let feed =
            self.0.options.feed.as_deref().ok_or_else(|| ReadError::Unconfirmed(OFFLINE.to_owned()))?;
        let response =
            feed.call(Request::AdvanceTime { lag_ms }.encode()).await.map_err(ReadError::Unconfirmed)?;

        let mut reader = Reader::new(&response);
        let too_short = |_| ReadError::Unconfirmed("the member's response is too short".to_owned());
        let size = TreeSize(reader.u64().map_err(too_short)?);
        let time = UnixMillis(reader.u64().map_err(too_short)?);

        // An empty ledger has no checkpoint.
        if size.0 > 0 {
            self.wait_cosigned(size).await?;
        }
        Ok((self.view()?, time))
    }

    /// Waits until it serves the entry at `index`.
    ///
    /// # Errors
    /// [`ReadError::TimedOut`].
    pub async fn wait_applied(&self, index: LogIndex) -> Result<Arc<LedgerView>, ReadError> {
        within(READ_TIMEOUT, format!("log index {index} to be applied"), self.0.published.wait_applied(index))
            .await
    }

    /// Waits for a checkpoint of at least `size` leaves.
    ///
    /// # Errors
    /// [`ReadError::TimedOut`].
    pub async fn wait_cosigned(&self, size: TreeSize) -> Result<Arc<Checkpoint>, ReadError> {
        within(READ_TIMEOUT, format!("a cosigned checkpoint of {size} leaves"), self.0.cosigned.wait(size))
            .await
    }

    /// The verified receipt of a leaf under the latest checkpoint, waiting for one that covers it.
    ///
    /// # Errors
    /// [`ReceiptError`].
    pub async fn receipt(&self, leaf: LeafIndex) -> Result<ProvenReceipt, ReceiptError> {
        let checkpoint = self.wait_cosigned(TreeSize::after(leaf)).await?;
        let (roster, verifier) = self.0.members.lock().clone();
        prove((&roster, &verifier), &self.0.published.view(), leaf, &checkpoint, &self.0.lifecycle)
    }

    /// How well it follows its member.
    #[must_use]
    pub fn following(&self) -> Following {
        let contact = self.0.contact();
        let since = contact.current_at.elapsed();
        let lag = if contact.is_current && since < 3 * LONG_POLL { Duration::ZERO } else { since };
        let fault = contact.fault.clone();
        Following {
            lag,
            has_caught_up: contact.has_caught_up,
            is_offline: self.0.options.feed.is_none(),
            fault,
        }
    }

    /// Its status, in the form of a member's. The fields for Raft and signing are empty.
    #[must_use]
    pub fn status(&self) -> Status {
        let Shared { options, lifecycle, published, cosigned, progress, .. } = &*self.0;
        let view = published.view();
        let (alarms, alarms_raised) = lifecycle.alarms();
        let disk_available_bytes = FileDisk.available_bytes(&options.data_dir).unwrap_or_default();
        let contact = self.0.contact();

        Status {
            leader: contact.leader,
            raft_term: contact.raft_term,
            applied_index: view.log_index,
            size: view.size,
            sealed_size: cosigned.size(),
            cosigned_size: cosigned.size(),
            recovery_point_size: view.files.recovery_point().size,
            catching_up: progress.now(),
            damaged: view.files.damage(),
            disk_available_bytes,
            alarms,
            alarms_raised,
            ..Status::empty(options.member, lifecycle.state(), Role::Learner)
        }
    }

    /// Makes a panic in a task fail the replica.
    pub fn guard<F>(&self, name: &'static str, task: F) -> impl Future<Output = ()> + Send + use<F>
    where
        F: Future<Output = ()> + Send,
    {
        self.0.lifecycle.clone().guard(name, task)
    }

    /// Where the replica's server raises its alarms and failures.
    #[must_use]
    pub fn lifecycle(&self) -> &Lifecycle {
        &self.0.lifecycle
    }

    /// Stops following, makes a recovery point, and releases the directory.
    pub async fn shutdown(&self) {
        self.0.lifecycle.stop();
        self.0.ended.lock().await.recv().await;
    }
}
