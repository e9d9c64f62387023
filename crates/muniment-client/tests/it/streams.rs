//! Records one after another, of which the ledger refuses some.

use futures::{StreamExt as _, stream};
use muniment_client::StreamOptions;
use muniment_core::{Reason, RequestId, UnixMillis};
use muniment_peer::tls::AcceptOptions;

use crate::ledger::{GOOD, Ledger};

/// The second refusal was called an unknown outcome, and ended the stream.
#[tokio::test(flavor = "multi_thread")]
async fn a_stream_goes_on_after_each_refused_record() {
    let ledger = Ledger::start(AcceptOptions::default()).await;
    let client = ledger.client(ledger.put(&ledger.ca, GOOD));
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
