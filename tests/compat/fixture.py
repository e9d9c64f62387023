"""A release's stored ledger, and the questions that its own and later programs answer about it."""

import hashlib
import json
import unittest
from pathlib import Path

import interface
from cluster import Cluster, Json, event, run, scratch

RELEASES = sorted(path for path in (Path(__file__).resolve().parent / "releases").iterdir() if path.is_dir())
LOGS = Path(__file__).resolve().parent / "logs"
# It had no rules version 2, replicas, backups, queries, or libraries for Go and Java.
FIRST = "fb80b9a"
LATER = [release for release in RELEASES if release.name != FIRST]
# The bureau that joined the ledger of a later release, and whose replica and backup are stored with it.
JOINED = "fuyang"


def corrected_imports(mappings: Path) -> list[list[str | Path]]:
    """Imports of rows that fb80b9a and later programs turn into different records."""
    tables = [(table, LOGS / "gateway.toml") for table in sorted(LOGS.glob("*.csv"))]
    logs = [(log, mappings / f"{log.stem}.toml") for log in sorted(LOGS.glob("*.log"))]
    return [["record", "import", log, "--mapping", mapping, "--cite", "resttest=0"] for log, mapping in tables + logs]


def unpack(release: Path, home: Path, programs: Path, name: str = "ledger") -> Cluster:
    run(["tar", "--no-same-owner", "-xf", release / f"{name}.tar.xz"], cwd=home)
    return Cluster(home, programs)


def for_each(releases: list[Path], tests: type) -> dict[str, type]:
    """A test case for each release, by its name. The tests find the release's directory in `self.release`."""
    names = {f"{tests.__name__}_{release.name}": release for release in releases}
    return {
        name: type(name, (tests, unittest.TestCase), {"release": release, "__module__": tests.__module__})
        for name, release in names.items()
    }


def open_ledger(test: unittest.TestCase, release: Path, programs: Path) -> tuple[Cluster, Json]:
    """A test's own copy of a release's ledger, and what the release answered about it."""
    cluster = unpack(release, scratch(test), programs)
    test.addCleanup(cluster.kill_all)
    return cluster, json.loads((release / "answers.json").read_text())


def history(cluster: Cluster, context: str, *options: str, records: int | None = None) -> Json:
    """The number of records that a context reads, and one digest of their digests and verdicts."""
    listed = cluster.records(context, *options)[:records]
    rows = [[row["leaf"], row["record_digest"], row["verdict_bits"]] for row in listed]
    return {"records": len(rows), "sha256": hashlib.sha256(json.dumps(rows).encode()).hexdigest()}


def backup_report(cluster: Cluster) -> Json:
    """The report on the stored backup, which must be intact."""
    return json.loads(cluster.munimentd("backup", "verify", "backup", "--trust", "ledger/trust.json", "--json"))


def answer(cluster: Cluster, question: str) -> Json:
    """The exit code and JSON output of a command, whose first word is its context."""
    context, *arguments = question.split()
    done = cluster.muniment(context, *arguments, "--output", "json", code=None)
    if not done.stdout:
        raise AssertionError(f"{question}: exit code {done.returncode}\n{done.stderr}")
    return {"exit code": done.returncode, "output": json.loads(done.stdout)}


def fields(cluster: Cluster, question: str) -> list[str]:
    """The exit code and the fields of a command's output, without their values."""
    answered = answer(cluster, question)
    return [f"exit code {answered['exit code']}", *sorted(interface.fields(answered["output"]))]


def proposal_fields(cluster: Cluster) -> Json:
    """The fields of the proposal commands. Proposals expire, so this makes one of its own."""
    calendar = event("calendar_adopted", {"version": 1, "year": 2099, "days_off": [1]})
    leaf = cluster.submit("hefei-admin", calendar)["leaf"]
    found = {verb: fields(cluster, f"bozhou-admin proposal {verb} {leaf}") for verb in ("show", "approve")}
    listed = cluster.json("bozhou", "proposal", "list")
    (own,) = (row for row in listed if row["proposal"]["approvals"][0]["leaf"] == leaf)
    return found | {"list": sorted(interface.fields([own]))}
