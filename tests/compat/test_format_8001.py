"""Files of format 8001 are refused with the name of the command that reads them."""

import shutil
import unittest
from pathlib import Path

from cluster import Cluster, directory, run, scratch

PROGRAMS = directory("MUNIMENT_PROGRAMS")
OLD = Path(__file__).resolve().parent / "format-8001"
EXPORT, VERIFY = "cargo xtask format-8001 export", "cargo xtask format-8001 verify"


class Recognised(unittest.TestCase):
    def setUp(self):
        self.home = scratch(self)
        self.cluster = Cluster.bootstrap(self.home, PROGRAMS)

    def assert_refused(self, command, code, advice):
        done = run([PROGRAMS / command[0], *command[1:]], self.home, code=code)
        self.assertIn(advice, done.stdout + done.stderr)

    def assert_node_refuses(self):
        for verb in (["serve"], ["init"], ["config", "check"]):
            self.assert_refused(["munimentd", *verb, "--config=ledger/hefei/munimentd.toml"], 1, EXPORT)

    def test_a_data_directory_is_recognised_and_left_alone(self):
        data = self.home / "ledger/hefei/data"
        shutil.rmtree(data)
        data.mkdir()
        shutil.copy(OLD / "identity", data)
        self.assert_node_refuses()
        self.assert_refused(["munimentd", "fsck", data], 2, EXPORT)
        self.assertEqual({path.name for path in data.iterdir()} - {"LOCK"}, {"identity"})
        self.assertEqual((data / "identity").read_bytes(), (OLD / "identity").read_bytes())

    def test_a_founding_file_is_recognised(self):
        shutil.copy(OLD / "founding", self.home / "ledger")
        self.assert_node_refuses()

    def test_a_trust_file_is_recognised(self):
        self.assert_refused(["muniment", "verify", OLD / "receipt.txt", "--trust", OLD / "trust.json"], 5, VERIFY)
        shutil.copy(OLD / "trust.json", self.home / "ledger")
        self.assert_refused(["muniment", "--config=ledger/contexts.toml", "record", "list"], 2, VERIFY)

    def test_a_receipt_is_recognised(self):
        self.assert_refused(["muniment", "verify", OLD / "receipt.txt", "--trust", "ledger/trust.json"], 5, VERIFY)
