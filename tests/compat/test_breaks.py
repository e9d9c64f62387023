"""The list of intended breaks, and what an entry excuses."""

import unittest
from pathlib import Path

import breaks
from breaks import Break, Breaks

CHANGELOG = Path(__file__).resolve().parents[2] / "CHANGELOG.md"
ENTRY = Break("`list` prints no rows", "62ff261a", ["values: * list: lacks [].rows"], add="--rows")
DIFFERENCE = "hefei list: lacks [].rows"


class IntendedBreaks(unittest.TestCase):
    def test_the_changelog_has_each_entry_and_a_check_looks_for_it(self):
        faults = [fault for entry in breaks.listed() for fault in entry.faults(CHANGELOG.read_text())]
        self.assertEqual(faults, [])

    def test_an_entry_needs_its_words_in_the_changelog(self):
        self.assertEqual(ENTRY.faults("- `list` prints\n  no rows. Add `--rows`."), [])
        self.assertEqual(len(ENTRY.faults("- `list` is faster.")), 1)
        self.assertEqual(len(Break("", ENTRY.release, ENTRY.differences).faults("any")), 1)

    def test_an_entry_that_no_check_would_use_is_refused(self):
        for release, differences in (
            ("62ff261a", []),
            ("62ff261a", ["*"]),
            ("62ff261a", ["export: *"]),
            ("0.4.0", ["fields: *"]),
        ):
            self.assertEqual(len(Break("words", release, differences).faults("words")), 1, differences)

    def test_an_entry_excuses_its_check_in_its_release_and_earlier_ones(self):
        for release in ("fb80b9a", "62ff261a"):
            intended = Breaks([ENTRY], "values", release)
            intended.assert_exactly([DIFFERENCE])
            self.assertEqual(intended.added_options(DIFFERENCE), "--rows")

        for check, release, differences in (
            ("values", "b276367e", [DIFFERENCE]),
            ("adopted", "62ff261a", [DIFFERENCE]),
            ("values", "62ff261a", [DIFFERENCE, f"{DIFFERENCE}_used"]),
        ):
            with self.assertRaisesRegex(AssertionError, "Fix these differences"):
                Breaks([ENTRY], check, release).assert_exactly(differences)

    def test_an_entry_that_excuses_nothing_fails_the_check_of_its_release(self):
        Breaks([ENTRY], "values", "fb80b9a").assert_exactly([])
        with self.assertRaisesRegex(AssertionError, "excuses nothing"):
            Breaks([ENTRY], "values", "62ff261a").assert_exactly([])
