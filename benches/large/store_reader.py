"""One bureau's follower, pages and commands. Each measurement adds to `figures`, by the title of its row."""

import json
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import date, timedelta
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path

from province_ledger import CITY, DAY_S, NUMBERS, ProvinceLedger

from cluster import ENVIRONMENT, Cost, Json, timed, wait_until
from measure_registry import HOURS, proc

PLAIN_LEAVES_MAX = 1_000_000
MONTH_DAYS = 30
# As in explorer/src/app.
INBOX_LISTED = 50

# The calls that a page makes at once, each with its request.
Page = list[tuple[str, Json]]
OF_CITY = {"bureau": NUMBERS[CITY]}


@dataclass
class Explorer:
    pid: int
    address: str
    token: str

    def call(self, name: str, request: Json) -> bytes:
        with closing(HTTPConnection(self.address, timeout=HOURS)) as connection:
            connection.request("POST", f"/api/{name}", json.dumps(request), {"x-muniment-token": self.token})
            response = connection.getresponse()
            body = response.read()

        if response.status != HTTPStatus.OK:
            raise AssertionError(f"{name}: {response.status} {body.decode()}")
        return body

    def load(self, page: Page) -> tuple[float, list[bytes]]:
        """Returns the seconds until all responses have arrived, and those."""
        began = time.monotonic()
        with ThreadPoolExecutor(len(page)) as pool:
            bodies = list(pool.map(lambda call: self.call(*call), page))
        return time.monotonic() - began, bodies

    def awaiting(self) -> list[Json]:
        return list(json.loads(self.call("inbox", OF_CITY | {"listed": 0}))["awaiting"])


