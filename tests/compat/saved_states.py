"""The commands of the programs that keep their own state about a ledger: a follower, an audit and an export."""

import json

from units import watched

import interface
from cluster import PATIENCE_S, Cluster, Json, run

STORE = "stores/bozhou"
# The supervisor's stores beside the ledger with deleted reports, by when their follower last ran.
STORE_BEFORE_DELETION, STORE_AFTER_DELETION = "stores/before-deletion", "stores/after-deletion"
AUDIT = "wuhu audit run --state audit-state"
# Each export's context and options. Wuhu is an auditor.
EXPORTS = {
    "exports/wuhu": ["--context=wuhu", "--store=stores/wuhu", "--file-leaves=128"],
    "exports/bozhou": ["--context=bozhou", "--include=tags,terminals,licences,confidential"],
}
# Commands that a store answers.
FROM_STORE = (
    "bozhou finding list --all",
    "bozhou case list",
    "bozhou authorisation review --unused 36500",
    "bozhou report reconcile --by traffic",
    "bozhou report effectiveness --before 2024-01..2025-01 --after 2025-01..2026-01",
)


def catch_up(cluster: Cluster) -> None:
    cluster.muniment("bozhou", "finding", "watch", "--once", "--store", STORE)


def follower_metrics(cluster: Cluster) -> list[str]:
    """Runs the follower until it has read the ledger."""
    address = cluster.reserve("follower", "internal")["internal"]
    watch = ["--config=ledger/moved.toml", "--context=bozhou", "finding", "watch", "--store", STORE]
    cluster.launch("follower", [cluster.programs / "muniment", *watch, "--metrics", address])

    served = watched(cluster, "follower")
    cluster.kill("follower")
    return sorted(set(interface.metrics(served)))


def exporter(cluster: Cluster, *arguments: str) -> Json:
    connection = ["--config=ledger/moved.toml", f"--deadline={PATIENCE_S}", "--output=json"]
    return json.loads(run([cluster.programs / "muniment-export", *connection, *arguments], cluster.home).stdout)


def export_and_verify(cluster: Cluster, export: str) -> Json:
    """Continues an export, and returns the output of that run and of both checks."""
    context = EXPORTS[export][0]
    return {
        "export": exporter(cluster, export, *EXPORTS[export]),
        "verify": exporter(cluster, "verify", export, "--trust=ledger/trust.json"),
        "verify --online": exporter(cluster, "verify", export, "--online", context),
    }
