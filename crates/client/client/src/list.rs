//! Records page by page.

use std::collections::VecDeque;

use futures::future::{OptionFuture, RemoteHandle};
use futures::stream::try_unfold;
use futures::{FutureExt as _, Stream};
use muniment_core::LeafIndex;
use muniment_core::checkpoint::CheckpointBody;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::PAGE_SIZE_MAX;
use muniment_proto::stored_record::StoredRecord;
use muniment_proto::{FieldError, v1};

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed, refuted};
use crate::error::Error;
use crate::evidence::EvidenceError;
use crate::record::LedgerRecord;
use crate::verifier::rolled_back;

const CALL: &str = "ListRecords";

/// Which records are listed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ListOptions {
    /// First leaf.
    pub from: LeafIndex,
    /// The leaf after the last; `None` = the tree's size when the first page is served.
    pub until: Option<LeafIndex>,
    /// Which leaves; none = all.
    pub filter: Option<v1::RecordFilter>,
    /// How fresh the response must be.
    pub freshness: Freshness,
    /// The number of records in a page; `None` = the server's default.
    pub page_size: Option<u32>,
    /// Whether a [deleted](LedgerRecord::is_deleted) report comes as its proven stub. Otherwise the list fails there
    /// with PRUNED.
    pub with_expired: bool,
}

/// A member's unverified response for one page.
type Page = Result<Reply<v1::ListRecordsResponse>, Error>;

struct Pages {
    client: Client,
    purpose: Purpose,
    request: v1::ListRecordsRequest,
    page: VecDeque<LedgerRecord>,
    /// The prefetch of the next page, if one is running. Dropping it cancels the call.
    ahead: Option<RemoteHandle<Page>>,
    /// The first leaf that may come next.
    next: LeafIndex,
    /// Size that all pages reflect.
    pinned: Option<u64>,
    is_last: bool,
}

impl Client {
    /// Lists records, ascending by leaf. Each is checked against its stub, and proven under a checkpoint if
    /// one covers it. All pages reflect one tree size. Nothing is requested until the stream is polled; from
    /// the second page on, the next page is prefetched. An error ends the stream.
    ///
    /// Without a filter the list is complete: it has every leaf of its range up to that size, which is at
    /// least that of the last checkpoint that this client verified (with [`Freshness::StaleOk`] the size is
    /// not checked). With a filter each record is proven, but not that none was left out, so
    /// only the own bureau's nodes are asked.
    pub fn list(
        &self,
        options: ListOptions,
    ) -> impl Stream<Item = Result<LedgerRecord, Error>> + Send + use<> {
        let purpose = if options.filter.is_some() { Purpose::Read } else { Purpose::Proven };
        self.list_for(purpose, options)
    }

    /// As [`Self::list`], for a caller that draws conclusions from what is withheld. Nothing proves that a
    /// body had to be withheld, so this list never comes from another bureau's member.
    pub fn list_readable(
        &self,
        options: ListOptions,
    ) -> impl Stream<Item = Result<LedgerRecord, Error>> + Send + use<> {
        self.list_for(Purpose::Read, options)
    }

    fn list_for(
        &self,
        purpose: Purpose,
        options: ListOptions,
    ) -> impl Stream<Item = Result<LedgerRecord, Error>> + Send + use<> {
        let page_size = options.page_size.map_or(0, |size| {
            i32::try_from(size.clamp(1, u32::try_from(PAGE_SIZE_MAX).unwrap_or(u32::MAX))).unwrap_or(i32::MAX)
        });
        let request = v1::ListRecordsRequest {
            from_leaf: options.from.0,
            until_leaf: options.until.map_or(0, |leaf| leaf.0),
            filter: options.filter,
            decode: false,
            page_size,
            page_token: String::new(),
            stale_ok: options.freshness.into(),
            with_expired: options.with_expired,
        };

        let pages = Pages {
            client: self.clone(),
            purpose,
            request,
            page: VecDeque::new(),
            ahead: None,
            next: options.from,
            pinned: None,
            is_last: false,
        };

        try_unfold(pages, |mut pages| async move {
            loop {
                if let Some(record) = pages.page.pop_front() {
                    return Ok(Some((record, pages)));
                }
                if pages.is_last {
                    return Ok(None);
                }
                pages.next_page().await?;
            }
        })
    }
}

