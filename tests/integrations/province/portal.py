"""Bozhou's tax office, which calls three bureaus through its own gateway and the central one."""

import signal

from central import PARTIES, ROUTES, Central, CentralConsumer, data_set
from gateways import credentials
from harness import Defer, run, wait_until
from stage import SIDES, Stage, entry, terms
from truth import Action, Exchange

CALLER = "bozhou"
OUTCOMES = {200: "OUTCOME_SUCCEEDED", 403: "OUTCOME_REFUSED", 500: "OUTCOME_FAILED", 503: "OUTCOME_FAILED"}


class Portal:
    def __init__(self, defer: Defer, stage: Stage) -> None:
        self.stage, self.ledger = stage, stage.ledger
        for bureau in ROUTES:
            self.ledger.issue(bureau, "gateway", "--role=reporter", "--whole-bureau")
            self._decide(bureau, "catalogue_published", entry(bureau, data_set(bureau)))
        self.ledger.issue(CALLER, "reporter", "--role=reporter", "--whole-bureau")
        self.grants = {bureau: self._grant(bureau) for bureau in ROUTES}
        self.central = Central(defer, self.ledger, "clients/gateway")
        self.own = CentralConsumer(defer, self.central, offset_s=-90)
        self.served = 0

    def _decide(self, bureau: str, kind: str, body: object) -> Action:
        return self.stage.submit(Action("portal", bureau, kind, body, self.ledger.now_ms()))

    def _grant(self, bureau: str) -> Action:
        names = {"grantee": PARTIES["tax"], "data_sets": [data_set(bureau)]}
        return self._decide(bureau, "authorisation_granted", terms(bureau, CALLER, self.ledger.now_ms()) | names)

    def replace_grant(self, bureau: str) -> None:
        """At every moment, the old or the new grant is in force."""
        old, self.grants[bureau] = self.grants[bureau], self._grant(bureau)
        self._decide(
            bureau, "authorisation_revoked", {"authorisation": old.cited(), "effective_ms": self.ledger.now_ms()}
        )

    def call(self, bureau: str, path: str = "1", purpose: str = "care") -> int:
        """Returns the status. A call for another purpose is a planted attempt."""
        response = self.own.get(f"/{bureau}/{ROUTES[bureau]}/{path}", credentials("tax"), ("X-Purpose", purpose))
        status, identifier = response.status, response.headers["X-Request-Id"]
        if status not in ((200, 500, 503) if purpose == "care" else (403, 503)) or not (identifier or status == 503):
            raise AssertionError(f"a call to {bureau} for {purpose} got {status}:\n{response.headers}")
        self.served += status in (200, 500)
        if identifier:
            body = {"exchange": identifier, "provider": f"org:{bureau}", "consumer": PARTIES["tax"]}
            body |= {"data_set": data_set(bureau), "purpose": purpose, "outcome": OUTCOMES[status]}
            exchange = Exchange(bureau, CALLER)
            for reporter, side in zip((bureau, CALLER), SIDES, strict=True):
                report = Action("portal", reporter, "access_executed", body | {"side": side})
                report.flags = set() if purpose == "care" else {"A08"}
                exchange.reports.append(self.stage.truth.add(report))
            self.stage.truth.exchanges.append(exchange)
            if status == 403:
                exchange.shown_by_both("attempt", "A08")
        return status

    def rotate_logs(self) -> None:
        assert self.central.server.process
        logs = [self.central.home / f"muniment-{bureau}.log" for bureau in ROUTES]
        for log in logs:
            log.rename(f"{log}.{self.stage.round}")
        self.central.server.process.send_signal(signal.SIGUSR1)
        wait_until("nginx opens new logs", lambda: all(log.exists() for log in logs))

    def import_rotated_logs(self) -> None:
        for bureau in ROUTES:
            options = [f"--context={bureau}", "--deadline=90", "--mapping=nginx-central", "--terminal=central-1"]
            logs = self.central.home.glob(f"muniment-{bureau}.log.*")
            run([*self.central.bridge.muniment(), "record", "import", *logs, *options])

    def check_backends(self) -> None:
        if (served := sum(len(it.served) for it in self.central.backends.values())) != self.served:
            raise AssertionError(f"the backends served {served} requests, but the caller got {self.served} responses")
