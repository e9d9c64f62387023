"""The Go and Java libraries against what releases left: their programs, and their stored outboxes.

The programs of the previous release are built with the current libraries, and run against its ledger. Each also adds a
row to the release's outboxes, and relays what is waiting there. tests/integrations/outbox has the numbered outbox of
0.3.0.
"""

import json
import os
import subprocess
import unittest
from pathlib import Path

import mariadb
import plain_outbox
import postgres

import fixture
import interface
from cluster import ENVIRONMENT, directory, event, run, scratch, wait_until

DRIVERS = Path(__file__).resolve().parents[1] / "integrations/outbox/driver"
PROGRAMS = directory("MUNIMENT_PROGRAMS")
CLASSPATH = os.environ["MUNIMENT_CLASSPATH"]
# The rights of docs/clients/outbox.md, with which a relay cannot change the schema.
GRANTS = {
    "postgresql": "GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO relay",
    "mysql": "GRANT SELECT, INSERT, UPDATE ON muniment_outbox_rows TO relay",
}
SERVERS = {}


def setUpModule():
    postgresql = unittest.enterModuleContext(postgres.server(directory("MUNIMENT_POSTGRES_BIN")))
    postgresql.execute("postgres", f"CREATE ROLE relay LOGIN PASSWORD '{postgresql.password}'")

    mysql = unittest.enterModuleContext(mariadb.server())
    mysql.execute("mysql", f"CREATE USER relay IDENTIFIED BY '{mysql.password}'")
    SERVERS.update(postgresql=postgresql, mysql=mysql)


class Outboxes:
    """Runs a program with a release's ledger and outboxes, in copies of its own."""

    def build_go(self, package):
        """Returns the command that runs the package."""
        program = scratch(self) / "program"
        run(["go", "build", "-buildvcs=false", "-o", program, "."], package)
        return [program]

    def compile_java(self, source):
        """Returns the command that runs the class."""
        classes = scratch(self)
        path = os.pathsep.join([str(classes), CLASSPATH])
        javac = ["javac", "-J-XX:TieredStopAtLevel=1", "--release", "25", "-proc:none"]
        run([*javac, "-cp", path, "-d", classes, source])
        return ["java", "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED", "-cp", path, source.stem]

    def check(self, name, program):
        self.cluster, self.answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.cluster.start_all()
        self.database = f"{name}_{self.release.name}"

        urls = {}
        for dialect, server in SERVERS.items():
            dump = (self.release / f"outbox-{dialect}.sql").read_text()
            server.create(self.database, f"{dump}\n{GRANTS[dialect]}")
            urls[dialect] = (server.url if name == "go" else server.jdbc_url)(self.database, "relay")

        self.add_and_relay(program, urls)

        for dialect, server in SERVERS.items():
            stored = self.answers["outboxes"][dialect]
            self.assertEqual({row["state"] for row in stored}, {"waiting", "sent", "set_aside"})
            rows = plain_outbox.rows(server, self.database)
            self.check_rows(stored, rows, f"dataset:outbox-{dialect}", f"{dialect}-added")

    def check_rows(self, stored, rows, data_set, added_exchange):
        """Finished rows are as they were, and the ledger has each other row's record once."""
        found = self.cluster.json("hefei", "query", "--submitter", "hefei", "--data-set", data_set)
        records = {record["leaf"]: record for record in found}
        self.assertEqual(sorted(records), sorted(row["leaf"] for row in rows if row["state"] == "sent"))

        added = {"state": "waiting", "body": {"exchange": added_exchange}}
        for before, row in zip([*stored, added], rows, strict=True):
            if before["state"] in ("sent", "set_aside"):
                self.assertEqual(row | {"body": before["body"]}, before)
            if before["state"] != "set_aside":
                self.assertEqual(row["state"], "sent", row)
                written = records[row["leaf"]]
                self.assertEqual(list(interface.differences(before["body"], written["record"][row["kind"]])), [])
                self.assertEqual(row["flags"], written["flags"])


class Programs(Outboxes):
    """A release's own programs."""

    def add_and_relay(self, program, urls):
        arguments = [self.cluster.home, str(self.answers["history"]["records"]), urls["postgresql"], urls["mysql"]]
        run([*program, *arguments], environment=ENVIRONMENT | {"MUNIMENTD": str(PROGRAMS / "munimentd")})

    def test_go(self):
        self.check("go", self.build_go(self.release))

    def test_java(self):
        self.check("java", self.compile_java(self.release / "Client.java"))

    def test_spring_boot(self):
        self.check("spring", self.compile_java(self.release / "Starter.java"))


class Drivers(Outboxes):
    """The drivers of tests/integrations/outbox, for a release without programs.

    A later release's programs need its own ledger.
    """

    def add_and_relay(self, driver, urls):
        for dialect, url in urls.items():
            self.add(driver, dialect, url)
            self.relay(driver, dialect, url)

    def add(self, driver, dialect, url):
        body = {"side": "SIDE_PROVIDER", "provider": "bureau:hefei", "consumer": "bureau:bozhou"}
        body |= {"exchange": f"{dialect}-added", "data_set": f"dataset:outbox-{dialect}"}
        access = json.dumps(event("access_executed", body))
        encoded = json.loads(self.cluster.muniment("hefei", "record", "encode", "-", stdin=access).stdout)

        lines = f"work {encoded['record']}\nwork commit\n"
        run([*driver, "service", url], stdin=lines, environment=ENVIRONMENT | {"OUTBOX_TABLE": dialect})

    def relay(self, driver, dialect, url):
        def is_finished():
            return all(row["state"] != "waiting" for row in plain_outbox.rows(SERVERS[dialect], self.database))

        command = [*driver, "relay", url, self.cluster.home / "ledger/moved.toml", "hefei"]
        environment = ENVIRONMENT | {"OUTBOX_TABLE": dialect}
        # The relay ends with its standard input.
        with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL):
            wait_until("all is sent", is_finished)

    def test_go(self):
        self.check("go", self.build_go(DRIVERS))

    def test_java(self):
        self.check("java", self.compile_java(DRIVERS / "Driver.java"))


WITHOUT_PROGRAMS = [release for release in fixture.SINCE_0_4 if release != fixture.PREVIOUS]
globals().update(fixture.for_each(WITHOUT_PROGRAMS, Drivers))
globals().update(fixture.for_each([fixture.PREVIOUS], Programs))
