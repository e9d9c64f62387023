//! Streams of records, some of which the ledger refuses.

use futures::{StreamExt as _, stream};
use muniment_client::{Client, Error, StreamOptions};
use muniment_core::{Reason, RequestId, UnixMillis};
use muniment_peer::tls::AcceptOptions;
use muniment_proto::submission::Level;

use crate::ledger::{GOOD, Ledger};

/// The second refusal must not count as an unknown outcome, which would end the stream.
#[tokio::test(flavor = "multi_thread")]
async fn a_stream_goes_on_after_each_refused_record() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    let mut records: Vec<_> = (0..5).map(|serial| ledger.prepare(&client, serial)).collect();
    let now = records[0].request_id.time().0;
    records[1].request_id = RequestId::new(UnixMillis(now + 3_600_000), [1; 10]);
    records[3].request_id = RequestId::new(UnixMillis(now - 3_600_000), [3; 10]);
    let options = StreamOptions { skip_refused: true, ..StreamOptions::default() };
    let answers = client.submit_stream(stream::iter(records), options);
    let reasons = answers.map(|answer| answer.expect("it goes on").result.err().map(|error| error.reason()));
    let expected = [None, Some(Some(Reason::ClientClock)), None, Some(Some(Reason::Expired)), None];
    assert_eq!(reasons.collect::<Vec<_>>().await, expected);
    assert_eq!(ledger.size().await, 3);
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_record_of_a_stream_gets_its_own_receipt_in_order() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.install(&ledger.ca, GOOD));
    let mut records: Vec<_> = (0..700).map(|serial| ledger.prepare(&client, serial)).collect();
    records[3].request_id = RequestId::new(UnixMillis(1), [3; 10]);
    let options = StreamOptions { skip_refused: true, ..StreamOptions::default() };
    let answers: Vec<_> = client.submit_stream_with_receipts(stream::iter(records), options).collect().await;
    assert_eq!(answers.len(), 700);
    for (position, answer) in (0..).zip(answers) {
        let answer = answer.expect("it goes on");
        let proven = answer.result.ok().map(|it| it.receipt.expect("a receipt").proven.record_digest);
        assert_eq!((answer.position, proven), (position, (position != 3).then_some(answer.digest)));
    }
    assert_eq!(client.pinned().unwrap().unwrap().body.size.0, 699);
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_written_for_a_receipt_if_the_pin_cannot_be_stored() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let mut options = ledger.options(ledger.install(&ledger.ca, GOOD));
    options.state_dir = Some(options.trust_file.join("state"));
    let client = Client::new(&options).unwrap();
    let record = ledger.prepare(&client, 0);
    assert!(matches!(client.submit(&record, Level::Cosigned).await, Err(Error::State(_))));
    let answers = client.submit_stream_with_receipts(stream::iter([record]), StreamOptions::default());
    assert!(matches!(answers.collect::<Vec<_>>().await[..], [Err(Error::State(_))]));
    assert_eq!(ledger.size().await, 0);
    ledger.stop().await;
}
