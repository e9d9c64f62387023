//! Chooses the dossiers that a request asks for, without reading the disk.

use std::cmp::Reverse;

use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::question::VALUES_MAX;
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_proto::field_error::FieldError;
use muniment_proto::record_filter::page_size;
use muniment_proto::v1;
use muniment_raft::LedgerView;
use muniment_state_machine::state::entities::Bureau;
use muniment_state_machine::state::names::Names;
use muniment_state_machine::{has_common_catalogue, is_overseer};

use super::dossier::{Dossier, Party};
use super::table::{FIRST_KINDS, Table};
use super::text::SearchText;
use crate::rights::Reader;

/// The least similarity, from 0 to 100, of an entry that does not contain the text.
const SIMILARITY_MIN: usize = 40;

/// A page ends once its dossiers have so many leaves. Their records would fill many pages.
const PAGE_LEAVES_MAX: usize = 65_536;

/// The matches for one page. Their leaves are not checked for read rights yet.
pub(super) struct Chosen {
    pub(super) dossiers: Vec<v1::Dossier>,
    /// The first match of the next page.
    pub(super) next: Option<LeafIndex>,
}

/// A checked request.
pub(super) struct Selection {
    pub(super) request: v1::ListDossiersRequest,
    page_size: usize,
    kind: Kind,
    text: SearchText,
}

impl TryFrom<v1::ListDossiersRequest> for Selection {
    type Error = FieldError;

    fn try_from(request: v1::ListDossiersRequest) -> Result<Self, FieldError> {
        let kind = FIRST_KINDS.iter().find(|kind| i32::from(kind.number()) == request.kind);
        let kind = *kind.ok_or_else(|| FieldError::invalid("kind", "starts no dossier"))?;

        if request.data_sets.len() > VALUES_MAX {
            return Err(FieldError::invalid("data_sets", format!("has more than {VALUES_MAX} values")));
        }
        for (field, value) in [("text", &request.text), ("consumer", &request.consumer)] {
            if value.len() > IDENTIFIER_BYTES_MAX {
                return Err(FieldError::invalid(
                    field,
                    format!("is longer than {IDENTIFIER_BYTES_MAX} bytes"),
                ));
            }
        }

        let is_search = request.similar || request.exact || !request.text.is_empty();
        if is_search && kind != Kind::CataloguePublished {
            return Err(FieldError::invalid("text", "is only for the catalogue"));
        }

        let text = SearchText::new(&request.text);
        Ok(Self { page_size: page_size(request.page_size)?, request, kind, text })
    }
}

impl Selection {
    pub(super) fn choose(&self, table: &Table, view: &LedgerView, caller: &Reader) -> Chosen {
        let Self { request, kind, text, .. } = self;
        let names = view.state.names();
        let end = view.size.next_leaf();

        let from = LeafIndex(request.from_leaf.max(request.leaf_index.unwrap_or(0)));
        let last = LeafIndex(request.leaf_index.unwrap_or(u64::MAX));
        let candidates: Box<dyn Iterator<Item = &Dossier>> = if request.data_sets.is_empty() {
            Box::new(table.starting_at(*kind, from))
        } else {
            Box::new(
                table.naming(*kind, &request.data_sets).into_iter().filter(|dossier| dossier.leaf >= from),
            )
        };

        // Rights come first, so that neither a page's end nor the time taken depends on a withheld title.
        let reads_all = view.state.get::<Bureau>(&caller.bureau).is_some_and(is_overseer);
        let is_common = *kind == Kind::CataloguePublished && has_common_catalogue(view.state.head().rules);
        let is_visible = |dossier: &&Dossier| {
            let is_open_to_all = is_common && dossier.supervisor.is_none();
            let is_in_scope = caller.department.as_ref().is_none_or(|department| {
                dossier
                    .recipients()
                    .chain([&dossier.provider])
                    .any(|party| department.has(&party.name, names))
            });

            is_open_to_all || is_in_scope && (reads_all || concerns(dossier, caller.bureau, names))
        };
        let matching = candidates
            .take_while(|dossier| dossier.leaf < end && dossier.leaf <= last)
            .filter(is_visible)
            .filter(|dossier| self.meets_conditions(dossier, names, end));

        let chosen = if request.similar {
            self.most_similar(matching)
        } else {
            let fits = if request.exact { SearchText::is_name_of } else { SearchText::is_in };
            matching.filter(|dossier| fits(text, &dossier.text)).take(self.page_size + 1).collect()
        };

        let mut dossiers = Vec::new();
        let mut leaves = 0;
        for dossier in chosen {
            if dossiers.len() == self.page_size || leaves >= PAGE_LEAVES_MAX {
                return Chosen { dossiers, next: Some(dossier.leaf) };
            }

            let described = describe(dossier, names, end);
            leaves += described.leaves.len();
            dossiers.push(described);
        }
        Chosen { dossiers, next: None }
    }

    fn meets_conditions(&self, dossier: &Dossier, names: &Names, end: LeafIndex) -> bool {
        let request = &self.request;
        let acts_for =
            |bureau: u32, party: &Party| bureau == 0 || party.bureau(names) == Some(BureauNumber(bureau));
        let is_recipient = |party: &Party| {
            let has_name = request.consumer.is_empty() || party.is(&request.consumer, names);
            has_name && acts_for(request.consumer_bureau, party)
        };

        dossier.changed_at.0 >= request.changed_from_ms
            && acts_for(request.provider_bureau, &dossier.provider)
            && dossier.recipients().any(is_recipient)
            && !(request.open_only && dossier.is_closed(names, end))
    }

    fn most_similar<'a>(&self, dossiers: impl Iterator<Item = &'a Dossier>) -> Vec<&'a Dossier> {
        let mut scored: Vec<(usize, &Dossier)> = dossiers
            .map(|dossier| (self.text.similarity(&dossier.text), dossier))
            .filter(|(similarity, dossier)| *similarity >= SIMILARITY_MIN || self.text.is_in(&dossier.text))
            .collect();

        scored.sort_by_key(|(similarity, _)| Reverse(*similarity));
        scored.into_iter().take(self.page_size).map(|(_, dossier)| dossier).collect()
    }
}

/// Whether a bureau supervises a dossier, or acts for one of its parties.
fn concerns(dossier: &Dossier, caller: BureauNumber, names: &Names) -> bool {
    // Having recorded something else in an unowned name gives no right to a confidential record.
    let needs_ownership =
        dossier.supervisor.is_some() && dossier.submitter != caller && dossier.recalled.is_none();
    let bureau = |party: &Party| if needs_ownership { names.owner(&party.name) } else { party.bureau(names) };

    let mut parties = dossier.recipients().chain([&dossier.provider]);
    dossier.supervisor == Some(caller) || parties.any(|party| bureau(party) == Some(caller))
}

fn describe(dossier: &Dossier, names: &Names, end: LeafIndex) -> v1::Dossier {
    let number = |party: &Party| party.bureau(names).map_or(0, |bureau| bureau.0);
    let later = dossier.later(names, end).map(|later| later.leaf.0);

    v1::Dossier {
        leaves: std::iter::once(dossier.leaf.0).chain(later).collect(),
        provider: dossier.provider.name.to_string(),
        provider_bureau: number(&dossier.provider),
        consumer_bureau: number(&dossier.consumer),
        is_closed: dossier.is_closed(names, end),
    }
}
