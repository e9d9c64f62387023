//! A stream of writes whose results include their receipts.

use std::future::ready;

use futures::future::Either;
use futures::{FutureExt as _, Stream, StreamExt as _, stream};
use muniment_proto::submission::Level;

use crate::client::Client;
use crate::error::Error;
use crate::prepared::Prepared;
use crate::submit_stream::{Answered, StreamOptions};

/// The most receipts that are fetched at a time.
const RECEIPTS_AHEAD: usize = 512;

impl Client {
    /// As [`Self::submit_stream`] at [`Level::Cosigned`], and each written record has its verified receipt.
    /// Receipts are fetched concurrently, so the latency to the member does not limit the rate. Give records
    /// a stream position: a member commits each record without one on its own.
    ///
    /// If a receipt is not available within the deadline, the record's result has none: call
    /// [`Self::receipt`] later. A receipt that does not verify ends the stream, and later records may be in
    /// the ledger by then.
    pub fn submit_stream_with_receipts<S>(
        &self,
        submissions: S,
        options: StreamOptions,
    ) -> impl Stream<Item = Result<Answered, Error>> + Send + use<S>
    where
        S: Stream<Item = Prepared> + Send + 'static,
    {
        if let Err(error) = self.pins().check_writable() {
            return Either::Left(stream::once(ready(Err(error.into()))));
        }

        let client = self.clone();
        // Each runs as a task, so that a slow reader does not hold up the pin for other calls.
        let complete = move |answered| {
            let (task, completed) = Box::pin(client.clone().complete(answered)).remote_handle();
            tokio::spawn(task);
            completed
        };

        let answers = self.submit_stream(submissions, StreamOptions { wait_for: Level::Cosigned, ..options });
        let completed = Box::pin(answers.map(complete).buffered(RECEIPTS_AHEAD));

        let until_error = stream::unfold(Some(completed), |rest| async move {
            let mut rest = rest?;
            let next = rest.next().await?;
            let rest = next.is_ok().then_some(rest);
            Some((next, rest))
        });
        Either::Right(until_error.boxed())
    }

    async fn complete(self, answered: Result<Answered, Error>) -> Result<Answered, Error> {
        let mut answered = answered?;
        if let Ok(submitted) = answered.result {
            answered.result = Ok(self.with_receipt(submitted, answered.digest, Level::Cosigned).await?);
        }
        Ok(answered)
    }
}
