"""The export and the resumed audit are killed while the ledger grows and changes."""

import random
import signal
import subprocess
import time
import unittest

from engines import DuckDb
from exported_ledger import access
from large_ledger import LargeLedger

from cluster import BUREAUS, ENVIRONMENT, directory, run, scratch

PROGRAMS = directory("MUNIMENT_PROGRAMS")
TABLES = ("records", "corrected", "bureaus", "findings", "unmatched")
EXPORTER = [PROGRAMS / "muniment-export", "--config=bozhou/contexts.toml", "--deadline=90"]
AUDIT = ["audit", "run", "--spill-bytes=4096"]
KILLS = 50


class Victim:
    """Its delay adapts, so that the kills fall all over a run on any machine."""

    def __init__(self, *command):
        self.command = command
        self.kills = 0
        self.longest_delay_s = 0.1

    def run_and_kill(self, home, choices):
        pipe = subprocess.PIPE
        process = subprocess.Popen(self.command, cwd=home, env=ENVIRONMENT, stdout=pipe, stderr=pipe)
        time.sleep(choices.uniform(0.3, 1) * self.longest_delay_s)
        process.kill()

        output = process.communicate()
        assert process.returncode in (0, -signal.SIGKILL), output

        is_killed = process.returncode != 0
        self.kills += is_killed
        self.longest_delay_s *= 1.1 if is_killed else 0.7


class Kills(unittest.TestCase):
    def setUp(self):
        self.home = scratch(self)
        self.ledger = ledger = LargeLedger(self.home, PROGRAMS)
        self.addCleanup(ledger.kill_all)
        self.choices = random.Random(1)

        ledger.found(list(BUREAUS), "--rules", "4")
        auditor = {"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_AUDITOR"]}
        ledger.approve([ledger.submit("hefei-admin", "bureau_updated", auditor)])

    def change_ledger(self, turn):
        ledger = self.ledger
        if turn == 15:
            said = [ledger.muniment(f"{code}-admin", "cluster", "upgrade", "--yes").stdout for code in 2 * BUREAUS]
            self.assertIn("version 6 is in force", said[-1])
        if turn == 30:
            ledger.grow(["fuyang"])

        # A reused ID gets a flag only if the audit's state remembers its first use.
        report = access(f"x{turn % 20}", consumer=self.choices.choice(["bureau:bozhou", "org:a"]))
        leaf = ledger.submit("hefei", "access_executed", report["access_executed"])
        target = {"index": self.choices.randint(0, leaf)}
        ledger.submit("hefei", "corrected", {"target": target, "field": "rows", "value": str(turn)})

    def test_fifty_kills_change_no_result_also_across_new_rules_and_members(self):
        export = Victim(*EXPORTER, "export", "--store=store", "--file-leaves=2")
        resumed = [*AUDIT, "--state=state", "--save-every=1"]
        audit = Victim(PROGRAMS / "muniment", "--config=wuhu/contexts.toml", "--deadline=90", *resumed)

        turn = 0
        while min(export.kills, audit.kills) < KILLS:
            self.change_ledger(turn)
            export.run_and_kill(self.home, self.choices)
            audit.run_and_kill(self.home, self.choices)
            turn += 1

        run(export.command, self.home)
        run([*EXPORTER, "verify", "export", "--trust=trust.json"], self.home)
        run([*EXPORTER, "whole", "--store=other-store"], self.home)
        for table in TABLES:
            self.assertEqual(*(DuckDb(self.home / name).content(table) for name in ("export", "whole")), table)
        self.assertEqual(list((self.home / "export/_tmp").iterdir()), [])

        report = self.ledger.json("wuhu", *resumed)
        self.assertGreater(report.pop("earlier_runs")[0]["last_leaf"], KILLS)
        self.assertEqual(report, self.ledger.json("wuhu", *AUDIT))
