"""The current programs continue what a release's users left: permits, departments, sheets and waiting writes."""

import csv
import io

from record_sheets import IMPORTS, LISTED
from staff_console import Console
from units import Units

import fixture
from fixture import HEALTH, JOINED, POLICE


class UnfinishedWork(fixture.SharedLedger):
    """Each test has its own grants."""

    @classmethod
    def before_start(cls):
        cls.leaves = cls.answers["leaves"]
        cls.cluster.add_context(JOINED, JOINED)

    def terms(self, context, leaf):
        """The terms of a grant, or those of an amendment."""
        record = self.cluster.json(context, "record", "get", str(leaf))["record"]
        return record.get("authorisation_granted") or record["authorisation_amended"]["terms"]

    def test_only_the_served_permit_counts_against_the_quota(self):
        permit = ["access", "permit", "--data-set=pensions", "--consumer=bozhou"]
        self.cluster.muniment("hefei", *permit, "--exchange=beyond", "--rows=7", code=7)
        self.cluster.muniment("hefei", *permit, "--exchange=rest", "--rows=6")

        self.cluster.muniment("hefei", "record", "not-served", str(self.leaves["served permit"]), "--reason=lost")
        self.cluster.muniment("hefei", *permit, "--exchange=freed", "--rows=4")

    def test_a_department_s_certificate_keeps_its_scope_also_when_it_is_renewed(self):
        fixture.add_department_context(self.cluster)
        self.check_scope("stored")

        self.cluster.munimentd("setup", "issue", f"ledger/{JOINED}", "--client=health")
        self.check_scope("renewed")

    def check_scope(self, name):
        self.assertEqual(self.terms("health", self.leaves["health's grant"])["grantor"], HEALTH)
        of_sibling = ["record", "get", str(self.leaves["police's grant"])]
        self.assertFalse(self.cluster.json(JOINED, *of_sibling)["withheld"])
        self.assertTrue(self.cluster.json("health", *of_sibling)["withheld"])

        publish = ["catalogue", "publish", name, f"--title={name}"]
        self.cluster.muniment("health", *publish, f"--provider={POLICE}", code=6)
        self.cluster.muniment("health", *publish, f"--provider={HEALTH}")

    def import_sheet(self, command, code=0):
        """Returns the counts and the plan."""
        imported = fixture.answer(self.cluster, f"bozhou {command}")
        self.assertEqual(imported["exit code"], code, imported)
        return imported["output"]

    def quotas(self):
        """The quota of each of Bozhou's grants, by its leaf."""
        listed = self.cluster.muniment("bozhou", "authorisation", "list", "--given", "--output=csv").stdout
        return {row["leaf"]: row["quota"] for row in csv.DictReader(io.StringIO(listed.removeprefix("\ufeff")))}

    def edit(self, sheet, old, new):
        file = self.home / "sheets" / sheet
        self.assertIn(old, file.read_text())
        file.write_text(file.read_text().replace(old, new))

    def test_rows_of_stored_sheets_are_paired_with_their_entries_and_grants(self):
        catalogue, grants, register = IMPORTS
        stored = self.quotas()
        self.assertCountEqual(stored.values(), ["500", "", "300", "700"])

        # The sheets of grants still have the quota of 900, which a colleague has lowered.
        listed_catalogue, listed_grants = (f"record import sheets/{name} --yes" for name in LISTED)
        for command, conflicts in (
            (catalogue, 0),
            (listed_catalogue, 0),
            (register, 0),
            (listed_grants, 1),
            (grants, 1),
        ):
            counts = self.import_sheet(command, code=2 if conflicts else 0)
            self.assertEqual((counts["appended"], counts["conflicts"]), (0, conflicts), command)

        # A row without a number may amend only what a sheet has recorded.
        self.edit("grants.csv", ",500,", ",400,")
        self.assertEqual(self.import_sheet(grants, code=2)["appended"], 1)
        self.edit("register.csv", ",700", ",600")
        self.assertEqual(self.import_sheet(register)["appended"], 1)

        lowered = {"500": "400", "700": "600"}
        self.assertEqual(self.quotas(), {leaf: lowered.get(quota, quota) for leaf, quota in stored.items()})

    def start_console(self):
        units = Units(self.cluster)
        units.install()
        # It needs a key of this year.
        self.cluster.muniment(JOINED, "tag", "keys", units.root / "etc/muniment-console")

        console = Console(units)
        console.start()
        self.addCleanup(self.cluster.kill, "muniment-console")
        return console

    def test_a_second_person_confirms_or_discards_the_waiting_writes(self):
        console = self.start_console()
        waiting = self.answers["deployment"]["waiting"]

        def listed(subject):
            return [write["id"] for write in console.require(subject, "pending", {})]

        def may_review(subject, name):
            status, _ = console.call(subject, "prepare/second-confirmation", {"pending": waiting[name]})
            return status == 200

        def confirm(name):
            (leaf,) = console.write("zhou", "second-confirmation", {"pending": waiting[name]})["leaves"]
            return console.who(leaf), self.terms(JOINED, leaf)

        self.assertLessEqual({waiting[name] for name in ("grant", "approval", "unwanted")}, set(listed("zhou")))
        self.assertEqual(listed("sun"), [waiting["approval"]], "a department sees only its own")
        self.assertFalse(may_review("chen", "grant"), "the first person")
        self.assertFalse(may_review("zhou", "outdated"), "a colleague has changed the grant")

        author, terms = confirm("grant")
        self.assertIn("chen", author)
        self.assertEqual((terms["grantor"], terms["grantee"]), (POLICE, "bureau:wuhu"))
        self.assertEqual((terms["purposes"], int(terms["quota_rows"])), (["safety"], 70))

        author, terms = confirm("approval")
        self.assertIn("sun", author)
        self.assertEqual(int(terms["application"]["index"]), self.leaves["health's application"])
        self.assertEqual((terms["grantor"], int(terms["quota_rows"])), (HEALTH, 80))

        self.assertTrue(may_review("zhou", "unwanted"))
        console.require("zhou", "discard", {"pending": waiting["unwanted"]})
        self.assertEqual([name for name in waiting if may_review("zhou", name)], [])


globals().update(fixture.for_each(fixture.SINCE_0_6, UnfinishedWork))
