//! What an administrator must know before voting for a rules version.

use std::io::{self, IsTerminal as _};

use anyhow::bail;
use clap::Args;
use muniment_core::RulesVersion;
use muniment_core::v1::record::Body;
use muniment_io::{UsageError, console};
use muniment_state_machine::has_common_catalogue;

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

/// The option of the commands that vote for a rules version.
#[derive(Debug, Args)]
pub(crate) struct Consent {
    /// Approve a rules version that lets bureaus read more, without being asked. Required without a terminal.
    #[arg(long)]
    yes: bool,
}

impl Consent {
    /// Prints a notice. Fails unless the option or a person at a terminal agrees to go on.
    pub(super) fn obtain(&self, notice: &str) -> anyhow::Result<()> {
        console::note(format_args!("notice: {notice}"))?;
        if self.yes {
            return Ok(());
        }

        let can_ask = io::stdin().is_terminal() && io::stderr().is_terminal();
        if !can_ask {
            let refusal =
                "nothing was submitted: there is no terminal on which to ask. To approve, add --yes";
            bail!(UsageError(refusal.to_owned()));
        }

        console::note("Go on? [y/N]")?;
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;

        let agrees = matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
        anyhow::ensure!(agrees, "nothing was submitted: to approve, run it again and answer y");
        Ok(())
    }
}
