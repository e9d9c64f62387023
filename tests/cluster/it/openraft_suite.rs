//! Runs openraft's storage test suite on this project's storage, with real files.

#![expect(clippy::print_stdout, reason = "the last line is the proof")]

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use futures::TryStreamExt as _;
use harness::ledger::{founding, keys};
use harness::network::{MemoryNetwork, PerfectLinks};
use muniment_core::{NodeId, Suite as HashSuite};
use muniment_raft::standalone::log_id;
use muniment_raft::{
    Limits, LogStorage, Node, Options, OwnState, StateMachine, SystemEnvironment, Timings, TypeConfig,
};
use muniment_storage::FileDisk;
use openraft::StorageError;
use openraft::entry::RaftEntry;
use openraft::storage::{RaftLogReader, RaftLogStorage as _, RaftLogStorageExt as _, RaftStateMachine as _};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft_rt_tokio::TokioRuntime;
use tempfile::TempDir;

type Config = TypeConfig<TokioRuntime>;

/// Makes a node's storages in a directory of their own.
#[derive(Clone, Default)]
struct Builder(Arc<AtomicU32>);

impl StoreBuilder<Config, LogStorage<TokioRuntime>, StateMachine<TokioRuntime>, TempDir> for Builder {
    async fn build(
        &self,
    ) -> Result<(TempDir, LogStorage<TokioRuntime>, StateMachine<TokioRuntime>), StorageError<Config>> {
        self.0.fetch_add(1, Ordering::SeqCst);
        let dir = tempfile::tempdir().expect("a temporary directory");
        let network = MemoryNetwork::<SystemEnvironment>::new(Arc::new(PerfectLinks));
        let options = Options {
            environment: SystemEnvironment,
            disk: Arc::new(FileDisk),
            data_dir: dir.path().join("node"),
            roster: founding(HashSuite::Blake3, 3).into(),
            node_id: NodeId(1),
            incarnation: 1,
            keys: keys(HashSuite::Blake3, 1),
            transport: network.endpoint(NodeId(1)),
            notary: Arc::new(OwnState),
            build: "test",
            rules: None,
            timings: Timings::lan(),
            limits: Limits { log_segment_bytes: 2 * 1024 * 1024, disk_reserve_bytes: 0, ..Limits::default() },
        };
        let (log, state_machine) = Node::storage(options).expect("an empty directory opens");
        Ok((dir, log, state_machine))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn openraft_finds_nothing_wrong_with_the_storages() {
    let builder = Builder::default();
    let outcome = Suite::test_all(builder.clone()).await;
    let storages = builder.0.load(Ordering::SeqCst);
    assert!(outcome.is_ok(), "{outcome:?}");
    println!("Suite::test_all on {storages} storages: ok");
}

/// openraft collects a committed range before it applies it, and the range can be larger than the memory.
#[tokio::test(flavor = "multi_thread")]
async fn openraft_gets_few_entries_of_a_long_range_and_all_are_applied() {
    let (_dir, mut log, mut state_machine) = Builder::default().build().await.unwrap();
    let members = openraft::Membership::new_with_defaults(vec![[1, 2, 3].into()], []);
    let entry = |index| match index {
        500 => RaftEntry::new_membership(log_id(1, index), members.clone()),
        _ => RaftEntry::new_blank(log_id(1, index)),
    };
    let entries: Vec<openraft::alias::EntryOf<Config>> = (0..2_000).map(entry).collect();
    log.blocking_append(entries).await.unwrap();
    let mut reader = log.get_log_reader().await;
    let stream = RaftLogReader::<Config>::entries_stream(&mut reader, 0..2_000).await;
    let given: Vec<_> = stream.try_collect().await.unwrap();
    assert!(given.len() < 100, "openraft holds {} entries at once", given.len());
    state_machine
        .apply(futures::stream::iter(given.into_iter().map(|entry| Ok((entry, None)))))
        .await
        .unwrap();
    let (last, membership) = state_machine.applied_state().await.unwrap();
    assert_eq!((last, *membership.log_id()), (Some(log_id(1, 1_999)), Some(log_id(1, 500))));
}
