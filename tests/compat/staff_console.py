"""The console of a deployment, called through its socket as its proxy calls it."""

import contextlib
import http.client
import json
import socket
from pathlib import Path

from units import Units

from cluster import PATIENCE_S, Json, run, wait_until

HOST = "console.example"


class Console:
    def __init__(self, units: Units) -> None:
        self.units = units
        self.settings = units.root / "etc/muniment-console/console.toml"

    def _explore(self, *arguments: str) -> list[str | Path]:
        return [self.units.cluster.programs / "muniment", "explore", *arguments, "--settings", self.settings]

    def start(self) -> None:
        self.units.start("muniment-console")
        wait_until("the console responds", lambda: run(self._explore("ping"), code=None).returncode == 0)

    def call(self, subject: str, route: str, body: Json) -> tuple[int, Json]:
        headers = {"Origin": f"https://{HOST}", "X-Muniment-Console": "1", "X-Forwarded-User": subject}
        with contextlib.closing(http.client.HTTPConnection(HOST)) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(PATIENCE_S)
            connection.sock.connect(str(self.units.root / "run/muniment-console/console.sock"))

            connection.request("POST", f"/api/{route}", json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, json.loads(response.read())

    def require(self, subject: str, route: str, body: Json) -> Json:
        """Returns the response of a call that must succeed."""
        status, response = self.call(subject, route, body)
        assert status == 200, (route, response)
        return response

    def write(self, subject: str, action: str, request: Json) -> Json:
        """Reviews and confirms a write, and returns the confirmation's response."""
        prepared = self.require(subject, f"prepare/{action}", request)
        return self.require(subject, "confirm", {"id": prepared["id"]})

    def explain(self, subject: str, leaf: int, seen: int | None = None) -> int:
        """Replies to a finding, and returns the leaf of the reply. `seen` is the last leaf that the page knew."""
        request = {"answer": "explain", "text": "A cache", "leaf": leaf} | ({} if seen is None else {"seen": seen})
        return int(self.write(subject, "reply", request)["leaves"][0])

    def who(self, leaf: int) -> str:
        """The subject of the person who wrote a record."""
        return run(self._explore("who", str(leaf))).stdout.strip()
