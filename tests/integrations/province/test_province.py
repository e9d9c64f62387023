"""Run these with `cargo xtask test province` and `cargo xtask test province-long`."""

import contextlib
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from province import STORIES, Plan, Province


def play(plan):
    home = Path(tempfile.mkdtemp(prefix="province-"))
    print(f"\nIf this run fails, its files and logs stay in {home}.")
    with contextlib.ExitStack() as stack:
        Province(stack, home, plan).run()
    shutil.rmtree(home)


def number(variable, default):
    return int(os.environ.get(variable, default))


class Short(unittest.TestCase):
    def test_the_ledger_agrees_with_the_truth(self):
        sizes = {"unrelated_records": 2_000, "licences": 500, "stories": 6, "dishonest_rounds": 1}
        play(Plan(number("MUNIMENT_SEED", 0), **sizes))


class Long(unittest.TestCase):
    def test_the_ledger_agrees_with_the_truth(self):
        sizes = {"unrelated_records": number("MUNIMENT_UNRELATED", 1_000_000)}
        sizes |= {"licences": number("MUNIMENT_LICENCES", 20_000), "stories": len(STORIES), "dishonest_rounds": 3}

        for seed in range(number("MUNIMENT_SEED", 1), number("MUNIMENT_SEED", 3) + 1):
            play(Plan(seed, **sizes))
