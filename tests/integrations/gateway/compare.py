"""Compares two releases' programs in turns: a log's import, a verified read of the imported rows, and the bridge."""

import argparse
import statistics
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from bench import SOURCE, bodies, grant_route, seconds
from harness import BUREAU, Bridge, Ledger, run

ROWS_PER_BODY = 1000
SENDERS = 4

# Returns the records per second of one round on a ledger.
Measurement = Callable[[Ledger], float]


def start_ledger(stack: ExitStack, programs: Path) -> Ledger:
    home = stack.enter_context(tempfile.TemporaryDirectory(prefix="muniment-"))
    ledger = Ledger.bootstrap(Path(home), programs.resolve())
    stack.callback(ledger.kill_all)
    ledger.start_all()

    grant_route(ledger)
    return ledger


def writing_rate(ledger: Ledger, rows: int, write: Callable[[], object]) -> float:
    before = ledger.size()
    taken = seconds(write)

    # The members add a leaf of their own for each certified snapshot.
    written = ledger.size() - before
    if written < rows:
        raise AssertionError(f"{rows} rows became {written} leaves")
    return rows / taken


def import_rate(rows: int, ledger: Ledger) -> float:
    log = ledger.home / "access.log"
    log.write_bytes(b"".join(bodies(rows, ROWS_PER_BODY)))

    return writing_rate(ledger, rows, partial(ledger.import_log, log, "nginx-json", "--terminal", "gw-1"))


def read_rate(reader: Path, ledger: Ledger) -> float:
    leaves = ledger.size()
    command: list[str | Path] = [reader, ledger.home / "ledger/moved.toml", BUREAU, "list", str(leaves)]

    return leaves / seconds(partial(run, command))


def bridge_rate(rows: int, ledger: Ledger) -> float:
    with ExitStack() as stack, ThreadPoolExecutor(SENDERS) as pool:
        bridge = Bridge(stack.callback, ledger, SOURCE).start()
        sent = bodies(rows, ROWS_PER_BODY)

        return writing_rate(ledger, rows, lambda: list(pool.map(partial(bridge.deliver, "api"), sent)))


def spread(values: Sequence[float], form: str) -> str:
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def compare(title: str, measure: Measurement, earlier: Ledger, current: Ledger, rounds: int) -> None:
    pairs = [(measure(earlier), measure(current)) for _ in range(rounds)]

    before = spread([rate for rate, _ in pairs], ",.0f")
    after = spread([rate for _, rate in pairs], ",.0f")
    ratio = spread([second / first for first, second in pairs], ".2f")
    print(f"| {title} | {before} | {after} | {ratio} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=f"{__doc__} The ledgers are in TMPDIR, which should be on a disk.",
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    parser.add_argument("programs", type=Path, help="the directory of muniment, munimentd and store_bench")
    parser.add_argument("earlier", type=Path, help="the directory of an earlier release's muniment and munimentd")
    parser.add_argument("--rounds", type=int, default=3, help="how often each release takes each measurement")
    parser.add_argument("--import-rows", type=int, default=334_000, help="rows of each round's log")
    parser.add_argument("--bridge-rows", type=int, default=100_000, help="rows that the bridge gets in each round")
    options = parser.parse_args()

    measurements: dict[str, Measurement] = {
        "Import": partial(import_rate, options.import_rows),
        "Verified read": partial(read_rate, options.programs.resolve() / "store_bench"),
        "Bridge": partial(bridge_rate, options.bridge_rows),
    }

    print("| Records/s | Earlier | Current | Ratio |\n|---|---|---|---|", flush=True)
    with ExitStack() as stack:
        earlier = start_ledger(stack, options.earlier)
        current = start_ledger(stack, options.programs)
        for title, measure in measurements.items():
            compare(title, measure, earlier, current, options.rounds)


if __name__ == "__main__":
    main()
