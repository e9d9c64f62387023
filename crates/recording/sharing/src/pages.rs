//! Reads a list of dossiers page by page. Another bureau chooses how long it is, so it may not fit in memory.

use muniment_client::Dossier;
use muniment_core::{BureauNumber, Kind};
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
        dossiers.retain(|dossier| self.has_wanted_side(dossier));
        dossiers.truncate(self.left);
        self.left -= dossiers.len();
        match page.next {
            Some(next) => self.request.from_leaf = next.0,
            None => self.left = 0,
        }

        dossiers.retain(|dossier| self.request.leaf_index.is_none_or(|leaf| leaf == dossier.first.leaf.0));
        Ok(Some(dossiers))
    }

    /// A department that asks for its bureau's side means its own. A member also lists the dossiers in which a
    /// sibling has that side, and the department the other. The catalogue is common, and is searched by bureau.
    fn has_wanted_side(&self, dossier: &Dossier) -> bool {
        let Self { sharing, request, .. } = self;
        if dossier.first.stub.kind == Kind::CataloguePublished.number() {
            return true;
        }

        let is_own = |bureau: u32| sharing.client.bureau() == Some(BureauNumber(bureau));
        let provider_fits = !is_own(request.provider_bureau) || sharing.is_in_scope(&dossier.provider);
        let recipient_fits = !is_own(request.consumer_bureau) || sharing.has_recipient_in_scope(dossier);
        provider_fits && recipient_fits
    }
}
