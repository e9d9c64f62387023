//! A ledger as one bureau sees it at one moment.

use std::collections::HashMap;
use std::sync::OnceLock;

use muniment_client::Client;
use muniment_core::{BureauNumber, RulesVersion, UnixMillis};
use muniment_proto::header::Freshness;
use muniment_reader::{Bureaus, Ledger, Parties, Proof, ReadPoint};
use parking_lot::Mutex;

use crate::RefusalKind::{Invalid, NotPermitted};
use crate::catalogue::Entry;
use crate::{RefusalCode, Result};

/// A connection with the ledger's names. Open one for each command or request.
#[derive(Debug)]
pub struct Sharing<'a> {
    /// The connection, whose bureau acts.
    pub client: &'a Client,
    /// How fresh each read must be.
    pub freshness: Freshness,
    /// The bureaus.
    pub bureaus: Bureaus,
    /// Who owns which name.
    pub parties: Parties,
    /// The ledger before all further reads. A draft must not overwrite what has changed since.
    pub read_point: ReadPoint,
    /// The time of present states, and of drafts.
    pub now: UnixMillis,
    /// Whether to accept a full `SCHEME:VALUE` that no party list or readable catalogue entry has.
    pub accepts_unlisted: bool,
    pub(crate) rules: RulesVersion,
    pub(crate) incomplete_bureaus: OnceLock<Vec<BureauNumber>>,
    /// The result of each code that [`Self::remember_entries`] has looked up.
    pub(crate) remembered: Mutex<HashMap<String, Option<Entry>>>,
}

impl<'a> Sharing<'a> {
    /// Reads the names.
    pub async fn open(client: &'a Client, freshness: Freshness) -> Result<Self> {
        let bureaus = Box::pin(Bureaus::read(client, freshness)).await?;
        let listed = Box::pin(client.parties(freshness)).await?;

        Ok(Self {
            client,
            freshness,
            bureaus,
            read_point: ReadPoint::of(&listed),
            rules: RulesVersion(u8::try_from(listed.rules).unwrap_or(u8::MAX)),
            parties: Parties::of_list(listed),
            now: muniment_io::now(),
            accepts_unlisted: false,
            incomplete_bureaus: OnceLock::new(),
            remembered: Mutex::default(),
        })
    }

    /// The caller's bureau.
    ///
    /// # Errors
    /// If the connection does not state it.
    pub fn bureau(&self) -> Result<BureauNumber> {
        let remedy = "the context has no bureau: run `muniment context set NAME --bureau NUMBER`";
        self.client.bureau().ok_or_else(|| Invalid.because(remedy))
    }

    /// The connection, for the reads of `muniment-reader`.
    #[must_use]
    pub const fn ledger(&self) -> Ledger<'a> {
        Ledger { client: self.client, freshness: self.freshness, proof: Proof::List }
    }

    /// What is known to be missing from the results so far.
    #[must_use]
    pub fn caveat(&self) -> Option<String> {
        let names: Vec<String> =
            self.incomplete_bureaus.get()?.iter().map(|bureau| self.bureaus.name(*bureau)).collect();
        Some(format!(
            "INCOMPLETE: a member does not list the newest records of {}, which has too many",
            names.join(", ")
        ))
    }

    /// Fails unless the caller is the bureau that may do something.
    pub(crate) fn ensure_is(&self, entitled: Option<BureauNumber>, action: &str) -> Result<()> {
        if entitled == Some(self.bureau()?) {
            return Ok(());
        }

        let name = entitled.map_or_else(|| "its own bureau".to_owned(), |bureau| self.bureaus.name(bureau));
        Err(NotPermitted.coded(RefusalCode::NotEntitled, format!("only {name} can {action}")))
    }
}
