"""Compares everything that the product says with the truth."""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable

from consortium import DAY_S, SUPERVISOR
from harness import ROOT, Json, run, wait_until
from stage import Stage, rfc3339
from truth import Action, Exchange, Finding

from licences import CONFLICT

# The records about the ledger itself, which the truth does not count.
GOVERNANCE = re.compile("bureau_|certificate_|member_|vocabulary_|rule_set_|policy_|retention_|derived|anchor")
# The fields that the truth knows of a record which a program made.
KNOWN_FIELDS = {
    "ledger_read": (),
    "access_executed": ("side", "exchange", "provider", "consumer", "data_set", "purpose", "outcome"),
    "annotated": ("note",),
    "application_withdrawn": ("application",),
    "authorisation_amended": ("authorisation",),
    "authorisation_denied": ("application",),
    "authorisation_granted": ("grantee", "data_sets"),
    "authorisation_revoked": ("authorisation",),
    "authorisation_suspended": ("authorisation",),
    "catalogue_published": ("data_set", "provider"),
    "sharing_applied": ("applicant", "data_sets"),
    "case_opened": ("leaves",),
    "case_closed": ("finding",),
}
STATES = ("open", "answered", "established", "cleared", "corrected", "covered_afterwards", "dismissed", "changed")
# The fields of a finding that the truth states as JSON does.
PLAIN_FIELDS = ("type", "source", "state", "reason")
SHOWN_MAX = 12


def identity(bureau: str, kind: str, at_ms: object, body: Json) -> str:
    """Protobuf's JSON has some numbers as text, so all are compared as text."""
    return json.dumps(json.loads(json.dumps([bureau, kind, at_ms, body]), parse_int=str), sort_keys=True)


