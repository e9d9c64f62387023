//! `muniment access`: checking and recording the use of a data set.

mod arguments;
mod check;
mod literal;
mod permit;
mod record;
mod refusals;

use clap::Subcommand;
use muniment_client::Client;
use muniment_core::v1::AccessExecuted;

pub(super) use self::arguments::claimed_time;
use crate::exit::Exit;

#[derive(Debug, Subcommand)]
pub(crate) enum AccessCommand {
    /// Record an access before you serve it, if a grant allows it. Serve it only after exit code 0.
    ///
    /// The grant is found for you. The ledger decides and records in one step, so neither a revocation nor another
    /// caller's rows can come between. If the access is not allowed, the attempt is recorded as refused, and the exit
    /// code is 7. If you then serve nothing after all, run `muniment record not-served`.
    ///
    /// In a script, give the data set's full code: another bureau's entry can make a title ambiguous. The command needs
    /// rules version 6.
    Permit(permit::PermitArguments),
    /// Tell whether a grant covers an access, and which flags stand against it.
    ///
    /// The grant is found for you. Exits with code 0 if the access is covered, and 7 if it is not. Nothing is
    /// written, and the result does not guarantee a later verdict.
    ///
    /// Each side has its own count of a quota's rows. Without --side, the grantor's check uses one count, and
    /// any other bureau's uses both.
    ///
    /// When you record the access, give the printed record time as --at, or as its `occurred_at`. A revocation in
    /// between then does not flag it. There is no record time with --at or --stale.
    ///
    /// For a licence, use `muniment licence check`.
    Check(check::CheckArguments),
    /// Report your bureau's side of an access.
    ///
    /// The grant is found for you. An access that no grant covers is recorded too, with flags, and the exit code
    /// is 0. If your bureau has reported the exchange already, nothing is written, and the exit code is 7.
    ///
    /// Flags are permanent, so a likely mistake is refused unless you add --as-typed. So is a report without the
    /// purpose or the items that its grant limits. If a grant stopped covering the access within the last day, give
    /// its time with --at.
    ///
    /// A reporter's certificate needs --provider and the data set's full code. It cannot read corrections, so it
    /// recognises a report only by its first values.
    Record(record::RecordArguments),
    /// List the requests in a gateway's log that its check did not allow.
    ///
    /// While the check only observes, these are the requests that enforcing would have refused. The reason is
    /// their flags, `path`, `header` or `mapping`, or else `undecided` or `unchecked` without a verdict.
    Refusals(refusals::RefusalsArguments),
}

pub(crate) async fn run(client: &Client, command: AccessCommand) -> anyhow::Result<Exit> {
    match command {
        AccessCommand::Permit(arguments) => Box::pin(permit::run(client, arguments)).await,
        AccessCommand::Check(arguments) => Box::pin(check::run(client, arguments)).await,
        AccessCommand::Record(arguments) => Box::pin(record::run(client, arguments)).await,
        AccessCommand::Refusals(arguments) => Box::pin(refusals::run(client, &arguments)).await,
    }
}

/// Describes the access as it is evaluated.
fn describe(access: &AccessExecuted) -> String {
    let AccessExecuted { data_set, provider, consumer, rows, .. } = access;
    let parts = [
        Some(format!("{data_set} from {provider} to {consumer}")),
        access.authorisation.map(|leaf| format!("authorisation {}", leaf.index)),
        (!access.items.is_empty()).then(|| format!("items {:?}", access.items)),
        (!access.purpose.is_empty()).then(|| format!("purpose {:?}", access.purpose)),
        (*rows > 0).then(|| format!("{rows} row{}", if *rows == 1 { "" } else { "s" })),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
