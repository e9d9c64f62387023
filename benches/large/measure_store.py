"""Measures the follower, and reads from its store. xtask/src/bench/README.md has the method."""

import argparse
import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from comparison import rounded
from export_reader import measure_export
from harness import ROOT, run
from measure_large import positive
from province_ledger import AUDITOR, CITY, ProvinceLedger, Traffic
from store_reader import StoreReader

DEFAULT_PARTS = ("fill", "reply", "reads")

# The figures of each reader's context.
Table = dict[str, dict[str, float]]


def parse_options(arguments: Sequence[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser("cargo xtask bench store", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--records", type=positive, default=10_000_000, help="in the ledger (default: 10^7)")
    add("--days", type=positive, default=10, help="days of the ledger (default: %(default)s)")
    add("--cities", type=int, choices=range(2, 33), default=17, metavar="CITIES", help="2 to 32 (default: %(default)s)")
    add("--silent", action="store_true", help="the first city reports nothing")
    add("--dir", type=Path, help="keep the ledgers and stores here, for later runs")
    add(
        "--programs",
        type=Path,
        default=os.environ.get("MUNIMENT_PROGRAMS"),
        metavar="DIR",
        help="use the programs and store_bench from there, instead of building them",
    )
    add(
        "--only",
        choices=("load", "direct", "export", *DEFAULT_PARTS),
        action="append",
        help="take only this part; may be repeated (default: all but direct and export)",
    )
    add("--reader", choices=(AUDITOR, CITY), action="append", help="measure only this bureau")
    add("--rounds", type=positive, default=3, help="repeats of each read (default: %(default)s)")

    options = parser.parse_args(arguments)
    if options.silent:
        options.only = options.only or ["fill", "reads"]
        if "reply" in options.only:
            parser.error("a silent city's inbox is too large to name a record for the part reply: leave one out")

    for name in ("muniment", "munimentd", "store_bench"):
        if not (options.programs / name).is_file():
            parser.error(f"{options.programs / name} does not exist: check --programs")
    return options


@dataclass
class Benchmark:
    options: argparse.Namespace
    home: Path

    def tables(self) -> Iterator[tuple[str, Table]]:
        self.home.mkdir(parents=True, exist_ok=True)
        run(["go", "build", "-o", self.home / "traffic", "./traffic"], ROOT / "tests/integrations/outbox")

        options = self.options
        daily_exchanges = options.records // options.days // 2
        traffic = Traffic(options.cities, options.days, daily_exchanges, silent=int(options.silent))
        name = "silent" if options.silent else "ledger"

        with self._ledger(f"{name}-{options.records}", traffic) as ledger:
            for part in options.only or DEFAULT_PARTS:
                readers = self._readers(ledger, is_direct=part == "direct")
                for reader in readers:
                    measure(part, reader)
                yield part, {reader.context: reader.figures for reader in readers}

    def _readers(self, ledger: ProvinceLedger, is_direct: bool) -> list[StoreReader]:
        contexts = self.options.reader or (AUDITOR, CITY)
        return [StoreReader(ledger, context, self.options.rounds, is_direct) for context in contexts]

    @contextmanager
    def _ledger(self, name: str, traffic: Traffic) -> Iterator[ProvinceLedger]:
        ledger = ProvinceLedger(self.home / name, self.options.programs.resolve(), self.home / "traffic", traffic)
        try:
            ledger.fill_days()
            ledger.settle()
            yield ledger
            ledger.stop_all()
        finally:
            ledger.kill_all()


def measure(part: str, reader: StoreReader) -> None:
    match part:
        case "fill":
            reader.first_fill()
        case "reads":
            reader.catch_up()
            reader.reads()
        case "direct":
            reader.reads()
        case "export":
            measure_export(reader)
        case "reply":
            reader.reply()


def print_table(part: str, table: Table) -> None:
    titles = next(iter(table.values()))
    if titles:
        print(f"\n| `{part}` | {' | '.join(table)} |\n|---|{'---|' * len(table)}")
    for title in titles:
        print(f"| {title} | {' | '.join(rounded(figures[title]) for figures in table.values())} |")


def main() -> None:
    options = parse_options()

    with tempfile.TemporaryDirectory(prefix="bench-store-", dir=ROOT / "target") as scratch:
        for part, table in Benchmark(options, (options.dir or Path(scratch)).resolve()).tables():
            print_table(part, table)


if __name__ == "__main__":
    main()
