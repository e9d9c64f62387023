//! Accesses from typed names, with the grant that they should cite.

mod doubts;
mod exchange;
mod omissions;
mod parties;
mod recorded;
mod report;

use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Leaf, Outcome, Record, Side, Time};
use muniment_core::{LeafIndex, Reason, spelling};
use muniment_proto::v1::AuthorisationState;

use crate::catalogue::{Entry, item_codes};
use crate::limits::distinct;
use crate::names::codes;
use crate::{Result, Sharing};

/// Which grant an access cites.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Citation {
    /// The one that covers it, or else the closest.
    #[default]
    Auto,
    /// No grant.
    None,
    /// This one.
    Leaf(LeafIndex),
}

impl Citation {
    /// The leaf, if it names one.
    #[must_use]
    pub const fn leaf(self) -> Option<LeafIndex> {
        if let Self::Leaf(leaf) = self { Some(leaf) } else { None }
    }
}

/// An access as somebody has typed it.
#[derive(Clone, Debug, Default)]
pub struct TypedAccess {
    /// The data set's code or title.
    pub data_set: String,
    /// By default the data set's provider.
    pub provider: Option<String>,
    /// By default the caller's bureau or department.
    pub consumer: Option<String>,
    /// By default the side for which the caller acts.
    pub side: Option<Side>,
    /// The grant to cite.
    pub citation: Citation,
    /// Items, by code or name.
    pub items: Vec<String>,
    /// Empty if it is not stated.
    pub purpose: String,
    /// The rows that were returned, if they are stated.
    pub rows: Option<u64>,
    /// The ID that both sides know. A check needs none.
    pub exchange: String,
    /// How it ended.
    pub outcome: Outcome,
    /// Who acted. A check needs none.
    pub actor: Option<Actor>,
    /// By default the ledger's present time.
    pub at: Option<Time>,
    /// Whether to accept values that look like mistakes.
    pub as_typed: bool,
}

impl TypedAccess {
    fn record(&self, body: &AccessExecuted, occurred_at: Option<Time>) -> Record {
        let body = Some(Body::AccessExecuted(body.clone()));
        Record { actor: self.actor.clone(), occurred_at, body, ..Record::default() }
    }
}

/// An access with the names that records have.
#[derive(Clone, Debug)]
pub struct Access {
    /// Its body. The side is the provider's if it is neither typed nor follows from the caller.
    pub body: AccessExecuted,
    /// The grant that it cites, if the caller may read it.
    pub cited: Option<AuthorisationState>,
    /// A closer grant, under which the provider may be passing on another's data.
    unconfirmed: Option<LeafIndex>,
    side: Option<Side>,
    entry: Option<Entry>,
}

impl Sharing<'_> {
    /// Completes an access, and finds its grant.
    ///
    /// # Errors
    /// If a name is unknown or ambiguous, or a party is missing and does not follow from the rest.
    pub async fn access(&self, typed: &TypedAccess) -> Result<Access> {
        let data_set = Box::pin(self.accessed_data_set(typed)).await?;
        let provider = Box::pin(self.provider_of(typed, &data_set)).await?;
        let provides = self.provides(&provider, &data_set);
        let consumer = self.consumer_of(typed, &provider, provides)?;

        let side = typed.side.or(match (provides, self.owns_name(&consumer)) {
            (true, false) => Some(Side::Provider),
            (false, true) => Some(Side::Consumer),
            _ => None,
        });

        let mut body = AccessExecuted {
            side: side.unwrap_or(Side::Provider).into(),
            exchange: spelling::text(&typed.exchange).into_owned(),
            provider,
            consumer,
            data_set: data_set.code.clone(),
            items: accessed_items(&typed.items, data_set.entry.as_slice())?,
            purpose: spelling::text(&typed.purpose).into_owned(),
            outcome: typed.outcome.into(),
            rows: typed.rows.unwrap_or(0),
            ..AccessExecuted::default()
        };

        let mut leaf = typed.citation.leaf();
        let mut unconfirmed = None;
        if typed.citation == Citation::Auto {
            let record = typed.record(&body, typed.at);
            let found = Box::pin(self.client.find_authorisation(&record, self.freshness)).await?;
            leaf = found.leaf;
            unconfirmed = found.unconfirmed;
        }
        body.authorisation = leaf.map(|leaf| Leaf { index: leaf.0 });

        let cited = self.readable_grant(leaf).await?;
        self.ensure_names_known(typed, &body, &data_set, cited.as_ref())?;
        Ok(Access { body, cited, unconfirmed, side, entry: data_set.entry })
    }

    async fn readable_grant(&self, leaf: Option<LeafIndex>) -> Result<Option<AuthorisationState>> {
        let Some(leaf) = leaf else { return Ok(None) };

        match Box::pin(self.client.authorisation(leaf, self.freshness)).await {
            Err(error) if matches!(error.reason(), Some(Reason::NotFound | Reason::NotPermitted)) => Ok(None),
            state => Ok(Some(state?)),
        }
    }
}

/// An item that the catalogue lacks stays as typed, since it may have been read all the same.
fn accessed_items(typed: &[String], entries: &[Entry]) -> Result<Vec<String>> {
    distinct("item", typed, REPEATED_MAX)?;

    let found =
        typed.chunks(1).flat_map(|item| item_codes(item, entries, 1).unwrap_or_else(|_| item.to_vec()));
    Ok(codes(&found.collect::<Vec<_>>()))
}

/// Gives `None` for a read that the caller's role does not offer.
pub(crate) fn if_offered<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is_not_permitted() => Ok(None),
        result => result.map(Some),
    }
}