class StoreReader:
    def __init__(self, ledger: ProvinceLedger, context: str, rounds: int, is_direct: bool = False) -> None:
        self.ledger = ledger
        self.context = context
        self.rounds = rounds
        self.is_direct = is_direct
        self.store = ledger.home / f"store-{context}"
        self.figures: dict[str, float] = {}

    def catch_up(self) -> Cost:
        return self._time_command("finding", "watch", "--once")[0]

    def first_fill(self) -> None:
        leaves = self.ledger.size()
        plain_leaves = min(leaves, PLAIN_LEAVES_MAX)
        plain_rate = plain_leaves / self.time_step("list", plain_leaves).seconds

        shutil.rmtree(self.store, ignore_errors=True)
        cost = self.catch_up()

        self.figures |= {
            "Leaves": leaves,
            "Plain verified read, records/s": plain_rate,
            "First fill, records/s": leaves / cost.seconds,
            "First fill, ratio": leaves / cost.seconds / plain_rate,
            "First fill, processor µs per record": 1e6 * cost.cpu_seconds / leaves,
            "First fill, peak MiB": cost.peak_mib,
            "Store, MB": megabytes(self.store),
            "Of that, result files, MB": megabytes(self.store / "days"),
        }

    def reads(self) -> None:
        self._pages(self._lists() | {"Reconciliation": [("reconcile", {})], "Access review": [("review", {})]})

        self._command("finding", "list", f"--bureau={CITY}")
        self._command("report", "reconcile")
        self._command("authorisation", "review")
        self._effectiveness()

    def reply(self) -> None:
        """The city explains one finding from the middle of the ledger, while this bureau polls the city's inbox."""
        city = StoreReader(self.ledger, CITY, self.rounds)
        city.catch_up()
        self.catch_up()

        with self._explorer() as explorer:
            rows = explorer.awaiting()
            leaves = next(row["leaves"] for row in rows if row["type"] == "missing")

            began = time.monotonic()
            city.explain(leaves[len(leaves) // 2])
            self.figures["Reply is recorded, s"] = time.monotonic() - began

            wait_until("the reply shows", lambda: total(explorer.awaiting()) < total(rows), HOURS)
            self.figures["Reply shows, s"] = time.monotonic() - began
            self.figures["Reply, peak MiB"] = proc(explorer.pid, "status", "VmHWM") / 1024
            self.figures["Findings that it answered"] = total(rows) - total(explorer.awaiting())

    def explain(self, leaf: int) -> None:
        self._time_command("finding", "explain", str(leaf), "--text=Our gateway was down.")

    def _lists(self) -> dict[str, Page]:
        month = {"since_ms": (self.ledger.days.stop - MONTH_DAYS) * DAY_S * 1000}
        earlier = {"until_ms": month["since_ms"], "listed": 0}
        served = ("inbox", {"data_of": NUMBERS[CITY], "listed": INBOX_LISTED})
        cases = ("cases", OF_CITY)

        return {
            "Inbox": [("inbox", OF_CITY | {"listed": INBOX_LISTED}), served, cases],
            "Home": [
                ("reconcile", month | {"listed": 0}),
                ("findings", earlier),
                ("inbox", OF_CITY | {"listed": 1}),
                cases,
                ("waiting", {}),
            ],
            "A month's reconciliation": [("reconcile", month)],
        }

    def _pages(self, pages: dict[str, Page]) -> None:
        for title, page in pages.items():
            with self._explorer() as explorer:
                seconds, bodies = explorer.load(page)
                self.figures |= {
                    f"{title}, s": seconds,
                    f"{title} again, s": statistics.median(explorer.load(page)[0] for _ in range(self.rounds)),
                    f"{title}, peak MiB": proc(explorer.pid, "status", "VmHWM") / 1024,
                    f"{title}, MB sent": sum(map(len, bodies)) / 1e6,
                }

            self._count(title, json.loads(bodies[0]))

    def _count(self, title: str, result: Json) -> None:
        self._check_source(title, result["basis"]["extent"])

        if "awaiting" in result:
            self.figures[f"{title}, unanswered findings"] = total(result["awaiting"])
            self.figures[f"{title}, listed findings"] = len(result["findings"])
        if "pilot" in result:
            self.figures[f"{title}, exchanges"] = result["pilot"]["exchanges"]

    def _effectiveness(self) -> None:
        end = date(1970, 1, 1) + timedelta(self.ledger.days.stop)
        middle = end - timedelta(MONTH_DAYS)
        start = middle - timedelta(MONTH_DAYS)
        self._command("report", "effectiveness", f"--before={start}..{middle}", f"--after={middle}..{end}")

    def _command(self, *words: str) -> None:
        title = f"`{' '.join(words[:2])}`"
        costs = []
        for _ in range(self.rounds):
            cost, summary = self._time_command(*words)
            self._check_source(title, summary)
            costs.append(cost)

        self.figures[f"{title}, s"] = statistics.median(cost.seconds for cost in costs)
        self.figures[f"{title}, peak MiB"] = max(cost.peak_mib for cost in costs)

    def _check_source(self, title: str, summary: str) -> None:
        is_stored = "from the store" in summary and "BEHIND" not in summary
        if is_stored == self.is_direct:
            raise AssertionError(f"{title} was read in the wrong way: {summary}")

    @contextmanager
    def _explorer(self) -> Iterator[Explorer]:
        log = self.ledger.home / "explore.log"
        with log.open("w") as output:
            process = subprocess.Popen(self._muniment("explore"), env=ENVIRONMENT, stdout=output, stderr=output)

        try:
            wait_until(f"{log} has an address", lambda: "Ctrl-C" in log.read_text())
            ((address, token),) = re.findall(r"http://(\S+)/#token=(\w+)", log.read_text())
            yield Explorer(process.pid, address, token)
        finally:
            process.terminate()
            process.wait()

    def _muniment(self, *words: str) -> list[str | Path]:
        connection = [f"--config={self.ledger.home}/ledger/moved.toml", f"--context={self.context}"]
        source = "--no-store" if self.is_direct else f"--store={self.store}"
        return [self.ledger.programs / "muniment", *connection, *words, source]

    def _time_command(self, *words: str) -> tuple[Cost, str]:
        """Also returns its standard error."""
        with tempfile.NamedTemporaryFile() as errors:
            try:
                cost = timed(self._muniment(*words), self.ledger.home, subprocess.DEVNULL, errors)
            except AssertionError as error:
                raise AssertionError(Path(errors.name).read_text()) from error
            return cost, Path(errors.name).read_text()

    def time_step(self, *words: object) -> Cost:
        arguments = ["ledger/moved.toml", self.context, *map(str, words)]
        return timed([self.ledger.programs / "store_bench", *arguments], self.ledger.home, subprocess.DEVNULL)


def total(awaiting: list[Json]) -> int:
    return sum(row["count"] for row in awaiting)


def megabytes(directory: Path) -> float:
    return sum(path.stat().st_blocks for path in directory.rglob("*")) * 512 / 1e6
