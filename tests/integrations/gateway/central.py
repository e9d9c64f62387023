"""One nginx, bridge and shipper for three bureaus, run from examples/gateway/central."""

import base64
import hashlib
import re
import shutil
from collections.abc import Mapping
from pathlib import Path

from backend import Backend
from gateways import EXAMPLES, PASSWORD, Consumer, Nginx, Process
from harness import TOKEN, Bridge, Defer, Ledger, wait_until

ROUTES = {"hefei": "vaccinations", "bozhou": "herbs", "wuhu": "vessels"}
# The example's table has the first two. The last has a password, and is never added.
PARTIES = {"tax": "org:bozhou-tax", "clinic": "org:bozhou-clinic", "社保": "org:亳州社保", "unlisted": None}


def data_set(bureau: str) -> str:
    return f"http:{bureau}-{ROUTES[bureau]}"


class SharedBridge(Bridge):
    def command(self, *options: str) -> list[str | Path]:
        return [*self.muniment(), "bridge", self.config, *options]

    def muniment(self) -> list[str | Path]:
        return [self.ledger.programs / "muniment", "--config", self.home / "contexts.toml"]


class Central(Nginx):
    bridge: SharedBridge

    def __init__(
        self, defer: Defer, ledger: Ledger, certificate: str = "reporter", edits: Mapping[str, str] | None = None
    ) -> None:
        self.ledger, self.backends = ledger, {bureau: Backend(defer) for bureau in ROUTES}
        self.bridge = SharedBridge(defer, ledger, "", listeners={"intake": {}, "check": {}})
        self.home, self.address, self.edits = self.bridge.home, ledger.free_address(), dict(edits or {})
        (self.home / "central").mkdir()
        for bureau in ROUTES:
            (self.home / bureau).mkdir()
            (self.home / bureau / "shipper.token").write_text(TOKEN + bureau)
            (self.home / f"muniment-{bureau}.log").touch()
            shutil.copy(ledger.home / "ledger" / bureau / "ca.pem", self.home / bureau)
            self.install_certificate(bureau, certificate)
            self.edits[f"{bureau.upper()}_TOKEN"] = TOKEN + bureau
            self.edits[f"muniment.{bureau}.example:7443"] = ledger.addresses[bureau]["client"]
        self.edits["/var/lib/muniment-bridge/"] = f"{self.home}/state-"
        for file in [ledger.home / "ledger/trust.json", *EXAMPLES.glob("central/*.csv")]:
            shutil.copy(file, self.home)
        digest = base64.b64encode(hashlib.sha1(PASSWORD.encode()).digest()).decode()
        (self.home / "consumers.htpasswd").write_text("".join(f"{it}:{{SHA}}{digest}\n" for it in PARTIES))
        for name in ("bridge.toml", "contexts.toml"):
            self.install(name).rename(self.home / name)
        self.bridge.start()
        self.shipper = Process(defer, self.home, self.shipper_command())
        self.server = Process(defer, self.home, self.command())
        wait_until("the gateway serves its routes", self.is_ready)

    def install(self, name: str) -> Path:
        return super().install(f"central/{name}")

    def install_certificate(self, bureau: str, name: str) -> None:
        for suffix in ("key", "pem"):
            issued = self.ledger.home / "ledger" / bureau / f"{name}.{suffix}"
            shutil.copy(issued, self.home / bureau / f"gateway.{suffix}")

    def ports(self) -> Mapping[str, str]:
        backends = {str(8091 + at): f"127.0.0.1:{it.server_port}" for at, it in enumerate(self.backends.values())}
        return {"8080": self.address, **backends, **{it.split(":")[1]: it for it in self.ledger.endpoints}}


class CentralConsumer(Consumer):
    def install(self, name: str) -> Path:
        """Repeats the example's location for the other bureaus."""
        file = super().install(name)

        def for_all(found: re.Match[str]) -> str:
            return "".join(found[0].replace("hefei", it).replace("vaccinations", ROUTES[it]) for it in ROUTES)

        text = file.read_text().replace("central:tax ", f"central:社保 {PARTIES['社保']}; central:tax ")
        file.write_text(re.sub(r"(?s)location /hefei/.*?\n    }", for_all, text))
        return file
