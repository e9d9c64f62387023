//! Operators and the `ABORTED` file can distinguish builds.

use std::process::Stdio;

use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::ledger::{Ledger, program, until};

/// What `--version` prints after the program's name.
fn own_build() -> String {
    let printed =
        String::from_utf8(program().stdout(Stdio::piped()).arg("--version").output().unwrap().stdout)
            .unwrap();
    printed.trim().strip_prefix("munimentd ").unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_build_that_crashed_halts_at_the_entry_in_aborted() {
    let mut ledger = Ledger::bootstrap().await;
    let status = ledger.response_now(0).await;
    assert_eq!(status.version, env!("CARGO_PKG_VERSION"));
    assert_eq!(status.commit, env!("MUNIMENT_BUILD_COMMIT"));
    assert!(own_build().starts_with(&status.version) && own_build().contains(&status.commit));

    let other_commit = format!("{} (000000000000)", status.version);
    let mut serial = 10;
    for earlier in ["0.1.0", &other_commit] {
        ledger.kill(2);
        // A batch that the member lacks. After an election, the last entry would be the leader's empty one.
        let index = until(async || {
            let term = ledger.status_now(0).await.raft_term;
            serial += 1;
            ledger.submit(&ledger.client(0), serial, Level::Cosigned).await;
            Some(ledger.status_now(0).await).filter(|node| node.raft_term == term)?.applied_log_index
        })
        .await;
        let path = ledger.data_dir(2).join("ABORTED");
        let crashed = |build: &str| {
            std::fs::write(&path, format!("muniment/v1/aborted\n{index}\n2\n{build}\n")).unwrap()
        };

        crashed(&own_build());
        ledger.start(2);
        ledger.wait_alarm(2, AlarmCode::ApplyHalted).await;
        ledger.kill(2);

        crashed(earlier);
        ledger.start(2);
        until(async || {
            ledger.statuses().await[2].take().filter(|node| node.applied_log_index >= Some(index))
        })
        .await;
    }
}
