"""The part of `record.py` that stores a ledger which is five years old, and has deleted its first reports.

Hefei provides to Bozhou, and Wuhu supervises. Members and commands run under libfaketime.
"""

import base64
import shutil
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path

from record_evidence import PERSON
from record_findings import without_assessments
from record_sharing import leaf_of, write_all
from saved_states import AUDIT, STORE_AFTER_DELETION, STORE_BEFORE_DELETION

import fixture
from cluster import BUREAUS, ENVIRONMENT, Cluster, Json, wait_until

PARTIES = {"side": "SIDE_PROVIDER", "provider": "bureau:hefei", "consumer": "bureau:bozhou"}
CASE = "--against bozhou --type outside-grant --answer-by 2199-01-01 --ground ungranted"


class AgingCluster(Cluster):
    """A cluster whose members and commands run in the past."""

    days_ago = 0

    def environment(self) -> Mapping[str, str]:
        library = str(next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")))
        return ENVIRONMENT | {"LD_PRELOAD": library, "FAKETIME": f"-{self.days_ago}d", "DONT_FAKE_MONOTONIC": "1"}

    def launch(self, name: str, command: Sequence[str | Path], environment: Mapping[str, str] = ENVIRONMENT) -> None:
        super().launch(name, command, {**environment, **self.environment()})

    def restart(self, days_ago: int) -> None:
        self.stop_all()
        self.days_ago = days_ago
        self.start_all()


def submit(cluster: Cluster, context: str, kind: str, body: Json) -> int:
    """The command dates the record, by the cluster's clock."""
    return int(cluster.submit(context, {"actor": {"system": "system:compat"}, kind: body})["leaf"])


def permit(cluster: Cluster, exchange: str, data_set: str = "births") -> int:
    access = f"--exchange {exchange} --data-set {data_set} --consumer bozhou --rows 2"
    return leaf_of(cluster, f"hefei access permit {access}")


def write_first_day(cluster: Cluster) -> Json:
    """The reports that will be deleted: a permit, and a tagged access whose case is upheld."""
    roles = {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR", "ROLE_AUDITOR"]}
    proposal = submit(cluster, "hefei-admin", "bureau_updated", roles)
    cluster.muniment("bozhou-admin", "proposal", "approve", str(proposal))

    names = ("births", "deaths", "wills")
    write_all(cluster, tuple(f"hefei catalogue publish {name} --title {name.title()}" for name in names))
    leaves = {"grant": leaf_of(cluster, "hefei authorisation grant --to bozhou --data-set births --quota 10")}
    leaf_of(cluster, "hefei authorisation grant --to bozhou --data-set deaths")
    leaves["deleted permit"] = permit(cluster, "first")

    cluster.muniment("hefei", "tag", "keys", "tag-keys", "--from=2020")
    tag = cluster.muniment("hefei", "tag", "--keys", "tag-keys", stdin=PERSON).stdout.strip()
    access = {"exchange": "tagged", "data_set": "dataset:wills", "outcome": "OUTCOME_SUCCEEDED", "subject_tags": [tag]}
    leaves["deleted claim"] = submit(cluster, "hefei", "access_executed", PARTIES | access)
    leaves["case"] = leaf_of(cluster, f"wuhu case open {leaves['deleted claim']} {CASE}")
    leaf_of(cluster, f"wuhu case close {leaves['case']} --outcome upheld --text heard")

    cluster.muniment("hefei", "receipt", "get", str(leaves["deleted permit"]), "--out", "deleted.receipt")
    cluster.muniment("hefei", "evidence", "export", "package", "--leaf", str(leaves["deleted permit"]))
    return {"leaves": leaves, "tag": tag}


def write_holds(cluster: AgingCluster) -> dict[str, int]:
    """Two reports, too far apart for the hold of the later to keep the earlier, and the supervisor's hold on each."""
    cluster.restart(days_ago=1_700)
    by_leaf = permit(cluster, "held-by-leaf")
    cluster.restart(days_ago=1_500)
    by_data_set = permit(cluster, "held-by-data-set", "deaths")

    cluster.restart(days_ago=40)
    holds: Json = {"leaf": {"leaves": [by_leaf]}, "data set": {"data_set": "dataset:deaths"}}
    leaves = {"held by leaf": by_leaf, "held by data set": by_data_set, "recent": permit(cluster, "recent")}
    for name, selection in holds.items():
        leaves[f"hold by {name}"] = submit(cluster, "wuhu", "legal_hold_set", selection | {"ground": "lawsuit"})
    return leaves


def follow(cluster: Cluster) -> None:
    cluster.muniment("wuhu", "finding", "watch", "--once", "--store", STORE_AFTER_DELETION)


def delete(cluster: AgingCluster, leaves: dict[str, int]) -> None:
    """Adopts a floor, lets its notice pass, and waits until every member has deleted the first day's reports."""
    brief_hold = submit(cluster, "wuhu", "legal_hold_set", {"leaves": [leaves["deleted claim"]], "ground": "appeal"})
    proposal = leaf_of(cluster, "hefei-admin retention propose --years 3")
    cluster.muniment("bozhou-admin", "proposal", "approve", str(proposal), "--yes")

    cluster.restart(days_ago=5)
    permit(cluster, "after-the-notice", "deaths")

    # The follower sees the case's report expired, but not yet deleted.
    follow(cluster)
    submit(cluster, "wuhu", "legal_hold_lifted", {"hold": {"index": brief_hold}})

    for bureau in BUREAUS:
        cluster.add_context(bureau, bureau)
        wait_until(f"{bureau} deletes", partial(fixture.is_deleted, cluster, bureau, leaves["deleted claim"]))


def write(home: Path, programs: Path) -> Json:
    """Writes the ledger, two stores, an audit's state and a backup. Returns the leaves, and the deleted tag."""
    cluster = AgingCluster.bootstrap(home, programs)
    try:
        cluster.restart(days_ago=1_900)
        written = write_first_day(cluster)
        written["leaves"] |= write_holds(cluster)

        (home / "stores").mkdir()
        follow(cluster)
        shutil.copytree(home / STORE_AFTER_DELETION, home / STORE_BEFORE_DELETION)
        write_all(cluster, (AUDIT,))

        delete(cluster, written["leaves"])
        follow(cluster)
        cluster.munimentd("backup", "create", "backup", *cluster.as_replica("hefei"))
        cluster.stop_all()
    finally:
        cluster.kill_all()

    assert fixture.files_with(home / STORE_BEFORE_DELETION, base64.b64decode(written["tag"]))
    for scratch in (*home.glob("*.log"), home / "ledger/moved.toml"):
        scratch.unlink()
    shutil.rmtree(home / "state")
    return written


def answers(cluster: Cluster, leaves: dict[str, int]) -> Json:
    """What the release answers about that ledger."""
    reports = ("deleted permit", "deleted claim", "held by leaf", "held by data set", "recent")
    values = [
        *(f"hefei record get {leaves[report]}" for report in reports),
        f"hefei authorisation show {leaves['grant']}",
        "hefei query --submitter hefei",
        "hefei verify deleted.receipt --trust ledger/trust.json",
        "hefei verify package --trust ledger/trust.json",
    ]
    fields = ["hefei-admin retention status", "wuhu case list", f"wuhu case show {leaves['case']}", "wuhu audit run"]

    found = {"fsck": cluster.fsck("hefei"), "backup": fixture.backup_report(cluster)}
    cluster.start_all()
    wait_until("the hold is found", lambda: cluster.json("hefei-admin", "retention", "status")["obstacle"])
    return found | {
        "floor": cluster.json("hefei-admin", "retention", "status")["floor"],
        "values": {question: without_assessments(fixture.answer(cluster, question)) for question in values},
        "fields": {question: fixture.fields(cluster, question) for question in fields},
    }
