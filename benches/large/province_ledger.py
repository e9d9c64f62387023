"""A ledger with one member, to which cities and an auditor connect from outside.

tests/integrations/outbox/traffic fills it.
"""

import json
import re
import sys
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path

from filled_ledger import FilledLedger
from harness import BUREAU, run, with_clock

DAY_S = 86_400
AUDITOR = "auditor"
CITY = "city-0"
# The other cities' numbers follow.
NUMBERS = {AUDITOR: 100, CITY: 101}


@dataclass(frozen=True)
class Traffic:
    cities: int
    days: int
    daily_exchanges: int
    # So many cities report nothing, beginning with `CITY`.
    silent: int = 0


class ProvinceLedger(FilledLedger):
    def __init__(self, home: Path, programs: Path, load: Path, traffic: Traffic) -> None:
        """Reuses the ledger in `home`, or makes the files of one."""
        self.traffic = traffic
        self._filled = home / "filled.json"

        if home.exists():
            kept = json.loads(self._filled.read_text()) if self._filled.exists() else {}
            if kept.get("traffic") != asdict(traffic):
                sys.exit(f"{home} is unfinished or has other traffic: remove it, or name another --dir")
            first_day = kept["first_day"]
        else:
            # Two days without traffic follow, so that every missing half is due.
            first_day = int(time.time()) // DAY_S - traffic.days - 2
            self._set_clock(first_day)
            home.mkdir(parents=True)
            bootstrap = [str(programs / "munimentd"), "dev", "--files-only", "--nodes=1", "--data=ledger"]
            run(bootstrap, home, environment=self.environment())

        self.days = range(first_day, first_day + traffic.days)
        super().__init__(home, programs, load, members=1)

    def environment(self) -> Mapping[str, str]:
        return with_clock(self.offset_s)

    def fill_days(self) -> None:
        """Writes each day's traffic with the member's clock at that day's end, and leaves the member running."""
        self.start_all()
        if self._filled.exists():
            return

        self._admit(AUDITOR, NUMBERS[AUDITOR], ["ROLE_AUDITOR"])
        for city in range(self.traffic.cities):
            self._admit(f"city-{city}", NUMBERS[CITY] + city, ["ROLE_PROVIDER", "ROLE_CONSUMER"])
        self._keep_contexts()
        first_grant = int(self.load(self.traffic.cities, self.days.start, "grants"))

        for day in self.days:
            self._set_clock(day + 1)
            self._restart()
            exchanges = [self.traffic.daily_exchanges, first_grant, self.traffic.silent]
            self.load(self.traffic.cities, day, "exchanges", *exchanges)
            print(f"{self.home.name}: day {day + 1 - self.days.start} of {len(self.days)} is written", file=sys.stderr)

        self.offset_s = 0
        self._restart()
        self._filled.write_text(json.dumps({"traffic": asdict(self.traffic), "first_day": self.days.start}))

    def _set_clock(self, day: int) -> None:
        self.offset_s = day * DAY_S - int(time.time())

    def _restart(self) -> None:
        self.stop_all()
        self.start_all()

    def _admit(self, context: str, number: int, roles: list[str]) -> None:
        admin = f"{BUREAU}-admin"
        bureau = {"number": number, "code": f"gov:{context}", "name": context, "region": "gbt2260:340000"}
        self.submit(admin, {"occurred_at": {"from_ms": self.now_ms()}, "bureau_registered": bureau | {"roles": roles}})

        of_bureau = f"--bureau={number}"
        keys = Path("keys", context)
        (self.home / keys).mkdir(parents=True)
        request = self.json(context, "outside", "request", "--founding=ledger/founding", of_bureau, f"--out={keys}/own")
        self.muniment(context, "context", "set", context, f"--state={keys}/state", f"--endpoint={self.endpoints[0]}")
        self.json(admin, "outside", "admit", request["request"], of_bureau, "--fingerprint", request["fingerprint"])

    def _keep_contexts(self) -> None:
        """A later run derives its contexts from those of `munimentd dev`, so the new ones are added there."""
        tables = re.split(r"(?m)^(?=\[)", (self.home / "ledger/moved.toml").read_text())
        admitted = "".join(table for table in tables if re.match(r"\[+contexts\.(auditor|city-)", table))

        with (self.home / "ledger/contexts.toml").open("a") as contexts:
            contexts.write(admitted.replace(self.endpoints[0], self._configured_endpoint(BUREAU)))
