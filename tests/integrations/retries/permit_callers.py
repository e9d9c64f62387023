"""One library's callers of permits, under a grant of their own."""

import itertools

import permits
from cluster import event, wait_until
from driver import Call, Driver
from ledger import Client, Ledger

CALLERS = 64
_DATA_SETS = itertools.count(1)


class PermitCallers:
    call: Call

    def __init__(self, ledger: Ledger, driver: Driver, quota_rows: int) -> None:
        self._ledger = ledger
        self._client = Client(ledger, driver)
        self._number = next(_DATA_SETS)
        self._data_set = f"dataset:permits-{self._number}"

        entry = {"data_set": self._data_set, "provider": "org:provider", "title": self._data_set, "version": 1}
        ledger.submit(ledger.own, event("catalogue_published", entry | {"share_class": "SHARE_CLASS_CONDITIONAL"}))

        terms = {"grantor": "org:provider", "grantee": "org:consumer", "data_sets": [self._data_set]}
        granted = event("authorisation_granted", terms | {"valid": {"from_ms": 1}, "quota_rows": quota_rows})
        self._grant = ledger.submit(ledger.own, granted)["leaf"]

    def start(self) -> None:
        self.call = self._client.start("permits", CALLERS, self._number)

    def wait_for_more(self) -> None:
        """Waits for as many further permits as there are callers."""
        served = self.call.permits["served"]
        goal = len(served) + CALLERS
        wait_until("more permits are given", lambda: len(served) >= goal or self.call.ending)

    def revoke(self) -> int:
        """Returns the revocation's leaf."""
        revocation = event("authorisation_revoked", {"authorisation": {"index": self._grant}})
        revocation["authorisation_revoked"]["effective_ms"] = revocation["occurred_at"]["from_ms"]
        return int(self._ledger.submit(self._ledger.own, revocation)["leaf"])

    def finish(self, flag: str) -> dict[str, int]:
        """Waits until every caller is denied with this flag. Returns the leaves of the served exchanges."""
        told = self.call.expect("ok").permits
        assert list(told["denied"].values()) == CALLERS * [flag], told["denied"]

        served = {exchange: int(leaf) for exchange, leaf in told["served"].items()}
        permits.check(self._ledger, self._ledger.own, self._data_set, served)
        return served
