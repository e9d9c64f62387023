"""Full disks, wrong directories and changed files."""

import hashlib
import json
import os
import shutil
import signal
import subprocess
import unittest

from engines import DuckDb
from exported_ledger import ExportedLedger, access

from cluster import ENVIRONMENT, run, wait_until


def forge(manifest, change):
    """Changes a manifest's content, and repairs its checksum."""
    whole = json.loads(manifest.read_text())
    change(whole["content"])
    compact = json.dumps(whole["content"], sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    manifest.write_text(json.dumps(whole | {"checksum": hashlib.sha256(compact.encode()).hexdigest()}))


def digest(file):
    return {"bytes": file.stat().st_size, "sha256": hashlib.sha256(file.read_bytes()).hexdigest()}


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ledger = ExportedLedger.running(cls.addClassCleanup, "--sample")
        cls.ledger.export("hefei", "sound", "--file-leaves=500")

        # Compression leaves the values of a file with one row as they are.
        cls.ledger.write("hefei", access("QZJXKW"))
        cls.ledger.export("hefei", "sound")

    def setUp(self):
        self.export = self.ledger.home / "copy"
        shutil.rmtree(self.export, ignore_errors=True)
        shutil.copytree(self.ledger.home / "sound", self.export)

        self.files = sorted(self.export.glob("records/*/*"))
        self.manifests = sorted(self.export.glob("_manifest/0*"))

    def assert_refused(self, text):
        before = {path: path.read_bytes() for path in self.export.rglob("*.*")}
        self.assertIn(text, self.ledger.verify(self.export, code=3).stderr)
        self.assertIn(text, self.ledger.export("hefei", self.export, code=3).stderr)
        self.assertEqual({path: path.read_bytes() for path in self.export.rglob("*.*")}, before)

    def test_a_second_run_changes_nothing(self):
        times = {path: path.stat().st_mtime_ns for path in self.export.rglob("*.*")}
        self.assertEqual(self.ledger.new_leaves("hefei", self.export), 0)
        self.assertEqual({path: path.stat().st_mtime_ns for path in self.export.rglob("*.*")}, times)

    def test_a_missing_or_added_file_is_named(self):
        shutil.copy(self.files[0], self.files[0].with_name("twice.parquet"))
        self.assert_refused("twice.parquet is in no manifest")

        self.files[1].unlink()
        self.assert_refused(f"{self.files[1].name} is missing")

        self.manifests[1].unlink()
        self.assert_refused(f"{self.manifests[1].name} is missing")

    def test_a_damaged_manifest_is_repaired_as_the_reference_says(self):
        self.manifests[1].write_text(self.manifests[1].read_text().replace("false", "true"))
        self.assert_refused(f"{self.manifests[1].name} is damaged")

        for path in self.files[1:] + self.manifests[1:]:
            path.unlink()
        self.assertIn("it has only", self.ledger.verify(self.export, code=3).stderr)
        self.ledger.export("hefei", self.export)

        (self.export / "_manifest/derived.json").write_text("")
        self.assert_refused("derived.json is damaged")

        (self.export / "_manifest/derived.json").unlink()
        for table in ("corrected", "bureaus"):
            shutil.rmtree(self.export / table)
        self.ledger.export("hefei", self.export)
        self.ledger.export("hefei", "verify", self.export, "--online")

    def replace_in_last_file(self, old, new):
        self.files[-1].write_bytes(self.files[-1].read_bytes().replace(old, new))
        self.assertIn("has changed", self.ledger.verify(self.export, code=3).stderr)
        forge(self.manifests[-1], lambda content: content.update(file=digest(self.files[-1])))

    def test_a_forged_body_shows_online(self):
        self.replace_in_last_file(b"QZJXKW", b"FORGED")

        self.ledger.verify(self.export)
        self.assertIn("column exchange", self.ledger.export("hefei", "verify", self.export, "--online", code=3).stderr)

    def test_a_forged_flag_shows_offline(self):
        self.replace_in_last_file(b"\0A01", b"\0A07")
        self.assertIn("column flags", self.ledger.verify(self.export, code=3).stderr)

    def test_a_forged_stub_shows_offline(self):
        ((stub,),) = DuckDb(self.export).rows("SELECT stub FROM records WHERE exchange = 'QZJXKW'")
        self.replace_in_last_file(stub[-12:], bytes(12))
        self.assertIn("do not give the cosigned root", self.ledger.verify(self.export, code=3).stderr)

    def test_a_changed_footer_shows_offline(self):
        self.replace_in_last_file(b"(build 1)", b"(build 2)")
        self.assertIn("its footer", self.ledger.verify(self.export, code=3).stderr)

    def test_no_corrected_row_overrides_what_a_stub_proves(self):
        path = "corrected/000000000000.parquet"
        file = self.export / path
        file.write_bytes(file.read_bytes().replace(b"access_executed", b"access_executeX"))

        forge(self.export / "_manifest/derived.json", lambda content: content["files"].update({path: digest(file)}))
        self.assertIn("column kind", self.ledger.verify(self.export, code=3).stderr)

    def test_a_checkpoint_needs_its_quorum(self):
        def keep_one_signature(content):
            body, signatures = content["checkpoint"].split("\n\n")
            content["checkpoint"] = f"{body}\n\n{signatures.splitlines()[0]}\n"

        forge(self.manifests[0], keep_one_signature)
        self.assertIn("the checkpoint of records/", self.ledger.verify(self.export, code=3).stderr)

    def test_a_directory_of_something_else_is_refused(self):
        other = ExportedLedger.running(self.addCleanup, "--nodes=1")
        self.assertIn("another ledger", other.export("hefei", self.export, code=2).stderr)
        self.assertIn("another ledger", other.verify(self.export, code=2).stderr)

        self.assertIn("export of bureau 1", self.ledger.export("bozhou", self.export, code=2).stderr)
        self.assertIn("is no export", self.ledger.export("hefei", "ledger", code=2).stderr)
        self.assertIn("is an export", self.ledger.muniment("auditor", "audit", "run", "--state=copy", code=2).stderr)
        self.assertIn("keep it elsewhere", self.ledger.export("hefei", "copy", "--store=copy/store", code=2).stderr)
        self.ledger.verify(self.export)

    def test_an_interrupted_run_keeps_its_files_and_excludes_others(self):
        home = self.ledger.home
        command = self.ledger.exporter("hefei", "slow", "--file-leaves=1")
        with subprocess.Popen(command, cwd=home, env=ENVIRONMENT, stderr=subprocess.DEVNULL) as process:
            wait_until("a file is finished", lambda: list(home.glob("slow/records/*/*")))
            process.send_signal(signal.SIGSTOP)
            second = run(command, home, code=None)
            process.terminate()
            process.send_signal(signal.SIGCONT)

        self.assertEqual(process.returncode, 130)
        self.assertIn("is using it", second.stderr)
        self.assertLess(self.ledger.new_leaves("hefei", "slow"), len(self.ledger.records("hefei")))
        self.ledger.verify("slow")

    @unittest.skipUnless(os.geteuid() == 0, "SKIPPED: a small file system needs root")
    def test_a_full_disk_leaves_the_earlier_files_whole(self):
        small = self.ledger.home / "small"
        small.mkdir()
        run(["mount", "-t", "tmpfs", "-o", "size=128k", "tmpfs", small])
        self.addCleanup(run, ["umount", small])

        self.assertIn("free some space", self.ledger.export("hefei", small / "e", "--file-leaves=200", code=1).stderr)
        self.assertIn("leaves are whole", self.ledger.verify(small / "e", code=5).stderr)
        audit = ["audit", "run", "--state=small/state"]
        self.assertIn("check the free space", self.ledger.muniment("auditor", *audit, code=1).stderr)

        run(["mount", "-o", "remount,size=32m", small])
        self.ledger.export("hefei", small / "e")
        self.ledger.export("hefei", "verify", small / "e", "--online")
        self.ledger.muniment("auditor", *audit)
