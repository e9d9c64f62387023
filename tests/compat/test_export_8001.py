"""`cargo xtask format-8001` on ledgers that commit 30fe4a2 has just written. On demand."""

import json
import signal
import unittest
from pathlib import Path

from cluster import BUREAUS, Cluster, directory, run, scratch

OLD_PROGRAMS, XTASK = directory("MUNIMENT_RELEASED"), directory("MUNIMENT_PROGRAMS") / "xtask"
STORED = Path(__file__).resolve().parent / "format-8001"


def contents(root):
    return {path: path.read_bytes() for path in root.rglob("*") if path.is_file()}


class Export(unittest.TestCase):
    def start(self, suite="blake3"):
        self.home = scratch(self)
        self.cluster = Cluster.bootstrap(self.home, OLD_PROGRAMS, suite)
        self.addCleanup(self.cluster.kill_all)
        self.cluster.start_all()
        self.count = 0

    def submit(self, bureau, *options):
        body = {"side": "SIDE_PROVIDER", "exchange": f"exchange-{self.count}", "data_set": "dataset:接种"}
        body |= {"provider": "org:a", "consumer": "org:b"}
        record = {"actor": {"system": "system:old"}, "occurred_at": {"unix_ms": 1}, "access_executed": body}
        self.cluster.submit(bureau, record, *options)
        self.count += 1

    def xtask(self, *arguments, code=0):
        return run([XTASK, "format-8001", *arguments], self.home, code=code)

    def export(self, bureau, code=0, founding="ledger/founding"):
        return self.xtask("export", f"ledger/{bureau}/data", "--founding", founding, "--out", bureau, code=code)

    def exported(self, bureau):
        lines = [json.loads(line) for line in (self.home / bureau / "records.jsonl").read_text().splitlines()]
        exchanges = [line["record"]["access_executed"]["exchange"] for line in lines]
        self.assertEqual(exchanges, [f"exchange-{number}" for number in range(self.count)])
        return lines

    def test_one_stopped_or_crashed_member_gives_every_bureau_s_records_with_receipts(self):
        for suite in ("blake3", "sha256", "sm3"):
            with self.subTest(suite):
                self.start(suite)
                for bureau in BUREAUS * 4:
                    self.submit(bureau)
                self.cluster.stop("wuhu", signal.SIGKILL)
                self.cluster.stop_all()
                before = contents(self.home / "ledger")
                for bureau in ("hefei", "wuhu"):
                    self.export(bureau)
                    self.assertEqual((self.home / bureau).stat().st_mode & 0o777, 0o700)
                    for line in self.exported(bureau):
                        receipt = f"{bureau}/{line['receipt']}"
                        done = self.xtask("verify", receipt, "--trust", "ledger/trust.json", "-o", "json")
                        proven = json.loads(done.stdout)["proven"]
                        self.assertEqual((proven["leaf"], proven["body_withheld"]), (line["leaf"], False))
                    trust = [(self.home / place / "trust.json").read_text() for place in (bureau, "ledger")]
                    self.assertEqual(*trust)
                self.assertEqual(contents(self.home / "ledger"), before)

    def test_records_that_were_never_cosigned_are_exported_and_reported(self):
        self.start()
        self.submit("hefei")
        self.cluster.stop_all()
        self.cluster.start_all(["seal_interval_ms=600000"])
        self.submit("hefei", "--wait", "committed")
        self.cluster.kill_all()
        self.assertIn("from leaf 1 on have no receipt", self.export("hefei", code=5).stderr)
        self.assertEqual([line["receipt"] for line in self.exported("hefei")], ["receipts/0.txt", None])

    def test_a_running_member_another_ledger_and_damage_leave_no_export(self):
        self.start()
        self.submit("hefei")
        self.assertIn("stop it first", self.export("hefei", code=1).stderr)
        self.cluster.stop_all()
        self.assertIn("another ledger", self.export("hefei", code=1, founding=STORED / "founding").stderr)
        for path, content in contents(self.home / "ledger/hefei/data/ledger/records").items():
            path.write_bytes(content.replace(b"exchange-0", b"exchange-9"))
        self.assertIn("damaged", self.export("hefei", code=1).stderr)
        self.assertEqual([path.name for path in self.home.iterdir() if path.is_dir()], ["ledger"])

    def test_a_stored_receipt_verifies_and_a_changed_one_does_not(self):
        self.home = scratch(self)
        self.xtask("verify", STORED / "receipt.txt", "--trust", STORED / "trust.json")
        (self.home / "changed.txt").write_text(
            (STORED / "receipt.txt").read_text().replace("\nindex 0\n", "\nindex 1\n")
        )
        self.xtask("verify", "changed.txt", "--trust", STORED / "trust.json", code=3)
