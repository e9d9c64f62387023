"""Records what a release stores and offers: `record.py PROGRAMS SOURCE OUT POSTGRES`.

PROGRAMS has the release's three programs, SOURCE its checkout, OUT is its directory below `releases/`, and POSTGRES
has PostgreSQL's programs. Go, MariaDB and faketime must be installed.
"""

import json
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import record_bridges
import record_departments
import record_deployment
import record_evidence
import record_findings
import record_followers
import record_founders
import record_licences
import record_outbox
import record_permits
import record_retention
import record_sharing
import record_sheets
from record_deployment import DAYS

import fixture
import interface
from cluster import BUREAUS, SMALL_LOG, Cluster, Json, event, run, wait_until
from fixture import JOINED

SUITES = ("blake3", "sha256", "sm3")
PROVIDER, CONSUMER, DATA_SET = "org:example-health", "org:example-clinic", "dataset:example-vaccinations"
CHECK = f"access check --provider {PROVIDER} --consumer {CONSUMER} --data-set {DATA_SET} --purpose care"
# Both kinds of rows: with ids, and without.
IMPORTS = (
    "record import cloudevents.json --mapping mappings/cloudevents.toml --complete",
    "record import nginx.log --mapping mappings/nginx.toml --terminal www",
    record_evidence.IMPORT,
    record_licences.IMPORTS[1],
    record_sharing.IMPORT,
)
# Commands that cannot be repeated, each after its context.
ONCE = (
    "bozhou-admin key bind --certificate ledger/bozhou/client.pem --out bound.key",
    "bozhou-admin key revoke --certificate ledger/bozhou/client.pem",
    "hefei-admin member invite join-request",
    f"wuhu-admin member remove {JOINED} --reason merged",
    "hefei-admin party add hefei org:added --title Added",
    "bozhou-admin party remove bozhou org:housing",
    "hefei-admin bureau suspend 100 --reason merged",
    "hefei anchor stamped.note stamped.reply --tsa-ca tsa.pem",
    "hefei evidence export exported --provider org:example --tsa-ca tsa.pem",
    "renewed outside request --founding roster --bureau 100 --out renewed",
    "munimentd setup new luan --origin other.example/ledger --suite sm3 --code luan --region gbt2260:341500"
    " --trust-domain luan.example --peer-address 127.0.0.1:7444 --client-address 127.0.0.1:7443",
    "munimentd founding --origin other.example/ledger --suite sm3 --out luan/founding luan/keys/founder.toml",
    f"munimentd setup issue ledger/{JOINED} --client another --role client --whole-bureau",
    f"munimentd setup revoke ledger/{JOINED} ledger/{JOINED}/clients/another.pem",
    f"munimentd setup deploy kubernetes/{JOINED} --time-zone UTC",
    f"hefei-admin certificate revoke key={'ab' * 32} --reason leaked",
    "munimentd recover backup --founding roster --new-origin successor.example/ledger --out recovered",
)
# 2025-06-11T08:00:00Z. Reports on that month do not change as time passes.
REPORTED_MS = 1_749_628_800_000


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
    auditor = {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR", "ROLE_AUDITOR"]}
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


def write_party_lists(cluster: Cluster) -> None:
    """State that only rules version 3 keeps. Bozhou's list has two versions."""
    for change in (
        "add hefei org:example http:example-* --title Gateway",
        "add bozhou user:bozhou org:housing org:former",
        "remove bozhou org:former",
    ):
        cluster.approve(cluster.json("hefei-admin", "party", *change.split()))


def write_exchanges(cluster: Cluster) -> int:
    """Reports of exchanges that reconcile in each way. Returns the leaf of the one that is corrected."""

    def report(bureau: str, side: str, exchange: str, **changes: Json) -> int:
        body = {"side": f"SIDE_{side}", "exchange": exchange, "provider": "org:example", "consumer": "org:housing"}
        body |= {"data_set": "dataset:residents", "outcome": "OUTCOME_SUCCEEDED"}
        record = event("access_executed", body | {"rows": 4} | changes, occurred_at={"from_ms": REPORTED_MS})
        return int(cluster.submit(bureau, record)["leaf"])

    for exchange in ("matched", "mismatched", "corrected", "one-sided", "third-party"):
        report("hefei", "PROVIDER", exchange)
    report("bozhou", "CONSUMER", "matched")
    report("bozhou", "CONSUMER", "mismatched", rows=5)
    report("wuhu", "CONSUMER", "third-party")
    report(
        "bozhou", "PROVIDER", "elsewhere", provider="bureau:bozhou", consumer="bureau:wuhu", data_set="dataset:other"
    )
    wrong = report("bozhou", "CONSUMER", "corrected", rows=9)
    correction = {"target": {"index": wrong}, "field": "rows", "value": "4", "reason": "miscounted"}
    cluster.submit("bozhou", event("corrected", correction))
    return wrong


def request_outside(home: Path, programs: Path) -> Json:
    """Adds the context `outside` to the stored contexts. Its certificate has the longest validity, ten years."""
    muniment: list[str | Path] = [programs / "muniment", "--config", "contexts.toml"]
    (home / "ledger/outside").mkdir()
    request = "outside request --founding founding --bureau 100 --days 3660 --out outside/outside --output json"
    requested = json.loads(run([*muniment, *request.split()], home / "ledger").stdout)
    options = ["--state=state/outside", "--trusted-member=hefei.dev.anhui.example"]
    run([*muniment, "context", "set", "outside", *options], home / "ledger")
    return requested


def admit_outside(cluster: Cluster, request: Json) -> Json:
    """Registers and admits the auditor, which writes a record. Returns the proposal of its certificate."""
    office = {"number": 100, "code": "gov:audit", "name": "Audit", "region": "gbt2260:340000"}
    registered = cluster.submit("hefei-admin", event("bureau_registered", office | {"roles": ["ROLE_AUDITOR"]}))
    for bureau in ("bozhou", "wuhu"):
        cluster.muniment(f"{bureau}-admin", "proposal", "approve", str(registered["leaf"]))
    admit = ["outside", "admit", "ledger/outside/outside.request", "--bureau=100"]
    proposal = cluster.json("hefei-admin", *admit, "--fingerprint", request["fingerprint"])
    fixture.approve(cluster, "hefei", proposal)
    wait_until("the auditor reads", lambda: not cluster.muniment("outside", "record", "get", "0", code=None).returncode)
    cluster.submit("outside", event("legal_hold_set", {"data_set": "dataset:residents"}), "--receipt", "hold.receipt")
    return proposal


def judged(cluster: Cluster, quota: int) -> Json:
    """New records whose flags depend on the state of `write_rules_2_state` or on the registry, with those flags."""
    use = {"side": "SIDE_PROVIDER", "provider": PROVIDER, "consumer": CONSUMER, "purpose": "care"}
    licence = {"issuer": PROVIDER, "relying": CONSUMER, "mode": "LICENCE_USE_CHECKED"}
    cited = {"data_set": DATA_SET, "authorisation": {"index": quota}, "outcome": "OUTCOME_SUCCEEDED"}
    cases: list[tuple[str, Json]] = [
        ("access_executed", use | cited | {"exchange": "over-quota", "rows": 3}),
        ("access_executed", use | {"exchange": "withdrawn", "data_set": "dataset:withdrawn"}),
        ("licence_used", licence | {"licence": "licence:consent"}),
        ("licence_used", licence | {"licence": "licence:ended"}),
    ]
    for name in record_licences.HISTORIES:
        cases.append(("licence_used", licence | {"issuer": "bureau:hefei", "licence": f"licence:{name}"}))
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
    cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--days", DAYS, "--backup")
    issue_client(cluster, "retired")
    cluster.munimentd("setup", "revoke", f"ledger/{JOINED}", "--days", DAYS, f"ledger/{JOINED}/clients/retired.pem")
    shutil.copy(cluster.set_up("chuzhou"), cluster.home)
    for bureau in ("luan", "chuzhou"):
        shutil.rmtree(cluster.home / "ledger" / bureau)


def issue_client(cluster: Cluster, name: str) -> None:
    rights = ["--role=client", "--whole-bureau"]
    cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--days", DAYS, "--client", name, *rights)


def revoke_in_ledger(cluster: Cluster) -> None:
    """The joined bureau's certificate `leaked`, which is on no revocation list."""
    issue_client(cluster, "leaked")
    cluster.add_context(JOINED, JOINED, "admin")
    cluster.muniment(f"{JOINED}-admin", "certificate", "revoke", f"ledger/{JOINED}/clients/leaked.pem")


def write_copies(cluster: Cluster) -> Json:
    """A backup and a replica's directory. Returns their histories."""
    replica = cluster.start_replica(JOINED, f"--set={record_licences.SPILL}")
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
    last = cluster.submit("hefei", outbox, "--receipt", "last.receipt")["leaf"]
    cluster.muniment("hefei", "query", "--submitter=hefei", "--data-set", DATA_SET, "--save", "hefei.answer")
    cluster.muniment("hefei-admin", "trust", "update", "--out", "updated.json")
    cluster.muniment("hefei-admin", "member", "export", "roster")

    short = [f"--trust={cluster.home}/updated.json", "--short-receipts"]
    cluster.muniment("wuhu-admin", "context", "set", "wuhu-admin", *short)
    cluster.muniment("wuhu-admin", "receipt", "get", str(last), "--out", "short.receipt")


def make_movable(home: Path) -> None:
    """Removes what only the recording needed, and makes the paths that `munimentd setup` wrote relative."""
    for scratch in (*home.glob("*.log"), *home.glob("*.invitation"), home / "ledger/moved.toml"):
        if scratch.name != "nginx.log":
            scratch.unlink()
    shutil.rmtree(home / "state")
    for config in (*home.glob(f"*/{JOINED}/**/munimentd.toml"), *home.glob("founders/*/munimentd.toml")):
        config.write_text(config.read_text().replace(f"{home}/", ""))
    contexts = home / "ledger/contexts.toml"
    contexts.write_text(contexts.read_text().replace(f"{home}/ledger/", ""))


def write_ledger(home: Path, programs: Path, source: Path, out: Path, postgres_programs: Path) -> Json:
    """Returns what is known only while the ledger is written. The directory above `home` is for scratch files."""
    Cluster.bootstrap(home, programs)
    fixture.keep_first_trust_file(home)
    outside = request_outside(home, programs)
    cluster = Cluster(home, programs)
    cluster.settings.append(record_licences.SPILL)
    fixture.create_authority(home)
    shutil.copytree(source / "mappings", home / "mappings", ignore=shutil.ignore_patterns("*.md"))
    for sample in ("cloudevents.json", "nginx.log"):
        shutil.copy(next(source.glob(f"crates/**/tests/samples/{sample}")), home)
    try:
        cluster.start_all(SMALL_LOG)
        leaves = write_common_kinds(cluster) | {"quota": write_rules_2_state(cluster)}
        write_party_lists(cluster)
        leaves |= {"corrected": write_exchanges(cluster), "routes": record_bridges.grant_routes(cluster)}
        record_evidence.stamp(cluster, "stamped.note", "--tsa-ca", "tsa.pem")
        shutil.copy(home / "reply", home / "stamped.reply")
        record_evidence.write_tagged(cluster)
        record_evidence.write_replaced_keys(cluster)
        record_licences.write(cluster, source)

        change_members(cluster)
        revoke_in_ledger(cluster)
        admitted = admit_outside(cluster, outside)
        leaves["outside"], proposal = admitted["leaf"], sorted(interface.fields(admitted))
        leaves |= record_findings.write(cluster)
        leaves |= record_sharing.write(cluster, source)
        leaves |= record_permits.write(cluster)
        record_sheets.write(cluster)
        leaves |= record_departments.write(cluster, DAYS)
        deployment = record_deployment.write(cluster, leaves)
        record_founders.write(cluster)

        fixture.fill_log(cluster, "bozhou", 2.5)
        # Before the last records, so that all of these have something to catch up with.
        histories = write_copies(cluster)
        followed = record_followers.write(cluster)
        for command in IMPORTS:
            cluster.muniment("hefei", *command.split())
        record_bridges.write_files(cluster, source, leaves["routes"])
        record_bridges.write_state(cluster)
        outboxes = record_outbox.write(cluster, source, out, postgres_programs)
        packages = record_evidence.write_packages(cluster, leaves["used"], outboxes["mysql"][0]["leaf"])
        write_evidence(cluster)
        for bureau in BUREAUS:
            cluster.records(bureau)
        # One member crashes, so that its last records are in its Raft log alone.
        cluster.stop("wuhu", signal.SIGKILL)
        cluster.stop_all()
    finally:
        cluster.kill_all()
    make_movable(home)
    record_bridges.write_unsent_batch(home, home.parent / "copy", programs)
    followed |= record_followers.write_exports(home, home.parent / "exported", programs)
    return histories | {
        "leaves": leaves,
        "outboxes": outboxes,
        "packages": packages,
        "outside proposal": proposal,
        "deployment": deployment,
        "registry": record_licences.IMPORTS,
        "followers": followed,
    }


def pack(parent: Path, name: str, archive: Path) -> None:
    """Uses GNU tar, because `tarfile` would store the 64 MiB hole in each object store's journal."""
    options = ["--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--use-compress-program=xz -9"]
    run(["tar", *options, "-cf", archive.resolve(), name], parent)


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
        "hefei verify hold.receipt --trust ledger/outside/trust.json",
        "hefei verify packages/question --trust ledger/trust.json --tsa-ca tsa.pem",
        "hefei verify packages/leaves --trust updated.json --tsa-ca tsa.pem",
        "hefei verify packages/opaque --trust ledger/trust.json",
        "hefei trust show updated.json",
        "wuhu party list",
        f"hefei record get {leaves['corrected']}",
        # Bozhou reads Hefei's records of a name on its party list.
        "bozhou query --consumer org:housing",
        *(f"{bureau} report reconcile --all --since 2025-06 --until 2025-07" for bureau in ("hefei", "wuhu")),
        "wuhu report effectiveness --before 2024-01..2025-01 --after 2025-01..2026-01",
        f"hefei tag usage --keys replaced-keys <<< {record_evidence.PERSON}",
        "hefei verify packages/cases.zip --trust ledger/trust.json --tsa-ca tsa.pem",
        *(f"hefei licence show licence:{name}" for name in ("renewed", "suspended")),
        f"hefei authorisation show {leaves['quota']}",
        "wuhu case list",
        f"bozhou case show {leaves['upheld case']}",
        f"wuhu query --data-set {record_findings.DATA_SET} --kind access_executed",
        *record_sharing.values(leaves),
        *record_permits.values(leaves),
        *record_sheets.values(),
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
        f"hefei record explain {leaves['corrected']}",
        "munimentd config show --config ledger/hefei/munimentd.toml",
        "munimentd backup verify backup --trust ledger/trust.json",
        "hefei record submit outbox.json",
        "wuhu finding list --all",
        f"bozhou case show {leaves['dismissed case']}",
        "hefei authorisation review --unused 36500",
        "hefei access refusals bridges/nginx/api.refused --mapping bridges/nginx/api.toml",
        "hefei access refusals bridges/nginx/api.refused --mapping bridges/nginx/api.toml --totals",
        *(f"hefei {command}" for command in IMPORTS),
        *record_sharing.fields(leaves),
        *record_permits.fields(),
        *record_sheets.fields(),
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
        pack(cluster.home, "ledger", out / "imports.tar.xz")


def record_ledger(programs: Path, source: Path, out: Path, postgres_programs: Path) -> Json:
    with tempfile.TemporaryDirectory() as scratch:
        home = Path(scratch).resolve() / "home"
        home.mkdir()
        answers = write_ledger(home, programs, source, out, postgres_programs)
        pack(home, ".", out / "ledger.tar.xz")
    return answers


def record_aged_ledger(programs: Path, out: Path) -> Json:
    with tempfile.TemporaryDirectory() as scratch:
        written = record_retention.write(Path(scratch), programs)
        pack(Path(scratch), ".", out / "aged.tar.xz")

    with tempfile.TemporaryDirectory() as scratch:
        cluster = fixture.unpack(out, Path(scratch), programs, "aged")
        try:
            return written | record_retention.answers(cluster, written["leaves"])
        finally:
            cluster.kill_all()


def record_answers(programs: Path, out: Path, answers: Json) -> None:
    """Asks the release about its stored ledger, and adds that to `answers`."""
    offered_before = [line for file in out.parent.glob("*/interface.txt") for line in file.read_text().splitlines()]

    with tempfile.TemporaryDirectory() as scratch:
        cluster = fixture.unpack(out, Path(scratch), programs)
        try:
            answers |= {"imports": IMPORTS, "check": CHECK, "fsck": cluster.fsck("hefei")}
            answers["backup"] = fixture.backup_report(cluster)
            cluster.start_all()
            values, fields = questions(answers["leaves"])
            answers["history"] = fixture.history(cluster, "hefei")
            answered = {question: fixture.answer(cluster, question) for question in values}
            answers["values"] = record_findings.without_assessments(answered)
            answers["fields"] = {question: fixture.fields(cluster, question) for question in fields}
            answers["followers"] |= record_followers.answers(cluster)
            answers["bridges"] = {name: record_bridges.answers(cluster, name) for name in record_bridges.NAMES}
            answers["proposal"] = fixture.proposal_fields(cluster)
            once = [*ONCE, *record_findings.once(answers["leaves"]), *record_sharing.once(answers["leaves"])]
            once += record_permits.once()
            answers["fields once"] = {command: fixture.fields(cluster, command) for command in once}
            replica = cluster.start_replica(JOINED)
            cluster.wait_ready()
            cluster.records(replica)
            lines = sorted(interface.of(cluster) + interface.hidden_flags(programs, offered_before))
            answers["judged"] = judged(cluster, answers["leaves"]["quota"])
        finally:
            cluster.kill_all()
    (out / "answers.json").write_text(json.dumps(answers, indent=1, ensure_ascii=False) + "\n")
    (out / "interface.txt").write_text("\n".join(lines) + "\n")


def record_receipts(programs: Path, suite: str, out: Path) -> None:
    """Receipts, a saved answer and a package, their trust and founding files, and what `muniment verify` says."""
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
            for name in ("founding", "trust.json"):
                shutil.copy(Path(scratch, "ledger", name), out)
            record_evidence.write_offline(cluster, suite, out)
        finally:
            cluster.kill_all()
    for receipt in out.glob("*.txt"):
        verified = run([programs / "muniment", "verify", receipt, "--trust", out / "trust.json", "-o", "json"])
        receipt.with_suffix(".json").write_text(verified.stdout)


def main() -> None:
    programs, source, out, postgres_programs = (Path(argument).resolve() for argument in sys.argv[1:])
    for suite in SUITES:
        record_receipts(programs, suite, out / "receipts" / suite)
    answers = record_ledger(programs, source, out, postgres_programs)
    record_answers(programs, out, answers | {"aged": record_aged_ledger(programs, out)})
    record_imports(programs, source, out)
    shutil.copytree(source / "deploy", out / "deploy")


if __name__ == "__main__":
    main()
