"""A ledger that tests/integrations/outbox/load fills, and what the kernel counts for its members."""

import os
import re
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from bench import grant_route
from harness import BUREAU, Ledger, run, wait_until

from measure_registry import HOURS, proc

PROGRESS_INTERVAL_S = 30
# The members are idle when together they use less of one core.
IDLE_SHARE = 0.2
IDLE_TIMEOUT_S = 60


class FilledLedger(Ledger):
    def __init__(self, home: Path, programs: Path, load: Path, members: int) -> None:
        """Reuses the ledger in `home` with the members that it has, or makes one."""
        if not (home / "ledger").exists():
            home.mkdir(parents=True, exist_ok=True)
            run([programs / "munimentd", "dev", "--files-only", f"--nodes={members}", "--data=ledger"], home)

        super().__init__(home, programs)
        self.settings = ["rate.bytes_per_second=1000000000"]
        self.flagged_leaf: int | None = None
        self._load = [str(load), str(home / "ledger/moved.toml")]

    def load(self, *arguments: str | int) -> str:
        return run([*self._load, *map(str, arguments)]).stdout

    def fill(self, accesses: int, report_progress: Callable[[], None] = lambda: None) -> None:
        """Writes the accesses that are missing, and then one that is flagged."""
        if not self.json(BUREAU, "record", "list", "--limit=1"):
            grant_route(self)

        filler = subprocess.Popen([*self._load, "fill", str(accesses)])
        try:
            while filler.returncode is None:
                try:
                    filler.wait(PROGRESS_INTERVAL_S)
                except subprocess.TimeoutExpired:
                    report_progress()
        finally:
            filler.kill()

        if filler.returncode != 0:
            raise AssertionError(f"filling {self.home} failed")
        self.flagged_leaf = self.size() - 1

    def metric(self, name: str, member: str = BUREAU) -> int:
        (value,) = re.findall(rf"(?m)^muniment_{name} (\S+)", self.http(member, "/metrics"))
        return int(float(value))

    def wait_ready(self) -> None:
        wait_until("every member is ready", lambda: all(self.responds(name, "/readyz") for name in self.members), HOURS)

    def wait_indexed(self) -> None:
        size = self.metric("tree_size")

        def is_indexed(member: str) -> bool:
            covered = min(self.metric("lookup_size", member), self.metric("indexed_leaves", member))
            return covered >= size and self.metric("index_unbuilt_spans", member) == 0

        wait_until("every leaf is indexed", lambda: all(map(is_indexed, self.members)), HOURS)

    def settle(self) -> None:
        """Waits for indexing and state dumps, which would skew the next figure."""

        def is_idle() -> bool:
            before = self.processor_seconds()
            time.sleep(1)
            return self.processor_seconds() - before < IDLE_SHARE

        self.wait_indexed()
        if not any(is_idle() for _ in range(IDLE_TIMEOUT_S)):
            print(f"The members are still busy after {IDLE_TIMEOUT_S} s, which skews what follows.", file=sys.stderr)

    def processor_seconds(self) -> float:
        ticks = 0
        for member in self.members.values():
            user, system = Path(f"/proc/{member.pid}/stat").read_text().split()[13:15]
            ticks += int(user) + int(system)
        return ticks / os.sysconf("SC_CLK_TCK")

    def read_calls(self) -> int:
        return sum(proc(member.pid, "io", "syscr") for member in self.members.values())

    def peak_mib(self) -> float:
        """The most resident memory of any member since its start or `reset_peak`."""
        return max(proc(member.pid, "status", "VmHWM") for member in self.members.values()) / 1024

    def reset_peak(self) -> None:
        for member in self.members.values():
            Path(f"/proc/{member.pid}/clear_refs").write_text("5")
