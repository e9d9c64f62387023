//! Finds the row that may be older than a value of its entry or grant.

use muniment_client::LedgerRecord;
use muniment_core::v1::Actor;
use muniment_reader::words::time;

use super::cells::{JOINER, unguarded};
use super::own_actor;
use super::stamp::Seen;
use crate::RefusalKind::Conflict;
use crate::Result;

/// A record that states an entry or a grant's terms, with the cells that a list would have for it.
pub(super) type Version<'a> = (&'a LedgerRecord, Vec<String>);

/// What a row asks for, and who asks.
pub(super) struct Wanted<'a> {
    /// The cells that a list would then have.
    pub(super) cells: Vec<String>,
    pub(super) seen: Seen,
    pub(super) actor: &'a Actor,
}

/// Fails if a row would replace a value that its author may not have seen. `command` can make that change.
pub(super) fn ensure_undoes_nothing(
    columns: &[&str],
    versions: &[Version<'_>],
    wanted: &Wanted<'_>,
    command: &str,
) -> Result<()> {
    let Some((_, current)) = versions.last() else { return Ok(()) };

    for at in (0..wanted.cells.len()).filter(|at| wanted.cells[*at] != current[*at]) {
        let column = columns[at];

        if let Some(found) = unseen(column, at, versions, wanted) {
            return Err(Conflict.because(format!(
                "the row may be older than leaf {} of {}, and would undo its `{column}`. The ledger has {:?}: put that \
                 in the row. To change it, edit a fresh list, or run `muniment {command}`",
                found.leaf,
                time(found.stub.accepted_at),
                unguarded(&current[at]),
            )));
        }
    }
    Ok(())
}

/// Fails if a row of unknown age would allow more in the `widened` columns. It may be a draft that was never
/// imported, and so left no trace in the ledger. `command` can make that change.
pub(super) fn ensure_only_narrows(seen: Seen, widened: &[&str], command: &str) -> Result<()> {
    if seen != Seen::Unknown || widened.is_empty() {
        return Ok(());
    }

    Err(Conflict.because(format!(
        "the row would allow more than the ledger does, in `{}`. It has no `version`, so it may be an old draft: \
         edit a fresh list, or run `muniment {command}`",
        widened.join("`, `")
    )))
}

/// The record that gave a column its present value, if the row's author may not have seen that value.
fn unseen<'a>(
    column: &str,
    at: usize,
    versions: &[Version<'a>],
    wanted: &Wanted<'_>,
) -> Option<&'a LedgerRecord> {
    let (_, current) = versions.last()?;
    let since =
        versions.iter().rposition(|(_, cells)| cells[at] != current[at]).map_or(0, |before| before + 1);
    let (setter, _) = versions[since];

    if wanted.seen != Seen::Unknown {
        return (!wanted.seen.includes(setter.leaf)).then_some(setter);
    }

    // A row of unknown age can only be trusted to know what sheets have written.
    let is_from_sheet = is_imported_by(setter, wanted.actor) || is_imported_by(setter, &own_actor());

    // It may be from any time at which the ledger had one of its values.
    let present = values(column, &current[at]);
    let mut regained = values(column, &wanted.cells[at]);
    regained.retain(|value| !present.contains(value));
    let is_restored = versions[..since].iter().any(|(_, earlier)| {
        earlier[at] == wanted.cells[at]
            || values(column, &earlier[at]).iter().any(|value| regained.contains(value))
    });

    (!is_from_sheet || is_restored).then_some(setter)
}

/// Whether a sheet with this actor made a record. Imports of release 0.5.0 wrote to a stream, with no default actor.
pub(super) fn is_imported_by(found: &LedgerRecord, actor: &Actor) -> bool {
    let Some(record) = &found.record else { return false };
    record.actor.as_ref().map_or(record.stream.is_some(), |own| own == actor)
}

fn values(column: &str, cell: &str) -> Vec<String> {
    let cell = unguarded(cell);

    match column {
        "data_sets" => cell.split(' ').map(str::to_owned).collect(),
        "items" | "purposes" | "modes" => cell.split(JOINER).map(str::to_owned).collect(),
        _ => vec![cell],
    }
}
