"""Each release's Go and Java programs, built with the current libraries and run against the release's ledger.

From 0.3.0 on, each program also adds a row to the release's outboxes, and relays what is waiting there.
"""

import os
import unittest

import mariadb
import plain_outbox
import postgres

import fixture
import interface
from cluster import ENVIRONMENT, directory, run, scratch

PROGRAMS = directory("MUNIMENT_PROGRAMS")
CLASSPATH = os.environ["MUNIMENT_CLASSPATH"]
SPRING_CLASSPATH = os.environ["MUNIMENT_SPRING_CLASSPATH"]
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


class Programs:
    """Builds a release's program, and runs it with a ledger and databases of its own."""

    def compile_java(self, name, *libraries):
        """Returns the command that runs the class."""
        classes = scratch(self)
        path = os.pathsep.join([str(classes), *libraries])
        javac = ["javac", "-J-XX:TieredStopAtLevel=1", "--release", "17", "-proc:none"]
        run([*javac, "-cp", path, "-d", classes, self.release / f"{name}.java"])
        return ["java", "-XX:TieredStopAtLevel=1", "-cp", path, name]

    def check(self, name, program):
        self.cluster, self.answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.cluster.start_all()
        self.database = f"{name}_{self.release.name}"

        if "outboxes" in self.answers:
            self.check_plain_outboxes(program, uses_jdbc=name != "go")
        elif "outbox" in self.answers:
            self.check_numbered_outbox(program)
        else:
            self.run_program(program)

    def run_program(self, program, *urls):
        arguments = [self.cluster.home, str(self.answers["history"]["records"]), *urls]
        run([*program, *arguments], environment=ENVIRONMENT | {"MUNIMENTD": str(PROGRAMS / "munimentd")})

    def restore(self, dialect, dump):
        SERVERS[dialect].create(self.database, f"{(self.release / dump).read_text()}\n{GRANTS[dialect]}")

    def check_numbered_outbox(self, program):
        server = SERVERS["postgresql"]
        stored = self.answers["outbox"]
        self.restore("postgresql", "outbox.sql")

        self.run_program(program, server.url(self.database, "relay"))

        self.assertEqual({row["state"] for row in stored}, {"waiting", "sending", "sent", "set_aside"})
        self.check_rows(stored, server.rows(self.database), "dataset:outbox", "outbox-added")
        self.assertEqual(server.execute(self.database, "SELECT count(*) FROM muniment_outbox_orphans"), "0\n")

    def check_plain_outboxes(self, program, uses_jdbc):
        for dialect in SERVERS:
            self.restore(dialect, f"outbox-{dialect}.sql")

        urls = [(server.jdbc_url if uses_jdbc else server.url)(self.database, "relay") for server in SERVERS.values()]
        self.run_program(program, *urls)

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


class Libraries(Programs):
    def test_go(self):
        program = scratch(self) / "client"
        run(["go", "build", "-buildvcs=false", "-o", program, "."], self.release)
        self.check("go", [program])

    def test_java(self):
        self.check("java", self.compile_java("Client", CLASSPATH))


class Starter(Programs):
    def test_spring_boot(self):
        self.check("spring", self.compile_java("Starter", CLASSPATH, SPRING_CLASSPATH))


globals().update(fixture.for_each(fixture.LATER, Libraries))
globals().update(fixture.for_each(fixture.SINCE_0_4, Starter))
