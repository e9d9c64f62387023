"""Plays the scenarios of docs/reference/errors.md against the client libraries."""

import collections
import contextlib
import re
import resource
import shutil
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import options
import runner
from driver import LIBRARIES, Driver
from ledger import Ledger
from scenarios import SCENARIOS

TABLE = Path(__file__).parents[3] / "docs/reference/errors.md"
# Most of a scenario is waiting.
SIDE_BY_SIDE = 6
# On a busy machine, the default would cause elections that the scenarios do not expect.
SETTINGS = ["election_timeout_ms=2000"]


def check_table() -> str:
    """Whether the documented scenarios are the ones that are played."""
    section = TABLE.read_text().partition("### Scenarios\n")[2]
    rows = re.findall(r"^\| `([a-z-]+)` \|", section, re.MULTILINE)
    if sorted(rows) == sorted(SCENARIOS):
        return "ok"
    print(f"{TABLE} and scenarios.py must have the same rows, each once; they differ in {set(rows) ^ set(SCENARIOS)}")
    return "FAILED"


def main() -> int:
    parser = options.parser(__doc__)
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help=f"default: all of {', '.join(SCENARIOS)}")
    arguments = parser.parse_args()
    if unknown := set(arguments.scenarios) - set(SCENARIOS):
        parser.error(f"unknown scenario {unknown.pop()}: --help lists them")
    # The relays need more files than the usual soft limit.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    home = Path(tempfile.mkdtemp(prefix="muniment-scenarios-"))
    verdicts = collections.Counter([] if arguments.scenarios else [check_table()])

    def play(name: str) -> list[str]:
        started = time.monotonic()
        (home / name).mkdir()
        ledger = Ledger.bootstrap(home / name, arguments.programs)
        ledger.settings += SETTINGS
        results = runner.play(SCENARIOS[name], ledger, drivers)
        lines = [f"  {library:4} {result.verdict} {result.remark}" for library, result in sorted(results.items())]
        print("\n".join([f"{name} ({time.monotonic() - started:.0f} s)", *lines, ""]), end="", flush=True)
        return [result.verdict for result in results.values()]

    with contextlib.ExitStack() as stack:
        drivers = [
            stack.enter_context(contextlib.closing(Driver(library, arguments.drivers, home / f"{library}.log")))
            for library in arguments.library or LIBRARIES
        ]
        first, *rest = arguments.scenarios or SCENARIOS
        # A JVM that has just started is too slow for the TLS handshakes of many scenarios at once.
        verdicts.update(play(first))
        with ThreadPoolExecutor(SIDE_BY_SIDE) as threads:
            for found in threads.map(play, rest):
                verdicts.update(found)
    if verdicts["FAILED"]:
        print(f"The logs of the drivers and the members are in {home}.")
    else:
        shutil.rmtree(home)
    skipped = ", the rest SKIPPED: the reason is above" if verdicts["SKIPPED"] else ""
    print(f"scenarios: {verdicts['ok']} passed, {verdicts['FAILED']} failed{skipped}")
    return 1 if verdicts["FAILED"] else 0


if __name__ == "__main__":
    sys.exit(main())
