"""A bureau's service and its relay: the Go or Java driver of tests/integrations/outbox."""

import base64
import subprocess
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

from databases import Database
from encoding import encode
from harness import ENVIRONMENT, ROOT, Defer, Json, run
from truth import Action

Drivers = Mapping[str, Sequence[str]]

SOURCES = ROOT / "tests/integrations/outbox"
QUICK_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]


def build(package: Path, java_class: str, class_path: str, into: Path) -> Drivers:
    """Compiles a folder's Go and Java program into a new directory, and returns each language's command."""
    into.mkdir()
    run(["go", "build", "-ldflags=-s", "-o", into / "go"], package)

    javac = ["javac", *(f"-J{option}" for option in QUICK_JVM), "-proc:none"]
    run([*javac, "-cp", class_path, "-d", into, f"{java_class}.java"], package)

    java = ["java", *QUICK_JVM, "--enable-native-access=ALL-UNNAMED", "-cp", f"{into}:{class_path}", java_class]
    return {"go": [f"{into}/go"], "java": java}


def ask_for_permits(driver: Sequence[str], home: Path, context: str, planned: Sequence[Json]) -> list[int | None]:
    """Returns the leaf of each permit, or `None` if it was denied."""
    records = [base64.b64encode(encode(record)).decode() for record in planned]
    results = run([*driver, home / "ledger/moved.toml", context, *records]).stdout.split()
    return [None if result == "denied" else int(result) for result in results]


class Service:
    def __init__(self, defer: Defer, home: Path, database: Database, language: str, drivers: Drivers) -> None:
        self.home, self.database, self.language, self.driver = home, database, language, drivers[language]
        # Held while the database is in use.
        self.lock = threading.RLock()
        self.unsent: dict[int, Action] = {}
        self._processes: dict[str, subprocess.Popen[str]] = {}
        defer(self.close)
        self._start_both()

    def _start_both(self) -> None:
        self._start("service")
        self.start_relay()
        self._read()

    def upgrade(self, drivers: Drivers) -> None:
        """Restarts it with another release's library."""
        with self.lock:
            self.close()
            self.driver = drivers[self.language]
            self._start_both()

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
