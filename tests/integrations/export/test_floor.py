"""Exports of a ledger whose old reports have expired."""

import json
import shutil
import time
import unittest
from unittest import mock

from engines import DuckDb
from exported_ledger import DAY_MS, ExportedLedger, access
from harness import with_clock

from cluster import ENVIRONMENT, wait_until

DAY_S = 86_400
OLD_DAYS = 1_200
# The notice of a floor that is adopted then has just ended.
VOTE_DAYS = 31


def in_the_past(days):
    """Every program that starts within this context has a clock that is so many days behind."""
    return mock.patch.dict(ENVIRONMENT, with_clock(-days * DAY_S))


def occurred(days_ago):
    return {"occurred_at": {"from_ms": int(time.time() * 1000) - days_ago * DAY_MS}}


class Floor(unittest.TestCase):
    def setUp(self):
        with in_the_past(OLD_DAYS):
            ledger = self.ledger = ExportedLedger.running(self.addCleanup, "--auditor")
            self.old = ledger.write("hefei", access("old", occurred(OLD_DAYS), rows=1))
            ledger.correct("hefei", self.old, "rows", "2", **occurred(OLD_DAYS))
            self.export("earlier")
            ledger.stop_all()

        with in_the_past(VOTE_DAYS):
            ledger.start_all()
            ledger.write("hefei", access("kept", occurred(VOTE_DAYS)))
            vote = ledger.json("hefei-admin", "retention", "propose", "--years=3")
            ledger.muniment("bozhou-admin", "proposal", "approve", str(vote["leaf"]), "--yes")
            ledger.stop_all()

        ledger.start_all()
        ledger.write("hefei", access("new"))
        wait_until("the member has deleted", lambda: ledger.json("auditor", "retention", "status")["kept_from"])

    def export(self, name):
        self.ledger.export("auditor", name, f"--store=store-{name}")
        self.ledger.export("auditor", "verify", name, "--online")
        return DuckDb(self.ledger.home / name)

    def test_a_deleted_report_is_a_withheld_row_and_its_earlier_file_may_be_removed(self):
        old_row = f"SELECT withheld, exchange FROM records WHERE leaf = {self.old}"
        self.assertEqual(DuckDb(self.ledger.home / "earlier").rows("SELECT leaf FROM corrected"), [(self.old,)])

        later = self.export("later")
        self.assertEqual(later.rows(old_row), [(True, None)])
        self.assertEqual(later.rows("SELECT count(*) FROM records WHERE exchange IN ('kept', 'new')"), [(2,)])

        earlier = self.export("earlier")
        self.assertEqual(earlier.rows(old_row), [(False, "old")])
        self.assertEqual(earlier.rows("SELECT leaf FROM corrected"), [])
        for table in ("findings", "unmatched"):
            self.assertEqual(earlier.content(table), later.content(table), table)

        old_day, vote_day, *_ = sorted((self.ledger.home / "earlier/records").glob("accepted_day=????-??-??"))
        shutil.rmtree(old_day)
        self.export("earlier")
        verified = self.ledger.export("auditor", "verify", "earlier", "--online", "-ojson")
        self.assertGreater(json.loads(verified.stdout)["removed"], self.old)

        shutil.rmtree(vote_day)
        self.ledger.verify("earlier", code=3)
