"""A release's stored ledger, and the questions that its own and later programs answer about it."""

import base64
import hashlib
import json
import os
import shutil
import tarfile
import tempfile
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import interface
from cluster import BUREAUS, Cluster, Defer, Json, directory, event, run, wait_until

RELEASES = sorted(path for path in (Path(__file__).resolve().parent / "releases").iterdir() if path.is_dir())
LOGS = Path(__file__).resolve().parent / "logs"
# It had no rules version 2, replicas, backups, queries, or libraries for Go and Java.
FIRST = "fb80b9a"
LATER = [release for release in RELEASES if release.name != FIRST]
# These also have rules version 3, tag keys, time stamps, packages, bridges, an outbox and an outside auditor.
SINCE_0_3 = [release for release in LATER if release.name != "023e893e"]
# These also have rules version 4, replies, cases, a licence registry, object stores and a deployment.
SINCE_0_4 = [release for release in SINCE_0_3 if release.name != "cbd94cdc"]
# These also have rules version 5, a catalogue, applications, licence terms, stores, exports and an audit's state.
SINCE_0_5 = [release for release in SINCE_0_4 if release.name != "62ff261a"]
# These also have rules version 6, permits, departments, sheets, waiting writes and a ledger with deleted reports.
SINCE_0_6 = [release for release in SINCE_0_5 if release.name != "b276367e"]
# The rules version of each release's stored ledger, and of a ledger that the release starts. The oldest is first.
RULES = {FIRST: 1, "023e893e": 2, "cbd94cdc": 3, "62ff261a": 4, "b276367e": 5, "6a6bd52b": 6}
# Only this release's programs, scripts and manifests must keep working.
PREVIOUS = Path(__file__).resolve().parent / "releases" / list(RULES)[-1]
# The rules version that an import needs.
IMPORT_RULES = 5
# The bureau that joined the ledger of a later release, and whose replica and backup are stored with it.
JOINED = "fuyang"
# The departments of that bureau.
HEALTH, POLICE = "org:fuyang-health", "org:fuyang-police"
# The exit code of a command that needs a deleted report.
PRUNED = 8
# The bureaus in `founders/`, whose ledger has not begun.
FOUNDERS = ("anqing", "chizhou", "tongling")


def newest_rules() -> int:
    """The rules version with which the programs under test start a ledger. A recording has no such programs."""
    if "MUNIMENT_PROGRAMS" not in os.environ:
        return max(RULES.values())

    lines = interface.commands(directory("MUNIMENT_PROGRAMS"), ["munimentd", "founding"])
    (default,) = (line for line in lines if line.startswith(interface.NEWEST_BY_DEFAULT))
    return int(default.removeprefix(interface.NEWEST_BY_DEFAULT))


NEWEST_RULES = newest_rules()


class NoOutput(AssertionError):
    """A command that should print JSON printed nothing."""

    def __init__(self, question: str, code: int, stderr: str) -> None:
        super().__init__(f"{question}: exit code {code}\n{stderr}")
        self.code = code


def corrected_imports(mappings: Path) -> list[list[str | Path]]:
    """Imports of rows that fb80b9a and later programs turn into different records."""
    tables = [(table, LOGS / "gateway.toml") for table in sorted(LOGS.glob("*.csv"))]
    logs = [(log, mappings / f"{log.stem}.toml") for log in sorted(LOGS.glob("*.log"))]
    return [["record", "import", log, "--mapping", mapping, "--cite", "resttest=0"] for log, mapping in tables + logs]


def unpack(release: Path, home: Path, programs: Path, name: str = "ledger") -> Cluster:
    with tarfile.open(release / f"{name}.tar.xz") as archive:
        # The files keep their modes, whatever this version of Python would do by default.
        archive.extraction_filter = lambda entry, _: entry
        archive.extractall(home)
    keep_first_trust_file(home)
    return Cluster(home, programs)


def keep_first_trust_file(home: Path) -> None:
    """Stored receipts are verified with the first epoch's trust file. Commands add handovers to a writable one."""
    (home / "ledger/trust.json").chmod(0o444)


def for_each(releases: list[Path], tests: type) -> dict[str, type]:
    """A test case for each release, by its name. The tests find the release's directory in `self.release`."""
    names = {f"{tests.__name__}_{release.name}": release for release in releases}
    return {
        name: type(name, (tests, unittest.TestCase), {"release": release, "__module__": tests.__module__})
        for name, release in names.items()
    }


def open_ledger(defer: Defer, release: Path, programs: Path, name: str = "ledger") -> tuple[Cluster, Json]:
    """A copy of a release's ledger, and what the release answered about it.

    `defer` is a test's `addCleanup`, or `addClassCleanup` for a ledger that the tests of a class share.
    """
    home = tempfile.TemporaryDirectory()
    defer(home.cleanup)
    cluster = unpack(release, Path(home.name), programs, name)
    defer(cluster.kill_all)
    return cluster, json.loads((release / "answers.json").read_text())


