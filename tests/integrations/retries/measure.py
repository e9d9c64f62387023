"""Measures a stream with receipts at a distance, and the time of a failover.

xtask/src/bench/README.md has the method.
"""

import contextlib
import functools
import statistics
import tempfile
from collections.abc import Mapping
from pathlib import Path

import options
import runner
import scenarios
from driver import LIBRARIES, Driver
from ledger import Client, Ledger

RATE = 1000
WARM_UP_S = 10
# Members commit records without sequence numbers one at a time, so such a stream falls behind, and is kept short.
UNNUMBERED_S = 2


def stream(verb: str, round_trip_ms: int, seconds: int, ledger: Ledger, driver: Driver) -> scenarios.Steps:
    yield ledger.open
    client = Client(ledger, driver, delay_s=round_trip_ms / 2000)
    client.do("numbered", RATE * WARM_UP_S, RATE)
    times = client.do(verb, RATE * seconds, RATE).times
    # From when a record was due, so that a library gains nothing by taking records late.
    lags = [1000 * (time - index / RATE) for index, time in enumerate(times)]
    percentiles = statistics.quantiles(lags, n=100)
    figures = [len(times) / times[-1], percentiles[49], percentiles[98], max(lags)]
    return " | ".join(f"{figure:,.0f}" for figure in figures)


def failover(is_leader: bool, ledger: Ledger, driver: Driver) -> scenarios.Steps:
    yield lambda: ledger.open_with_links(is_leader)
    clients = scenarios.connected(ledger, driver, scenarios.VERBS)
    first = yield from scenarios.first_calls_after_cut(ledger, driver, clients)
    later = max(call.expect("ok").seconds for call in scenarios.start(clients))
    yield ledger.heal
    return f"{first} | {later:.2f} s"


def main() -> None:
    parser = options.parser(__doc__)
    parser.add_argument("--only", choices=["stream", "failover"], help="default: both")
    parser.add_argument("--seconds", type=int, default=30, help="length of the stream; default: 30")
    arguments = parser.parse_args()

    def table(header: str, rows: Mapping[str, scenarios.Scenario]) -> None:
        print(f"\n| Library | {header} |\n{'|---' * (header.count('|') + 2)}|")
        for library in arguments.library or LIBRARIES:
            for label, scenario in rows.items():
                with tempfile.TemporaryDirectory() as scratch:
                    home = Path(scratch)
                    with contextlib.closing(Driver(library, arguments.drivers, home / "driver.log")) as driver:
                        result = runner.play(scenario, Ledger.bootstrap(home, arguments.programs), [driver])[library]
                if result.verdict != "ok":
                    raise SystemExit(f"{library}, {label}: {result.remark}")
                print(f"| {library.title()} | {label} | {result.remark} |", flush=True)

    if arguments.only != "failover":
        header = "Round trip | Records/s | Median lag (ms) | 99th percentile | Maximum"
        streams = {f"{ms} ms": functools.partial(stream, "numbered", ms, arguments.seconds) for ms in (0, 30)}
        table(header, streams | {"30 ms, unnumbered": functools.partial(stream, "stream", 30, UNNUMBERED_S)})
    if arguments.only != "stream":
        roles = {"follower": functools.partial(failover, False), "leader": functools.partial(failover, True)}
        table("Own member | First calls after the cut | Slowest next call", roles)


if __name__ == "__main__":
    main()
