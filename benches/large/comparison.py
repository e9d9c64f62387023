"""The measurements that an empty ledger and a large one take in turns. Each prints rows of one table."""

import json
import secrets
import signal
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

import postgres
from bench import SOURCE, bodies, check_written, seconds
from filled_ledger import FilledLedger
from harness import BUREAU, Bridge, wait_until

from cluster import directory
from measure_registry import HOURS

HEADER = "| Measurement | Empty | Large | Ratio |\n|---|---|---|---|"
SENDERS = 4
ROWS_PER_BODY = 1000
# The bridge is about so much faster than a relay, and its rounds should be as long.
BRIDGE_ROWS_FACTOR = 3
READS_PER_ROUND = 20
# Exit codes of `muniment`.
NOT_FOUND = 4
UNAVAILABLE = 5

# What one ledger's turn measured, by the title of its row.
Figures = dict[str, float]
Turn = Callable[[FilledLedger], Figures]


@dataclass
class Comparison:
    empty: FilledLedger
    large: FilledLedger
    rounds: int
    outbox_rows: int

    def outbox(self) -> None:
        with postgres.server(directory("MUNIMENT_POSTGRES_BIN")) as server:

            def relay(ledger: FilledLedger, rows: int) -> float:
                return float(ledger.load("relay", rows, server.url("postgres")))

            self._rates("Outbox", self.outbox_rows, relay)

    def bridge(self) -> None:
        with ExitStack() as stack, ThreadPoolExecutor(SENDERS) as pool:
            bridges = {ledger: Bridge(stack.callback, ledger, SOURCE).start() for ledger in (self.empty, self.large)}

            def post(ledger: FilledLedger, rows: int) -> float:
                log = bodies(rows, ROWS_PER_BODY)
                return seconds(lambda: list(pool.map(partial(bridges[ledger].deliver, "api"), log)))

            self._rates("Bridge", BRIDGE_ROWS_FACTOR * self.outbox_rows, post)

    def reads(self) -> None:
        def turn(ledger: FilledLedger) -> Figures:
            times = json.loads(ledger.load("read", READS_PER_ROUND))
            return {f"{name}, ms": 1000 * statistics.median(taken) for name, taken in times.items()}

        self._take_turns(turn, self.rounds)

    def commands(self) -> None:
        self._count_reads("an idle second", lambda _: time.sleep(1))

        self._count_reads(
            "`record explain`", lambda ledger: ledger.muniment(BUREAU, "record", "explain", str(ledger.flagged_leaf))
        )
        self._count_command("flag", "list")
        self._count_command("authorisation", "list")
        self._count_command("licence", "show", "licence:food/1")
        self._count_command("query", "--provider=bureau:hefei", "--data-set=dataset:mistyped")

        self._count_reads("importing one row", import_row)
        self._count_reads("importing another", import_row)

    def restart(self) -> None:
        for how in (signal.SIGTERM, signal.SIGKILL):
            self._take_turns(partial(time_restart, how))

    def memory(self, part: str) -> None:
        self._take_turns(lambda ledger: {f"A member's peak memory in `{part}`, MiB": ledger.peak_mib()})

    def _rates(self, name: str, rows: int, send: Callable[[FilledLedger, int], float]) -> None:
        """`send` writes so many rows, and returns the seconds that it took."""

        def turn(ledger: FilledLedger) -> Figures:
            size = ledger.size()
            processor_seconds = ledger.processor_seconds()
            read_calls = ledger.read_calls()

            taken = send(ledger, rows)
            check_written(ledger, size, rows)

            return {
                f"{name}, rows/s": rows / taken,
                f"{name}, members' processor µs per row": 1e6 * (ledger.processor_seconds() - processor_seconds) / rows,
                f"{name}, members' read calls per row": (ledger.read_calls() - read_calls) / rows,
            }

        self._take_turns(lambda ledger: {f"{name}, warm-up, s": send(ledger, rows)})
        self._take_turns(turn, self.rounds)

    def _count_command(self, *words: str) -> None:
        self._count_reads(f"`{' '.join(words)}`", lambda ledger: ledger.muniment(BUREAU, *words))

    def _count_reads(self, name: str, action: Callable[[FilledLedger], object]) -> None:
        def turn(ledger: FilledLedger) -> Figures:
            before = ledger.read_calls()
            action(ledger)
            return {f"Read calls for {name}": ledger.read_calls() - before}

        self._take_turns(turn)

    def _take_turns(self, turn: Turn, rounds: int = 1) -> None:
        """The ledger that ends a round begins the next, so that a drifting machine favours neither."""
        order = [self.empty, self.large]
        rows: dict[str, dict[FilledLedger, list[float]]] = defaultdict(lambda: defaultdict(list))
        for _ in range(rounds):
            for ledger in order:
                for title, figure in turn(ledger).items():
                    rows[title][ledger].append(figure)
            order.reverse()

        for title, figures in rows.items():
            pairs = zip(figures[self.empty], figures[self.large], strict=True)
            ratios = [large / empty for empty, large in pairs if empty]
            print(f"| {title} | {spread(figures[self.empty])} | {spread(figures[self.large])} | {spread(ratios)} |")


def import_row(ledger: FilledLedger) -> None:
    """The mapping finds the row's grant by `granted_to`."""
    log = ledger.home / f"access-{secrets.token_hex(4)}.log"
    log.write_bytes(bodies(1, 1)[0])
    size = ledger.metric("tree_size")

    ledger.import_log(log, "nginx-json", "--terminal", "gw-1")
    check_written(ledger, size, 1)


def time_restart(how: signal.Signals, ledger: FilledLedger) -> Figures:
    """Restarts all members, so that no other can answer in place of one that is starting."""
    ledger.stop_all(how)

    ready = seconds(ledger.start_all)
    answered = ready + seconds(lambda: wait_until("a lookup is answered", partial(answers_lookup, ledger), HOURS))
    indexed = answered + seconds(ledger.wait_indexed)
    ledger.settle()

    return {
        f"Start after {how.name}: ready, s": ready,
        f"Start after {how.name}: a lookup by digest is answered, s": answered,
        f"Start after {how.name}: every leaf is indexed, s": indexed,
        f"Start after {how.name}: a member's peak memory, MiB": ledger.peak_mib(),
    }


def answers_lookup(ledger: FilledLedger) -> bool:
    """Asks for an unknown digest, as a relay does for each new row. The answer must cover the whole ledger."""
    done = ledger.muniment(BUREAU, "record", "get", secrets.token_hex(32), code=None)
    if done.returncode not in (NOT_FOUND, UNAVAILABLE):
        raise AssertionError(done.stderr)
    return done.returncode == NOT_FOUND


def spread(figures: Sequence[float]) -> str:
    """The median, with the lowest and the highest if there are several."""
    if len(figures) < 2:
        return "".join(map(rounded, figures))
    return f"{rounded(statistics.median(figures))} ({rounded(min(figures))} to {rounded(max(figures))})"


def rounded(figure: float) -> str:
    return f"{figure:,.0f}" if figure >= 100 else f"{round(figure, 2):.3g}"
