//! The client detects lies. Each test alters one real response, and checks the client's error.

use bytes::Bytes;
use futures::StreamExt as _;
use muniment_client::{Class, Client, Error, ListOptions, Options, RetryPolicy, WatchOptions};
use muniment_core::LeafIndex;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1;
use muniment_proto::v1::submit_result::Result as ItemResult;

use crate::ledger::{Ledger, leaf};
use crate::liar::{Intercepted, liar};

/// A client whose only endpoint is a liar. It has no pinned checkpoint, so each lie meets a fresh client.
async fn deceived(ledger: &Ledger, lie: impl Fn(Intercepted<'_>) + Send + Sync + 'static) -> Client {
    let endpoints = vec![liar(ledger, lie).await];
    let options = Options { endpoints, state_dir: None, ..ledger.options(0) };
    Client::new(&options).expect("the options hold")
}

fn flip(text: &mut Bytes, at: usize) {
    let mut bytes = text.to_vec();
    bytes[at] ^= 1;
    *text = bytes.into();
}

/// Replaces the character after `mark` with another base64 character, so that the text stays well formed.
fn change_after(text: &mut Bytes, mark: &str) {
    let at = text.windows(mark.len()).position(|window| window == mark.as_bytes());
    change(text, at.expect("the mark is there") + mark.len());
}

fn change(text: &mut Bytes, at: usize) {
    let mut bytes = text.to_vec();
    bytes[at] = if bytes[at] == b'B' { b'C' } else { b'B' };
    *text = bytes.into();
}

#[track_caller]
fn assert_error(error: &Error, class: Class, expected: &str) {
    assert_eq!(error.class(), class, "{error}");
    assert!(error.to_string().contains(expected), "{expected:?} in {error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forged_receipt_is_refused_also_where_a_submission_brings_it() {
    let ledger = Ledger::bootstrap().await;
    let other = leaf(&ledger.submit(&ledger.client(0), 5, Level::Cosigned).await);
    let real = ledger.client(0).receipt(other).await.expect("a real one").text;

    let lie = |intercepted: Intercepted<'_>| {
        if let Intercepted::Receipt(response) = intercepted {
            // Change the first hash of the inclusion path, which follows the index line.
            change_after(&mut response.receipt, "\nindex 0\n");
        }
    };
    let client = deceived(&ledger, lie).await;
    let refused = client.receipt(LeafIndex(0)).await.expect_err("the path leads elsewhere");
    assert_error(&refused, Class::Tampered, "inclusion");

    let swapped = real.clone();
    let lie = move |intercepted: Intercepted<'_>| match intercepted {
        Intercepted::Receipt(response) => response.receipt = swapped.clone(),
        Intercepted::Submit(response) => {
            if let Some(ItemResult::Submitted(submitted)) = &mut response.results[0].result {
                submitted.receipt = swapped.clone();
            }
        }
        _ => {}
    };
    let client = deceived(&ledger, lie).await;
    let refused = client.receipt(LeafIndex(0)).await.expect_err("it is another leaf's");
    assert_error(&refused, Class::Tampered, "its leaf differs");
    let prepared = client.prepare(ledger.access(&client, 6)).expect("a valid record");
    let refused = client.submit(&prepared, Level::Cosigned).await.expect_err("it is another record's");
    assert_error(&refused, Class::Tampered, "differs");

    // The right leaf's receipt, for other bytes than were submitted.
    let lie = move |intercepted: Intercepted<'_>| {
        if let Intercepted::Submit(response) = intercepted
            && let Some(ItemResult::Submitted(submitted)) = &mut response.results[0].result
        {
            (submitted.leaf_index, submitted.receipt) = (Some(other.0), real.clone());
        }
    };
    let client = deceived(&ledger, lie).await;
    let prepared = client.prepare(ledger.access(&client, 7)).expect("a valid record");
    let refused = client.submit(&prepared, Level::Cosigned).await.expect_err("these are not our bytes");
    assert_error(&refused, Class::Tampered, "its record differs");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forged_checkpoint_root_or_proof_is_refused() {
    type Change = fn(&mut Bytes);
    let ledger = Ledger::bootstrap().await;
    let changes: [(&str, Change); 3] = [
        ("the root, which is the third line", |note| {
            let line_ends = note.iter().enumerate().filter(|(_, byte)| **byte == b'\n');
            let (size_ends, _) = line_ends.clone().nth(1).expect("lines");
            change(note, size_ends + 1);
        }),
        ("the members", |note| change_after(note, "\nmembers 0 ")),
        ("the last signature", |note| {
            let name_ends = note.iter().rposition(|byte| *byte == b' ').expect("a signature line");
            change(note, name_ends + 1);
        }),
    ];
    for (what, change) in changes {
        let lie = move |intercepted: Intercepted<'_>| {
            if let Intercepted::Checkpoint(response) = intercepted {
                change(&mut response.checkpoint);
            }
        };
        let client = deceived(&ledger, lie).await;
        let refused = client.checkpoint(None).await.expect_err(what);
        assert_error(&refused, Class::Tampered, "checkpoint");
        assert!(client.pinned().expect("memory").is_none(), "nothing false is pinned");
    }

    // A consistency proof with one hash changed: the newer checkpoint is not taken, and the pin stays.
    let lie = |intercepted: Intercepted<'_>| {
        if let Intercepted::Consistency(response) = intercepted {
            match response.path.first_mut() {
                Some(hash) => flip(hash, 0),
                None => response.path.push(Bytes::from_static(&[1; 32])),
            }
        }
    };
    let client = deceived(&ledger, lie).await;
    let pinned = client.checkpoint(None).await.expect("the first is taken");
    for serial in 10..13 {
        ledger.submit(&ledger.client(0), serial, Level::Cosigned).await;
    }
    let refused = client.checkpoint(None).await.expect_err("no proof leads there");
    assert_error(&refused, Class::Tampered, "forked");
    assert_eq!(client.pinned().expect("memory").expect("pinned").body, pinned.body);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_was_altered_moved_or_swapped_is_refused() {
    type Change = fn(&mut v1::GetRecordResponse);
    let ledger = Ledger::bootstrap().await;
    ledger.submit(&ledger.client(0), 5, Level::Cosigned).await;
    let changes: [(Change, Class, &str); 6] = [
        (
            |response| {
                let content = response.record.as_mut().and_then(|record| record.content.as_mut());
                let content = content.expect("own records are open");
                // The last byte belongs to a number in the access, so the result is another valid record.
                let last = content.record.len() - 1;
                flip(&mut content.record, last);
            },
            Class::Tampered,
            "leaf 0",
        ),
        (
            |response| {
                let content = response.record.as_mut().and_then(|record| record.content.as_mut());
                flip(&mut content.expect("own records are open").blind, 3);
            },
            Class::Tampered,
            "content is not the digest",
        ),
        (
            |response| {
                let record = response.record.as_mut().expect("a record");
                // Change the acceptance time in both the stub and the convenience field, so that they agree.
                let mut stub = record.stub.to_vec();
                stub[15] ^= 1;
                record.accepted_at_ms ^= 1;
                record.stub = stub.into();
            },
            Class::Tampered,
            "is not shown to be in the tree",
        ),
        (
            |response| response.record.as_mut().expect("a record").leaf_index = 1,
            Class::Tampered,
            "does not match the request",
        ),
        (
            |response| response.record.as_mut().expect("a record").verdict = Some(v1::Verdict::default()),
            Class::Other,
            "does not match the stub",
        ),
        (
            |response| {
                let header = response.header.as_mut().expect("a header");
                flip(&mut header.ledger_id, 0);
            },
            // The wrong trust file would look the same, and this lie gains nothing, so it is not tampering.
            Class::Malformed,
            "the trust file is for",
        ),
    ];
    for (change, class, expected) in changes {
        let lie = move |intercepted: Intercepted<'_>| {
            if let Intercepted::Record(response) = intercepted {
                change(response);
            }
        };
        let client = deceived(&ledger, lie).await;
        let result = client.get(RecordName::Leaf(LeafIndex(0)), Freshness::Linearizable).await;
        assert_error(&result.expect_err(expected), class, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leaves_left_out_of_a_list_or_a_watch_or_sent_twice_are_noticed() {
    let ledger = Ledger::bootstrap().await;
    for serial in 20..24 {
        ledger.submit(&ledger.client(0), serial, Level::Cosigned).await;
    }
    type Change = fn(&mut Vec<v1::StoredRecord>);
    let changes: [Change; 2] = [
        |records| {
            if records.len() > 1 {
                records.remove(1);
            }
        },
        |records| {
            if let Some(first) = records.first().cloned() {
                records.insert(0, first);
            }
        },
    ];
    for change in changes {
        let lie = move |intercepted: Intercepted<'_>| match intercepted {
            Intercepted::Page(page) => change(&mut page.records),
            Intercepted::Watch(message) => change(&mut message.records),
            _ => {}
        };
        let client = deceived(&ledger, lie).await;
        let listed = client.list(ListOptions::default()).collect::<Vec<_>>().await;
        let listed = listed.into_iter().find_map(Result::err).expect("the list is not whole");
        assert_error(&listed, Class::Tampered, "missing or repeated");
        let watch = client.watch(WatchOptions::default());
        let watched = watch.filter_map(|watched| std::future::ready(watched.err()));
        let watched = std::pin::pin!(watched).next().await.expect("the watch is not whole");
        assert_error(&watched, Class::Tampered, "missing or repeated");
    }
}

/// A listed or watched record must not only match its stub, but also be in the tree that q bureaus signed.
#[tokio::test(flavor = "multi_thread")]
async fn a_listed_or_watched_record_that_is_not_in_the_signed_tree_is_refused() {
    let ledger = Ledger::bootstrap().await;
    for serial in 20..24 {
        ledger.submit(&ledger.client(0), serial, Level::Cosigned).await;
    }
    // Change the acceptance time in both the stub and the convenience field, so that they agree.
    let redate = |records: &mut Vec<v1::StoredRecord>| {
        if let Some(record) = records.first_mut() {
            let mut stub = record.stub.to_vec();
            stub[15] ^= 1;
            record.accepted_at_ms ^= 1;
            record.stub = stub.into();
        }
    };
    let lie = move |intercepted: Intercepted<'_>| match intercepted {
        Intercepted::Page(page) => redate(&mut page.records),
        Intercepted::Watch(message) => redate(&mut message.records),
        _ => {}
    };
    let client = deceived(&ledger, lie).await;
    let listed = client.list(ListOptions::default()).collect::<Vec<_>>().await;
    let listed = listed.into_iter().find_map(Result::err).expect("one is made up");
    assert_error(&listed, Class::Tampered, "is not shown to be in the tree");
    let watched = std::pin::pin!(client.watch(WatchOptions::default()).filter_map(failed)).next().await;
    assert_error(&watched.expect("one is made up"), Class::Tampered, "is not shown to be in the tree");

    // Omitting the proof for records that are claimed to be cosigned does not help either.
    let lie = move |intercepted: Intercepted<'_>| {
        if let Intercepted::Watch(message) = intercepted {
            message.proof = None;
        }
    };
    let client = deceived(&ledger, lie).await;
    let watched = std::pin::pin!(client.watch(WatchOptions::default()).filter_map(failed)).next().await;
    assert_error(
        &watched.expect("nothing is shown"),
        Class::Tampered,
        "without a proof of inclusion in a cosigned tree",
    );
}

