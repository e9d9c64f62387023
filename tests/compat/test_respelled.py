"""Rows that a release imported, and that the current programs spell, identify or cite differently."""

import shutil
import unittest
from pathlib import Path

import fixture
from cluster import directory, scratch

ARCHIVES = Path(__file__).resolve().parent / "respelled"
SHIPPED = Path(__file__).resolve().parents[2] / "mappings"


class Respelled(unittest.TestCase):
    def test_rows_of_the_first_release_are_not_written_again(self):
        self.check("fb80b9a")

    def test_rows_of_the_second_release_are_not_written_again(self):
        self.check("023e893e")

    def check(self, release):
        self.cluster = fixture.unpack(ARCHIVES, scratch(self), directory("MUNIMENT_PROGRAMS"), release)
        self.addCleanup(self.cluster.kill_all)
        self.cluster.start_all()
        self.logs = self.cluster.home / "ledger/logs"
        self.cluster.adopt_rules(fixture.NEWEST_RULES)
        self.assert_all_known("--cite=resttest=0")
        shutil.rmtree(self.cluster.home / "ledger/state")
        self.assert_all_known("--cite=resttest=1")

        # A log that has grown gets its new row once, in today's spelling.
        log = self.logs / "nginx.log"
        log.write_text(log.read_text() + log.read_text().splitlines(keepends=True)[0])
        for appended in (1, 0):
            self.assertEqual(self.imported(log, SHIPPED / "nginx.toml")["appended"], appended)
        access = self.cluster.records("hefei")[-1]["record"]["access_executed"]
        self.assertEqual((access["consumer"], access["data_set"]), ("user:窗口", "http:GET/不动产"))

    def imported(self, log, mapping, *options):
        return self.cluster.json("hefei", "record", "import", log, "--mapping", mapping, "--terminal=www", *options)

    def assert_all_known(self, *options):
        """Imports each log with the mapping that the release used, and with the current one of that name."""
        for log in sorted(self.logs.glob("*.log")):
            for mapping in filter(Path.exists, (log.with_suffix(".toml"), SHIPPED / f"{log.stem}.toml")):
                counts = self.imported(log, mapping, *options)
                self.assertGreater(counts["rows"], 0)
                self.assertEqual((counts["appended"], counts["duplicates"]), (0, counts["rows"]), mapping)
