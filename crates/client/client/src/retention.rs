//! The ledger's floor, and the leaves whose bodies are deleted.

use std::time::Duration;

use futures::TryStreamExt as _;
use muniment_core::leaf::Content;
use muniment_core::{LeafIndex, Reason, UnixMillis};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::stored_record::StoredRecord;
use muniment_proto::v1;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::call::{Purpose, Reply};
use crate::client::{Client, refuted};
use crate::error::Error;
use crate::list::ListOptions;
use crate::record::LedgerRecord;

const CALL: &str = "GetRetention";
/// A run of reads shares one call for the floor.
const FLOOR_REUSED_FOR: Duration = Duration::from_secs(1);

/// The last floor that was read, and when.
#[derive(Default)]
pub(crate) struct RecentFloor(Mutex<Option<(UnixMillis, Instant)>>);

impl Client {
    /// The ledger's floors, and what one of the own bureau's nodes has deleted. The response has no proof.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn retention(&self, freshness: Freshness) -> Result<v1::GetRetentionResponse, Error> {
        Ok(self.retention_for(Purpose::Read, freshness).await?.response)
    }

    /// A page of the open legal holds and cases at one of the own bureau's nodes, with the previews that the request
    /// asks for. The response has no proof.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn holds(&self, request: v1::ListHoldsRequest) -> Result<v1::ListHoldsResponse, Error> {
        const CALL: &str = "ListHolds";
        let reply = self.call(CALL, Purpose::Read, request, |mut ledger, request| async move {
            ledger.list_holds(request).await
        });

        let reply = reply.await?;
        self.header(CALL, &reply.member.address, reply.response.header.clone())?;
        Ok(reply.response)
    }

    /// The time before which reports are expired, or 0 without a floor. Any member may say that there is none, since
    /// that hides nothing. Only the own bureau's nodes may state one.
    ///
    /// # Errors
    /// [`Error`].
    pub async fn floor(&self, freshness: Freshness) -> Result<UnixMillis, Error> {
        let recent = *self.recent_floor().0.lock();
        match recent {
            Some((floor, read_at)) if read_at.elapsed() < FLOOR_REUSED_FOR => Ok(floor),
            _ => Box::pin(self.read_floor(freshness)).await,
        }
    }

    /// As [`Self::get`], but a leaf whose body is deleted comes as its proven stub: see [`LedgerRecord::is_deleted`].
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn get_with_expired(
        &self,
        leaf: LeafIndex,
        freshness: Freshness,
    ) -> Result<LedgerRecord, Error> {
        let pruned = match Box::pin(self.get(RecordName::Leaf(leaf), freshness)).await {
            Err(error) if error.reason() == Some(Reason::Pruned) => error,
            found => return found,
        };

        let until = Some(LeafIndex(leaf.0.saturating_add(1)));
        let options =
            ListOptions { from: leaf, until, freshness, with_expired: true, ..ListOptions::default() };
        Box::pin(self.list(options)).try_next().await?.ok_or(pruned)
    }

    /// Checks each record of a page against its stub, or against the floor if the member calls it deleted.
    pub(crate) async fn check_page(
        &self,
        call: &'static str,
        endpoint: &str,
        page: Vec<StoredRecord>,
        with_expired: bool,
        freshness: Freshness,
    ) -> Result<Vec<LedgerRecord>, Error> {
        let newest_deleted = page.iter().rfind(|stored| stored.content == Content::DELETED);
        let known = self.recent_floor().0.lock().map_or(UnixMillis(0), |(floor, _)| floor);

        // A floor never goes back, so one that covers the page needs no call.
        let floor = match newest_deleted.filter(|_| with_expired).map(|stored| stored.stub.accepted_at) {
            None => UnixMillis(0),
            Some(accepted_at) if accepted_at < known => known,
            Some(_) => Box::pin(self.read_floor(freshness)).await?,
        };
        self.verifier().records(page, floor).map_err(|fault| refuted(call, endpoint, fault))
    }

    async fn read_floor(&self, freshness: Freshness) -> Result<UnixMillis, Error> {
        let floor = match self.retention_for(Purpose::Proven, freshness).await {
            Ok(Reply { response, member })
                if response.floor.is_none() || self.caller().trusts(&member.address) =>
            {
                response.floor
            }
            Ok(_) => self.retention(freshness).await?.floor,
            // A ledger adopts no floor until all of its members know the call.
            Err(error) if error.is_unknown_call() => None,
            Err(error) => return Err(error),
        };

        let floor = UnixMillis(floor.map_or(0, |floor| floor.before_ms));
        *self.recent_floor().0.lock() = Some((floor, Instant::now()));
        Ok(floor)
    }

    async fn retention_for(
        &self,
        purpose: Purpose,
        freshness: Freshness,
    ) -> Result<Reply<v1::GetRetentionResponse>, Error> {
        let request = v1::GetRetentionRequest { stale_ok: freshness.into() };
        let reply = self.call(CALL, purpose, request, |mut ledger, request| async move {
            ledger.get_retention(request).await
        });

        let reply = reply.await?;
        self.header(CALL, &reply.member.address, reply.response.header.clone())?;
        Ok(reply)
    }
}