async fn failed<T>(watched: Result<T, Error>) -> Option<Error> {
    watched.err()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_that_drops_a_record_or_a_page_or_alters_the_question_is_caught() {
    use muniment_client::{QueryError, QueryOptions};

    let ledger = Ledger::bootstrap().await;
    let honest = ledger.client(0);
    for serial in 1..=4 {
        ledger.submit(&honest, serial, Level::Cosigned).await;
    }
    let count = async |client: Client| {
        let question = muniment_core::v1::Question { kinds: vec![48], ..Default::default() };
        let options = QueryOptions { question, page_size: Some(2), ..QueryOptions::default() };
        let (mut answer, mut count) = (client.query(options).await?, 0);
        while let Some(page) = answer.next_page().await? {
            count += page.records.len();
        }
        Ok::<_, QueryError>(count)
    };
    assert!(count(deceived(&ledger, |_| {}).await).await.unwrap() >= 4);
    type Lie = fn(Intercepted<'_>);
    let lies: [(&str, Lie); 4] = [
        ("step leaves", |intercepted| {
            if let Intercepted::QueryAnswer(answer) = intercepted {
                answer.page.as_mut().unwrap().records.pop();
            }
        }),
        ("step range", |intercepted| match intercepted {
            Intercepted::Question(request) if request.from_leaf == 0 => request.from_leaf = 2,
            _ => {}
        }),
        ("step question", |intercepted| {
            if let Intercepted::Question(request) = intercepted {
                request.question.as_mut().unwrap().flags_any = 1 << 20;
                request.question_digest.clear();
            }
        }),
        ("step signatures", |intercepted| {
            if let Intercepted::Question(request) = intercepted {
                request.unproven = true;
            }
        }),
    ];
    for (expected, lie) in lies {
        let error = count(deceived(&ledger, lie).await).await.unwrap_err();
        assert!(
            error.class() == Class::Tampered && error.to_string().contains(expected),
            "{expected}: {error}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_bureau_s_word_gives_no_permit() {
    let ledger = Ledger::bootstrap().await;

    for level in [v1::Level::Committed, v1::Level::Cosigned] {
        let lie = move |intercepted: Intercepted<'_>| {
            if let Intercepted::Submit(response) = intercepted {
                let invented = v1::SubmittedRecord {
                    leaf_index: Some(1 << 40),
                    verdict: Some(v1::Verdict::default()),
                    accepted_at_ms: muniment_io::now().0,
                    level: level.into(),
                    compared: true,
                    ..Default::default()
                };
                response.results[0].result = Some(ItemResult::Submitted(invented));
            }
        };
        let endpoints = vec![liar(&ledger, lie).await];
        let options = Options { endpoints, state_dir: None, retry: RetryPolicy::ONCE, ..ledger.options(1) };
        let client = Client::new(&options).expect("the options hold");

        let mut planned = Record { occurred_at: None, ..ledger.access(&client, 1) };
        if let Some(Body::AccessExecuted(access)) = &mut planned.body {
            access.authorisation = Some(Leaf { index: 0 });
        }

        let refused = client.permit(planned, Level::Cosigned).await.expect_err("no receipt proves it");
        assert!(refused.to_string().contains("gave no receipt"), "{refused}");
    }
}