impl Pages {
    /// Gets the next page and checks it.
    async fn next_page(&mut self) -> Result<(), Error> {
        let known = if self.pinned.is_none() { self.client.pin().await? } else { None };
        let Reply { response, member } = match OptionFuture::from(self.ahead.take()).await {
            Some(Ok(page)) => page,
            // Retry a failed prefetch: its fault may be gone by now.
            Some(Err(_)) | None => self.fetch().await?,
        };

        let is_first = self.pinned.is_none();
        self.is_last = response.next_page_token.is_empty();
        self.request.page_token = response.next_page_token;
        if !self.is_last && !is_first {
            // A caller that wants a second page probably wants more, so prefetch while this one is checked.
            let (task, handle) = self.fetch().remote_handle();
            tokio::spawn(task);
            self.ahead = Some(handle);
        }

        let endpoint = &member.address;
        self.client.header(CALL, endpoint, response.header)?;
        if *self.pinned.get_or_insert(response.pinned_size) != response.pinned_size {
            let fault = FieldError::invalid("pinned_size", "differs from the previous page");
            return Err(malformed(CALL, endpoint, fault));
        }
        if let Some(known) = known {
            check_size(&self.request, &known.body, response.pinned_size)
                .map_err(|fault| refuted(CALL, endpoint, fault))?;
        }

        let mut page = Vec::with_capacity(response.records.len());
        for stored in response.records {
            let stored = StoredRecord::try_from(stored).map_err(|fault| malformed(CALL, endpoint, fault))?;
            let found = stored.leaf;
            let follows = if self.request.filter.is_none() { found == self.next } else { found >= self.next };
            if !follows {
                let fault = EvidenceError::Sequence { expected: self.next, found };
                return Err(refuted(CALL, endpoint, fault));
            }
            self.next = LeafIndex(found.0.saturating_add(1));
            page.push(stored);
        }

        let freshness = self.request.stale_ok.into();
        let mut records =
            self.client.check_page(CALL, endpoint, page, self.request.with_expired, freshness).await?;
        if self.is_last {
            check_end(&self.request, self.next, response.pinned_size)
                .map_err(|fault| refuted(CALL, endpoint, fault))?;
        }

        self.client.prove_page(CALL, endpoint, &mut records, response.proof).await?;
        self.page = records.into();
        Ok(())
    }

    fn fetch(&self) -> impl Future<Output = Page> + Send + use<> {
        let client = self.client.clone();
        let request = self.request.clone();
        let purpose = self.purpose;
        async move {
            client
                .call(CALL, purpose, request, |mut ledger, request| async move {
                    ledger.list_records(request).await
                })
                .await
        }
    }
}

/// A linearizable response must cover all that was cosigned before the request. A stale read may lag.
fn check_size(
    request: &v1::ListRecordsRequest,
    known: &CheckpointBody,
    size: u64,
) -> Result<(), EvidenceError> {
    let is_smaller = request.stale_ok.is_none() && size < known.size.0;
    if is_smaller { Err(rolled_back(known, Some(size))) } else { Ok(()) }
}

/// The last page of an unfiltered list must end where the range or the tree ends.
fn check_end(request: &v1::ListRecordsRequest, next: LeafIndex, size: u64) -> Result<(), EvidenceError> {
    let until = if request.until_leaf == 0 { size } else { size.min(request.until_leaf) };
    let is_cut = request.filter.is_none() && next.0 < until;
    if is_cut { Err(EvidenceError::Cut { next, until: LeafIndex(until) }) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use muniment_core::{Hash, Suite, TreeSize};

    use super::*;

    /// A dishonest member can return only the first records, or none, and claim that the list is complete.
    #[test]
    fn a_list_that_leaves_out_the_last_leaves_is_refuted() {
        let all = v1::ListRecordsRequest::default();
        let some = v1::ListRecordsRequest { until_leaf: 5, ..all.clone() };
        let filtered = v1::ListRecordsRequest { filter: Some(v1::RecordFilter::default()), ..all.clone() };
        for (request, next, is_valid) in [
            (&all, 0, false),
            (&all, 62, false),
            (&all, 63, true),
            (&some, 4, false),
            (&some, 5, true),
            (&filtered, 3, true),
        ] {
            let checked = check_end(request, LeafIndex(next), 63);
            assert_eq!(checked.is_ok(), is_valid, "{request:?} up to {next}: {checked:?}");
        }
    }

    #[test]
    fn a_list_of_a_tree_smaller_than_the_pinned_one_is_refuted_unless_it_may_be_stale() {
        let known = CheckpointBody {
            origin: "example/ledger".to_owned(),
            size: TreeSize(63),
            root: Hash([1; 32]),
            suite: Suite::Blake3,
            members_epoch: 0,
            members_digest: Hash([2; 32]),
        };
        let fresh = v1::ListRecordsRequest::default();
        let stale = v1::ListRecordsRequest { stale_ok: Some(v1::StaleOk::default()), ..fresh.clone() };
        for (request, size, is_valid) in
            [(&fresh, 3, false), (&fresh, 63, true), (&fresh, 64, true), (&stale, 3, true)]
        {
            assert_eq!(check_size(request, &known, size).is_ok(), is_valid, "{request:?} of {size}");
        }
    }
}
