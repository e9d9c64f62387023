"""The current programs on each release's ledger that has a floor, legal holds and deleted reports."""

import base64
import json
from functools import partial

import breaks
import released_fields
from saved_states import AUDIT, STORE_AFTER_DELETION, STORE_BEFORE_DELETION

import fixture
import interface
from cluster import BUREAUS, directory, event, wait_until
from fixture import PRUNED

PROGRAMS = directory("MUNIMENT_PROGRAMS")
STORES = (STORE_BEFORE_DELETION, STORE_AFTER_DELETION)
PERMIT = ("access", "permit", "--data-set=births", "--consumer=bozhou")


class AgedLedger:
    def open(self):
        self.cluster, answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS, "aged")
        self.answers = answers["aged"]
        self.leaves = self.answers["leaves"]

    def test_it_opens_whole_and_each_hold_keeps_its_report_until_it_is_lifted(self):
        self.open()
        self.assertEqual(list(interface.differences(self.answers["fsck"], self.cluster.fsck("hefei"))), [])
        self.cluster.start_all()

        self.check_answers()
        self.check_deleted_reports()
        self.check_backup()
        self.check_audit()

        # From here on, each context asks only its own member.
        for bureau in BUREAUS:
            self.cluster.add_context(bureau, bureau)
        self.lift("leaf")
        self.check_held("data set")
        self.lift("data set")
        self.assertFalse(fixture.is_deleted(self.cluster, "hefei", self.leaves["recent"]))

    def check_answers(self):
        intended = breaks.of("aged", self.release)
        differences = released_fields.settled_differences(self.cluster, intended, self.answers["fields"])
        for question, released in self.answers["values"].items():
            current = fixture.answer(self.cluster, question)
            differences += [f"{question}: {found}" for found in interface.differences(released, current)]
        intended.assert_exactly(differences)

        floor = self.cluster.json("hefei-admin", "retention", "status")["floor"]
        self.assertEqual(list(interface.differences(self.answers["floor"], floor)), [])

    def check_deleted_reports(self):
        for report in ("deleted permit", "deleted claim"):
            refused = self.cluster.muniment("hefei", "receipt", "get", str(self.leaves[report]), code=PRUNED)
            self.assertIn("PRUNED", refused.stderr)

        # Three permits used 6 rows of 10. The deleted one still counts.
        self.cluster.muniment("hefei", *PERMIT, "--exchange=beyond", "--rows=5", code=7)
        self.cluster.muniment("hefei", *PERMIT, "--exchange=within", "--rows=4")

    def check_backup(self):
        cluster = self.cluster
        self.assertEqual(list(interface.differences(self.answers["backup"], fixture.backup_report(cluster))), [])

        cluster.munimentd("backup", "restore", "backup", "--replica", *cluster.as_replica("hefei"))
        replica = cluster.start_replica("hefei")
        cluster.wait_ready()
        self.assertTrue(fixture.is_deleted(cluster, replica, self.leaves["deleted permit"]))
        self.assertFalse(fixture.is_deleted(cluster, replica, self.leaves["held by leaf"]))
        cluster.stop(replica)

        cluster.munimentd("backup", "create", "backup", *cluster.as_replica("hefei"))
        self.assertGreater(fixture.backup_report(cluster)["leaves"], self.answers["backup"]["leaves"])

    def check_audit(self):
        """The stored audit read the reports before their deletion, and so continues in full."""
        audited = fixture.answer(self.cluster, AUDIT)
        report = audited["output"]
        self.assertEqual((audited["exit code"], report["deviations"], report.get("deleted")), (0, [], None))
        self.assertEqual(report["verdicts"], report["leaves"])

    def lift(self, selection):
        """Lifts a hold, and waits until every member has deleted its report."""
        hold = {"index": self.leaves[f"hold by {selection}"]}
        self.cluster.submit("wuhu", event("legal_hold_lifted", {"hold": hold}))

        report = self.leaves[f"held by {selection}"]
        for bureau in BUREAUS:
            wait_until(f"{bureau} deletes leaf {report}", partial(fixture.is_deleted, self.cluster, bureau, report))

    def check_held(self, selection):
        """Every member has stopped deleting at this hold."""
        hold = f"leaf {self.leaves[f'hold by {selection}']}"

        def names_hold(bureau):
            self.cluster.add_context(bureau, bureau, "admin")
            return hold in json.dumps(self.cluster.json(f"{bureau}-admin", "retention", "status")["obstacle"])

        for bureau in BUREAUS:
            wait_until(f"{bureau} names the hold at {hold}", partial(names_hold, bureau))
            self.assertFalse(fixture.is_deleted(self.cluster, bureau, self.leaves[f"held by {selection}"]), bureau)

    def test_the_follower_takes_over_each_store_which_then_answers_as_the_ledger_does_and_has_no_deleted_tag(self):
        self.open()
        self.cluster.start_all()

        for store in STORES:
            # A follower may rebuild another release's store. Until then, a command must not fail on it.
            self.assertEqual([case["leaf"] for case in self.cases(f"--store={store}")], [self.leaves["case"]], store)

            self.cluster.muniment("wuhu", "finding", "watch", "--once", "--store", store)
            review = self.cluster.json("wuhu", "authorisation", "review", f"--store={store}")
            self.assertGreater(review["basis"]["store"]["tree_size"], self.leaves["hold by data set"], store)
            self.assertEqual(self.cases(f"--store={store}"), self.cases("--no-store"), store)
            self.assertEqual(self.findings(f"--store={store}"), self.findings("--no-store"), store)

        tag = base64.b64decode(self.answers["tag"])
        self.assertEqual(fixture.files_with(self.cluster.home / "stores", tag), [])

    def cases(self, source):
        return self.cluster.json("wuhu", "case", "list", source)

    def findings(self, source):
        return self.cluster.json("wuhu", "finding", "list", "--all", source)


globals().update(fixture.for_each(fixture.SINCE_0_6, AgedLedger))
