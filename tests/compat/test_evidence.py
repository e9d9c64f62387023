"""A package from the stored ledger of 023e893e, which has several epochs and a bound key."""

import base64
import json
import unittest
from pathlib import Path

import fixture
from cluster import directory, event, run

PROGRAMS = directory("MUNIMENT_PROGRAMS")
HERE = Path(__file__).resolve().parent


class Evidence(unittest.TestCase):
    def stamp(self, cluster):
        cluster.muniment("hefei", "anchor", "note", fixture.time_stamp(cluster.home, "note"), "--tsa-ca", "tsa/ca.pem")

    def export(self):
        """Exports every record under stamps of two epochs, stops the members, and returns their directory."""
        cluster, _ = fixture.open_ledger(self.addCleanup, HERE / "releases/023e893e", PROGRAMS)
        fixture.create_authority(cluster.home, "rsa")
        cluster.start_all()
        cluster.muniment("hefei-admin", "member", "export", "current.roster")
        lines = (cluster.home / "current.roster").read_text().splitlines()
        first_handover = next(line for line in lines if line.startswith("handover "))
        (cluster.home / "note").write_bytes(base64.b64decode(first_handover.split()[2]))
        self.stamp(cluster)
        # Through another bureau's member, Wuhu signs with its bound key.
        foreign = ["--endpoint", cluster.addresses["hefei"]["client"], "--admission-key", "ledger/wuhu/admission.key"]
        cluster.muniment("wuhu", "context", "set", "wuhu", *foreign)
        cluster.submit("wuhu", event("annotated", {"target": {"index": 0}, "note": "signed by a client"}))
        cluster.muniment("hefei", "checkpoint", "save", "note")
        self.stamp(cluster)
        cluster.muniment("hefei", "evidence", "export", "case")
        cluster.stop_all()
        return cluster.home

    def test_a_package_verifies_by_the_ledger_id_and_each_file_with_other_tools(self):
        home = self.export()
        case, ledger_id = home / "case", json.loads((home / "ledger/trust.json").read_text())["ledger_id"]
        verify = [PROGRAMS / "muniment", "verify", case, "--ledger-id", ledger_id, "--tsa-ca", "tsa/ca.pem"]
        package = json.loads(run([*verify, "--report", "report.html", "-o", "json"], home).stdout)["package"]
        self.assertEqual([stamp["verified"] for stamp in package["stamps"]], [True, True])
        notes = sorted(case.glob("stamps/*.note"))
        self.assertEqual(len({note.read_text().split("\nmembers ")[1][0] for note in notes}), 2, "two epochs")
        last = package["stamps"][1]["checkpoint_size"]
        self.assertEqual([row["leaf"] for row in package["records"] if row["checkpoint_size"] <= last], [*range(last)])

        run(["cksum", "--check", "--strict", "MANIFEST"], case)
        for note in notes:
            token = ["-token_in", "-in", note.with_suffix(".tst")]
            run(["openssl", "ts", "-verify", "-data", note, *token, "-CAfile", "tsa/ca.pem"], home)
        verify_file = [PROGRAMS / "muniment", "verify", "--trust", "ledger/trust.json", "-o", "json"]
        run([*verify_file, case / "answer"], home)
        proven = [json.loads(run([*verify_file, file], home).stdout)["proven"] for file in case.glob("receipts/*")]
        self.assertTrue(any(it["key_bound_at"] for it in proven), "a receipt has the proof of a bound key")

        # Without its handovers, the roster no longer proves the signers.
        (case / "roster").write_bytes((home / "ledger/founding").read_bytes())
        names = [str(file.relative_to(case)) for file in case.rglob("*") if file.is_file() and file.name != "MANIFEST"]
        (case / "MANIFEST").write_text(run(["cksum", "-a", "sha256", *names], case).stdout)
        self.assertIn("the roster lacks its signers", run(verify, home, code=3).stdout)
