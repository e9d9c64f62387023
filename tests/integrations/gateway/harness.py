"""A local ledger and bridges in front of it, for the tests and the benchmark of `muniment bridge`."""

import http.client
import itertools
import json
import re
import signal
import ssl
import subprocess
import tempfile
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from email.message import Message
from pathlib import Path

from cluster import ENVIRONMENT, PATIENCE_S, Cluster, Defer, Json, event, run, wait_until

__all__ = ["ENVIRONMENT", "PATIENCE_S", "Defer", "Json", "event", "run", "wait_until"]

ROOT = Path(__file__).resolve().parents[3]
# The bureau that runs the bridges, and its name as a provider.
BUREAU = "hefei"
PROVIDER = "org:example"
TOKEN = "0123456789abcdef-token"

Headers = Mapping[str, str] | Sequence[tuple[str, str]]


@dataclass
class Response:
    status: int
    headers: Message
    text: str


def request(
    address: str,
    method: str,
    path: str,
    body: bytes | None = None,
    headers: Headers = (),
    tls: ssl.SSLContext | None = None,
) -> Response:
    """One request on a new connection. The path is sent as given, and a list of headers may repeat one."""
    if tls:
        connection: http.client.HTTPConnection = http.client.HTTPSConnection(address, timeout=PATIENCE_S, context=tls)
    else:
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
    try:
        connection.putrequest(method, path)
        for name, value in headers.items() if isinstance(headers, Mapping) else headers:
            connection.putheader(name, value)
        if body is not None:
            connection.putheader("Content-Length", str(len(body)))
        connection.endheaders(body)
        response = connection.getresponse()
        return Response(response.status, response.headers, response.read().decode(errors="replace"))
    finally:
        connection.close()


def lines(rows: Iterable[Json]) -> bytes:
    """Rows as JSON lines."""
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


def now_ms() -> int:
    return int(time.time() * 1000)


