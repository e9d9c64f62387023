"""The current programs against what each release stored and offered."""

import json
import re
import shutil

import fixture
import interface
from cluster import BUREAUS, directory, event, run, scratch, wait_until

PROGRAMS = directory("MUNIMENT_PROGRAMS")


class Released:
    """The tests of one release. Each has its own copy of the release's ledger."""

    def setUp(self):
        self.cluster, self.answers = fixture.open_ledger(self, self.release, PROGRAMS)
        self.size = self.answers["history"]["records"]
        self.home = self.cluster.home

    def assert_eventually_none(self, find):
        """Some fields and labels appear only once the members have heard from each other."""
        try:
            wait_until("nothing is missing", lambda: not find(), patience_s=20)
        except AssertionError:
            self.assertEqual(find(), [])

    def test_the_ledger_opens_whole_and_answers_as_it_did(self):
        self.assertEqual(list(interface.differences(self.answers["fsck"], self.cluster.fsck("hefei"))), [])
        for bureau in self.cluster.bureaus:
            self.assertEqual(self.cluster.fsck(bureau)["findings"], [], bureau)
        self.cluster.start_all()
        for bureau in self.cluster.bureaus:
            if bureau not in BUREAUS:
                self.cluster.add_context(bureau, bureau)
            self.assertEqual(fixture.history(self.cluster, bureau), self.answers["history"], bureau)
        for question, released in self.answers["values"].items():
            current = fixture.answer(self.cluster, question)
            self.assertEqual(list(interface.differences(released, current)), [], question)
        # A member that could not read a file would have replaced it from the others, and raised an alarm.
        for member in self.cluster.json("hefei-admin", "cluster", "status"):
            for alarm in member["status"]["node"].get("alarms", []):
                self.assertNotRegex(alarm, r"^\w*(DAMAGED|REPAIRED|RECOVERED|RESTORED|LOG_LOST|ROLLED_BACK)")

    def test_new_records_are_judged_by_the_old_state_and_verify_with_the_old_trust_file(self):
        self.cluster.start_all()
        used = self.cluster.json("hefei", "record", "get", str(self.answers["leaves"]["used"]))["record"]
        for bureau, grant, flags in (("hefei", "granted", []), ("bozhou", "revoked", ["A03"]), ("wuhu", "granted", [])):
            cited = {"exchange": f"new-{bureau}", "authorisation": {"index": self.answers["leaves"][grant]}}
            record = event("access_executed", used["access_executed"] | cited)
            submitted = self.cluster.submit(bureau, record, "--receipt", "receipt.txt")
            self.assertEqual(submitted["flags"], flags, bureau)
            self.cluster.muniment(bureau, "verify", "receipt.txt", "--trust", "ledger/trust.json")
        judged = self.answers.get("judged", [])
        for case in judged:
            self.assertEqual(self.cluster.submit("hefei", event(case["kind"], case["body"]))["flags"], case["flags"])
        self.cluster.stop_all()
        for bureau in self.cluster.bureaus:
            self.assertGreaterEqual(self.cluster.fsck(bureau)["leaves"], self.size)
        self.cluster.start_all()
        self.assertEqual(len(self.cluster.records("wuhu")), self.size + 3 + len(judged))

    def test_it_adopts_the_newest_rules_and_keeps_every_verdict(self):
        cluster = self.cluster
        cluster.start_all()
        before = [(row["leaf"], row["rules"], row["flags"]) for row in cluster.records("hefei")]
        cluster.adopt_rules(3)
        used = cluster.json("hefei", "record", "get", str(self.answers["leaves"]["used"]))["record"]["access_executed"]
        # Wuhu takes over what Hefei recorded in this name under the release.
        proposal = cluster.json("wuhu-admin", "party", "add", "wuhu", used["provider"])
        for bureau in BUREAUS[: proposal["proposal"]["needed"] - 1]:
            cluster.muniment(f"{bureau}-admin", "proposal", "approve", str(proposal["leaf"]))
        for case in self.answers.get("judged", []):
            self.assertEqual(cluster.submit("wuhu", event(case["kind"], case["body"]))["flags"], case["flags"])
        cited = {"authorisation": {"index": self.answers["leaves"]["granted"]}}
        cluster.submit("wuhu", event("authorisation_revoked", cited))
        late = event("access_executed", used | cited | {"exchange": "late"})
        self.assertEqual(cluster.submit("hefei", late)["flags"], ["A03"])
        after = [(row["leaf"], row["rules"], row["flags"]) for row in cluster.records("hefei")]
        self.assertEqual((after[: len(before)], after[-1][1]), (before, 3))
        cluster.stop_all()
        cluster.muniment("hefei", "audit", "run", "--dir=ledger/hefei/data", "--founding=ledger/founding")

    def test_imported_rows_are_not_written_again(self):
        self.cluster.start_all()
        for case in ("with the release's import state", "with the import key alone"):
            for command in self.answers["imports"]:
                counts = self.cluster.json("hefei", *command.split())
                self.assertGreater(counts["rows"], 0)
                self.assertEqual((counts["appended"], counts["duplicates"]), (0, counts["rows"]), case)
            shutil.rmtree(self.home / "ledger/state")
        self.assertEqual(len(self.cluster.records("hefei")), self.size)

    def test_rows_that_now_give_other_records_are_not_written_again(self):
        cluster = fixture.unpack(self.release, scratch(self), PROGRAMS, "imports")
        self.addCleanup(cluster.kill_all)
        cluster.start_all()
        size = len(cluster.records("hefei"))
        for case in ("with the release's import state", "with the import key alone"):
            for command in fixture.corrected_imports(fixture.LOGS.parents[2] / "mappings"):
                counts = cluster.json("hefei", *command)
                self.assertEqual((counts["appended"], counts["duplicates"]), (0, counts["rows"]), (case, command))
            shutil.rmtree(cluster.home / "ledger/state")
        self.assertEqual(len(cluster.records("hefei")), size)
        if self.release.name == fixture.FIRST:
            self.check_changed_logs(cluster, size)

    def check_changed_logs(self, cluster, size):
        # A log that has grown gets its new rows once, as today's records. One equals a row that the release wrote.
        log, mapping = (fixture.LOGS / "without-ids.csv").read_text(), fixture.LOGS / "gateway.toml"
        (cluster.home / "grown.csv").write_text(f"{log}{log.splitlines()[-1]}\n2026-12-04 09:33,clinic ,d\n")
        for appended in (2, 0):
            counts = cluster.json("hefei", "record", "import", "grown.csv", "--mapping", mapping)
            self.assertEqual(counts["appended"], appended)
        consumers = [row["record"]["access_executed"]["consumer"] for row in cluster.records("hefei")[size:]]
        self.assertEqual(consumers, ["org:clinic"] * 2)
        # A record stands for one row, and only if the release wrote it. `Purpose` is a column that it did not see.
        log = (fixture.LOGS / "with-ids.csv").read_text()
        header, row = log.splitlines()[0], "2026-12-03 09:30,clinic,d"
        for text in (f"{log}a,{row},care\n", f"{header}\nnew,{row},\n", f"{header}\nnew,{row},marketing\n"):
            (cluster.home / "more.csv").write_text(text)
            for appended in (1, 0):
                counts = cluster.json("hefei", "record", "import", "more.csv", "--mapping", mapping)
                self.assertEqual(counts["appended"], appended, text)
        (cluster.home / "edited.toml").write_text(mapping.read_text().replace("org:health", "org:edited"))
        counts = cluster.json("hefei", "record", "import", fixture.LOGS / "with-ids.csv", "--mapping", "edited.toml")
        self.assertEqual(counts["appended"], counts["rows"])

    def test_mappings_and_configuration_files_are_accepted(self):
        for bureau in self.cluster.bureaus:
            ports = [f"--set={port}.listen={address}" for port, address in self.cluster.addresses[bureau].items()]
            check = [PROGRAMS / "munimentd", "config", "check", f"--config=ledger/{bureau}/munimentd.toml"]
            run([*check, *ports], self.home)
        # A mapping that cites grants reads them from the ledger, even in a dry run.
        self.cluster.start_all()
        (self.home / "empty").touch()
        for mapping in (self.home / "mappings").iterdir():
            cited = [f"--cite={name}=0" for name in set(re.findall(r'cite = "(\w+)"', mapping.read_text()))]
            options = ["--mapping", mapping, "--terminal", "www", "--dry-run", *cited]
            self.cluster.muniment("hefei", "record", "import", "empty", *options)

    def test_commands_flags_json_fields_configuration_keys_and_metrics_are_all_there(self):
        self.cluster.start_all()
        for question, released in self.answers["fields"].items():
            with self.subTest(question):
                self.assert_eventually_none(
                    lambda old=released, words=question: sorted(set(old) - set(fixture.fields(self.cluster, words)))
                )
        for verb, current in fixture.proposal_fields(self.cluster).items():
            self.assertEqual(set(self.answers["proposal"][verb]) - set(current), set(), verb)
        for command, released in self.answers.get("fields once", {}).items():
            self.assertEqual(set(released) - set(fixture.fields(self.cluster, command)), set(), command)
        if self.release in fixture.LATER:
            self.cluster.start_replica(fixture.JOINED)
            self.cluster.wait_ready()
            self.cluster.records(f"{fixture.JOINED}-replica")
        released = (self.release / "interface.txt").read_text().splitlines()
        self.assert_eventually_none(lambda: interface.breaks(released, interface.of(self.cluster)))

    def test_receipts_and_saved_answers_of_every_suite_verify_with_the_same_findings(self):
        receipts = list(self.release.glob("receipts/*/*.txt"))
        self.assertEqual({receipt.parent.name for receipt in receipts}, {"blake3", "sha256", "sm3"})
        for receipt in receipts:
            verify = [PROGRAMS / "muniment", "verify", receipt, "--trust", receipt.with_name("trust.json")]
            current = json.loads(run([*verify, "--output", "json"]).stdout)
            released = json.loads(receipt.with_suffix(".json").read_text())
            self.assertEqual(list(interface.differences(released, current)), [], receipt)

    def test_a_program_written_against_the_rust_client_works(self):
        self.cluster.start_all()
        run([PROGRAMS / f"examples/client_{self.release.name}", self.home / "ledger", *self.cluster.endpoints])


globals().update(fixture.for_each(fixture.RELEASES, Released))
