//! What an administrator must know before voting for a rules version.

use clap::Args;
use muniment_core::RulesVersion;
use muniment_core::v1::record::Body;
use muniment_io::console;
use muniment_state_machine::has_common_catalogue;

use crate::confirm::confirm;

const COMMON_CATALOGUE: &str = "from rules version 5, every bureau can read all catalogue entries that are not \
    confidential, including earlier and withdrawn ones. This cannot be undone. `muniment catalogue list --all` \
    shows your entries";

/// What becomes readable if a ledger goes from one version to another.
pub(super) fn between(from: u32, to: u32) -> Option<&'static str> {
    let is_common = |rules| has_common_catalogue(RulesVersion(u8::try_from(rules).unwrap_or(u8::MAX)));
    (is_common(to) && !is_common(from)).then_some(COMMON_CATALOGUE)
}

/// The same for a proposal.
pub(super) fn of_proposal(body: &Body) -> Option<&'static str> {
    let Body::RuleSetAdopted(adopted) = body else { return None };
    between(adopted.rules.saturating_sub(1), adopted.rules)
}

/// The option of the commands that vote for a rules version or a floor.
#[derive(Debug, Args)]
pub(crate) struct Consent {
    /// Approve without being asked, even if that lets bureaus read more or deletes reports. Required without a terminal.
    #[arg(long)]
    yes: bool,
}

impl Consent {
    /// Prints a notice. Fails unless the option or a person at a terminal agrees to go on.
    pub(super) fn obtain(&self, notice: &str) -> anyhow::Result<()> {
        console::note(format_args!("notice: {notice}"))?;
        confirm(self.yes)
    }
}
