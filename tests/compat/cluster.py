"""Three members as processes on loopback, driven through the command line alone."""

import json
import os
import random
import re
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

BUREAUS = ("hefei", "bozhou", "wuhu")
PATIENCE_S = 90
# Users' own settings must not reach the programs under test.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("MUNIMENT")} | {"TZ": "UTC"}

Json = Any


def directory(variable: str) -> Path:
    """A directory that `cargo xtask test` names in the environment."""
    return Path(os.environ[variable]).resolve()


def scratch(test: unittest.TestCase) -> Path:
    """A directory that is removed after the test."""
    made = tempfile.TemporaryDirectory()
    test.addCleanup(made.cleanup)
    return Path(made.name)


def run(
    command: Sequence[str | Path], cwd: Path | None = None, stdin: str = "", code: int | None = 0
) -> subprocess.CompletedProcess[str]:
    """Runs a program to its end, and checks its exit code unless `code` is None."""
    done = subprocess.run(
        command, cwd=cwd, input=stdin, env=ENVIRONMENT, capture_output=True, text=True, timeout=3600, check=False
    )
    if code is not None and done.returncode != code:
        words = " ".join(map(str, command))
        raise AssertionError(f"{words}: exit code {done.returncode}, not {code}\n{done.stdout}{done.stderr}")
    return done


def wait_until(what: str, condition: Callable[[], object], patience_s: int = PATIENCE_S) -> None:
    deadline = time.monotonic() + patience_s
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {patience_s} s: {what}")
        time.sleep(0.1)


