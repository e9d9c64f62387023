"""The current programs open each release's stored ledger, and verify its receipts.

The default test command runs this module, so it may need nothing but the two programs and Python's standard library.
"""

import json
from concurrent.futures import ThreadPoolExecutor

import breaks

import fixture
import interface
from cluster import BUREAUS, directory, event, run

PROGRAMS = directory("MUNIMENT_PROGRAMS")
# A command spends most of its time waiting for members.
CONCURRENT_QUESTIONS = 3
EFFECTIVENESS = "wuhu report effectiveness --before 2024-01..2025-01 --after 2025-01..2026-01"
# Wrong answers that release 0.5.0 corrected, with all that changed in them. Later changes belong in `breaks.toml`.
CORRECTED = {
    ("cbd94cdc", EFFECTIVENESS): [
        # It counted the flags of a third party's report.
        ".output.after.figures.A01: 12 became 11",
        ".output.after.figures.A01_percent_of_judged: 92.31 became 91.67",
        ".output.after.figures.T01: 10 became 9",
        ".output.after.figures.flagged: 13 became 12",
        ".output.after.figures.flagged_percent: 100.0 became 92.31",
        # Delays are rounded to three digits, so that histograms add up.
        ".output.after.figures.delay_median_ms: 48904301190 became 48900000000",
        ".output.after.figures.delay_p95_ms: 48904307853 became 48900000000",
    ],
    ("62ff261a", EFFECTIVENESS): [
        # Delays are rounded to three digits, so that histograms add up.
        ".output.after.figures.delay_median_ms: 49213938056 became 49200000000",
        ".output.after.figures.delay_p95_ms: 49213938761 became 49200000000",
    ],
}
# The state and its reason for each claim that `record_findings.py` stored against Bozhou.
STATES = {
    "accepted": ("established", "accepted"),
    "explained": ("answered", "explained"),
    "denied": ("answered", "denied"),
    "retracted": ("answered", "denied"),
    "unanswered": ("open", None),
    "upheld": ("established", "upheld"),
    "partly-upheld": ("answered", "partly_upheld"),
    "dismissed": ("cleared", "dismissed"),
    "undecided": ("open", None),
}


class Stored:
    def test_the_ledger_opens_whole_answers_as_it_did_and_takes_a_record(self):
        self.cluster, self.answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.check_files()

        self.cluster.start_all()
        self.check_members()
        self.check_answers()
        if self.release in fixture.SINCE_0_4:
            self.check_states()
        self.check_write()

    def check_files(self):
        reports = {bureau: self.cluster.fsck(bureau) for bureau in self.cluster.bureaus}
        self.assertEqual(list(interface.differences(self.answers["fsck"], reports["hefei"])), [])
        for bureau, report in reports.items():
            self.assertEqual(report["findings"], [], bureau)

    def check_members(self):
        for bureau in self.cluster.bureaus:
            if bureau not in BUREAUS:
                self.cluster.add_context(bureau, bureau)
            self.assertEqual(fixture.history(self.cluster, bureau), self.answers["history"], bureau)

    def ask(self, question):
        """A command that prints nothing has only its exit code."""
        try:
            return fixture.answer(self.cluster, question)
        except fixture.NoOutput as refusal:
            print(refusal)
            return {"exit code": refusal.code}

    def check_answers(self):
        with ThreadPoolExecutor(CONCURRENT_QUESTIONS) as threads:
            questions = self.answers["values"]
            asked = {question: threads.submit(self.ask, question) for question in questions}

        differences = []
        for question, released in questions.items():
            found = list(interface.differences(released, asked[question].result()))
            corrected = CORRECTED.get((self.release.name, question), [])
            self.assertEqual(set(corrected) - set(found), set(), question)
            differences += [f"{question}: {difference}" for difference in found if difference not in corrected]
        breaks.of("values", self.release).assert_exactly(differences)

        # A member that could not read a file would have replaced it, and raised an alarm.
        for member in self.cluster.json("hefei-admin", "cluster", "status"):
            for alarm in member["status"]["node"].get("alarms", []):
                self.assertNotRegex(
                    alarm, r"^\w*(DAMAGED|REPAIRED|RECOVERED|RESTORED|LOG_LOST|ROLLED_BACK|STATE_STORE)"
                )

    def check_states(self):
        leaves = self.answers["leaves"]
        expected = sorted((leaves[name], *state) for name, state in STATES.items())

        # The bureau concerned, and the supervisor.
        for context in ("bozhou", "wuhu"):
            listed = self.cluster.json(context, "finding", "list", "--bureau=bozhou", "--type=outside-grant")
            states = [(row["leaf"], row["state"], row["reason"]) for row in listed if row["exchange"] in STATES]
            self.assertEqual(sorted(states), expected, context)

        # The provider cannot read the case.
        cleared = self.cluster.json("hefei", "finding", "list", "--of-our-data", "--state=cleared")
        self.assertIn((leaves["dismissed"], "dismissed"), [(row["leaf"], row["reason"]) for row in cleared])

        established = self.cluster.json("wuhu", "finding", "list", "--all", "--state=established")
        self.assertCountEqual([row["leaf"] for row in established], [leaves["accepted"], leaves["upheld"]])

    def check_write(self):
        note = event("annotated", {"target": {"index": self.answers["leaves"]["used"]}, "note": "opened"})
        submitted = self.cluster.submit("hefei", note, "--receipt", "receipt.txt")
        self.assertGreaterEqual(submitted["leaf"], self.answers["history"]["records"])
        self.cluster.muniment("hefei", "verify", "receipt.txt", "--trust", "ledger/trust.json")

    def test_receipts_and_saved_answers_of_every_suite_verify_with_the_same_findings(self):
        receipts = list(self.release.glob("receipts/*/*.txt"))
        self.assertEqual({receipt.parent.name for receipt in receipts}, {"blake3", "sha256", "sm3"})
        for receipt in receipts:
            verify = [PROGRAMS / "muniment", "verify", receipt, "--trust", receipt.with_name("trust.json")]
            current = json.loads(run([*verify, "--output", "json"]).stdout)
            released = json.loads(receipt.with_suffix(".json").read_text())
            self.assertEqual(list(interface.differences(released, current)), [], receipt)


globals().update(fixture.for_each(fixture.RELEASES, Stored))
