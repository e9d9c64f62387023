"""The guide's commands and queries on the sample, compared with the product's own figures."""

import os
import unittest
from collections import Counter

from engines import BLOCKS, QUERIES, DuckDb
from exported_ledger import ExportedLedger, access

from cluster import BUREAUS, ENVIRONMENT, run

LARGEST = 2**64 - 1


class CityInDuckDb(unittest.TestCase):
    context = "bozhou"

    @classmethod
    def setUpClass(cls):
        cls.ledger = ledger = ExportedLedger.running(cls.addClassCleanup, "--sample")
        ledger.work_at_night()
        for exchange in ("huge-a", "huge-b"):
            ledger.write("hefei", access(exchange, data_set="dataset:huge", rows=str(LARGEST)))

        shell = {"PATH": f"{ledger.programs}:{os.environ['PATH']}"}
        shell |= {"MUNIMENT_CONFIG": "moved.toml", "MUNIMENT_CONTEXT": cls.context}
        run(["sh", "-ec", BLOCKS["export"] + BLOCKS["verify"]], ledger.home / "ledger", environment=ENVIRONMENT | shell)

        cls.export = ledger.home / "ledger/export"
        cls.engine = cls.open_engine()

    @classmethod
    def open_engine(cls):
        return DuckDb(cls.export)

    def test_each_leaf_is_there_as_the_bureau_reads_it(self):
        listed = self.ledger.records(self.context)
        expected = [(row["leaf"], row["kind"], row["flags"], row["withheld"]) for row in listed]

        for table in ("records", "current_records"):
            self.assertEqual(self.engine.rows(f"SELECT leaf, kind, flags, withheld FROM {table} ORDER BY 1"), expected)

        self.assertEqual(any(row["withheld"] for row in listed), self.context != "auditor")
        with_body = "withheld AND coalesce(provider, exchange, actor_system, other_json) IS NOT NULL"
        self.assertEqual(self.engine.rows(f"SELECT leaf FROM current_records WHERE {with_body}"), [])
        self.ledger.export(self.context, "verify", self.export, "--online")

    def test_sharing_is_that_of_the_reconciliation(self):
        exchanges = self.ledger.json(self.context, "report", "reconcile", "--all", "--no-store")["exchanges"]
        owners = {row["name"]: BUREAUS[row["bureau"] - 1] for row in self.ledger.json(self.context, "party", "list")}
        owners |= {f"bureau:{code}": code for code in BUREAUS}

        expected = Counter()
        for exchange in exchanges:
            reporters = [report["submitter_name"] for report in exchange["reports"] if report["side"] == "provider"]
            if exchange["kind"] == "access" and reporters:
                expected[owners.get(exchange["provider"]), owners.get(exchange["consumer"]), reporters[0]] += 1

        self.assertGreater(len(expected), 2)
        self.assertEqual({row[:3]: row[3] for row in self.engine.rows(QUERIES["sharing"])}, expected)

    def test_the_busy_night_is_found(self):
        found = [(row[0], *row[4:]) for row in self.engine.rows(QUERIES["nights"]) if row[1] == "system:owl"]
        self.assertEqual(found, [("bozhou", 4, 1)])

    def test_sums_do_not_overflow(self):
        self.assertIn(("hefei", "dataset:huge", None, 2, 2 * LARGEST), self.engine.rows(QUERIES["purposes"]))

    def test_the_findings_are_those_of_the_list(self):
        listed = self.ledger.json(self.context, "finding", "list", "--all", "--no-store")
        counted = [row for row in listed if row["type"] != "form" and row["duplicate_of"] is None]

        fields = ("bureau_name", "claimant_name", "type", "state", "state_uncertain")
        expected = Counter(tuple(row[field] for field in fields) for row in counted)

        self.assertGreater(len(expected), 2)
        self.assertEqual({row[:5]: row[5] for row in self.engine.rows(QUERIES["findings"])}, expected)

    def test_the_unmatched_are_those_of_the_reconciliation(self):
        counts = Counter(self.ledger.json(self.context, "report", "reconcile", "--no-store")["counts"])
        del counts["matched"]

        found = Counter()
        for _, _, status, exchanges in self.engine.rows(QUERIES["unmatched"]):
            found[status] += exchanges

        self.assertGreater(len(found), 1)
        self.assertEqual(found, counts)


class AuditorInDuckDb(CityInDuckDb):
    context = "auditor"