def free_ports(count: int) -> list[int]:
    """Ports below 10,240, where neither `munimentd dev` nor an outgoing connection can take them meanwhile."""
    ports: list[int] = []
    for port in random.sample(range(8000, 10240), 1000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        ports.append(port)
        if len(ports) == count:
            return ports
    raise AssertionError("no free ports")


def event(kind: str, body: Json, **envelope: Json) -> Json:
    """A record of this moment."""
    now = {"from_ms": int(time.time() * 1000)}
    return {"actor": {"system": "system:compat"}, "occurred_at": now, kind: body} | envelope


class Cluster:
    """The ledger in `home`/ledger, which `munimentd dev` made. Its members run on other ports than their files name."""

    def __init__(self, home: Path, programs: Path) -> None:
        self.home = home
        self.programs = programs
        self.members: dict[str, subprocess.Popen[bytes]] = {}
        ports = iter(free_ports(3 * len(BUREAUS)))
        self.addresses = {
            bureau: {port: f"127.0.0.1:{next(ports)}" for port in ("client", "peer", "internal")} for bureau in BUREAUS
        }
        self.endpoints = [self.addresses[bureau]["client"] for bureau in BUREAUS]
        contexts = (home / "ledger/contexts.toml").read_text()
        moved = {self._configured_endpoint(bureau): self.addresses[bureau]["client"] for bureau in BUREAUS}
        (home / "ledger/moved.toml").write_text(re.sub(r"127\.0\.0\.1:\d+", lambda old: moved[old[0]], contexts))

    @classmethod
    def bootstrap(cls, home: Path, programs: Path, suite: str = "blake3") -> "Cluster":
        """Makes the files of a new ledger. Their paths are relative to `home`, so that it can be moved."""
        run([programs / "munimentd", "dev", "--files-only", "--suite", suite, "--data", "ledger"], cwd=home)
        return cls(home, programs)

    def _configured_endpoint(self, bureau: str) -> str:
        config = (self.home / "ledger" / bureau / "munimentd.toml").read_text()
        return str(re.findall(r'\[client\][^[]*listen = "([^"]+)"', config)[0])

    def start(self, bureau: str, programs: Path | None = None, settings: Sequence[str] = ()) -> None:
        peers = ",".join(f"{node}={self.addresses[name]['peer']}" for node, name in enumerate(BUREAUS, 1))
        listeners = [f"{port}.listen={address}" for port, address in self.addresses[bureau].items()]
        command = [str((programs or self.programs) / "munimentd"), "serve", f"--config=ledger/{bureau}/munimentd.toml"]
        command += [f"--set={setting}" for setting in (*listeners, f"peer.addresses={peers}", *settings)]
        with (self.home / f"{bureau}.log").open("ab") as log:
            self.members[bureau] = subprocess.Popen(command, cwd=self.home, env=ENVIRONMENT, stdout=log, stderr=log)

    def set_up(self, bureau: str) -> Path:
        """Creates the files of a bureau that wants to join, and returns its join request."""
        ports = free_ports(3)
        self.addresses[bureau] = own = {
            name: f"127.0.0.1:{port}" for name, port in zip(("client", "peer", "internal"), ports, strict=True)
        }
        trust = json.loads((self.home / "ledger/trust.json").read_text())
        options = ["--origin", trust["origin"], "--suite", trust["suite"], "--code", bureau]
        options += ["--region", "gbt2260:341200", "--trust-domain", f"{bureau}.example"]
        options += ["--peer-address", own["peer"], "--client-address", own["client"]]
        run([self.programs / "munimentd", "setup", "new", f"ledger/{bureau}", *options], self.home)
        return self.home / "ledger" / bureau / "keys/join-request"

    def start_replica(self, bureau: str) -> str:
        """Starts a read replica of a bureau that `set_up` made, and returns its client address once it is ready."""
        name, munimentd = f"{bureau}-replica", str(self.programs / "munimentd")
        client, internal = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.addresses[name] = {"client": client, "internal": internal}
        run([munimentd, "setup", "issue", f"ledger/{bureau}", "--replica", client], self.home)
        command = [munimentd, "replica", f"--config=ledger/{bureau}/replica/munimentd.toml"]
        command += [f"--set={port}.listen={address}" for port, address in self.addresses[name].items()]
        with (self.home / f"{name}.log").open("ab") as log:
            self.members[name] = subprocess.Popen(command, cwd=self.home, env=ENVIRONMENT, stdout=log, stderr=log)
        self.wait_ready()
        return client

    def start_all(self, settings: Sequence[str] = ()) -> None:
        for bureau in BUREAUS:
            self.start(bureau, settings=settings)
        self.wait_ready()

    def wait_ready(self) -> None:
        wait_until("every member is ready", lambda: all(self._is_ready(bureau) for bureau in self.members))

    def _is_ready(self, bureau: str) -> bool:
        if self.members[bureau].poll() is not None:
            raise AssertionError(f"the member of {bureau} exited:\n{(self.home / f'{bureau}.log').read_text()}")
        try:
            self.http(bureau, "/readyz")
        except OSError:
            return False
        return True

    def stop(self, bureau: str, how: signal.Signals = signal.SIGTERM) -> None:
        member = self.members.pop(bureau)
        member.send_signal(how)
        code = member.wait(PATIENCE_S)
        if how == signal.SIGTERM and code != 0:
            raise AssertionError(f"the member of {bureau} exited with code {code}")

    def stop_all(self, how: signal.Signals = signal.SIGTERM) -> None:
        for bureau in list(self.members):
            self.stop(bureau, how)

    def kill_all(self) -> None:
        self.stop_all(signal.SIGKILL)

    def http(self, bureau: str, path: str) -> str:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.addresses[bureau]['internal']}{path}", timeout=10) as response:
            return str(response.read().decode())

    def muniment(
        self, context: str, *arguments: str | Path, stdin: str = "", code: int | None = 0, programs: Path | None = None
    ) -> subprocess.CompletedProcess[str]:
        connection = ["--config", "ledger/moved.toml", "--context", context, "--deadline", str(PATIENCE_S)]
        return run([(programs or self.programs) / "muniment", *connection, *arguments], self.home, stdin, code)

    def json(self, context: str, *arguments: str | Path, stdin: str = "") -> Json:
        return json.loads(self.muniment(context, *arguments, "--output", "json", stdin=stdin).stdout)

    def submit(self, context: str, record: Json, *options: str | Path) -> Json:
        return self.json(context, "record", "submit", "-", *options, stdin=json.dumps(record))

    def records(self, context: str) -> list[Json]:
        return list(self.json(context, "record", "list", "--limit", "1000000"))

    def fsck(self, bureau: str) -> Json:
        """The report on a stopped member's directory, which must be sound."""
        return json.loads(
            run([self.programs / "munimentd", "fsck", "--json", f"ledger/{bureau}/data"], self.home).stdout
        )
