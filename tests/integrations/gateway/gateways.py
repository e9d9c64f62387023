"""Real gateways and syslog-ng, run from the files in examples/gateway.

Only their addresses, directories and token are replaced.
"""

import base64
import hashlib
import os
import re
import shutil
import signal
import socket
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from backend import Backend
from harness import (
    BUREAU,
    PATIENCE_S,
    ROOT,
    TOKEN,
    Bridge,
    Defer,
    Json,
    Ledger,
    Response,
    remove_clock_files,
    request,
    wait_until,
    with_clock,
)

EXAMPLES = ROOT / "examples/gateway"
PASSWORD = "a password"
ROUTES = ("vaccinations", "lawyers")
# The directories of the examples, for which a test has a single one.
DIRECTORIES = r"/(?:etc|var/log|var/lib)/(?:nginx|traefik|syslog-ng)"


def program(name: str) -> str:
    """Debian installs servers outside an ordinary user's PATH."""
    found = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if not found:
        raise AssertionError(f"{name} is missing: `cargo xtask test gateway` installs it")
    return found


def credentials(user: str, password: str = PASSWORD) -> tuple[str, str]:
    return "Authorization", "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class Process:
    """A server that can be killed and started again. Its output goes to a file in `home`."""

    def __init__(self, defer: Defer, home: Path, command: Sequence[str | Path], offset_s: int = 0) -> None:
        self.home, self.command, self.environment = home, command, with_clock(offset_s)
        self.output = home / f"{Path(command[0]).name}.out"
        self.process: subprocess.Popen[bytes] | None = None
        defer(self.kill)
        self.start()

    def start(self) -> None:
        with self.output.open("ab") as output:
            self.process = subprocess.Popen(
                self.command, cwd=self.home, env=self.environment, stdout=output, stderr=output
            )

    def check_running(self) -> None:
        if not self.process or self.process.poll() is not None:
            raise AssertionError(f"{self.command[0]} exited:\n{self.output.read_text()}")

    def kill(self) -> None:
        process, self.process = self.process, None
        if process:
            process.send_signal(signal.SIGKILL)
            process.wait(PATIENCE_S)
            remove_clock_files(process.pid)


