"""A small run of `cargo xtask bench store`, which itself fails if a result is not from a current store."""

import unittest

from measure_store import Benchmark, Table, parse_options
from province_ledger import AUDITOR, CITY

from cluster import scratch


class SmallRun(unittest.TestCase):
    """A day has 400 exchanges for each of 6 pairs. Each pair has one fault of each sort.

    So each other city gives the first one 4 findings a day: a missing half, a misuse, and a difference both ways.
    """

    def measure(self, *arguments: str) -> dict[str, Table]:
        options = parse_options(["--cities=3", "--rounds=1", *arguments])
        return dict(Benchmark(options, scratch(self)).tables())

    def check(self, table: Table, title: str, auditor: int, city: int) -> None:
        self.assertEqual((table[AUDITOR][title], table[CITY][title]), (auditor, city), title)

    def test_a_real_ledger(self) -> None:
        parts = [f"--only={part}" for part in ("fill", "reads", "direct", "export", "reply")]
        tables = self.measure("--records=9600", "--days=2", *parts)

        for table in (tables["reads"], tables["direct"]):
            self.check(table, "Reconciliation, exchanges", 4800, 3200)
            self.check(table, "Home, exchanges", 4800, 3200)
            self.check(table, "Inbox, unanswered findings", 16, 16)
        self.check(tables["reply"], "Findings that it answered", 1, 1)
        self.check(tables["export"], "Files of records", 3, 3)