class Audit:
    def __init__(self, stage: Stage) -> None:
        self.ledger, self.truth = stage.ledger, stage.truth
        self.names = {number: name for name, number in self.ledger.numbers.items()}
        self.by_leaf: dict[int, Action] = {}
        self.differences: list[str] = []
        # Direct reads leave out the unrelated traffic, which is earlier.
        self.since = f"--since={self.day(-90)}"

    def day(self, from_today: int) -> str:
        return rfc3339(self.ledger.now_ms() + 1000 * DAY_S * from_today)[:10]

    def compare(self, what: str, true: Iterable[Hashable], said: Iterable[Hashable]) -> None:
        true, said = Counter(true), Counter(said)
        for how, items in (("lacks", true - said), ("wrongly has", said - true)):
            if items:
                shown = "".join(f"\n  {count} x {item}" for item, count in list(items.items())[:SHOWN_MAX])
                self.differences.append(f"{what} {how} {items.total()}:{shown}")

    def conclude(self) -> None:
        if self.differences:
            raise AssertionError("\n".join(["the product differs from the truth", *self.differences]))

    def named(self, leaf: int | None) -> str:
        return f"leaf {leaf} ({self.by_leaf[leaf].story if leaf in self.by_leaf else 'unknown'})"

    def records(self) -> None:
        """Every action is in the ledger once, with its flags, and nothing else is. This finds the actions' leaves."""
        true = [identity(it.bureau, it.kind, it.at_ms, it.body) for it in self.truth.actions]
        rows: dict[str, list[Json]] = defaultdict(list)
        size = self.truth.first_leaf()

        def have_arrived() -> bool:
            nonlocal size
            for row in self.ledger.records(SUPERVISOR, f"--from={size}"):
                size = row["leaf"] + 1
                if not GOVERNANCE.match(row["kind"]):
                    rows[self._identity(row)].append(row)
            return rows.keys() >= set(true)

        try:
            wait_until("the shippers' last rows arrive", have_arrived)
        finally:
            self.compare("the ledger", true, (key for key, equal in rows.items() for _ in equal))
            self.conclude()
        found = [(action, rows[key].pop(0)) for action, key in zip(self.truth.actions, true, strict=True)]
        told = [(action.leaf, row["leaf"]) for action, row in found if action.leaf is not None]
        self.compare("the submitters' list of leaves", ((leaf, leaf) for _, leaf in told), told)
        for action, row in found:
            action.leaf, self.by_leaf[row["leaf"]] = row["leaf"], action
        self.compare(
            "the list of flags",
            ((self.named(it.leaf), flag) for it, _ in found for flag in it.flags or []),
            ((self.named(it.leaf), flag) for it, row in found if it.flags is not None for flag in row["flags"]),
        )

    def _identity(self, row: Json) -> str:
        record, kind = row["record"], row["kind"]
        bureau, body = self.names[record["submitter"]], record[kind]
        if record.get("actor", {}).get("system") == "system:office":
            return identity(bureau, kind, record["occurred_at"]["from_ms"], body)
        body = {name: body.get(name) for name in KNOWN_FIELDS.get(kind, ("licence", "issuer"))}
        if "exchange" in body:
            # A caller sees only the provider's half of the ID.
            body["exchange"] = body["exchange"][:32]
        return identity(bureau, kind, None, body)

    def listed(self, rows: Iterable[Json]) -> Iterable[tuple[str, Finding]]:
        """The rows of `finding list`, as the truth states them."""
        for row in rows:
            paperwork = row["late_paperwork"]
            finding = Finding(
                bureau=self.names.get(row["bureau"]),
                claimant=self.names.get(row["claimant"]),
                covered_by=self.names[paperwork["bureau"]] if paperwork else None,
                is_duplicate=row["duplicate_of"] is not None,
                **{name: row[name] for name in PLAIN_FIELDS},
            )
            yield self.named(row["leaf"]), finding

    def inbox(self, bureau: str) -> list[tuple[str, Finding]]:
        """The truth of a bureau's list. The supervisor's has all findings."""
        if bureau == SUPERVISOR:
            return [(self.named(it.leaf), finding) for it in self.truth.actions for finding in it.findings]
        return [(self.named(it.leaf), finding) for it, finding in self.truth.inbox(bureau)]

    def findings(self) -> None:
        """The supervisor's list and each bureau's inbox, without a store."""
        rows = self.ledger.json(SUPERVISOR, "finding", "list", "--all", self.since)
        self.compare("the supervisor's list", self.inbox(SUPERVISOR), self.listed(rows))

        for bureau in self.ledger.offices:
            rows = self.ledger.json(bureau, "finding", "list", self.since)
            self.compare(f"{bureau}'s inbox", self.inbox(bureau), self.listed(rows))

    def reports(self) -> None:
        """The reports without a store."""
        report = self.ledger.json(SUPERVISOR, "report", "reconcile", "--all", self.since)
        self.lines("the supervisor's reconciliation", self.truth.exchanges, report["exchanges"])
        self.figures("the reconciliation", report)

        for bureau in self.ledger.offices:
            own = self.ledger.json(bureau, "report", "reconcile", "--all", "--involving", bureau, self.since)
            true = [it for it in self.truth.exchanges if it.involves(bureau)]
            self.lines(f"{bureau}'s reconciliation", true, own["exchanges"])

        periods = [f"--before={self.day(-90)}..{self.day(-45)}", f"--after={self.day(-45)}..{self.day(2)}"]
        self.figures("the effectiveness", self.ledger.json(SUPERVISOR, "report", "effectiveness", *periods)["after"])

    def lines(self, what: str, true: Iterable[Exchange], said: Iterable[Json]) -> None:
        self.compare(
            what,
            ((it.status, *sorted(self.named(half.leaf) for half in it.reports)) for it in true),
            ((it["status"], *sorted(self.named(half["leaf"]) for half in it["reports"])) for it in said),
        )

    def figures(self, what: str, report: Json) -> None:
        said: Counter[Hashable] = Counter({name: count for name, count in report["pilot"].items()})
        for row in report["states"]:
            said.update({(self.names.get(row["bureau"]), row["type"], name): row[name] for name in STATES})
        for row in report["late_paperwork"]:
            said[self.names[row["bureau"]], "late_paperwork"] += row["findings"]
        self.compare(what, self.truth.figures(), said.elements())

    def export(self, provider: str) -> None:
        """Stamps the ledger, and exports the accesses that name a provider."""
        home, environment = self.ledger.home, self.ledger.environment()
        run(["sh", ROOT / "tests/support/evidence/authority.sh", "tsa"], home)
        self.ledger.muniment("hefei", "checkpoint", "save", "note")
        run("openssl ts -query -data note -sha256 -cert -out request".split(), home)
        run(
            "openssl ts -reply -config tsa/tsa.cnf -queryfile request -out reply".split(), home, environment=environment
        )
        self.ledger.muniment("hefei", "anchor", "note", "reply", "--tsa-ca=tsa/ca.pem")
        question = ["--provider", provider, "--kind=access_executed"]
        self.ledger.muniment(SUPERVISOR, "evidence", "export", "court.zip", *question, "--stamps-by=hefei")

    def follow_up(self) -> None:
        """A package of single records has their corrections, replies and cases, and links the corrections."""
        true = [it for it in self.truth.actions if it.follow_up and it.use]
        leaves = (f"--leaf={it.leaf}" for it in true)
        rows = {
            it["leaf"]: it for it in self.ledger.json(SUPERVISOR, "evidence", "export", "single", *leaves)["records"]
        }
        added = [(action, it) for action in true for it in action.follow_up]
        kept = (
            it
            for action, it in added
            if it.leaf in (rows[action.leaf]["corrected_by"] if it.kind == "corrected" else rows)
        )
        self.compare(
            "the package of single records",
            (self.named(it.leaf) for _, it in added),
            (self.named(it.leaf) for it in kept),
        )

    def package(self, provider: str) -> None:
        """A court has only the file, the ledger ID and the authority's CA."""
        ledger_id = json.loads((self.ledger.home / "ledger/trust.json").read_text())["ledger_id"]
        options = ["--ledger-id", ledger_id, "--tsa-ca=tsa/ca.pem", "--report=court.html", "--output=json"]
        verified = run([self.ledger.programs / "muniment", "verify", "court.zip", *options], self.ledger.home)
        package = json.loads(verified.stdout)["package"]
        stamped = {it["checkpoint_size"] for it in package["stamps"] if it["verified"]}
        rows = [it for it in package["records"] if it["checkpoint_size"] in stamped and not it["withheld"]]
        true = [it for it in self.truth.actions if it.kind == "access_executed" and it.body["provider"] == provider]
        matches = (self.named(it["leaf"]) for it in rows if it["matches"])
        self.compare("the package's answer", (self.named(it.leaf) for it in true), matches)
        cited = {it.body["authorisation"]["index"] for it in true if "authorisation" in it.body} & self.by_leaf.keys()
        added = {it.leaf for action in true for it in action.follow_up} | cited
        for it in self.truth.actions:
            if it.kind.startswith("authorisation_") and it.body.get("authorisation", {}).get("index") in cited:
                added.add(it.leaf)
        self.compare("the package", map(self.named, added), map(self.named, added & {it["leaf"] for it in rows}))

    def files(self) -> None:
        """The stopped members' files are sound, and they have never disagreed."""
        for bureau in self.ledger.bureaus:
            self.ledger.fsck(bureau)
            self.compare(f"{bureau}'s log", [], re.findall(CONFLICT, (self.ledger.home / f"{bureau}.log").read_text()))
