"""Ledgers of 16 to 32 real members. On demand."""

import shutil
import unittest

from large_ledger import PATIENCE_S, LargeLedger, cities, city

from cluster import directory, run, scratch

PROGRAMS = directory("MUNIMENT_PROGRAMS")
FIRST = city(1)
VERIFIED, TAMPERED, UNDECIDABLE = 0, 3, 5


class LargeLedgerTest(unittest.TestCase):
    def setUp(self):
        self.home = scratch(self)
        self.ledger = LargeLedger(self.home, PROGRAMS)
        self.addCleanup(self.ledger.kill_all)
        self.exchanges = 0

    def write(self, code, *options):
        self.exchanges += 1
        access = {"side": "SIDE_PROVIDER", "exchange": f"exchange-{self.exchanges}", "outcome": "OUTCOME_SUCCEEDED"}
        access |= {"provider": f"bureau:{code}", "consumer": f"bureau:{city(2)}", "data_set": "dataset:births"}
        return self.ledger.submit(code, "access_executed", access, *options)

    def verify(self, path, trust="trust.json"):
        return run([PROGRAMS / "muniment", "verify", path, "--trust", trust], self.home, code=None).returncode


class Growth(LargeLedgerTest):
    def evidence(self, name, code=FIRST):
        """Makes each form of evidence for a new record."""
        leaf = self.write(code, "--receipt", f"{name}.receipt")
        question = ["--provider", f"bureau:{code}", "--exchange", f"exchange-{self.exchanges}"]

        self.ledger.muniment(code, "query", *question, "--save", f"{name}.answer")
        self.ledger.muniment(code, "evidence", "export", f"{name}.zip", *question)
        self.ledger.muniment(code, "evidence", "export", f"{name}-asked", *question)
        self.ledger.muniment(code, "evidence", "export", f"{name}-picked", "--leaf", str(leaf))
        return [name + ending for ending in (".receipt", ".answer", ".zip", "-asked", "-picked")]

    def check_evidence(self, name):
        for path in self.evidence(name):
            self.assertEqual(self.verify(path), VERIFIED, path)

    def name_all(self):
        proposals = []
        for number in range(1, 17):
            entry = {"number": number, "name": f"第{number}市数据资源局", "region": "gbt2260:340100"}
            proposals.append(self.ledger.submit(f"{FIRST}-admin", "bureau_updated", entry))
        self.ledger.approve(proposals)

    def admit_seventeenth(self):
        self.ledger.create("province")
        self.ledger.approve([self.ledger.propose("invite", "province")])
        self.ledger.start_invited("province")
        self.ledger.members.append("province")
        self.ledger.wait_healthy()

    def check_sizes(self):
        self.ledger.muniment(FIRST, "member", "sync")
        self.ledger.muniment(FIRST, "context", "set", FIRST, "--short-receipts")
        self.write(FIRST, "--receipt", "short.receipt")
        self.ledger.muniment(FIRST, "context", "set", FIRST, "--short-receipts=false")
        self.assertEqual(self.verify("short.receipt", trust=f"{FIRST}/trust.json"), VERIFIED)

        def size(name):
            path = self.home / name
            return sum(file.stat().st_size for file in (path.rglob("*") if path.is_dir() else [path]) if file.is_file())

        sizes = {name: size(name) for name in ("17.receipt", "short.receipt", "17.zip", "17-asked", "17-picked")}
        print(f"\nbytes, after growing from 3 members to 17: {sizes}")
        self.assertLess(sizes["short.receipt"], 4_000)
        self.assertLess(max(sizes["17.zip"], sizes["17-picked"]), 300_000)

    def check_whole_roster(self):
        whole = self.home / "17-picked/roster-all"
        genuine = whole.read_text()
        self.assertNotIn("roster-all", (self.home / "17-picked/MANIFEST").read_text())

        *lines, last_handover, completed = genuine.splitlines(keepends=True)
        members, earlier_note = last_handover.split()[1], lines[-1].split()[2]
        whole.write_text("".join([*lines, f"handover {members} {earlier_note}\n", completed]))
        self.assertEqual(self.verify("17-picked"), TAMPERED)

        shutil.copy(self.home / "founding", whole)
        self.assertEqual(self.verify("17-picked"), TAMPERED)

        whole.unlink()
        for trust in ("trust.json", f"{FIRST}/trust.json"):
            self.assertEqual(self.verify("17-picked", trust=trust), UNDECIDABLE)

    def survive_faults(self):
        """One member stays away. Another loses its disk and is replaced. Then the leader and three more fail."""
        away, lost = city(16), city(15)
        self.ledger.kill(away, lost)
        shutil.rmtree(self.home / lost / "data")
        self.ledger.wait_healthy()

        self.ledger.approve([self.ledger.propose("replace", lost)])
        self.ledger.start_invited(lost)
        self.ledger.wait_healthy()

        leader = self.ledger.leader()
        others = [code for code in cities(10, 14) if code != leader]
        failed = [leader, *others[:3]]
        self.ledger.kill(*failed)
        self.ledger.wait_healthy()

        self.assertEqual(len(self.ledger.processes), 12)
        for path in self.evidence("five-down", lost if lost != leader else FIRST):
            self.assertEqual(self.verify(path), VERIFIED, path)

        for code in [away, *failed]:
            self.ledger.start(code)
        self.ledger.wait_healthy()

    def shrink(self):
        self.ledger.approve([self.ledger.decide(FIRST, "member", "remove", city(14))["leaf"]])
        self.ledger.processes.pop(city(14)).wait(PATIENCE_S)
        self.ledger.members.remove(city(14))
        self.ledger.wait_healthy()

    def test_a_ledger_grows_from_3_to_17_shrinks_and_grows_to_32(self):
        self.ledger.found(cities(1, 3))
        self.ledger.grow(cities(4, 8))
        self.ledger.grow(cities(9, 16))
        self.name_all()
        self.check_evidence("16")

        self.admit_seventeenth()
        self.check_evidence("17")
        self.check_sizes()
        self.check_whole_roster()
        self.survive_faults()

        self.shrink()
        self.check_evidence("16-again")

        self.ledger.grow(cities(17, 32))
        self.check_evidence("32")