def with_clock(offset_s: int) -> Mapping[str, str]:
    """The environment of a program whose clock is ahead by so much. It has no effect on Go programs."""
    if not offset_s:
        return ENVIRONMENT
    library = str(next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")))
    return {**ENVIRONMENT, "LD_PRELOAD": library, "FAKETIME": f"{offset_s:+}", "DONT_FAKE_MONOTONIC": "1"}


def remove_clock_files(pid: int) -> None:
    """libfaketime leaves these if its process is killed. `faketime` then fails when it gets the same process ID."""
    for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
        Path("/dev/shm", name).unlink(missing_ok=True)


class Ledger(Cluster):
    """A cluster with the commands that the bridges' bureau needs."""

    # How far the clocks of the members, and of those who grant, are ahead of this machine's.
    offset_s = 0

    def __init__(self, home: Path, programs: Path) -> None:
        """Adds the contexts `BUREAU-reporter` and `BUREAU-checker`, which differ from `BUREAU` in the certificate."""
        super().__init__(home, programs)
        contexts = home / "ledger/moved.toml"
        text = contexts.read_text()
        for bureau, role in itertools.product(self.bureaus, ("reporter", "checker")):
            own = "".join(re.findall(rf"(?m)^\[+contexts\.{bureau}[.\]].*\n(?:\w.*\n)*", text))
            own = re.sub(rf"(contexts\.|state/){bureau}", rf"\g<0>-{role}", own)
            text += "\n" + own.replace("/client.", f"/{role}.")
        contexts.write_text(text)

    def launch(self, name: str, command: Sequence[str | Path], environment: Mapping[str, str] = ENVIRONMENT) -> None:
        super().launch(name, command, {**environment, **with_clock(self.offset_s)})

    def kill(self, *names: str) -> None:
        pids = [self.members[name].pid for name in names]
        super().kill(*names)
        for pid in pids:
            remove_clock_files(pid)

    def now_ms(self) -> int:
        return now_ms() + 1000 * self.offset_s

    def lose_quorum(self) -> None:
        """Kills every member but that of the bridges' bureau."""
        self.kill(*(bureau for bureau in self.members if bureau != BUREAU))

    def publish(self, data_set: str, context: str = BUREAU, **fields: Json) -> int:
        entry = {"data_set": data_set, "provider": PROVIDER, "title": "A data set", "version": 1}
        entry |= {
            "share_class": "SHARE_CLASS_CONDITIONAL",
            "condition": "with a grant",
            "modes": ["SHARING_MODE_INTERFACE"],
        }
        return int(self.submit(context, event("catalogue_published", entry | fields))["leaf"])

    def grant(self, grantee: str, *data_sets: str, context: str = BUREAU, **terms: Json) -> int:
        """Returns the leaf of an authorisation that starts now. `terms` are further fields, such as `quota_rows`."""
        granted: Json = {"grantor": PROVIDER, "grantee": grantee, "data_sets": sorted(data_sets)}
        granted |= {"valid": {"from_ms": self.now_ms()}}
        return int(self.submit(context, event("authorisation_granted", granted | terms))["leaf"])

    def revoke(self, leaf: int, context: str = BUREAU) -> int:
        return self.change("revoked", leaf, context, reason="ended")

    def change(self, how: str, leaf: int, context: str = BUREAU, **fields: Json) -> int:
        """Records `authorisation_HOW`, with effect from now."""
        change = {"authorisation": {"index": leaf}, "effective_ms": self.now_ms()} | fields
        return int(self.submit(context, event(f"authorisation_{how}", change))["leaf"])

    def accesses(self, since_leaf: int = 0) -> list[Json]:
        """The body of each `access_executed`, with the record's `leaf`, `flags` and the whole `record`."""
        listed = self.records(BUREAU, "--kind", "access_executed", "--from", str(since_leaf))
        return [
            row["record"]["access_executed"] | {"leaf": row["leaf"], "flags": row["flags"], "record": row["record"]}
            for row in listed
        ]

    def size(self) -> int:
        """The number of leaves that are cosigned."""
        return int(self.json(BUREAU, "checkpoint", "show")["size"])

    def import_log(self, log: Path, mapping: str | Path, *options: str) -> Json:
        """Runs `record import` with the bridges' context, and so with their import key."""
        return self.json(f"{BUREAU}-reporter", "record", "import", log, "--mapping", mapping, "--complete", *options)


class Bridge:
    """`muniment bridge` in a directory of its own, `home`. It keeps its ports across restarts.

    `sources` is the configuration's `[sources.NAME]` tables. They may name the file `token`, which holds `TOKEN`, and
    the `files`, which are given by name and content. `listeners` has the further keys of each listener's table.
    It has the `reporter` certificate of the bureau `context`, or the `checker` one if it only checks.
    """

    def __init__(
        self,
        defer: Defer,
        ledger: Ledger,
        sources: str,
        files: Mapping[str, str] | None = None,
        listeners: Mapping[str, Mapping[str, Json]] | None = None,
        context: str = BUREAU,
    ) -> None:
        self.home = Path(tempfile.mkdtemp(prefix="bridge-", dir=ledger.home))
        self.state = self.home / "state"
        self.config = self.home / "bridge.toml"
        self.process: subprocess.Popen[bytes] | None = None
        tables = {"internal": {}, **({"intake": {}} if listeners is None else listeners)}
        writes = "intake" in tables or "permits" in tables
        self.ledger, self.context = ledger, f"{context}-{'reporter' if writes else 'checker'}"
        self.addresses = ledger.reserve(self.home.name, *tables)
        settings = ['state = "state"']
        for name, keys in tables.items():
            table = {"listen": self.addresses[name], **keys}
            settings += [f"{name}.{key} = {json.dumps(value)}" for key, value in table.items()]
        for name, text in {"token": TOKEN, self.config.name: "\n".join([*settings, sources]), **(files or {})}.items():
            (self.home / name).write_text(text)
        defer(self.kill)

    def command(self, *options: str) -> list[str | Path]:
        """The command line, which must run in the ledger's `home`."""
        context = ["--config", "ledger/moved.toml", "--context", self.context]
        return [self.ledger.programs / "muniment", *context, "bridge", self.config, *options]

    def start(self, *options: str) -> Bridge:
        """Returns once the bridge listens, which needs no quorum."""
        printed = self.home / "stdout"
        with printed.open("wb") as stdout, (self.home / "stderr").open("ab") as stderr:
            self.process = process = subprocess.Popen(
                self.command(*options), cwd=self.ledger.home, env=ENVIRONMENT, stdout=stdout, stderr=stderr
            )

        def listens() -> bool:
            if process.poll() is not None:
                raise AssertionError(f"the bridge exited with code {process.returncode}:\n{self.log()}")
            return printed.read_text().count("\n") == len(self.addresses)

        wait_until("the bridge listens", listens)
        return self

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        process, self.process = self.process, None
        if process:
            process.send_signal(how)
            if process.wait(PATIENCE_S) != 0 and how == signal.SIGTERM:
                raise AssertionError(f"the bridge exited with code {process.returncode}:\n{self.log()}")

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def log(self) -> str:
        """What all runs have written to stderr."""
        return (self.home / "stderr").read_text()

    def post(
        self,
        source: str,
        body: bytes,
        headers: Mapping[str, str] | None = None,
        token: str = TOKEN,
        tls: ssl.SSLContext | None = None,
    ) -> Response:
        sent = {"Authorization": f"Bearer {token}", **(headers or {})}
        return request(self.addresses["intake"], "POST", f"/v1/rows/{source}", body, sent, tls)

    def deliver(self, source: str, body: bytes, headers: Mapping[str, str] | None = None) -> Response:
        """Posts a body until it is taken, as a shipper does."""
        deadline = time.monotonic() + PATIENCE_S
        while (response := self.post(source, body, headers)).status != 200:
            if response.status != 503 or time.monotonic() > deadline:
                raise AssertionError(f"{response.status} {response.text}{self.log()}")
            time.sleep(0.1)
        return response

    def check(self, source: str, route: str, headers: Headers, method: str = "GET") -> Response:
        return request(self.addresses["check"], method, f"/v1/check/{source}/{route}", headers=headers)

    def probe(self, path: str) -> Response:
        return request(self.addresses["internal"], "GET", path)

    def metric(self, name: str, **labels: str) -> float:
        """The sum of the series of `muniment_bridge_NAME` that have these labels. There must be one."""
        series = re.findall(rf"^muniment_bridge_{name}\{{(.*)\}} (\S+)$", self.probe("/metrics").text, re.MULTILINE)
        values = [float(value) for has, value in series if all(f'{k}="{v}"' in has for k, v in labels.items())]
        if not values:
            raise AssertionError(f"no series of {name} has the labels {labels}")
        return sum(values)

    def rejects(self, source: str, suffix: str = ".log") -> list[Path]:
        return sorted((self.state / "rejects" / source).glob(f"*{suffix}"))

    def peak_rss_mib(self) -> float:
        assert self.process
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.findall(r"VmHWM:\s*(\d+) kB", status)[0]) / 1024
