"""Members and replicas as processes on loopback, driven through the command line alone."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, NamedTuple, Self

# The founders.
BUREAUS = ("hefei", "bozhou", "wuhu")
PATIENCE_S = 90
# Small enough for the members to write a state dump and a certified snapshot, and to purge their logs.
SMALL_LOG = ("disk.log_segment_bytes=2097152", "disk.log_keep_bytes=2097152")
# Users' own settings must not reach the programs under test.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("MUNIMENT")} | {"TZ": "UTC"}

Json = Any
# `addCleanup`, `addClassCleanup`, `addModuleCleanup` or an `ExitStack`'s `callback`.
Defer = Callable[[Callable[[], object]], object]

_WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def directory(variable: str) -> Path:
    """A directory that `cargo xtask test` names in the environment."""
    return Path(os.environ[variable]).resolve()


def scratch(test: unittest.TestCase) -> Path:
    """A directory that is removed after the test."""
    made = tempfile.TemporaryDirectory()
    test.addCleanup(made.cleanup)
    return Path(made.name)


def run(
    command: Sequence[str | Path],
    cwd: Path | None = None,
    stdin: str = "",
    code: int | None = 0,
    environment: Mapping[str, str] = ENVIRONMENT,
) -> subprocess.CompletedProcess[str]:
    """Runs a program to its end, and checks its exit code unless `code` is None."""
    done = subprocess.run(
        command, cwd=cwd, input=stdin, env=environment, capture_output=True, text=True, timeout=3600, check=False
    )
    if code is not None and done.returncode != code:
        words = " ".join(map(str, command))
        raise AssertionError(f"{words}: exit code {done.returncode}, not {code}\n{done.stdout}{done.stderr}")
    return done


class Cost(NamedTuple):
    """What a process took. Its peak memory is never below that of the script which starts it."""

    seconds: float
    cpu_seconds: float
    peak_mib: float


def timed(command: Sequence[str | Path], cwd: Path, stdout: IO[bytes] | int, stderr: IO[bytes] | None = None) -> Cost:
    """Runs a program that must succeed. Its progress shows on a terminal."""
    began = time.monotonic()
    process = subprocess.Popen(command, cwd=cwd, env=ENVIRONMENT, stdout=stdout, stderr=stderr)
    _, status, usage = os.wait4(process.pid, 0)
    seconds, process.returncode = time.monotonic() - began, os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))}: exit code {process.returncode}")
    return Cost(seconds, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def wait_until(what: str, condition: Callable[[], object], patience_s: int = PATIENCE_S) -> None:
    """Polls at growing intervals, so that a short wait ends early and a long one costs little."""
    deadline, pause_s = time.monotonic() + patience_s, 0.02
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {patience_s} s: {what}")
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 0.2)


def free_ports() -> Iterator[int]:
    """Ports that the kernel gives to no other process or connection while this iterator exists.

    Each stays bound without listening, so a server that sets SO_REUSEADDR can use it, also after a restart.
    """
    with contextlib.ExitStack() as holders:
        while True:
            holder = holders.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind(("127.0.0.1", 0))
            yield holder.getsockname()[1]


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
        # The founders, and the bureaus that joined before the ledger was stored.
        self.bureaus = [config.parent.name for config in sorted(home.glob("ledger/*/munimentd.toml"))]
        # What every member is started with, in the form `KEY=VALUE`.
        self.settings: list[str] = []
        self._ports, self._reserving = free_ports(), threading.Lock()
        self.addresses: dict[str, dict[str, str]] = {}
        for bureau in self.bureaus:
            self.reserve(bureau, "client", "peer", "internal")
        founders = [bureau for bureau in BUREAUS if bureau in self.bureaus]
        self.endpoints = [self.addresses[bureau]["client"] for bureau in founders]
        contexts = (home / "ledger/contexts.toml").read_text()
        moved = {self._configured_endpoint(bureau): self.addresses[bureau]["client"] for bureau in founders}
        (home / "ledger/moved.toml").write_text(re.sub(r"127\.0\.0\.1:\d+", lambda old: moved[old[0]], contexts))

    @classmethod
    def bootstrap(cls, home: Path, programs: Path, suite: str = "blake3") -> Self:
        """Makes the files of a new ledger. Their paths are relative to `home`, so that it can be moved."""
        run([programs / "munimentd", "dev", "--files-only", "--suite", suite, "--data", "ledger"], cwd=home)
        return cls(home, programs)

    @classmethod
    def temporary(cls, defer: Defer) -> Self:
        """Starts a new ledger with the current programs. `defer` gets the calls that kill and remove it."""
        home = tempfile.TemporaryDirectory(prefix="muniment-")
        defer(home.cleanup)
        cluster = cls.bootstrap(Path(home.name), directory("MUNIMENT_PROGRAMS"))
        defer(cluster.kill_all)
        cluster.start_all()
        return cluster

    def _config(self, bureau: str) -> str:
        return (self.home / "ledger" / bureau / "munimentd.toml").read_text()

    def _configured_endpoint(self, bureau: str) -> str:
        return str(re.findall(r'\[client\][^[]*listen = "([^"]+)"', self._config(bureau))[0])

    def node(self, bureau: str) -> str:
        """A bureau's node ID. No node is replaced in these tests, so it is also the bureau's number."""
        return str(re.findall(r"^node = (\d+)", self._config(bureau), re.MULTILINE)[0])

    def free_address(self) -> str:
        with self._reserving:
            return f"127.0.0.1:{next(self._ports)}"

    def reserve(self, name: str, *ports: str) -> dict[str, str]:
        """The addresses of a process, which it keeps across restarts."""
        if name not in self.addresses:
            self.addresses[name] = {port: self.free_address() for port in ports}
        return self.addresses[name]

    def peers(self) -> str:
        """The value of `peer.addresses`."""
        return ",".join(f"{self.node(bureau)}={self.addresses[bureau]['peer']}" for bureau in self.bureaus)

    def launch(self, name: str, command: Sequence[str | Path], environment: Mapping[str, str] = ENVIRONMENT) -> None:
        with (self.home / f"{name}.log").open("ab") as log:
            self.members[name] = subprocess.Popen(command, cwd=self.home, env=environment, stdout=log, stderr=log)

    def start(self, bureau: str, programs: Path | None = None, settings: Sequence[str] = ()) -> None:
        listeners = [f"{port}.listen={address}" for port, address in self.addresses[bureau].items()]
        command = [str((programs or self.programs) / "munimentd"), "serve", f"--config=ledger/{bureau}/munimentd.toml"]
        settings = [*listeners, f"peer.addresses={self.peers()}", *self.settings, *settings]
        self.launch(bureau, [*command, *(f"--set={setting}" for setting in settings)])

    def munimentd(self, *arguments: str | Path, programs: Path | None = None) -> str:
        command = [(programs or self.programs) / "munimentd", *arguments]
        return run(command, self.home, environment=self.environment()).stdout

    def environment(self) -> Mapping[str, str]:
        """The environment of commands."""
        return ENVIRONMENT

    def set_up(self, bureau: str) -> Path:
        """Creates the files of a bureau that wants to join, and returns its join request."""
        own = self.reserve(bureau, "client", "peer", "internal")
        trust = json.loads((self.home / "ledger/trust.json").read_text())
        options = ["--origin", trust["origin"], "--suite", trust["suite"], "--code", bureau]
        options += ["--region", "gbt2260:341200", "--trust-domain", f"{bureau}.example"]
        options += ["--peer-address", own["peer"], "--client-address", own["client"]]
        self.munimentd("setup", "new", f"ledger/{bureau}", *options)
        return self.home / "ledger" / bureau / "keys/join-request"

    def admit(self, bureau: str, settings: Sequence[str] = ()) -> list[str]:
        """Lets a bureau join three founders, and returns the members' bureaus once it is among them."""
        proposal = self.change_members("hefei-admin", "member", "invite", self.set_up(bureau))
        self.change_members("bozhou-admin", "proposal", "approve", str(proposal["leaf"]))
        self.munimentd("setup", "finish", f"ledger/{bureau}", "--invitation", f"{bureau}.invitation")
        self.start(bureau, settings=settings)
        return [node["bureau"] for node in self.json("hefei-admin", "member", "list", "--wait", str(PATIENCE_S))]

    def change_members(self, context: str, *arguments: str | Path) -> Json:
        """Retries a step that is refused until the members have reported their health, as after a start."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return self.json(context, *arguments)
            except AssertionError as error:
                if "are healthy" not in str(error) or time.monotonic() > deadline:
                    raise
            time.sleep(0.2)

    def request_outside(self) -> Json:
        """Registers bureau 100 as an auditor, which creates the context `outside`. Returns the request's details."""
        office = {"number": 100, "code": "gov:audit", "name": "Audit", "region": "gbt2260:340000"}
        self.approve(self.submit("hefei-admin", event("bureau_registered", office | {"roles": ["ROLE_AUDITOR"]})))
        request = self.json("outside", "outside", "request", "--founding=ledger/founding", "--bureau=100")
        endpoints = [f"--endpoint={endpoint}" for endpoint in self.endpoints]
        self.muniment("outside", "context", "set", "outside", "--state=outside-state", *endpoints)
        return request

    def admit_outside(self, request: Json) -> Json:
        """Has a majority admit the request, and returns the proposal."""
        admit = ["outside", "admit", request["request"], "--bureau=100", "--fingerprint", request["fingerprint"]]
        return self.approve(self.json("hefei-admin", *admit))

    def approve(self, proposal: Json) -> Json:
        """Completes the majority for a proposal of the first founder, and returns that proposal."""
        self.muniment("bozhou-admin", "proposal", "approve", str(proposal["leaf"]))
        return proposal

    def as_replica(self, bureau: str) -> list[str]:
        """The options with which `munimentd` copies from a bureau's member, as a replica or for a backup."""
        own, settings = f"ledger/{bureau}", [f"member.address={self.addresses[bureau]['client']}"]
        if bureau in BUREAUS:
            # `munimentd dev` issues a replica's certificate, but writes no configuration for it.
            settings += [f"client.certificate={own}/replica.pem", f"client.key={own}/replica.key"]
            settings += [f"data={own}/replica-data"]
        else:
            own += "/replica"
        return [f"--config={own}/munimentd.toml", *(f"--set={setting}" for setting in settings)]

    def start_replica(self, bureau: str, *options: str, programs: Path | None = None) -> str:
        """Starts a bureau's read replica, and returns the name of the process and of a context that calls it."""
        name = f"{bureau}-replica"
        listeners = [f"--set={port}.listen={at}" for port, at in self.reserve(name, "client", "internal").items()]
        munimentd = (programs or self.programs) / "munimentd"
        self.launch(name, [munimentd, "replica", *self.as_replica(bureau), *listeners, *options])
        self.add_context(name, bureau)
        return name

    def add_context(self, name: str, bureau: str, role: str = "client") -> None:
        """A context of a bureau's service or administrator, which calls only the process of that name."""
        own = self.home / "ledger" / bureau
        options: list[str | Path] = ["--endpoint", self.addresses[name]["client"], "--bureau", self.node(bureau)]
        options += ["--ca", own / "ca.pem", "--certificate", own / f"{role}.pem", "--key", own / f"{role}.key"]
        options += ["--trust", self.home / "ledger/trust.json", "--state", self.home / "state" / name]
        self.muniment("hefei", "context", "set", name if role == "client" else f"{name}-{role}", *options)

    def adopt_rules(self, version: int, programs: Path | None = None) -> None:
        """Each bureau takes its steps of `cluster upgrade` in turn."""
        for joined in set(self.bureaus) - set(BUREAUS):
            self.add_context(joined, joined, "admin")
        for bureau in version * list(self.bureaus):
            said = self.muniment(f"{bureau}-admin", "cluster", "upgrade", "--yes", programs=programs).stdout
        if f"rules version {version} is in force" not in said:
            raise AssertionError(said)

    def start_all(self, settings: Sequence[str] = ()) -> None:
        """Starts the members that are not running, and waits until all are ready."""
        for bureau in self.bureaus:
            if bureau not in self.members:
                self.start(bureau, settings=settings)
        self.wait_ready()

    def wait_ready(self) -> None:
        wait_until("every member is ready", lambda: all(self.responds(name, "/readyz") for name in self.members))

    def responds(self, name: str, path: str) -> bool:
        """Whether a probe succeeds. The process must be running."""
        if self.members[name].poll() is not None:
            raise AssertionError(f"the process of {name} exited:\n{(self.home / f'{name}.log').read_text()}")
        try:
            self.http(name, path)
        except OSError:
            return False
        return True

    def leader(self, among: Sequence[str] = (), patience_s: int = PATIENCE_S) -> str:
        """Waits until one of these running members leads; by default, any."""
        running = [bureau for bureau in among or self.bureaus if bureau in self.members]
        leaders: list[str] = []

        def has_one() -> bool:
            with contextlib.suppress(OSError):
                leaders[:] = [it for it in running if "\nmuniment_leads 1" in self.http(it, "/metrics")]
            return len(leaders) == 1

        wait_until(f"one of {running} leads", has_one, patience_s)
        return leaders[0]

    def stop(self, bureau: str, how: signal.Signals = signal.SIGTERM) -> None:
        self._stop([bureau], how)

    def stop_all(self, how: signal.Signals = signal.SIGTERM) -> None:
        self._stop(list(self.members), how)

    def _stop(self, names: list[str], how: signal.Signals) -> None:
        for name in names:
            self.members[name].send_signal(how)
        for name in names:
            code = self.members[name].wait(PATIENCE_S)
            del self.members[name]
            if how == signal.SIGTERM and code != 0:
                raise AssertionError(f"the process of {name} exited with code {code}")

    def kill(self, *names: str) -> None:
        self._stop(list(names), signal.SIGKILL)

    def kill_all(self) -> None:
        self.kill(*self.members)

    def http(self, bureau: str, path: str) -> str:
        try:
            with _WITHOUT_PROXY.open(f"http://{self.addresses[bureau]['internal']}{path}", timeout=10) as response:
                return str(response.read().decode())
        except urllib.error.HTTPError as error:
            # It owns the open response.
            error.close()
            raise

    def muniment(
        self, context: str, *arguments: str | Path, stdin: str = "", code: int | None = 0, programs: Path | None = None
    ) -> subprocess.CompletedProcess[str]:
        connection = ["--config", "ledger/moved.toml", "--context", context, "--deadline", str(PATIENCE_S)]
        command = [(programs or self.programs) / "muniment", *connection, *arguments]
        return run(command, self.home, stdin, code, self.environment())

    def json(self, context: str, *arguments: str | Path, stdin: str = "") -> Json:
        return json.loads(self.muniment(context, *arguments, "--output", "json", stdin=stdin).stdout)

    def submit(self, context: str, record: Json, *options: str | Path) -> Json:
        return self.json(context, "record", "submit", "-", *options, stdin=json.dumps(record))

    def records(self, context: str, *options: str) -> list[Json]:
        return list(self.json(context, "record", "list", "--limit", "1000000", *options))

    def fsck(self, bureau: str) -> Json:
        """The report on a stopped member's directory, which must be sound."""
        return json.loads(self.munimentd("fsck", "--json", f"ledger/{bureau}/data"))
