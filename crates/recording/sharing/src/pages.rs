//! Reads a list of dossiers page by page. Another bureau chooses how long it is, so it may not fit in memory.

use muniment_client::Dossier;
use muniment_core::Kind;
use muniment_proto::v1::ListDossiersRequest;

use crate::{Result, Sharing};

/// The pages of a list that have yet to be read.
pub(crate) struct Pages<'a> {
    sharing: &'a Sharing<'a>,
    request: ListDossiersRequest,
    /// How many more dossiers are wanted.
    left: usize,
}

impl Sharing<'_> {
    /// The first dossiers of a kind that meet a request's conditions.
    pub(crate) fn pages(&self, kind: Kind, mut request: ListDossiersRequest, limit: usize) -> Pages<'_> {
        request.kind = kind.number().into();
        request.stale_ok = self.freshness.into();

        Pages { sharing: self, request, left: limit }
    }

    /// As [`Self::pages`], all at once.
    pub(crate) async fn dossiers(
        &self,
        kind: Kind,
        request: ListDossiersRequest,
        limit: usize,
    ) -> Result<Vec<Dossier>> {
        let mut pages = self.pages(kind, request, limit);

        let mut dossiers = Vec::new();
        while let Some(page) = pages.next().await? {
            dossiers.extend(page);
        }
        Ok(dossiers)
    }
}

impl Pages<'_> {
    /// `None` after the last page.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Dossier>>> {
        if self.left == 0 {
            return Ok(None);
        }

        self.request.page_size = i32::try_from(self.left).unwrap_or(i32::MAX);
        let page = Box::pin(self.sharing.client.dossiers(self.request.clone())).await?;

        if !page.incomplete_bureaus.is_empty() {
            self.sharing.incomplete_bureaus.get_or_init(|| page.incomplete_bureaus);
        }

        let mut dossiers = page.dossiers;
        dossiers.truncate(self.left);
        self.left -= dossiers.len();
        match page.next {
            Some(next) => self.request.from_leaf = next.0,
            None => self.left = 0,
        }

        dossiers.retain(|dossier| self.request.leaf_index.is_none_or(|leaf| leaf == dossier.first.leaf.0));
        Ok(Some(dossiers))
    }
}
