//! Finds the row that is older than a change to its entry or grant.

use muniment_client::LedgerRecord;
use muniment_reader::words::time;

use super::cells::{JOINER, unguarded};
use super::stamp::Seen;
use crate::RefusalKind::Conflict;
use crate::Result;

/// A record that states an entry or a grant's terms, with the cells that a list would have for it.
pub(super) type Version<'a> = (&'a LedgerRecord, Vec<String>);

/// Fails if `wanted` would replace a value that its author may not have seen. `command` can make that change.
pub(super) fn ensure_undoes_nothing(
    columns: &[&str],
    versions: &[Version<'_>],
    (wanted, seen): (&[String], Seen),
    command: &str,
) -> Result<()> {
    let [(first, _), ..] = versions else { return Ok(()) };
    let (_, current) = &versions[versions.len() - 1];

    for (at, column) in
        columns[..wanted.len()].iter().enumerate().filter(|(at, _)| wanted[*at] != current[*at])
    {
        // A row of unknown age may be from any time at which the ledger had one of its values.
        let present = values(column, &current[at]);
        let regained =
            Vec::from_iter(values(column, &wanted[at]).into_iter().filter(|value| !present.contains(value)));
        let is_restored = |earlier: &String| {
            *earlier == wanted[at] || values(column, earlier).iter().any(|value| regained.contains(value))
        };
        let is_unseen = |[(_, earlier), (found, _)]: &&[Version<'_>; 2]| {
            seen.precedes(found.leaf) || seen == Seen::Unknown && is_restored(&earlier[at])
        };

        let mut changes =
            versions.array_windows().rev().filter(|[before, after]| before.1[at] != after.1[at]);
        let unseen = changes.find(is_unseen).map(|[_, (found, _)]| found);

        if let Some(found) = unseen.or(seen.precedes(first.leaf).then_some(first)) {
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

fn values(column: &str, cell: &str) -> Vec<String> {
    let cell = unguarded(cell);

    match column {
        "data_sets" => cell.split(' ').map(str::to_owned).collect(),
        "items" | "purposes" | "modes" => cell.split(JOINER).map(str::to_owned).collect(),
        _ => vec![cell],
    }
}
