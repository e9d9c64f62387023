//! Rollbacks and forks, caused by restoring members' files to an earlier state.

use std::time::Duration;

use muniment_client::{Class, Client, Options};
use muniment_core::LeafIndex;
use muniment_proto::submission::Level;

use crate::ledger::{CODES, Ledger, copy_dir, evidence, program, until};

fn restore_all(ledger: &Ledger, saved: &std::path::Path) {
    for (member, code) in CODES.iter().enumerate() {
        let data = ledger.bureau_dir(member).join("data");
        std::fs::remove_dir_all(&data).expect("removed");
        copy_dir(&saved.join(code), &data);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ledger_that_was_rolled_back_or_rewritten_is_refused_and_the_pin_stays() {
    let mut ledger = Ledger::bootstrap().await;
    let saved = tempfile::tempdir().expect("a directory");
    (0..3).for_each(|member| ledger.kill(member));
    for (member, code) in CODES.iter().enumerate() {
        copy_dir(&ledger.bureau_dir(member).join("data"), &saved.path().join(code));
    }
    ledger.start_all();
    let client = ledger.client(0);
    for serial in 100..110 {
        ledger.submit(&client, serial, Level::Cosigned).await;
    }
    let pinned = client.pinned().expect("it is kept").expect("something was verified");
    (0..3).for_each(|member| ledger.kill(member));
    restore_all(&ledger, saved.path());
    ledger.start_all();

    // Try a new client, which has only the state directory, and the one that has the pin in memory.
    for client in [ledger.client(0), client] {
        let refused = until(async || match client.checkpoint(None).await {
            Err(error) if error.class() == Class::Unavailable => None,
            other => Some(other.expect_err("the ledger was rolled back")),
        });
        let refused = refused.await;
        assert_eq!(refused.class(), Class::Tampered);
        let text = evidence(refused);
        assert!(text.contains("rolled back") && text.contains(&pinned.body.root.to_string()), "{text}");
        let kept = client.pinned().expect("it is kept").expect("it is there");
        assert_eq!(kept.body, pinned.body, "the pin stays");
    }
    let offered = client_without_pin(&ledger).checkpoint(None).await.expect("one without a pin can't know");
    assert!(offered.body.size < pinned.body.size);

    // The ledger grows beyond the pinned size, with different records.
    let unpinned = client_without_pin(&ledger);
    let mut serial = 200;
    while ledger.submit(&unpinned, serial, Level::Cosigned).await.place.expect("a leaf").leaf.0
        <= pinned.body.size.0
    {
        serial += 1;
    }
    let client = ledger.client(0);
    let prepared = client.prepare(ledger.access(&client, 300)).expect("a valid record");
    for refused in [
        client.submit(&prepared, Level::Cosigned).await.expect_err("its proof starts at another root"),
        client.checkpoint(None).await.expect_err("the ledger forked"),
        client.receipt(LeafIndex(0)).await.expect_err("its checkpoint is of the fork"),
    ] {
        assert_eq!(refused.class(), Class::Tampered);
        let text = evidence(refused);
        assert!(text.contains("forked") && text.contains(&pinned.body.root.to_string()), "{text}");
    }
    assert_eq!(client.pinned().expect("kept").expect("there").body, pinned.body, "the pin stays");
}

fn client_without_pin(ledger: &Ledger) -> Client {
    let mut options = ledger.options(0);
    options.state_dir = None;
    Client::new(&options).expect("the options hold")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pin_that_was_tampered_with_is_an_error_and_is_not_replaced() {
    let ledger = Ledger::bootstrap().await;
    let client = ledger.client(0);
    client.checkpoint(None).await.expect("verified");
    let dir = ledger.options(0).state_dir.expect("it has one");
    let file = dir.join(format!("{}.checkpoint", ledger.founding.ledger_id()));
    let text = std::fs::read_to_string(&file).expect("the pin");
    let tampered = text.replacen("\nmembers 0 ", "\nmembers 0 A", 1);
    let digits = text.lines().nth(1).expect("a size");
    let larger = text.replacen(&format!("\n{digits}\n"), &format!("\n{digits}0\n"), 1);
    for changed in [tampered.as_str(), larger.as_str(), ""] {
        std::fs::write(&file, changed).expect("written");
        let fresh = ledger.client(0);
        let refused = fresh.checkpoint(None).await.expect_err("the pin does not verify");
        assert!(matches!(refused, muniment_client::Error::State(_)), "{refused}");
        assert_eq!(std::fs::read_to_string(&file).expect("there"), changed, "nobody replaced it");
    }
}

/// The two must not take each other for a majority without durable state. They would elect the third, and
/// sign a different record for a leaf that it lacks.
#[tokio::test(flavor = "multi_thread")]
async fn two_emptied_members_that_meet_before_the_third_is_up_sign_no_second_history() {
    let mut ledger = Ledger::bootstrap().await;
    // The third member must have seen both others sign.
    for member in 0..2 {
        ledger.submit(&ledger.client(member), 50 + member as u64, Level::Cosigned).await;
    }
    ledger.stop(&[2]).await;
    ledger.submit(&ledger.client(0), 100, Level::Cosigned).await;
    (0..2).for_each(|member| ledger.kill(member));
    for member in 0..2 {
        std::fs::remove_dir_all(ledger.data_dir(member)).expect("removed");
        let config = ledger.bureau_dir(member).join("munimentd.toml");
        assert!(program().args(["init", "--config"]).arg(config).status().expect("it runs").success());
        ledger.start(member);
    }
    // Longer than a member waits for further responses once it has a majority's.
    tokio::time::sleep(Duration::from_secs(5)).await;
    ledger.start(2);
    let options = Options { state_dir: None, deadline: Duration::from_secs(8), ..ledger.options(2) };
    let client = Client::new(&options).expect("the options hold");
    let record = client.prepare(ledger.access(&client, 101)).expect("a valid record");
    client.submit(&record, Level::Committed).await.expect_err("the ledger stands still");
    for member in 0..2 {
        until(async || {
            ledger
                .get_internal(member, "/readyz?verbose")
                .await
                .filter(|text| text.contains("DISK_ROLLED_BACK"))
        })
        .await;
    }
}
