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
from cluster import BUREAUS, Cluster, Json, event, run, wait_until
from fixture import JOINED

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
# The longest validity that `munimentd setup issue` accepts. The certificates of `munimentd dev` do not expire.
DAYS = "65535"
# The files below `deploy` that say how the programs are run.
MANIFESTS = (
    "image/Containerfile",
    "kustomize/base/kustomization.yaml",
    "kustomize/base/member.yaml",
    "kustomize/base/services.yaml",
    "kustomize/components/backup/cronjob.yaml",
    "kustomize/components/replicas/replicas.yaml",
    "kustomize/components/restore/patch.yaml",
    "kustomize/overlays/bureau-example/kustomization.yaml",
    "systemd/muniment.service",
    "systemd/munimentd.toml",
)
# Commands that cannot be repeated, each after its context.
ONCE = (
    "bozhou-admin key bind --certificate ledger/bozhou/client.pem --out bound.key",
    "bozhou-admin key revoke --certificate ledger/bozhou/client.pem",
    "hefei-admin member invite join-request",
    f"wuhu-admin member remove {JOINED} --reason merged",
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


def write_rules_2_state(cluster: Cluster) -> int:
    """State that only rules version 2 keeps. Returns the leaf of a grant whose quota is nearly used."""
    quota = submit_example(cluster, "authorisation_granted", application=None, valid={"from_ms": 1}, quota_rows=10)
    submit_example(cluster, "access_executed", authorisation={"index": quota}, rows=8)
    submit_example(cluster, "catalogue_published", data_set="dataset:withdrawn")
    cluster.submit("hefei", event("catalogue_withdrawn", {"data_set": "dataset:withdrawn", "reason": "replaced"}))
    submit_example(cluster, "licence_issued", licence="licence:consent", valid={"from_ms": 1}, consent_required=True)
    submit_example(cluster, "licence_issued", licence="licence:ended", valid={"from_ms": 1, "to_ms": 2})
    bind = ["key", "bind", "--certificate", "ledger/wuhu/client.pem", "--out", "ledger/wuhu/admission.key"]
    cluster.muniment("wuhu-admin", *bind)
    return quota


def judged(cluster: Cluster, quota: int) -> Json:
    """New records whose flags depend on the state of `write_rules_2_state`, with those flags."""
    use = {"side": "SIDE_PROVIDER", "provider": PROVIDER, "consumer": CONSUMER, "purpose": "care"}
    licence = {"issuer": PROVIDER, "relying": CONSUMER, "mode": "LICENCE_USE_CHECKED"}
    cited = {"data_set": DATA_SET, "authorisation": {"index": quota}, "outcome": "OUTCOME_SUCCEEDED"}
    cases: list[tuple[str, Json]] = [
        ("access_executed", use | cited | {"exchange": "over-quota", "rows": 3}),
        ("access_executed", use | {"exchange": "withdrawn", "data_set": "dataset:withdrawn"}),
        ("licence_used", licence | {"licence": "licence:consent"}),
        ("licence_used", licence | {"licence": "licence:ended"}),
    ]
    return [
        {"kind": kind, "body": body, "flags": cluster.submit("hefei", event(kind, body))["flags"]}
        for kind, body in cases
    ]


def change_members(cluster: Cluster) -> None:
    """One bureau joins and leaves, another joins and stays, and a third has only made its join request."""
    cluster.admit("luan", SMALL_LOG)
    removal = cluster.json("hefei-admin", "member", "remove", "luan", "--reason", "merged")
    for bureau in ("bozhou", "wuhu"):
        cluster.muniment(f"{bureau}-admin", "proposal", "approve", str(removal["leaf"]))
    wait_until("the member that left has exited", lambda: cluster.members["luan"].poll() is not None)
    del cluster.members["luan"]
    cluster.muniment("hefei-admin", "member", "list", "--wait", "90")
    cluster.admit(JOINED, SMALL_LOG)
    cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--days", DAYS)
    cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--days", DAYS, "--replica", "127.0.0.1:7443")
    shutil.copy(cluster.set_up("chuzhou"), cluster.home)
    for bureau in ("luan", "chuzhou"):
        shutil.rmtree(cluster.home / "ledger" / bureau)


def write_copies(cluster: Cluster) -> Json:
    """A backup and a replica's directory. Returns their histories."""
    replica = cluster.start_replica(JOINED)
    cluster.wait_ready()
    cluster.munimentd("backup", "create", "backup", *cluster.as_replica(JOINED))
    histories = {
        "backup history": fixture.history(cluster, replica, records=fixture.backup_report(cluster)["leaves"]),
        "replica history": fixture.history(cluster, replica),
    }
    cluster.stop(replica)
    return histories


def write_evidence(cluster: Cluster) -> None:
    """Files that carry the handovers. `ledger/trust.json` stays that of the first epoch."""
    outbox = access("outbox", stream={"id": "outbox", "sequence": 0})
    (cluster.home / "outbox.json").write_text(json.dumps(outbox))
    cluster.submit("hefei", outbox, "--receipt", "last.receipt")
    cluster.muniment("hefei", "query", "--submitter", "hefei", "--save", "hefei.answer")
    cluster.muniment("hefei-admin", "trust", "update", "--out", "updated.json")
    cluster.muniment("hefei-admin", "member", "export", "roster")


def make_movable(home: Path) -> None:
    """Removes what only the recording needed, and makes the paths that `munimentd setup` wrote relative."""
    for scratch in (*home.glob("*.log"), *home.glob("*.invitation"), home / "ledger/moved.toml"):
        if scratch.name != "nginx.log":
            scratch.unlink()
    shutil.rmtree(home / "state")
    for config in home.glob(f"ledger/{JOINED}/**/munimentd.toml"):
        config.write_text(config.read_text().replace(f"{home}/", ""))


def write_ledger(home: Path, programs: Path, source: Path) -> Json:
    """Returns what is known only while the ledger is written."""
    cluster = Cluster.bootstrap(home, programs)
    shutil.copytree(source / "mappings", home / "mappings", ignore=shutil.ignore_patterns("*.md"))
    for sample in ("cloudevents.json", "nginx.log"):
        shutil.copy(source / "crates/muniment-intake/tests/samples" / sample, home)
    try:
        cluster.start_all(SMALL_LOG)
        leaves = write_common_kinds(cluster) | {"quota": write_rules_2_state(cluster)}
        change_members(cluster)
        # Large and compressible, to fill the log with few records.
        for number in range(600):
            filler = access(f"filler-{number}")
            filler["access_executed"]["items"] = [f"item-{item:03}-{'x' * 55}" for item in range(64)]
            cluster.submit("bozhou", filler, "--wait", "committed")
        # Before the last records, so that both copies have something to catch up with.
        histories = write_copies(cluster)
        for command in IMPORTS:
            cluster.muniment("hefei", *command.split())
        write_evidence(cluster)
        for bureau in BUREAUS:
            cluster.records(bureau)
        # One member crashes, so that its last records are in its Raft log alone.
        cluster.stop("wuhu", signal.SIGKILL)
        cluster.stop_all()
    finally:
        cluster.kill_all()
    make_movable(home)
    return {"leaves": leaves, **histories}


def pack(directory: Path, name: str, archive: Path) -> None:
    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    with tarfile.open(archive, "w:xz", preset=9) as opened:
        opened.add(directory, name, filter=anonymous)


def questions(leaves: dict[str, int]) -> tuple[list[str], list[str]]:
    """Commands, each after its context: those that must keep their answers, and those that must keep their fields."""
    values = [
        *(f"{bureau} record list --limit 14" for bureau in BUREAUS),
        f"hefei record get {leaves['used']}",
        f"hefei authorisation show {leaves['revoked']}",
        "hefei authorisation list",
        "hefei licence show licence:example-1",
        "wuhu bureau list",
        "hefei verify last.receipt --trust ledger/trust.json",
        "hefei verify last.receipt --trust updated.json",
        "hefei verify hefei.answer --trust ledger/trust.json",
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
        "hefei-admin member list",
        "hefei query --submitter hefei --flagged",
        f"hefei query --submitter hefei --data-set {DATA_SET} --unproven",
        "wuhu report reconcile --all",
        "wuhu report effectiveness --before 2000-01..2020-01 --after 2020-01..2200-01",
        "wuhu audit run --answer hefei.answer --checkpoint last.receipt",
        f"hefei audit run --dir ledger/{JOINED}/replica/data --founding ledger/founding",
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
        pack(cluster.home / "ledger", "ledger", out / "imports.tar.xz")


def record_ledger(programs: Path, source: Path, out: Path) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        answers = write_ledger(Path(scratch).resolve(), programs, source)
        pack(Path(scratch), ".", out / "ledger.tar.xz")
    with tempfile.TemporaryDirectory() as scratch:
        cluster = fixture.unpack(out, Path(scratch), programs)
        try:
            answers |= {"imports": IMPORTS, "check": CHECK, "fsck": cluster.fsck("hefei")}
            answers["backup"] = fixture.backup_report(cluster)
            cluster.start_all()
            values, fields = questions(answers["leaves"])
            answers["history"] = fixture.history(cluster, "hefei")
            answers["values"] = {question: fixture.answer(cluster, question) for question in values}
            answers["fields"] = {question: fixture.fields(cluster, question) for question in fields}
            answers["proposal"] = fixture.proposal_fields(cluster)
            answers["fields once"] = {command: fixture.fields(cluster, command) for command in ONCE}
            replica = cluster.start_replica(JOINED)
            cluster.wait_ready()
            cluster.records(replica)
            lines = interface.of(cluster)
            answers["judged"] = judged(cluster, answers["leaves"]["quota"])
        finally:
            cluster.kill_all()
    (out / "answers.json").write_text(json.dumps(answers, indent=1, ensure_ascii=False) + "\n")
    (out / "interface.txt").write_text("\n".join(lines) + "\n")


def record_receipts(programs: Path, suite: str, out: Path) -> None:
    """Two receipts and a saved answer, their trust and founding files, and what `muniment verify` says of them."""
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        cluster = Cluster.bootstrap(Path(scratch), programs, suite)
        try:
            cluster.start_all()
            submit_example(cluster, "catalogue_published")
            leaf = cluster.submit("bozhou", access("misuse"), "--receipt", out / "open.txt")["leaf"]
            cluster.muniment("wuhu", "receipt", "get", str(leaf), "--out", out / "withheld.txt")
            cluster.muniment(
                "wuhu", "query", "--submitter", "hefei", "--submitter", "bozhou", "--save", out / "answer.txt"
            )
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
    for name in MANIFESTS:
        (out / "deploy" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source / "deploy" / name, out / "deploy" / name)


if __name__ == "__main__":
    main()