class SharedLedger:
    """A base for `for_each`, whose tests share one running copy of the release's ledger. They pass in any order."""

    release: Path
    cluster: Cluster
    answers: Json
    home: Path

    @classmethod
    def setUpClass(cls) -> None:
        assert issubclass(cls, unittest.TestCase)
        cls.cluster, cls.answers = open_ledger(cls.addClassCleanup, cls.release, directory("MUNIMENT_PROGRAMS"))
        cls.home = cls.cluster.home
        cls.before_start()
        cls.cluster.start_all()

    @classmethod
    def before_start(cls) -> None:
        """Sees the files as the release left them."""

    def size(self, context: str = "hefei") -> int:
        """The number of leaves, including all that are acknowledged."""
        self.cluster.muniment(context, "checkpoint", "save", "latest.note")
        return int((self.home / "latest.note").read_text().splitlines()[1])


def allow_imports(cluster: Cluster, release: Path) -> None:
    """The upgrade step for a release whose ledger has rules that are too old for an import."""
    if RULES[release.name] < IMPORT_RULES:
        cluster.adopt_rules(NEWEST_RULES)


def add_department_context(cluster: Cluster) -> None:
    """Adds the context `health`, with the certificate of the joined bureau's health department."""
    cluster.reserve("health")["client"] = cluster.addresses[JOINED]["client"]
    cluster.add_context("health", JOINED)

    issued = cluster.home / "ledger" / JOINED / "clients/health"
    cluster.muniment("health", "context", "set", "health", f"--certificate={issued}.pem", f"--key={issued}.key")


def is_deleted(cluster: Cluster, context: str, leaf: int) -> bool:
    read = cluster.muniment(context, "record", "get", str(leaf), code=None)
    assert read.returncode in (0, PRUNED), read.stderr
    return read.returncode == PRUNED


def files_with(root: Path, content: bytes) -> list[Path]:
    return [file for file in root.rglob("*") if file.is_file() and content in file.read_bytes()]


def assert_eventually_none(find: Callable[[], list[str]]) -> None:
    """Some fields and labels appear only once the members have heard from each other."""
    try:
        wait_until("nothing is missing", lambda: not find(), patience_s=20)
    except AssertionError:
        if missing := find():
            raise AssertionError("\n".join(missing)) from None


def approve(cluster: Cluster, proposer: str, proposal: Json) -> None:
    """Other founders complete the majority for a proposal, whatever the number of members."""
    for bureau in [bureau for bureau in BUREAUS if bureau != proposer][: proposal["proposal"]["needed"] - 1]:
        cluster.muniment(f"{bureau}-admin", "proposal", "approve", str(proposal["leaf"]))


def fill_log(cluster: Cluster, bureau: str, mebibytes: float) -> None:
    """Appends that much in few records, which compress well."""
    filler = event("anchor", {"timestamp_token": base64.b64encode(bytes(16 * 1024)).decode()})
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: cluster.submit(bureau, filler, "--wait", "committed"), range(int(64 * mebibytes))))


def purge_log(cluster: Cluster) -> None:
    """Appends until the leader, which runs with `SMALL_LOG`, has purged all that its log holds now."""
    needed = max((cluster.home / "ledger" / cluster.leader() / "data/raft").glob("0*.log"))

    def is_purged() -> bool:
        fill_log(cluster, cluster.leader(), 0.5)
        return not needed.exists()

    wait_until("the leader purges its log", is_purged, patience_s=300)


def create_authority(home: Path, key_type: str = "p256", ca: str = "tsa.pem") -> None:
    """A time-stamp authority in `home`/tsa, whose CA is copied to the file `ca`."""
    run(["sh", Path(__file__).resolve().parents[1] / "support/evidence/authority.sh", "tsa", key_type], home)
    shutil.copy(home / "tsa/ca.pem", home / ca)


def time_stamp(home: Path, note: str, digest: str = "sha256") -> str:
    """Has that authority stamp a file, and returns the file of its reply."""
    run(["openssl", "ts", "-query", "-data", note, f"-{digest}", "-cert", "-out", "request"], home)
    return reply(home)


def reply(home: Path) -> str:
    """Has that authority answer the file `request`, and returns the file of its reply."""
    run(["openssl", "ts", "-reply", "-config", "tsa/tsa.cnf", "-queryfile", "request", "-out", "reply"], home)
    return "reply"


def history(cluster: Cluster, context: str, *options: str, records: int | None = None) -> Json:
    """The number of records that a context reads, and one digest of their digests and verdicts."""
    listed = cluster.records(context, *options)[:records]
    rows = [[row["leaf"], row["record_digest"], row["verdict_bits"]] for row in listed]
    return {"records": len(rows), "sha256": hashlib.sha256(json.dumps(rows).encode()).hexdigest()}


def backup_report(cluster: Cluster) -> Json:
    """The report on the stored backup, which must be intact."""
    return json.loads(cluster.munimentd("backup", "verify", "backup", "--trust", "ledger/trust.json", "--json"))


def answer(cluster: Cluster, question: str) -> Json:
    """The exit code and JSON output of a command. Its first word is a context or `munimentd`, and `<<<` its input."""
    command, _, stdin = question.partition(" <<< ")
    context, *arguments = f"{command} --output json".split()
    if context == "munimentd":
        done = run([cluster.programs / context, *arguments], cluster.home, code=None)
    else:
        done = cluster.muniment(context, *arguments, stdin=stdin, code=None)
    if not done.stdout:
        raise NoOutput(question, done.returncode, done.stderr)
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
