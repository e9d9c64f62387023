"""Compares what the callers of permits were told with what the ledger has."""

import collections
from collections.abc import Mapping

from cluster import Cluster, Json, wait_until


def _accesses(ledger: Cluster, bureau: str, data_set: str) -> list[Json]:
    listed = ledger.records(bureau, "--kind", "access_executed")
    rows = (row["record"]["access_executed"] | {"leaf": row["leaf"], "flags": row["flags"]} for row in listed)
    return [row for row in rows if row["data_set"] == data_set]


def _corrected(ledger: Cluster, bureau: str) -> set[int]:
    corrections = (row["record"]["corrected"] for row in ledger.records(bureau, "--kind", "corrected"))
    return {it["target"]["index"] for it in corrections if (it["field"], it["value"]) == ("outcome", "OUTCOME_FAILED")}


def check(ledger: Cluster, bureau: str, data_set: str, served: Mapping[str, int]) -> None:
    """`served` has the leaf of each exchange that got a permit. Exactly those must end as served in the ledger."""
    permitted: list[Json] = []
    standing: dict[str, list[int]] = {}

    def are_others_corrected() -> bool:
        permitted[:] = [row for row in _accesses(ledger, bureau, data_set) if row["outcome"] != "OUTCOME_REFUSED"]
        corrected = _corrected(ledger, bureau)

        leaves = collections.defaultdict(list)
        for row in permitted:
            if row["leaf"] not in corrected:
                leaves[row["exchange"]].append(row["leaf"])
        standing.clear()
        standing.update(leaves)
        return standing.keys() <= served.keys()

    wait_until("every record that was not served is corrected", are_others_corrected)

    wrong = {exchange: standing.get(exchange) for exchange, leaf in served.items() if standing.get(exchange) != [leaf]}
    assert not wrong, f"served accesses are not in the ledger once, at their leaves: {wrong}"

    flagged = {row["leaf"]: row["flags"] for row in permitted if row["flags"]}
    assert not flagged, f"permits have flags: {flagged}"
