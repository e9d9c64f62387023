"""The traffic of two further cities, which fills the ledger months before the stories begin."""

import time
from pathlib import Path

from consortium import DAY_S, SHARING_ROLES, Consortium
from harness import run

# The contexts that tests/integrations/outbox/traffic expects, with their bureaus' numbers.
CITIES = {"city-0": 102, "city-1": 103}
DAYS_AGO = 120


def first_offset_s() -> int:
    """How far the clocks must be ahead for the day of that traffic to begin now."""
    now = int(time.time())
    return (now // DAY_S - DAYS_AGO) * DAY_S - now


def fill(ledger: Consortium, records: int, sources: Path) -> None:
    """Writes about so many reports, of which some have faults."""
    for city, number in CITIES.items():
        ledger.admit_without_member(city, number, SHARING_ROLES)

    program = ledger.home / "traffic"
    run(["go", "build", "-ldflags=-s", "-o", program, "./traffic"], sources)
    day = ledger.now_ms() // 1000 // DAY_S
    command = [str(it) for it in (program, ledger.home / "ledger/moved.toml", len(CITIES), day)]

    first_grant = run([*command, "grants"]).stdout.strip()
    ledger.skip_days(1)
    silent_cities = "0"
    run([*command, "exchanges", str(records // 2), first_grant, silent_cities])
