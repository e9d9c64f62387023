//! The names by which people know bureaus.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::Client;
use muniment_core::members::MemberList;
use muniment_core::trust::TrustFile;
use muniment_core::{BureauNumber, Reason, spelling};
use muniment_io::UsageError;
use muniment_proto::header::Freshness;
use muniment_proto::v1::GetBureauResponse;

use crate::Result;

/// The bureaus by number.
#[derive(Clone, Debug)]
pub struct Bureaus(pub BTreeMap<u32, Bureau>);

/// What is known of one bureau.
#[derive(Clone, Debug)]
pub struct Bureau {
    /// The member's code, as used in its key names. Empty for a bureau that never had a member.
    pub member: String,
    /// Its entry in the ledger's state.
    pub state: GetBureauResponse,
}

impl Bureau {
    /// Its first non-empty name: the member's code, the bureau's name or the bureau's code.
    fn short(&self) -> &str {
        self.names().into_iter().find(|name| !name.is_empty()).unwrap_or_default()
    }

    fn names(&self) -> [&str; 3] {
        [&self.member, &self.state.name, &self.state.code]
    }
}

impl Bureaus {
    /// Reads the bureaus. Members' codes come from the trust file.
    pub async fn read(client: &Client, freshness: Freshness) -> Result<Self> {
        // A checkpoint reveals members that joined after the trust file was written. Without one, none has.
        drop(Box::pin(client.checkpoint(None)).await);
        let mut bureaus = Self::of_trust(&client.current_trust());

        // The parties include the bureaus without a member.
        let parties = Box::pin(client.parties(freshness)).await?;
        let mut all = BTreeSet::from_iter(parties.bureaus.iter().map(|known| known.bureau));
        all.extend(bureaus.0.keys());

        for number in all {
            match Box::pin(client.bureau_state(BureauNumber(number), freshness)).await {
                Ok(state) => bureaus.add(number, state),
                Err(error) if error.reason() == Some(Reason::NotFound) => drop(bureaus.0.remove(&number)),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(bureaus)
    }

    /// Adds a bureau's state, unless the bureau is only invited. A registered bureau's code has a scheme.
    pub(crate) fn add(&mut self, number: u32, state: GetBureauResponse) {
        let member = self.0.remove(&number).map(|bureau| bureau.member).unwrap_or_default();
        if !member.is_empty() || state.code.contains(':') {
            self.0.insert(number, Bureau { member, state });
        }
    }

    /// The members in a trust file, named by their codes.
    #[must_use]
    pub fn of_trust(trust: &TrustFile) -> Self {
        Self::of_lists(&trust.epochs)
    }

    /// The members in these lists, named by their codes.
    #[must_use]
    pub fn of_lists(lists: &[MemberList]) -> Self {
        let members = lists.iter().flat_map(|epoch| &epoch.members);
        let bureau = |code: &String| Bureau { member: code.clone(), state: GetBureauResponse::default() };
        Self(members.map(|member| (member.number.0, bureau(&member.code))).collect())
    }

    /// The members that the client knows, and the bureau `number`. Unlike [`Self::read`], this works while
    /// nothing is cosigned.
    pub async fn with(client: &Client, number: Option<u32>, freshness: Freshness) -> Result<Self> {
        let mut bureaus = Self::of_trust(&client.current_trust());
        if let Some(number) = number.filter(|number| *number != 0 && !bureaus.0.contains_key(number)) {
            match Box::pin(client.bureau_state(BureauNumber(number), freshness)).await {
                Ok(state) => drop(bureaus.0.insert(number, Bureau { member: String::new(), state })),
                Err(error) if error.reason() == Some(Reason::NotFound) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(bureaus)
    }

    /// A bureau's name within a sentence.
    #[must_use]
    pub fn label(&self, number: u32) -> String {
        let name = self.0.get(&number).map(Bureau::short).filter(|name| !name.is_empty());
        name.map_or_else(|| format!("bureau {number}"), str::to_owned)
    }

    /// A bureau's display name, or its number if it has no name.
    #[must_use]
    pub fn name(&self, number: BureauNumber) -> String {
        let named = self.0.get(&number.0).map(Bureau::short).filter(|name| !name.is_empty());
        match named {
            _ if number.0 == 0 => "the ledger".to_owned(),
            Some(name) => name.to_owned(),
            None => number.to_string(),
        }
    }

    /// Finds a bureau by number, code or name.
    ///
    /// # Errors
    /// If none matches. The error lists all bureaus.
    pub fn find(&self, text: &str) -> Result<BureauNumber, UsageError> {
        // The ledger itself has number 0.
        if text == "0" {
            return Ok(BureauNumber(0));
        }

        let text = &*spelling::text(text);
        let number: Option<u32> = text.parse().ok();
        let is_named = |bureau: &Bureau| bureau.names().iter().any(|name| name.eq_ignore_ascii_case(text));
        let found = self.0.iter().find(|(found, bureau)| number == Some(**found) || is_named(bureau));

        found.map(|(number, _)| BureauNumber(*number)).ok_or_else(|| {
            let known: Vec<String> = self.0.keys().map(|number| self.name(BureauNumber(*number))).collect();
            UsageError(format!(
                "no bureau has the name or number {text:?}; the bureaus are: {}",
                known.join(", ")
            ))
        })
    }
}