class Gateway:
    """A bridge, a gateway with these consumers, its backend, and syslog-ng. `edits` change the examples' text."""

    bridge_file: str
    mapping: str
    # What the gateway appends to the name of a route.
    route_suffix = ""
    context = BUREAU
    listeners: Sequence[str] = ("intake", "check")
    # How far its clock is ahead of this machine's.
    offset_s = 0

    def __init__(
        self, defer: Defer, ledger: Ledger, users: Sequence[str], edits: Mapping[str, str] | None = None
    ) -> None:
        self.ledger, self.edits, self.backend = ledger, edits or {}, Backend(defer)
        mapping = ledger.muniment(BUREAU, "mapping", "show", self.mapping).stdout
        files = {"api.toml": mapping, "api.token": TOKEN}
        self.bridge = Bridge(defer, ledger, "", files, {name: {} for name in self.listeners}, self.context)
        self.home = self.bridge.home
        self.address = ledger.reserve(f"{self.home.name}-gateway", "data")["data"]
        self.log = self.home / "muniment.log"
        self.log.touch()
        digest = base64.b64encode(hashlib.sha1(PASSWORD.encode()).digest()).decode()
        (self.home / "consumers.htpasswd").write_text("".join(f"{user}:{{SHA}}{digest}\n" for user in users))

        self.install(self.bridge_file).rename(self.bridge.config)
        self.bridge.start()
        self.shipper = Process(defer, self.home, self.shipper_command())
        self.server = Process(defer, self.home, self.command(), self.offset_s)
        wait_until("the gateway serves its routes", self.is_ready)

    def install(self, name: str) -> Path:
        """Copies an example into `home`."""
        text = (EXAMPLES / name).read_text().replace("SOURCE_TOKEN", TOKEN)
        for old, new in self.edits.items():
            text = text.replace(old, new)
        own = self.bridge.addresses
        moved = {"7450": own["intake"], "7451": own.get("check", ""), "7452": own["internal"], **self.ports()}
        text = re.sub(r"127\.0\.0\.1:(\d+)", lambda old: moved[old[1]], text)
        (self.home / name).write_text(re.sub(DIRECTORIES, str(self.home), text))
        return self.home / name

    def ports(self) -> Mapping[str, str]:
        """The addresses that replace the ports of the gateway's example."""
        return {"8080": self.address, "8081": f"127.0.0.1:{self.backend.server_port}"}

    def shipper_command(self) -> list[str | Path]:
        main = self.home / "syslog-ng-main.conf"
        main.write_text(f'@version: current\n@include "{self.install("syslog-ng.conf")}"\n')
        files = [f"--{name}={self.home}/syslog-ng.{name}" for name in ("persist-file", "pidfile", "control")]
        return [program("syslog-ng"), "--foreground", "--stderr", "--no-caps", f"--cfgfile={main}", *files]

    def command(self) -> list[str | Path]:
        raise NotImplementedError

    def data_set(self, route: str) -> str:
        return f"http:example-{route}{self.route_suffix}"

    def is_ready(self) -> bool:
        self.server.check_running()
        host, port = self.address.split(":")
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    def get_decided(self, path: str, *headers: tuple[str, str], body: bytes | None = None) -> tuple[Response, int]:
        """A busy machine may give no verdict in time, so this retries as a consumer would, and says how often."""
        responses: list[Response] = []

        def is_decided() -> bool:
            responses.append(request(self.address, "POST" if body else "GET", path, body, headers))
            return responses[-1].status != 503

        wait_until("the gateway gets a verdict", is_decided)
        return responses[-1], len(responses) - 1

    def get(self, path: str, *headers: tuple[str, str]) -> Response:
        return request(self.address, "GET", path, headers=headers)

    def recorded(self, since_leaf: int, count: int) -> list[Json]:
        """Waits for so many accesses from a leaf on, and returns all that there are."""

        def have_arrived() -> bool:
            self.shipper.check_running()
            return len(self.ledger.accesses(since_leaf)) >= count

        try:
            wait_until(f"{count} accesses are recorded", have_arrived)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.bridge.log()}{self.shipper.output.read_text()}") from None
        return self.ledger.accesses(since_leaf)


class Nginx(Gateway):
    bridge_file, mapping = "bridge.toml", "nginx-json"
    example = "nginx.conf"

    def command(self) -> list[str | Path]:
        temporary = [f"{name}_temp_path {name};" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")]
        http = " ".join([*temporary, "access_log off;", f"include {self.install(self.example)};"])
        # A single process keeps its user, and leaves no workers behind when it is killed.
        main = f"daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}} http {{ {http} }}"
        (self.home / "nginx-main.conf").write_text(main)
        return [program("nginx"), "-p", self.home, "-e", "stderr", "-c", "nginx-main.conf"]


class Consumer(Nginx):
    """The gateway through which Bozhou's applications call a provider's."""

    bridge_file, mapping, example = "bridge-consumer.toml", "nginx-consumer", "nginx-consumer.conf"
    context, listeners = "bozhou", ("intake",)

    def __init__(
        self, defer: Defer, provider: Gateway, offset_s: int = 0, edits: Mapping[str, str] | None = None
    ) -> None:
        self.provider, self.offset_s = provider, offset_s
        names = {f"http:example-{route};": f"{provider.data_set(route)};" for route in ROUTES}
        super().__init__(defer, provider.ledger, [], {**names, **(edits or {})})

    def ports(self) -> Mapping[str, str]:
        return {"8080": self.provider.address, "8082": self.address}


class Traefik(Gateway):
    bridge_file, mapping = "bridge-traefik.toml", "traefik"
    route_suffix = "@file"

    def command(self) -> list[str | Path]:
        self.install("traefik-routes.yaml")
        return [os.environ["MUNIMENT_TRAEFIK"], f"--configFile={self.install('traefik.yaml')}"]

    def is_ready(self) -> bool:
        """Traefik listens before it has read its routes."""
        return super().is_ready() and self.get(f"/{ROUTES[0]}/").status != 404
