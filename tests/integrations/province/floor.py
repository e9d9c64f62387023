"""Three years after the stories, the bureaus delete their reports."""

from functools import partial

from consortium import DAY_S, SUPERVISOR
from harness import PATIENCE_S, wait_until
from stage import SIDES, Stage
from truth import Action, Exchange

# The kinds of the stories' reports. All their other records stay.
REPORTS = {"access_executed", "data_delivered", "delivery_acknowledged", "licence_used", "ledger_read"}
KEPT_YEARS = 3
# So much later, the floor is days after the last story.
LATER_DAYS = KEPT_YEARS * 366 + 10
NOTICE_DAYS = 30
# The exit code of a command that needs a deleted report.
PRUNED = 8


class Floor:
    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.ledger = stage.ledger
        self.expired = {action for action in stage.truth.actions if action.kind in REPORTS}

    def let_years_pass(self) -> None:
        """The members are stopped. All certificates expire meanwhile."""
        self.ledger.offset_s += LATER_DAYS * DAY_S
        self.ledger.renew_certificates()
        for department in self.stage.departments:
            department.issue_certificates()

    def report_accesses(self) -> None:
        """Each pair of bureaus still uses its first grant. Every consumer also misuses one of them."""
        misused: set[str] = set()
        for (provider, consumer), grant in self.stage.grants.items():
            exchange = self._exchange(provider, consumer, grant, "care" if consumer in misused else "marketing")
            if consumer not in misused:
                exchange.shown_by_both("outside_grant", "A08")
            misused.add(consumer)

            self.stage.truth.exchanges.append(exchange)
            for report in exchange.reports:
                self.stage.submit(report)

    def _exchange(self, provider: str, consumer: str, grant: Action, purpose: str) -> Exchange:
        now_ms = self.ledger.now_ms()
        body = {"exchange": f"{provider}-{consumer}", "authorisation": grant.cited()}
        body |= {"provider": grant.body["grantor"], "consumer": grant.body["grantee"], "purpose": purpose}
        body |= {"data_set": grant.body["data_sets"][0], "rows": 1, "outcome": "OUTCOME_SUCCEEDED"}

        sides = zip((provider, consumer), SIDES, strict=True)
        reports = [Action("years later", it, "access_executed", body | {"side": side}, now_ms) for it, side in sides]
        return Exchange(provider, consumer, reports=reports)

    def adopt(self) -> None:
        """Nothing is deleted during the notice."""
        proposal = self.ledger.json("hefei-admin", "retention", "propose", f"--years={KEPT_YEARS}")
        self.ledger.approve(proposal, "--yes")

        self.ledger.skip_days(NOTICE_DAYS - 1)
        self._read_expired_reports(code=0)

        self.ledger.skip_days(2)
        for bureau in self.ledger.bureaus:
            wait_until(f"{bureau} deletes the reports", partial(self._has_deleted, bureau), 5 * PATIENCE_S)
        self._read_expired_reports(code=PRUNED)

    def _has_deleted(self, bureau: str) -> bool:
        status = self.ledger.json(bureau, "retention", "status")
        return bool(status["floor"]) and status["oldest_report_ms"] >= status["floor"]["before_ms"]

    def _read_expired_reports(self, code: int) -> None:
        """Each bureau asks for its first and its last one."""
        for bureau in self.ledger.offices:
            leaves = [action.cited()["index"] for action in self.expired if action.bureau == bureau]
            for context, leaf in ((bureau, min(leaves)), (SUPERVISOR, max(leaves))):
                self.ledger.muniment(context, "record", "get", str(leaf), code=code)

    def forget_expired_reports(self) -> None:
        """Removes them from the truth."""
        truth = self.stage.truth
        truth.exchanges = [exchange for exchange in truth.exchanges if exchange.reports[0] not in self.expired]
        truth.actions = self._unexpired(truth.actions)
        for department in self.stage.departments:
            department.actions = self._unexpired(department.actions)

    def _unexpired(self, actions: list[Action]) -> list[Action]:
        return [action for action in actions if action not in self.expired]
