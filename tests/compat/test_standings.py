"""What a script written for 0.4.0 reads about findings. MUNIMENT_RELEASED has that release's programs.

Each test has the release record a story, and lists every value of its JSON and CSV that is different today. Beside each
difference stands the rule that makes the old value wrong. `docs/reference/compatibility.md` describes them for users.
"""

import csv
import hashlib
import json
import unittest
from collections import Counter

from story import Story

import fixture
from cluster import directory

PROGRAMS = directory("MUNIMENT_PROGRAMS")
RELEASED = directory("MUNIMENT_RELEASED")

DAY_MS = 86_400_000
# 2022-03-01T00:00:00Z, before the stored ledger's reports.
MIDNIGHT_MS = 1_646_092_800_000

# Only a person's recorded decision establishes a misuse.
NOT_ESTABLISHED = ["pilot.served_established -1", "pilot.served_claimed +1"]


def reworded(rest=""):
    """By the same rule, the CSV file no longer calls a bureau's own record established."""
    return f"bozhou outside_grant: CSV standing 'established by its own record{rest}' became 'by its own record{rest}'"


class Standings(fixture.SharedLedger, unittest.TestCase):
    release = directory("MUNIMENT_FIXTURES")
    maxDiff = None

    def setUp(self):
        self.gaps_before = self.gaps()
        name = hashlib.sha256(self.id().encode()).hexdigest()[:8]
        self.story = Story(self.cluster, RELEASED, f"story-{name}")

    def read(self, programs, context, command):
        return self.cluster.muniment(context, *command.split(), programs=programs).stdout

    def totals(self, programs):
        report = json.loads(self.read(programs, "wuhu", "report reconcile --output json"))
        rows = {"pilot": report["pilot"], "counts": report["counts"]}
        rows |= {f"facts.{row['name']}": row for row in report["facts"]}
        rows |= {f"claims.{row['claimant_name']}.{row['bureau_name']}.{row['type']}": row for row in report["claims"]}

        totals = Counter()
        for path, row in rows.items():
            counts = (key for key in row.keys() - {"bureau", "claimant"} if isinstance(row[key], int))
            totals.update({f"{path}.{key}": row[key] for key in counts})
        return totals

    def gaps(self):
        """By how much each of today's totals exceeds the release's."""
        gaps = self.totals(PROGRAMS)
        gaps.subtract(self.totals(RELEASED))
        return gaps

    def listed(self, programs):
        """The CSV columns, and the story's rows by reporter and type. Each has its JSON fields and its CSV cells."""
        reporters = {leaf: bureau for bureau, leaf in self.story.reports.items()}
        objects = json.loads(self.read(programs, "wuhu", "finding list --all --output json"))
        table = csv.DictReader(self.read(programs, "wuhu", "finding list --all --output csv").splitlines())

        rows = {}
        for fields, cells in zip(objects, table, strict=True):
            if reporter := reporters.get(fields["leaf"]):
                row = fields | {f"CSV {column.lower()}": cell for column, cell in cells.items()}
                rows.setdefault(f"{reporter} {fields['type']}", []).append(row)
        return table.fieldnames, rows

    def assert_differences(self, *expected):
        old_columns, released = self.listed(RELEASED)
        columns, current = self.listed(PROGRAMS)
        self.assertEqual(columns[: len(old_columns)], old_columns)

        found = []
        for key in released.keys() | current.keys():
            found += (f"{key}: {change}" for change in changed_rows(released.get(key, []), current.get(key, [])))

        gaps = self.gaps()
        gaps.subtract(self.gaps_before)
        found += (f"{path} {gap:+}" for path, gap in gaps.items() if gap)
        self.assertEqual(sorted(found), sorted(expected))

    def test_a_claim_and_its_replies_read_as_before(self):
        claim = self.story.report("hefei")
        self.assert_differences()

        for answer in ("explain", "deny", "accept"):
            self.story.reply(claim, answer)
            self.assert_differences()

    def test_an_upheld_claim_reads_as_before(self):
        self.story.decide(self.story.report("hefei"), "upheld")
        self.assert_differences()

    def test_a_corrected_report_of_ones_own_reads_as_before(self):
        self.story.correct("bozhou", self.story.report("bozhou"), "purpose", "care")
        self.assert_differences()

    def test_a_bureaus_own_record_establishes_nothing(self):
        self.story.report("bozhou")
        self.assert_differences(*NOT_ESTABLISHED, reworded())

    def test_both_sides_reports_name_each_other(self):
        claim = self.story.report("hefei")
        self.story.report("bozhou")

        self.assert_differences(
            *NOT_ESTABLISHED,
            reworded(),
            # Beside the state stands its source: the bureau's own record, another bureau's, or both.
            f"bozhou outside_grant: other_leaf None became {claim}",
            f"bozhou outside_grant: CSV other_leaf '' became '{claim}'",
        )

    def test_a_dismissal_clears(self):
        self.story.decide(self.story.report("hefei"), "dismissed")

        # A finding is cleared if the latest valid closing of a case about it is dismissed. So it rests on that closing.
        self.assert_differences("pilot.served_claimed -1", "hefei outside_grant: accepted_at_ms is later")

    def test_a_corrected_claim_stays_listed(self):
        self.story.correct("hefei", self.story.report("hefei"), "purpose", "care")

        # Nothing disappears. Cleared findings remain listed.
        self.assert_differences("hefei outside_grant: gains the row corrected_away/None")

    def test_a_use_that_is_covered_afterwards_is_cleared(self):
        self.story.report("bozhou")
        self.story.correct("hefei", self.story.grant, "purposes", "tax")

        # A use is judged by the grantor's records as they stand today.
        self.assert_differences(
            "bozhou outside_grant: loses the row fact/own_record",
            "bozhou outside_grant: gains the row corrected_away/own_record",
            "facts.bozhou.outside_grant -1",
            "facts.bozhou.corrected_away +1",
            "pilot.served_established -1",
            "pilot.findings -1",
        )

    def test_a_correction_does_not_remove_an_acceptance(self):
        claim = self.story.report("hefei")
        self.story.reply(claim, "accept")
        self.story.correct("hefei", claim, "purpose", "care")

        # A decision stands until a person changes it. No correction establishes, enlarges or removes it.
        self.assert_differences(
            "hefei outside_grant: loses the row corrected_away/acceptance",
            "hefei outside_grant: gains the row fact/acceptance",
            "facts.bozhou.corrected_away -1",
            "facts.bozhou.accepted +1",
            "pilot.served_established +1",
            "pilot.findings +1",
            "pilot.findings_answered +1",
        )

    def test_a_retracted_acceptance_and_its_claim_each_have_a_row(self):
        claim = self.story.report("hefei")
        self.story.reply(claim, "accept")
        self.story.reply(claim, "deny --retract")

        # Both rows are one finding, which rests on the acceptance too.
        later = "hefei outside_grant: accepted_at_ms is later"
        self.assert_differences(later)
        for standing in ("claim", "retracted"):
            selected = self.cluster.json("bozhou", "finding", "list", "--standing", standing)
            self.assertEqual([row["standing"] for row in selected if row["leaf"] == claim], [standing])

        # A finding is answered if a case was partly upheld. So it rests on that closing.
        self.story.decide(claim, "partly-upheld")
        self.assert_differences(later, later)

    def test_an_upheld_case_and_the_bureaus_own_record_each_have_a_row(self):
        self.story.decide(self.story.report("bozhou"), "upheld")

        row = self.listed(PROGRAMS)[1]["bozhou outside_grant"][0]

        # Both rows are one finding, which rests on the closing.
        rest = f"; explained in leaf {row['reply']['leaf']}"
        rest += f"; case {row['case']['leaf']} upheld"
        self.assert_differences("bozhou outside_grant: accepted_at_ms is later", reworded(rest))

    def test_halves_that_are_days_apart_do_not_pair(self):
        self.story.report("hefei", "care", historic_ms=MIDNIGHT_MS + 10 * DAY_MS)
        self.story.report("bozhou", "care", historic_ms=MIDNIGHT_MS + 15 * DAY_MS)

        # A report is judged as a report of one day judges its UTC day.
        self.assert_differences(
            "counts.matched -1",
            "counts.one_sided +2",
            "pilot.exchanges +1",
            "pilot.both_reported -1",
            "pilot.not_due +2",
        )

    def test_an_exchange_across_midnight_counts_once(self):
        self.story.report("hefei", "care", historic_ms=MIDNIGHT_MS - 1_000)
        self.story.report("bozhou", "care", historic_ms=MIDNIGHT_MS + 1_000)
        self.assert_differences()

        # An exchange counts once, at its earliest report.
        second_day = "report reconcile --since 2022-03-01T00:00:00Z --until 2022-03-02T00:00:00Z --output json"
        reports = [json.loads(self.read(programs, "wuhu", second_day)) for programs in (RELEASED, PROGRAMS)]
        self.assertEqual([report["counts"]["matched"] for report in reports], [1, 0])


def changed_rows(released, current):
    """Compares one finding's rows, which are told apart by `standing` and `established_by`."""
    old_rows = {f"{row['standing']}/{row['established_by']}": row for row in released}

    for row in current:
        name = f"{row['standing']}/{row['established_by']}"
        if name in old_rows:
            yield from changed_values(old_rows.pop(name), row)
        else:
            yield f"gains the row {name}"

    yield from (f"loses the row {name}" for name in old_rows)


def changed_values(released, current):
    changed = {name for name in released if released[name] != current[name]}

    # CSV has this time in whole seconds, and so may not show the change.
    if current["accepted_at_ms"] > released["accepted_at_ms"]:
        changed -= {"accepted_at_ms", "CSV accepted_at"}
        yield "accepted_at_ms is later"

    yield from (f"{name} {released[name]!r} became {current[name]!r}" for name in changed)
