"""Records what a release stores and offers: `record.py PROGRAMS SOURCE OUT`.

PROGRAMS has the release's programs, SOURCE its checkout, and OUT is its directory below `releases/`.
"""

import json
import shutil
import signal
import sys
import tarfile
import tempfile
from pathlib import Path

import fixture
import interface
from cluster import BUREAUS, Cluster, Json, event, run

SUITES = ("blake3", "sha256", "sm3")
# Small enough for the members to write a state dump and a certified snapshot, and to purge their logs.
SMALL_LOG = ("disk.log_segment_bytes=2097152", "disk.log_keep_bytes=2097152")
PROVIDER, CONSUMER, DATA_SET = "org:example-health", "org:example-clinic", "dataset:example-vaccinations"
CHECK = f"access check --provider {PROVIDER} --consumer {CONSUMER} --data-set {DATA_SET} --purpose care"
# Both kinds of rows: with ids, and without.
IMPORTS = (
    "record import cloudevents.json --mapping mappings/cloudevents.toml --complete",
    "record import nginx.log --mapping mappings/nginx.toml --terminal www",
)


def submit_example(cluster: Cluster, kind: str, **changes: Json) -> int:
    record = json.loads(cluster.muniment("hefei", "record", "example", kind).stdout)
    record[kind] |= changes
    return int(cluster.submit("hefei", record)["leaf"])


def access(exchange: str, **envelope: Json) -> Json:
    """An access that cites no authorisation, and is flagged."""
    body = {"side": "SIDE_CONSUMER", "exchange": exchange, "provider": PROVIDER, "consumer": CONSUMER}
    return event("access_executed", body | {"data_set": DATA_SET}, **envelope)


