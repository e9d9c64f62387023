"""The systemd units that `munimentd setup deploy` generated for the joined bureau, as processes.

A directory stands in for the server's root. Only absolute paths and network addresses are replaced.
"""

import os
import re
import shutil

from cluster import ENVIRONMENT, Cluster, run, wait_until
from fixture import JOINED

# The listeners of the extras, by their usual ports: the unit, and the listener's name.
LISTENERS = {
    "7446": ("muniment-replica", "internal"),
    "7447": ("muniment-replica", "client"),
    "7450": ("muniment-bridge", "intake"),
    "7452": ("muniment-bridge", "internal"),
    "9466": ("muniment-watcher", "internal"),
    "9467": ("muniment-console", "internal"),
}


class Units:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.root = cluster.home / "server"
        self.generated = cluster.home / "ledger" / JOINED / "deploy/generated"

        for unit, listener in LISTENERS.values():
            cluster.reserve(unit)[listener] = cluster.free_address()
        self.addresses = {port: cluster.addresses[unit][listener] for port, (unit, listener) in LISTENERS.items()}

        member = (self.generated / "etc/muniment/munimentd.toml").read_text()
        for listener, port in re.findall(r'\[(\w+)\][^[]*listen = "[^"]+:(\d+)"', member):
            self.addresses[port] = cluster.addresses[JOINED][listener]

    def install(self) -> None:
        """Replaces the server's `/etc`, and keeps its state."""
        shutil.rmtree(self.root / "etc", ignore_errors=True)
        shutil.copytree(self.generated / "etc", self.root / "etc")
        for file in (*self.root.glob("etc/*/*.toml"), *self.root.glob("etc/*/*.env")):
            file.write_text(self._moved(file.read_text()))

    def _moved(self, text: str) -> str:
        text = re.sub(r"/(etc|run|var/lib)/muniment", lambda path: f"{self.root}{path[0]}", text)
        return re.sub(r"(?:127\.0\.0\.1|0\.0\.0\.0):(\d+)", lambda address: self.addresses[address[1]], text)

    def _values(self, unit: str, key: str) -> list[str]:
        text = (self.generated / f"units/{unit}.service").read_text()
        return [self._moved(value) for value in re.findall(rf"^{key}=(.*)", text, re.MULTILINE)]

    def _prepare(self, unit: str) -> dict[str, str]:
        """Creates the unit's directories, and returns its environment."""
        for key, parent in (("StateDirectory", "var/lib"), ("RuntimeDirectory", "run")):
            for name in self._values(unit, key):
                (self.root / parent / name).mkdir(parents=True, exist_ok=True)

        lines = self._values(unit, "Environment")
        for file in self._values(unit, "EnvironmentFile"):
            lines += (self.root / file).read_text().splitlines()
        path = f"{self.cluster.programs}{os.pathsep}{ENVIRONMENT['PATH']}"
        return ENVIRONMENT | {"PATH": path} | dict(line.split("=", 1) for line in lines)

    def _commands(self, unit: str) -> list[list[str]]:
        commands = []
        for line in self._values(unit, "ExecStart(?:Pre)?"):
            program, *arguments = line.removeprefix("/usr/local/bin/").split()
            if program in ("muniment", "munimentd", "muniment-export"):
                commands.append([str(self.cluster.programs / program), *arguments])
            # That script calls only restic.
            elif program != "muniment-offsite.sh":
                commands.append(["sh", str(self.generated / "bin" / program), *arguments])
        return commands

    def complete(self, unit: str, **variables: str) -> None:
        """Runs a job, which must succeed."""
        environment = self._prepare(unit) | variables
        for command in self._commands(unit):
            run(command, self.cluster.home, environment=environment)

    def start(self, unit: str, **variables: str) -> None:
        """The process has the name of its unit, or for the member that of its bureau."""
        environment = self._prepare(unit) | variables
        *preparations, command = self._commands(unit)
        for preparation in preparations:
            run(preparation, self.cluster.home, environment=environment)
        self.cluster.launch(JOINED if unit == "muniment" else unit, command, environment)


def watched(cluster: Cluster, watcher: str) -> str:
    """A watcher's metrics, once it has read the ledger."""
    wait_until("the watcher listens", lambda: cluster.responds(watcher, "/metrics"))

    success = re.compile(r"^muniment_findings_last_success_timestamp_seconds\S* [1-9]", re.MULTILINE)
    wait_until("the watcher has read the ledger", lambda: success.search(cluster.http(watcher, "/metrics")))
    return cluster.http(watcher, "/metrics")
