"""A release's stored ledger, and the questions that its own and later programs answer about it."""

import hashlib
import json
from pathlib import Path

import interface
from cluster import Cluster, Json, event, run

RELEASES = sorted(path for path in (Path(__file__).resolve().parent / "releases").iterdir() if path.is_dir())
LOGS = Path(__file__).resolve().parent / "logs"


def corrected_imports(mappings: Path) -> list[list[str | Path]]:
    """Imports of rows that fb80b9a and later programs turn into different records."""
    tables = [(table, LOGS / "gateway.toml") for table in sorted(LOGS.glob("*.csv"))]
    logs = [(log, mappings / f"{log.stem}.toml") for log in sorted(LOGS.glob("*.log"))]
    return [["record", "import", log, "--mapping", mapping, "--cite", "resttest=0"] for log, mapping in tables + logs]


def unpack(release: Path, home: Path, programs: Path, name: str = "ledger") -> Cluster:
    run(["tar", "--no-same-owner", "-xf", release / f"{name}.tar.xz"], cwd=home)
    return Cluster(home, programs)


def history(cluster: Cluster, bureau: str) -> Json:
    """The number of records that a bureau's member serves, and one digest of their digests and verdicts."""
    rows = [[row["leaf"], row["record_digest"], row["verdict_bits"]] for row in cluster.records(bureau)]
    return {"records": len(rows), "sha256": hashlib.sha256(json.dumps(rows).encode()).hexdigest()}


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
