"""A ledger of many bureaus, each with the directory that `munimentd setup` gives it."""

import json
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from cluster import ENVIRONMENT, Json, event, free_ports, run, wait_until

ORIGIN = ["--origin", "anhui.example/ledger/2026", "--suite", "sha256"]
# Dozens of members share two cores.
PATIENCE_S = 600


def city(number: int) -> str:
    return f"city-{number:02}"


def cities(first: int, last: int) -> list[str]:
    return [city(number) for number in range(first, last + 1)]


class LargeLedger:
    def __init__(self, home: Path, programs: Path) -> None:
        self.home = home
        self.programs = programs
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.members: list[str] = []
        self._ports = free_ports()
        self._internal: dict[str, str] = {}

    def _address(self) -> str:
        return f"127.0.0.1:{next(self._ports)}"

    def munimentd(self, *arguments: str) -> None:
        run([self.programs / "munimentd", *arguments], self.home)

    def create(self, code: str) -> None:
        self._internal[code] = self._address()
        about = ["--code", code, "--region", "gbt2260:340100", "--trust-domain", f"{code}.example"]
        addresses = ["--peer-address", self._address(), "--client-address", self._address()]
        self.munimentd("setup", "new", code, *ORIGIN, *about, *addresses)

    def finish(self, code: str, *options: str) -> None:
        settings = ["--internal-listen", self._internal[code], "--network", "wan"]
        self.munimentd("setup", "finish", code, *settings, *options)

    def found(self, codes: list[str], *options: str) -> None:
        self.members = list(codes)
        for code in codes:
            self.create(code)

        founders = [f"{code}/keys/founder.toml" for code in self.members]
        self.munimentd("founding", *ORIGIN, "--out", "founding", *options, *founders)

        for code in codes:
            first = ["--first"] if code == self.members[0] else []
            self.finish(code, "--founding", "founding", *first)
            self.start(code)
        self.wait_healthy()

    def start(self, code: str) -> None:
        command: list[str | Path] = [self.programs / "munimentd", "serve", "--config"]
        with (self.home / f"{code}.log").open("ab") as log:
            self.processes[code] = subprocess.Popen(
                [*command, f"{code}/munimentd.toml"], cwd=self.home, env=ENVIRONMENT, stdout=log, stderr=log
            )

    def kill(self, *codes: str) -> None:
        for code in codes:
            process = self.processes.pop(code)
            process.kill()
            process.wait()

    def kill_all(self) -> None:
        self.kill(*self.processes)

    def muniment(
        self, context: str, *arguments: str, code: int | None = 0, stdin: str = ""
    ) -> subprocess.CompletedProcess[str]:
        bureau = context.removesuffix("-admin")
        connection = ["--config", f"{bureau}/contexts.toml", "--context", context, "--deadline", "90"]
        return run([self.programs / "muniment", *connection, *arguments], self.home, stdin, code)

    def json(self, context: str, *arguments: str, stdin: str = "") -> Json:
        return json.loads(self.muniment(context, *arguments, "--output", "json", stdin=stdin).stdout)

    def submit(self, context: str, kind: str, body: Json, *options: str) -> int:
        return int(self.json(context, "record", "submit", "-", *options, stdin=json.dumps(event(kind, body)))["leaf"])

    def decide(self, code: str, *arguments: str) -> Json:
        """Retries a vote that is refused while a member has not reported its health."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return self.json(f"{code}-admin", *arguments)
            except AssertionError as error:
                if "are healthy" not in str(error) or time.monotonic() > deadline:
                    raise
            time.sleep(0.5)

    def running_members(self) -> list[str]:
        return [code for code in self.members if code in self.processes]

    def approve(self, leaves: Sequence[int], voters: Sequence[str] = ()) -> None:
        """Completes the majority for the first voter's proposals, with one command for each other bureau."""
        for code in (voters or self.running_members())[1 : len(self.members) // 2 + 1]:
            self.decide(code, "proposal", "approve", *map(str, leaves))

    def propose(self, command: str, code: str, by: str = "") -> int:
        request = f"{code}/keys/join-request"
        return int(self.decide(by or self.running_members()[0], "member", command, request)["leaf"])

    def start_invited(self, code: str) -> None:
        self.finish(code, "--invitation", f"{code}.invitation")
        self.start(code)

    def grow(self, codes: Sequence[str]) -> None:
        for code in codes:
            self.create(code)
        self.approve([self.propose("invite", code) for code in codes])

        for code in codes:
            self.start_invited(code)
        self.members += codes
        self.wait_healthy()

    def nodes(self) -> list[Json]:
        asker = f"{self.running_members()[0]}-admin"
        listed = self.muniment(asker, "member", "list", "--output", "json", code=None)
        return list(json.loads(listed.stdout)) if listed.returncode == 0 else []

    def wait_healthy(self) -> None:
        """Waits until the members are as expected, those that run are healthy, and no change is under way."""

        def is_settled() -> bool:
            time.sleep(0.5)
            nodes = [node for node in self.nodes() if node["state"] in ("member", "leaving")]
            healthy = [node["bureau"] for node in nodes if node["health"] == "healthy" and not node["waits_for"]]
            has_members = sorted(node["bureau"] for node in nodes) == sorted(self.members)
            return has_members and sorted(healthy) == sorted(self.running_members())

        wait_until(f"{len(self.members)} members are settled", is_settled, PATIENCE_S)

    def leader(self) -> str:
        printed = self.muniment(f"{self.members[0]}-admin", "cluster", "status", "-ojson", code=None)
        statuses = json.loads(printed.stdout)
        leader = next(row["status"]["node"]["leader_id"] for row in statuses if row.get("status"))
        return str(next(node["bureau"] for node in self.nodes() if node["node"] == int(leader)))
