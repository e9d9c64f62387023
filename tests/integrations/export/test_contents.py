"""Corrections, rights, and what an export omits."""

import unittest

from engines import QUERIES, DuckDb
from exported_ledger import ExportedLedger, access, tag

from cluster import event

HIDDEN = {"visibility": "VISIBILITY_HIDDEN", "supervisor": 3}
TABLES = ("records", "corrected", "findings", "unmatched")


class Contents(unittest.TestCase):
    def setUp(self):
        self.ledger = ExportedLedger.running(self.addCleanup, "--auditor")

    def exported(self, context, name, *options):
        self.ledger.export(context, name, f"--store=store-{context}", *options)
        self.ledger.export(context, "verify", name, "--online")
        return DuckDb(self.ledger.home / name)

    def test_later_corrections_reach_earlier_records_as_in_the_reports(self):
        ledger = self.ledger
        retried = access("retried", rows=1)
        first = ledger.write("hefei", retried)
        chained = ledger.write("hefei", access("chained", rows=1))
        foreign = ledger.write("hefei", access("foreign", rows=1))
        moved = ledger.write("hefei", access("moved", rows=1))
        ledger.correct("hefei", moved, "occurred_at", "1970-01-02T00:00:00Z")
        mistyped = ledger.correct("hefei", chained, "rows", "2")
        stated = self.exported("bozhou", "export").content("records")

        retry = ledger.write("hefei", retried)
        ledger.correct("hefei", retry, "rows", "5")
        ledger.correct("hefei", mistyped, "value", "3")
        ledger.correct("bozhou", foreign, "rows", "9")
        self.assertEqual(ledger.new_leaves("bozhou", "export", "--store=store-bozhou"), 4)

        export = self.exported("bozhou", "export")
        rows = dict(export.rows("SELECT leaf, row_count FROM current_records WHERE row_count > 0"))
        self.assertEqual(rows, {first: 5, retry: 5, chained: 3, foreign: 1, moved: 1})
        self.assertEqual(export.rows("SELECT leaf FROM current_records WHERE year(occurred_at) = 1970"), [(moved,)])
        self.assertLess(set(stated), set(export.content("records")))

        whole = self.exported("bozhou", "whole")
        for table in TABLES:
            self.assertEqual(export.content(table), whole.content(table), table)

    def write_sensitive_values(self):
        """Returns a text that only the values of each sort have."""
        ledger = self.ledger
        actor = {"system": "system:desk", "tag": tag("person"), "terminal": "counter-a"}
        used = ledger.write("hefei", access("open", {"actor": actor}, subject_tags=[tag("person")], subjects=1))
        ledger.correct("hefei", used, "case_tag", b"person".ljust(32).hex())
        ledger.correct("hefei", ledger.correct("hefei", used, "actor.terminal", "counter-b"), "value", "counter-c")

        licence = {"licence": "permit:number-a", "issuer": "bureau:hefei"}
        terms = {"type": "food", "holder_tag": tag("person"), "digest": tag("d"), "valid": {"from_ms": 1, "to_ms": 2}}
        ledger.write("hefei", event("licence_issued", licence | terms))
        use = event("licence_used", licence | {"relying": "bureau:bozhou", "mode": "LICENCE_USE_SHOWN"})
        ledger.write("bozhou", use)
        ledger.correct("bozhou", ledger.write("bozhou", use), "licence", "permit:number-b")

        hidden = ledger.write("hefei", access("secret-a", HIDDEN, data_set="dataset:secret"))
        ledger.correct("hefei", hidden, "exchange", "secret-b")
        ledger.correct("hefei", ledger.write("hefei", access("plain")), "exchange", "secret-c", **HIDDEN)
        return {"tags": b"person".hex(), "terminals": "counter-", "licences": "number-", "confidential": "secret"}

    def test_each_sensitive_sort_appears_only_if_it_is_included(self):
        marks = self.write_sensitive_values()

        for included in ([], *([sort] for sort in marks), list(marks)):
            name = "-".join(["export", *included])
            export = self.exported("auditor", name, *(f"--include={sort}" for sort in included))
            text = str([export.content(table) for table in TABLES])
            self.assertEqual([sort for sort, mark in marks.items() if mark in text], included)

        for mark in ("number-a", "secret-b"):
            self.assertIn(mark, str(export.content("findings")))
        self.assertIn(
            "begun without --include", self.ledger.export("auditor", "export", "--include=tags", code=2).stderr
        )

    def test_a_gained_name_is_reported_and_needs_a_new_directory(self):
        ledger = self.ledger
        ledger.write("hefei", access("early", consumer="org:bozhou-police"))
        self.assertEqual(
            self.exported("bozhou", "export").rows("SELECT leaf FROM records WHERE exchange = 'early'"), []
        )

        ledger.approve(ledger.json("hefei-admin", "party", "add", "bozhou", "org:bozhou-*"))
        self.assertIn("right to read", ledger.export("bozhou", "export", "--store=store-bozhou").stderr)
        self.assertIn("withheld in only one", ledger.export("bozhou", "verify", "export", "--online", code=5).stderr)

        self.assertEqual(self.exported("bozhou", "again").rows(QUERIES["sharing"]), [("hefei", None, "hefei", 1)])

    def test_past_exchanges_stay_with_the_bureau_that_had_the_name(self):
        ledger = self.ledger
        for bureau in ("bozhou", "wuhu"):
            ledger.approve(ledger.json("hefei-admin", "party", "add", bureau, "org:police"))
            ledger.write("hefei", access(bureau, consumer="org:police"))
            ledger.approve(ledger.json("hefei-admin", "party", "remove", bureau, "org:police"))

        sharing = self.exported("hefei", "export").rows(QUERIES["sharing"])
        self.assertEqual(sharing, [("hefei", "bozhou", "hefei", 1), ("hefei", "wuhu", "hefei", 1)])

    def test_no_confidential_half_or_correction_hides_a_finding(self):
        ledger = self.ledger
        for exchange, visibility in (("a", HIDDEN), ("b", {})):
            report = access(exchange, outcome="OUTCOME_SUCCEEDED")
            ledger.write("hefei", report)
            report["access_executed"]["side"] = "SIDE_CONSUMER"
            ledger.correct("bozhou", ledger.write("bozhou", report | visibility), "nonsense", "x", **HIDDEN)

        findings = self.exported("auditor", "export").rows(QUERIES["findings"])
        self.assertEqual(findings, self.exported("auditor", "all", "--include=confidential").rows(QUERIES["findings"]))
        self.assertEqual(sum(row[-1] for row in findings if row[0] == "bozhou"), 2)

    def test_becoming_a_processor_fails_no_verification(self):
        ledger = self.ledger
        ledger.muniment("hefei", "catalogue", "publish", "dataset:births", "--title=Births")
        grant = ledger.json("hefei", "authorisation", "grant", "--to=wuhu", "--data-set=dataset:births")["leaf"]
        used = ledger.write("hefei", access("a", consumer="bureau:wuhu", authorisation={"index": grant}))
        ledger.correct("hefei", used, "rows", "2")
        ledger.export("bozhou", "export")

        ledger.muniment("hefei", "authorisation", "amend", str(grant), "--processor=bozhou")
        self.assertIn("have become readable", ledger.export("bozhou", "verify", "export", "--online").stdout)
        self.assertIn("right to read", ledger.export("bozhou", "export").stderr)
