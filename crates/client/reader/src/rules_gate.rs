//! Refuses a write that needs a later rules version than the ledger has.

use muniment_client::Client;
use muniment_core::RulesVersion;
use muniment_proto::header::Freshness;

use crate::{Error, Result};

/// Asks a member for the rules version in force, and compares it.
///
/// # Errors
/// [`Error::OldRules`], or if the call fails.
pub async fn require_rules(client: &Client, needed: RulesVersion) -> Result<()> {
    let in_force = Box::pin(client.parties(Freshness::Linearizable)).await?.rules;

    compare_rules(RulesVersion(u8::try_from(in_force).unwrap_or(u8::MAX)), needed)
}

/// As [`require_rules`], for a version that is known.
pub fn compare_rules(in_force: RulesVersion, needed: RulesVersion) -> Result<()> {
    if in_force < needed {
        return Err(Error::OldRules { needed, in_force });
    }
    Ok(())
}
