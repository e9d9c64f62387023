"""A bureau's service and its relay: the Go or Java driver of tests/integrations/outbox."""

import base64
import os
import subprocess
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

from databases import Database
from encoding import encode
from harness import ENVIRONMENT, ROOT, Defer, run
from truth import Action

Drivers = Mapping[str, Sequence[str]]


def build_drivers(into: Path) -> Drivers:
    """Returns each language's command."""
    sources, classes = ROOT / "tests/integrations/outbox", os.environ["MUNIMENT_CLASSPATH"]
    quick = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
    run(["go", "build", "-ldflags=-s", "-o", into / "driver", "./driver"], sources)
    run(
        ["javac", *(f"-J{it}" for it in quick), "-proc:none", "-cp", classes, "-d", into, "driver/Driver.java"], sources
    )
    java = ["java", *quick, "--enable-native-access=ALL-UNNAMED", "-cp", f"{into}:{classes}", "Driver"]
    return {"go": [f"{into}/driver"], "java": java}


class Service:
    def __init__(self, defer: Defer, home: Path, database: Database, language: str, drivers: Drivers) -> None:
        self.home, self.database, self.language, self.driver = home, database, language, drivers[language]
        # Held while the database is in use.
        self.lock = threading.RLock()
        self.unsent: dict[int, Action] = {}
        self._processes: dict[str, subprocess.Popen[str]] = {}
        defer(self.close)
        self._start("service")
        self.start_relay()
        self._read()

    def _start(self, role: str, *arguments: str) -> None:
        command = [*self.driver, role, self.database.address(self.language), *arguments]
        environment = ENVIRONMENT | {"OUTBOX_TABLE": self.database.dialect}
        with (self.home / f"{self.database.name}-{role}.log").open("ab") as log:
            self._processes[role] = subprocess.Popen(
                command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True
            )

    def start_relay(self) -> None:
        self._start("relay", f"{self.home}/ledger/moved.toml", f"{self.database.name}-service")

    def kill(self, role: str) -> None:
        with self._processes.pop(role) as process:
            process.kill()

    def close(self) -> None:
        for role in list(self._processes):
            self.kill(role)

    def _read(self) -> str:
        output = self._processes["service"].stdout
        if not output or not (line := output.readline()):
            raise AssertionError((self.home / f"{self.database.name}-service.log").read_text())
        return line

    def _ask(self, command: str) -> str:
        print(f"work {command}", file=self._processes["service"].stdin, flush=True)
        return self._read()

    def add(self, action: Action, commits: bool = True) -> None:
        with self.lock:
            row = int(self._ask(base64.b64encode(encode(action.record())).decode()))
            self._ask("commit" if commits else "rollback")
            if commits:
                self.unsent[row] = action

    def poll(self) -> bool:
        """Gives the sent actions their leaves, and returns whether all are sent."""
        with self.lock:
            for row, result in self.database.finished(min(self.unsent)).items() if self.unsent else []:
                if action := self.unsent.pop(row, None):
                    if not result.isdigit() or action.leaf not in (None, int(result)):
                        raise AssertionError(f"the relay's result is {result} for {action}")
                    action.leaf = int(result)
            return not self.unsent
