"""Ledgers for the tests of the export."""

import base64
import json
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import ENVIRONMENT, PATIENCE_S, Cluster, Defer, Json, directory, event, run, wait_until

DAY_MS = 86_400_000


def tag(text: str) -> str:
    """32 bytes that begin with a text, as JSON has them."""
    return base64.b64encode(text.encode().ljust(32, b".")).decode()


def access(exchange: str, envelope: Json = None, **fields: Json) -> Json:
    """Hefei's report of an access by Bozhou."""
    body = {"side": "SIDE_PROVIDER", "exchange": exchange, "provider": "bureau:hefei", "consumer": "bureau:bozhou"}
    return event("access_executed", body | {"data_set": "dataset:births"} | fields, **envelope or {})


class ExportedLedger(Cluster):
    """Wuhu is the auditor, and has the context `auditor`."""

    @classmethod
    def running(cls, defer: Defer, *options: str) -> ExportedLedger:
        made = tempfile.TemporaryDirectory(prefix="muniment-")
        defer(made.cleanup)
        home = Path(made.name)
        programs = directory("MUNIMENT_PROGRAMS")

        log = home / "dev.log"
        with log.open("w") as output:
            command = [str(programs / "munimentd"), "dev", "--data=ledger", *options]
            dev = subprocess.Popen(command, cwd=home, env=ENVIRONMENT, stdout=output, stderr=output)
        try:
            wait_until("the ledger is ready", lambda: "Ctrl-C" in log.read_text() or dev.poll() is not None)
        finally:
            dev.terminate()
        if dev.wait() != 0:
            raise AssertionError(log.read_text())

        ledger = cls(home, programs)
        defer(ledger.kill_all)
        ledger.start_all()
        return ledger

    def exporter(self, context: str, *arguments: str | Path) -> list[str | Path]:
        connection = ["--config=ledger/moved.toml", f"--context={context}", f"--deadline={PATIENCE_S}"]
        return [self.programs / "muniment-export", *connection, *arguments]

    def export(self, context: str, *arguments: str | Path, code: int = 0) -> subprocess.CompletedProcess[str]:
        return run(self.exporter(context, *arguments), self.home, code=code)

    def new_leaves(self, context: str, *arguments: str | Path) -> int:
        return int(json.loads(self.export(context, *arguments, "-ojson").stdout)["new_leaves"])

    def verify(self, export: str | Path, code: int = 0) -> subprocess.CompletedProcess[str]:
        command: list[str | Path] = [self.programs / "muniment-export", "verify", export, "--trust=ledger/trust.json"]
        return run(command, self.home, code=code)

    def write(self, context: str, record: Json) -> int:
        return int(self.submit(context, record)["leaf"])

    def correct(self, context: str, leaf: int, field: str, value: str, **envelope: Json) -> int:
        correction = {"target": {"index": leaf}, "field": field, "value": value}
        return self.write(context, event("corrected", correction, **envelope))

    def work_at_night(self) -> None:
        """Bozhou's system `owl` makes one request on each of two nights, and four on a third."""
        two_in_china_ms = int(time.time() * 1000) // DAY_MS * DAY_MS - 6 * DAY_MS // 24

        for number, days_ago in enumerate([3, 2, 1, 1, 1, 1]):
            at = {"from_ms": two_in_china_ms - days_ago * DAY_MS}
            envelope = {"occurred_at": at, "actor": {"system": "system:owl"}}
            self.write("bozhou", access(f"night-{number}", envelope, side="SIDE_CONSUMER"))
