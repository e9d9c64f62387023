"""The part of `record.py` that stores outboxes, with the service and relay of the release's own tests."""

import json
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

import mariadb
import plain_outbox
import postgres

from cluster import ENVIRONMENT, Cluster, Json, event, run, wait_until


@dataclass
class Outbox:
    """Hefei's outbox in the database `outbox`."""

    cluster: Cluster
    driver: Path
    dialect: str
    server: plain_outbox.Server
    # The body of each row's record, in the order of the rows.
    bodies: list[Json] = field(default_factory=list)

    @property
    def data_set(self) -> str:
        return f"dataset:outbox-{self.dialect}"

    @property
    def environment(self) -> dict[str, str]:
        return ENVIRONMENT | {"OUTBOX_TABLE": self.dialect}

    def add(self, kind: str, body: Json) -> None:
        encoded = self.cluster.muniment("hefei", "record", "encode", "-", stdin=json.dumps(event(kind, body))).stdout
        lines = f"work {json.loads(encoded)['record']}\nwork commit\n"
        run([self.driver, "service", self.server.url("outbox")], stdin=lines, environment=self.environment)
        self.bodies.append(body)

    def add_access(self, name: str) -> None:
        parties = {"side": "SIDE_PROVIDER", "provider": "bureau:hefei", "consumer": "bureau:bozhou"}
        self.add("access_executed", parties | {"exchange": f"{self.dialect}-{name}", "data_set": self.data_set})

    def states(self, database: str) -> list[str]:
        return [row["state"] for row in plain_outbox.rows(self.server, database)]

    def relay(self, database: str) -> None:
        """Runs a relay until it has nothing to send."""
        command: list[str | Path] = [self.driver, "relay", self.server.url(database), "ledger/moved.toml", "hefei"]
        # The relay ends with its standard input.
        with subprocess.Popen(command, cwd=self.cluster.home, env=self.environment, stdin=subprocess.PIPE):
            wait_until("all is sent", lambda: "waiting" not in self.states(database))


def fill(outbox: Outbox) -> Json:
    """Adds rows in every state, and returns each row with its record's body."""
    grant = {"grantor": "bureau:hefei", "data_sets": [outbox.data_set], "valid": {"from_ms": 1}}
    entry = {"data_set": outbox.data_set, "provider": "bureau:hefei", "title": "Outbox", "version": 1}
    entry |= {"share_class": "SHARE_CLASS_UNCONDITIONAL", "modes": ["SHARING_MODE_INTERFACE"]}
    outbox.add("catalogue_published", entry)
    outbox.add_access("sent")
    outbox.add("authorisation_revoked", {"authorisation": {"index": 0}, "reason": "leaf 0 is no grant"})
    outbox.add("authorisation_granted", grant | {"grantee": "org:sent"})
    outbox.relay("outbox")
    assert outbox.states("outbox").count("set_aside") == 1

    # As after a crash of its relay, this row waits although the ledger has it. A copy of the database sends it.
    outbox.add_access("arrived")
    outbox.server.create("ahead", outbox.server.dump("outbox"))
    outbox.relay("ahead")

    outbox.add("authorisation_granted", grant | {"grantee": "org:waiting"})
    outbox.add_access("waiting")
    rows = plain_outbox.rows(outbox.server, "outbox")
    return [row | {"body": body} for row, body in zip(rows, outbox.bodies, strict=True)]


def write(cluster: Cluster, source: Path, out: Path, postgres_programs: Path) -> Json:
    """Dumps an outbox of each dialect, and returns their rows."""
    driver = cluster.home.parent / "driver"
    module = next(source.glob("tests/**/outbox/go.mod")).parent
    run(["go", "build", "-buildvcs=false", "-o", driver, "./driver"], module)

    rows = {}
    with postgres.server(postgres_programs) as postgresql, mariadb.server() as mysql:
        servers: dict[str, plain_outbox.Server] = {"postgresql": postgresql, "mysql": mysql}
        for dialect, server in servers.items():
            server.create("outbox", (source / f"clients/go/outbox/{dialect}.sql").read_text())
            rows[dialect] = fill(Outbox(cluster, driver, dialect, server))
            (out / f"outbox-{dialect}.sql").write_text(server.dump("outbox"))
    return rows