def write_common_kinds(cluster: Cluster) -> dict[str, int]:
    """Returns the leaves that later commands name."""
    submit_example(cluster, "catalogue_published")
    application = {"index": submit_example(cluster, "sharing_applied")}
    revoked = submit_example(cluster, "authorisation_granted", application=application)
    used = submit_example(cluster, "access_executed", authorisation={"index": revoked})
    submit_example(cluster, "data_delivered", authorisation={"index": revoked})
    submit_example(cluster, "authorisation_revoked", authorisation={"index": revoked})
    granted = submit_example(cluster, "authorisation_granted", application=None, valid={"from_ms": 1})
    submit_example(cluster, "licence_issued")
    submit_example(cluster, "licence_used")
    submit_example(cluster, "annotated", target={"index": used})
    flagged = cluster.submit("bozhou", access("misuse"))["leaf"]
    cluster.submit("wuhu", access("hidden", visibility="VISIBILITY_HIDDEN", supervisor=1))
    auditor = {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_AUDITOR"]}
    proposal = cluster.submit("hefei-admin", event("bureau_updated", auditor))["leaf"]
    cluster.muniment("bozhou-admin", "proposal", "approve", str(proposal))
    return {"revoked": revoked, "granted": granted, "used": used, "flagged": flagged}


def write_ledger(home: Path, programs: Path, source: Path) -> dict[str, int]:
    cluster = Cluster.bootstrap(home, programs)
    shutil.copytree(source / "mappings", home / "mappings", ignore=shutil.ignore_patterns("*.md"))
    for sample in ("cloudevents.json", "nginx.log"):
        shutil.copy(source / "crates/muniment-intake/tests/samples" / sample, home)
    try:
        cluster.start_all(SMALL_LOG)
        leaves = write_common_kinds(cluster)
        # Large and compressible, to fill the log with few records.
        for number in range(600):
            filler = access(f"filler-{number}")
            filler["access_executed"]["items"] = [f"item-{item:03}-{'x' * 55}" for item in range(64)]
            cluster.submit("bozhou", filler, "--wait", "committed")
        for command in IMPORTS:
            cluster.muniment("hefei", *command.split())
        outbox = access("outbox", stream={"id": "outbox", "sequence": 0})
        (home / "outbox.json").write_text(json.dumps(outbox))
        cluster.submit("hefei", outbox)
        for bureau in BUREAUS:
            cluster.records(bureau)
        # One member crashes, so that its last records are in its Raft log alone.
        cluster.stop("wuhu", signal.SIGKILL)
        cluster.stop_all()
    finally:
        cluster.kill_all()
    for scratch in (*home.glob("*.log"), home / "ledger/moved.toml"):
        if scratch.name != "nginx.log":
            scratch.unlink()
    return leaves


def questions(leaves: dict[str, int]) -> tuple[list[str], list[str]]:
    """Commands, each after its context: those that must keep their answers, and those that must keep their fields."""
    values = [
        *(f"{bureau} record list --limit 14" for bureau in BUREAUS),
        f"hefei record get {leaves['used']}",
        f"hefei authorisation show {leaves['revoked']}",
        "hefei authorisation list",
        "hefei licence show licence:example-1",
        "wuhu bureau list",
    ]
    fields = [
        "bozhou flag list --limit 3",
        f"bozhou record explain {leaves['flagged']}",
        f"hefei record explain {leaves['used']}",
        f"hefei receipt get {leaves['used']}",
        "hefei record watch --count 1",
        *(f"hefei {CHECK} --authorisation {leaves[grant]}" for grant in ("granted", "revoked")),
        "hefei checkpoint show",
        "hefei checkpoint compare",
        "hefei-admin cluster status",
        "hefei context list",
        "hefei context show",
        "hefei generate --count 1",
        "hefei record submit outbox.json",
        *(f"hefei {command}" for command in IMPORTS),
    ]
    return values, fields


def record_imports(programs: Path, source: Path, out: Path) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        cluster = Cluster.bootstrap(Path(scratch), programs)
        try:
            cluster.start_all(SMALL_LOG)
            for command in fixture.corrected_imports(source / "mappings"):
                cluster.muniment("hefei", *command)
            cluster.stop_all()
        finally:
            cluster.kill_all()
        (cluster.home / "ledger/moved.toml").unlink()
        with tarfile.open(out / "imports.tar.xz", "w:xz", preset=9) as archive:
            archive.add(cluster.home / "ledger", "ledger")


def record_ledger(programs: Path, source: Path, out: Path) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        leaves = write_ledger(Path(scratch), programs, source)
        with tarfile.open(out / "ledger.tar.xz", "w:xz", preset=9) as archive:
            archive.add(scratch, ".")
    with tempfile.TemporaryDirectory() as scratch:
        cluster = fixture.unpack(out, Path(scratch), programs)
        try:
            answers: Json = {"leaves": leaves, "imports": IMPORTS, "check": CHECK, "fsck": cluster.fsck("hefei")}
            cluster.start_all()
            values, fields = questions(leaves)
            answers["history"] = fixture.history(cluster, "hefei")
            answers["values"] = {question: fixture.answer(cluster, question) for question in values}
            answers["fields"] = {question: fixture.fields(cluster, question) for question in fields}
            answers["proposal"] = fixture.proposal_fields(cluster)
            lines = interface.of(cluster)
        finally:
            cluster.kill_all()
    (out / "answers.json").write_text(json.dumps(answers, indent=1, ensure_ascii=False) + "\n")
    (out / "interface.txt").write_text("\n".join(lines) + "\n")


def record_receipts(programs: Path, suite: str, out: Path) -> None:
    """An open and a withheld receipt, their trust and founding files, and what `muniment verify` says of them."""
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        cluster = Cluster.bootstrap(Path(scratch), programs, suite)
        try:
            cluster.start_all()
            submit_example(cluster, "catalogue_published")
            leaf = cluster.submit("bozhou", access("misuse"), "--receipt", out / "open.txt")["leaf"]
            cluster.muniment("wuhu", "receipt", "get", str(leaf), "--out", out / "withheld.txt")
        finally:
            cluster.kill_all()
        for name in ("founding", "trust.json"):
            shutil.copy(Path(scratch, "ledger", name), out)
    for receipt in out.glob("*.txt"):
        verified = run([programs / "muniment", "verify", receipt, "--trust", out / "trust.json", "-o", "json"])
        receipt.with_suffix(".json").write_text(verified.stdout)


def main() -> None:
    programs, source, out = (Path(argument).resolve() for argument in sys.argv[1:])
    for suite in SUITES:
        record_receipts(programs, suite, out / "receipts" / suite)
    record_ledger(programs, source, out)
    record_imports(programs, source, out)


if __name__ == "__main__":
    main()
