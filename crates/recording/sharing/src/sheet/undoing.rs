//! Finds the row that is older than a change which was made by a command or in the console.

use muniment_client::LedgerRecord;
use muniment_reader::words::time;

use super::SYSTEM;
use super::cells::{JOINER, unguarded};
use crate::RefusalKind::Conflict;
use crate::Result;

/// A record that states an entry or a grant's terms, with the cells that a list would have for it.
pub(super) type Version<'a> = (&'a LedgerRecord, Vec<String>);

/// Fails if `wanted` has a value that a change from elsewhere has replaced. `command` can make that change.
pub(super) fn ensure_undoes_nothing(
    columns: &[&str],
    versions: &[Version<'_>],
    wanted: &[String],
    command: &str,
) -> Result<()> {
    let Some((_, current)) = versions.last() else { return Ok(()) };

    for (at, column) in columns.iter().enumerate().filter(|(at, _)| wanted[*at] != current[*at]) {
        let present = values(column, &current[at]);
        let regained =
            Vec::from_iter(values(column, &wanted[at]).into_iter().filter(|value| !present.contains(value)));
        let is_restored = |earlier: &String| {
            *earlier == wanted[at] || values(column, earlier).iter().any(|value| regained.contains(value))
        };

        // A sheet that has changed the column since knew of what came before.
        let changes = versions.array_windows().rev().filter(|[before, after]| before.1[at] != after.1[at]);
        let mut foreign = changes.take_while(|[_, (found, _)]| !is_from_sheet(found));

        if let Some([_, (found, _)]) = foreign.find(|[(_, earlier), _]| is_restored(&earlier[at])) {
            return Err(Conflict.because(format!(
                "the row would undo a change of `{column}` that was made elsewhere (leaf {} at {}). The ledger has \
                 {:?}: put that in the row, or change it back with `muniment {command}`",
                found.leaf,
                time(found.stub.accepted_at),
                unguarded(&current[at]),
            )));
        }
    }
    Ok(())
}

fn values(column: &str, cell: &str) -> Vec<String> {
    let cell = unguarded(cell);

    match column {
        "data_sets" => cell.split(' ').map(str::to_owned).collect(),
        "items" | "purposes" | "modes" => cell.split(JOINER).map(str::to_owned).collect(),
        _ => vec![cell],
    }
}

fn is_from_sheet(found: &LedgerRecord) -> bool {
    let actor = found.record.as_ref().and_then(|record| record.actor.as_ref());
    actor.is_some_and(|actor| actor.system == SYSTEM)
}
