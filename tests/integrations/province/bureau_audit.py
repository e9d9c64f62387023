"""Compares what one bureau sees in its store, its lists and its export with the truth."""

import json
from collections import Counter
from collections.abc import Hashable, Iterable

from audit import STATES, Audit
from consortium import SUPERVISOR
from engines import QUERIES, DuckDb
from followers import Followers
from harness import Json
from registry import CITIZENS
from truth import Action

# What a command says if it cannot use its store, or if that is not current.
WITHOUT_STORE = ("directly", "BEHIND")


class BureauAudit:
    """The bureau may be the supervisor, which sees everything and shares nothing."""

    def __init__(self, audit: Audit, followers: Followers, bureau: str) -> None:
        self.audit = audit
        self.followers = followers
        self.bureau = bureau
        self.ledger = audit.ledger
        self.truth = audit.truth

        self.is_supervisor = bureau == SUPERVISOR
        self.exchanges = [it for it in self.truth.exchanges if self.is_supervisor or it.involves(bureau)]

    def check_all(self) -> None:
        self.inbox()
        self.cases()
        self.monthly_reports()
        self.export()

        if self.is_supervisor:
            report = self._from_store("report", "reconcile", self.audit.since)
            self.audit.figures("the supervisor's stored reconciliation", report)
        else:
            self.applications()

    def _compare(self, what: str, true: Iterable[Hashable], said: Iterable[Hashable]) -> None:
        self.audit.compare(f"{self.bureau}'s {what}", true, said)

    def _from_store(self, *command: str) -> Json:
        done = self.ledger.muniment(self.bureau, *command, self.followers.store(self.bureau), "--output=json")
        if any(words in done.stderr for words in WITHOUT_STORE):
            raise AssertionError(f"{self.bureau}'s store did not serve {command}:\n{done.stderr}")
        return json.loads(done.stdout)

    def _is_concerned(self, *numbers: int | None) -> bool:
        return self.is_supervisor or self.ledger.numbers[self.bureau] in numbers

    def inbox(self) -> None:
        if self.is_supervisor:
            rows = self._from_store("finding", "list", "--all")
            rows = [row for row in rows if row["leaf"] >= self.truth.first_leaf()]
        else:
            rows = self._from_store("finding", "list")

        self._compare("stored inbox", self.audit.inbox(self.bureau), self.audit.listed(rows))

    def cases(self) -> None:
        """A bureau reads only the cases against it."""
        true = [it for it in self.truth.cases if self.is_supervisor or it.accused == self.bureau]
        said = self._from_store("case", "list")

        self._compare(
            "list of cases",
            ((it.opening.leaf, it.outcome) for it in true),
            ((row["leaf"], row["closing"]["outcome"]) for row in said),
        )

    def applications(self) -> None:
        true = [it for it in self.truth.applications if self.bureau in (it.provider, it.applicant)]
        said = self.ledger.json(self.bureau, "application", "list")
        self._compare(
            "list of applications",
            ((it.action.leaf, it.state) for it in true),
            ((row["leaf"], row["state"]) for row in said),
        )

        owed = [it for it in true if it.provider == self.bureau and it.state == "waiting"]
        waiting = [row for row in self.ledger.json(self.bureau, "waiting") if row["kind"] == "application"]
        self._compare("list of what waits", (it.action.leaf for it in owed), (row["leaf"] for row in waiting))

    def monthly_reports(self) -> None:
        """The reports of the last months add up to the truth, on whichever day the run takes place."""
        months = sorted({self.audit.day(days)[:7] for days in range(-45, 32)})
        involving = [] if self.is_supervisor else ["--involving", self.bureau]
        reports = [
            self._from_store("report", "reconcile", f"--since={month}", f"--until={following}", *involving)
            for month, following in zip(months, months[1:], strict=False)
        ]

        unmatched = [it for it in self.exchanges if it.status != "matched"]
        lines = [line for report in reports for line in report["exchanges"] if line["status"] != "matched"]
        self.audit.lines(f"{self.bureau}'s monthly list", unmatched, lines)

        self._traffic([pair for report in reports for pair in report["traffic"]["pairs"]])
        self._states([row for report in reports for row in report["states"]])
        self._late_paperwork([row for report in reports for row in report["late_paperwork"]])

    def _traffic(self, pairs: list[Json]) -> None:
        true: Counter[Hashable] = Counter()
        for exchange in self.exchanges:
            if exchange.status != "third_party":
                true[exchange.provider, exchange.consumer, "exchanges"] += 1
                true[exchange.provider, exchange.consumer, "served"] += exchange.is_served()

        said: Counter[Hashable] = Counter()
        for pair in pairs:
            if self._is_concerned(pair["provider"], pair["consumer"]):
                names = [self.audit.names.get(pair[side]) for side in ("provider", "consumer")]
                said.update({(*names, figure): pair[figure] for figure in ("exchanges", "served")})

        self._compare("monthly traffic", true.elements(), said.elements())

    def _states(self, rows: list[Json]) -> None:
        true = [figure for _, finding in self.audit.inbox(self.bureau) for figure in finding.states()]

        said: Counter[Hashable] = Counter()
        for row in rows:
            if self._is_concerned(row["bureau"]):
                said.update({(self.audit.names.get(row["bureau"]), row["type"], name): row[name] for name in STATES})

        self._compare("monthly count of findings", true, said.elements())

    def _late_paperwork(self, rows: list[Json]) -> None:
        """A grantor or an issuer sees how often it was late."""
        covered = [finding for _, finding in self.audit.inbox(SUPERVISOR) if finding.covered_by]
        true = [finding.covered_by for finding in covered if not finding.is_duplicate]
        true = [late for late in true if self.is_supervisor or late == self.bureau]

        said: Counter[Hashable] = Counter()
        for row in rows:
            if self._is_concerned(row["bureau"]):
                said[self.audit.names[row["bureau"]]] += row["findings"]

        self._compare("monthly late paperwork", true, said.elements())

    def citizens(self) -> None:
        """Each lookup is recorded, which puts the stores behind."""
        named = self.audit.named
        true = [(named(it.leaf), it.use) for it in self.truth.actions if it.use and it.bureau == self.bureau]
        for issuer, holder, use in self.truth.licence_uses:
            if issuer == self.bureau:
                true.append((named(use.leaf), (holder, f"org:{use.bureau}-office", use.body["licence"])))

        said = []
        keys = f"--keys={self.ledger.machine(self.bureau)}/tag-keys"
        for person in CITIZENS:
            usage = self.ledger.json(self.bureau, "tag", "usage", keys, stdin=f"cn-id:{person}")
            self.truth.add(Action("a citizen asks", self.bureau, "ledger_read", {}))

            for row in usage["uses"]:
                said.append((named(row["leaf"]), (person, row["current"]["used_by"], row["current"]["what"])))

        self._compare("citizens' lists", true, said)

    def export(self) -> None:
        directory = self.followers.export(self.bureau)
        self.followers.exporter(self.bureau, "verify", directory, "--trust=ledger/trust.json")

        engine = DuckDb(directory)
        self._exported_records(engine)
        self._exported_sharing(engine)
        self._exported_findings(engine)

    def _exported_records(self, engine: DuckDb) -> None:
        """It has every action, and the bodies of the bureau's own exchanges, but none of the unrelated traffic."""
        first_leaf = self.truth.first_leaf()
        rows = engine.rows(f"SELECT leaf, kind, submitter, withheld FROM records WHERE leaf >= {first_leaf}")
        self._compare(
            "exported list of records",
            ((it.leaf, it.kind, self.ledger.numbers[it.bureau]) for it in self.truth.actions),
            (row[:3] for row in rows if row[0] in self.audit.by_leaf),
        )

        own = {it.leaf for it in self.truth.actions if it.bureau == self.bureau}
        own |= {report.leaf for it in self.exchanges for report in it.reports if report.flags is not None}
        withheld = [self.audit.named(leaf) for leaf, _, _, is_withheld in rows if is_withheld and leaf in own]
        self._compare("list of its withheld records", [], withheld)

        unrelated = f"SELECT DISTINCT withheld FROM records WHERE leaf < {first_leaf} AND kind = 'access_executed'"
        self._compare("withholding of unrelated reports", [(not self.is_supervisor,)], engine.rows(unrelated))

    def _exported_sharing(self, engine: DuckDb) -> None:
        """The manual's query counts the accesses that their provider has reported."""
        true = []
        for exchange in self.exchanges:
            reporters = {it.bureau for it in exchange.reports if it.kind == "access_executed"}
            if exchange.provider in reporters and exchange.status != "third_party":
                true.append((exchange.provider, exchange.consumer, exchange.provider))

        said: Counter[Hashable] = Counter()
        for provider, consumer, reporter, count in engine.rows(QUERIES["sharing"]):
            is_unrelated = reporter not in self.ledger.offices
            if not is_unrelated and (self.is_supervisor or self.bureau in (provider, consumer)):
                said[provider, consumer, reporter] += count

        self._compare("exported sharing", true, said.elements())

    def _exported_findings(self, engine: DuckDb) -> None:
        named = self.audit.named
        stories = f"leaf >= {self.truth.first_leaf()}"

        rows = engine.rows(f"SELECT leaf, type, state, bureau FROM findings WHERE {stories}")
        self._compare(
            "exported findings",
            ((leaf, finding.type, finding.state) for leaf, finding in self.audit.inbox(self.bureau)),
            ((named(leaf), type, state) for leaf, type, state, bureau in rows if self._is_concerned(bureau)),
        )

        true = [it for it in self.exchanges if it.status != "matched"]
        leaves = {report.leaf: exchange.reports[0].leaf for exchange in self.exchanges for report in exchange.reports}
        rows = engine.rows(f"SELECT leaf, status FROM unmatched WHERE {stories}")
        self._compare(
            "exported unmatched exchanges",
            ((named(it.reports[0].leaf), it.status) for it in true),
            ((named(leaves[leaf]), status) for leaf, status in rows if leaf in leaves),
        )
