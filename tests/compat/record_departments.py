"""The part of `record.py` that stores the joined bureau's departments, and the writes that wait in its console."""

from record_sharing import leaf_of
from staff_console import Console

import fixture
from cluster import Cluster, Json
from fixture import HEALTH, JOINED, POLICE

GRANT = f"{JOINED} authorisation grant --to bozhou --quota 100 --data-set"


def write(cluster: Cluster, days: str) -> dict[str, int]:
    """Each department has data sets and grants. The health department has a certificate, and has written with it."""
    fixture.approve(cluster, "hefei", cluster.json("hefei-admin", "party", "add", JOINED, HEALTH, POLICE))
    scope = ["--client=health", "--role=client", f"--acts-for={HEALTH}", f"--acts-for={HEALTH}-*"]
    cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--days", days, *scope)
    fixture.add_department_context(cluster)
    cluster.add_context(JOINED, JOINED)

    leaf_of(cluster, f"health catalogue publish clinics --title Clinics --provider {HEALTH}")
    for name in ("patrols", "fines"):
        leaf_of(cluster, f"{JOINED} catalogue publish {name} --title {name.title()} --provider {POLICE}")

    return {
        "health's grant": leaf_of(cluster, "health authorisation grant --to bozhou --data-set clinics --quota 100"),
        "health's application": leaf_of(cluster, "hefei application submit --data-set clinics --purpose care"),
        "police's grant": leaf_of(cluster, f"{GRANT} patrols"),
        "changed grant": leaf_of(cluster, f"{GRANT} fines"),
    }


def leave_waiting(cluster: Cluster, console: Console, leaves: dict[str, int]) -> Json:
    """Has the first person confirm four writes, and returns their IDs. A colleague then makes the last one outdated."""
    seen = {"seen": cluster.records(JOINED)[-1]["leaf"]}
    amendment = seen | {"terms": {"quota_rows": 5_000}, "text": "More traffic"}
    grant = seen | {"data_set": "dataset:patrols", "terms": {"purposes": ["safety"], "quota_rows": 70}}
    writes = {
        "grant": ("chen", "grant", grant | {"grantee": "bureau:wuhu"}),
        "approval": ("sun", "approve", {"application": leaves["health's application"], "terms": {"quota_rows": 80}}),
        "unwanted": ("chen", "amend", amendment | {"grant": leaves["police's grant"]}),
        "outdated": ("chen", "amend", amendment | {"grant": leaves["changed grant"]}),
    }

    waiting = {}
    for name, (subject, route, request) in writes.items():
        assert console.write(subject, route, request)["waits"]
        waiting[name] = console.require("zhou", "pending", {})[-1]["id"]

    leaf_of(cluster, f"{JOINED} authorisation amend {leaves['changed grant']} --quota 50")
    return waiting
