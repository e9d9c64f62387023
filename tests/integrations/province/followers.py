"""Each bureau's store, with the follower that keeps it current, and its Parquet export."""

import re
from pathlib import Path

from consortium import SUPERVISOR, Consortium
from gateways import Process
from harness import PATIENCE_S, Defer, run

# A follower that rebuilds its store would hide a fault of its updates.
REBUILT = re.compile("(?im)^.*(?:rebuil|differ).*$")


class Followers:
    def __init__(self, defer: Defer, ledger: Consortium) -> None:
        self.ledger = ledger
        self._defer = defer
        self._running: list[Process] = []

    @property
    def readers(self) -> list[str]:
        return [*self.ledger.offices, SUPERVISOR]

    def store(self, bureau: str) -> str:
        """The option that names it."""
        return f"--store={self.ledger.office(bureau)}/store"

    def _command(self, program: str, bureau: str) -> list[str | Path]:
        contexts = self.ledger.home / "ledger/moved.toml"
        return [self.ledger.programs / program, f"--config={contexts}", f"--context={bureau}"]

    def start(self) -> None:
        """Starts those that do not run yet."""
        for bureau in self.readers:
            office = self.ledger.office(bureau)
            if all(process.home != office for process in self._running):
                command = [*self._command("muniment", bureau), "finding", "watch", self.store(bureau)]
                self._running.append(Process(self._defer, office, command))

    def kill(self) -> None:
        """None may have given up, or started again from the first leaf."""
        while self._running:
            process = self._running.pop()
            process.check_running()
            process.kill()
            self._refuse_rebuilds(process.output.read_text())

    def catch_up(self) -> None:
        """Updates the stores, while no follower runs."""
        for bureau in self.readers:
            self._refuse_rebuilds(self.update(bureau))

    def update(self, bureau: str) -> str:
        """Updates or rebuilds one store, and returns the log."""
        return self.ledger.muniment(bureau, "finding", "watch", self.store(bureau), "--once").stderr

    def _refuse_rebuilds(self, log: str) -> None:
        if lines := REBUILT.findall(log):
            raise AssertionError("\n".join(["a follower could not continue its store:", *lines]))

    def export(self, bureau: str) -> Path:
        """Updates a bureau's export, and returns its directory."""
        directory = self.ledger.office(bureau) / "export"
        self.exporter(bureau, directory, self.store(bureau))
        return directory

    def exporter(self, bureau: str, *arguments: str | Path) -> None:
        command = [*self._command("muniment-export", bureau), f"--deadline={PATIENCE_S}", *arguments]
        run(command, self.ledger.home, environment=self.ledger.environment())
