"""Compares an empty ledger with a large one. xtask/src/bench/README.md has the method."""

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from comparison import HEADER, Comparison
from filled_ledger import FilledLedger
from harness import BUREAU, ROOT, run

from measure_registry import gigabytes

PARTS = {
    "outbox": Comparison.outbox,
    "bridge": Comparison.bridge,
    "reads": Comparison.reads,
    "commands": Comparison.commands,
    "restart": Comparison.restart,
}
# The "empty" ledger has the matches of the query by data set, so that both ledgers give the same answers.
EMPTY_ACCESSES = 100


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("cargo xtask bench large", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--records", type=positive, default=10_000_000, help="accesses in the large ledger (default: %(default)s)")
    add("--members", type=int, choices=(1, 3), default=1, help="members of a new ledger (default: %(default)s)")
    add("--dir", type=Path, help="keep the large ledger here; a later run writes only the records that it lacks")
    add(
        "--programs",
        type=Path,
        default=os.environ.get("MUNIMENT_PROGRAMS"),
        metavar="DIR",
        help="use muniment and munimentd from there, instead of building them",
    )
    add("--only", choices=PARTS, action="append", help="take only this part; may be repeated")
    add("--rounds", type=positive, default=5, help="turns of each ledger for rates and times (default: %(default)s)")
    add("--rows", type=positive, default=4000, help="outbox rows per turn; bridges get thrice (default: %(default)s)")

    options = parser.parse_args()
    for name in ("muniment", "munimentd"):
        if not (options.programs / name).is_file():
            parser.error(f"{options.programs / name} does not exist: check --programs")
    return options


@contextmanager
def running(ledger: FilledLedger) -> Iterator[FilledLedger]:
    try:
        ledger.start_all()
        yield ledger
        ledger.stop_all()
    finally:
        ledger.kill_all()


def fill_with_progress(ledger: FilledLedger, accesses: int) -> None:
    began = time.monotonic()

    def report(state: str) -> None:
        leaves = ledger.metric("tree_size")
        taken = time.monotonic() - began
        print(f"{state} after {taken:.0f} s: {leaves:,} leaves; a member's peak memory is {ledger.peak_mib():.0f} MiB")

    ledger.fill(accesses, lambda: report("Filling"))
    report("Filled")

    ledger.settle()
    report("Indexed and idle")
    print(f"Members: {len(ledger.members)}, each with {gigabytes(ledger.home / 'ledger' / BUREAU / 'data')} on disk")


def measure(part: str, comparison: Comparison) -> bool:
    """Returns whether the part succeeded. The others run anyway, because filling took long."""
    comparison.empty.fill(EMPTY_ACCESSES)
    for ledger in (comparison.empty, comparison.large):
        ledger.settle()
        ledger.reset_peak()

    try:
        PARTS[part](comparison)
    except (AssertionError, OSError) as error:
        print(f"The part `{part}` failed: {error}", file=sys.stderr)
        return False

    # Each restart reports the memory of its own processes.
    if part != "restart":
        comparison.memory(part)
    return True


def compare(options: argparse.Namespace, scratch: Path) -> bool:
    programs = options.programs.resolve()
    load = scratch / "load"
    run(["go", "build", "-o", load, "./load"], ROOT / "tests/integrations/outbox")

    home = options.dir.resolve() if options.dir else scratch / "large"
    with running(FilledLedger(home, programs, load, options.members)) as large:
        fill_with_progress(large, options.records)

        print(f"\n{HEADER}")
        outcomes = []
        for number, part in enumerate(options.only or PARTS):
            with running(FilledLedger(scratch / f"empty-{number}", programs, load, len(large.bureaus))) as empty:
                outcomes.append(measure(part, Comparison(empty, large, options.rounds, options.rows)))

    return all(outcomes)


def main() -> None:
    options = parse_options()

    # Both ledgers must be on the same disk.
    parent = options.dir or ROOT / "target"
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="bench-large-", dir=parent.resolve()) as scratch:
        sys.exit(0 if compare(options, Path(scratch)) else 1)


if __name__ == "__main__":
    main()
