"""The databases of the bureaus' services, each with an outbox."""

import os
import secrets
from pathlib import Path

from gateways import Process, program
from harness import ROOT, Defer, run, wait_until
from postgres import Postgres

SCHEMAS = ROOT / "clients/go/outbox"


class MariaDb:
    """A server on loopback. Only its socket, in the private directory `home`, admits root."""

    def __init__(self, defer: Defer, home: Path, address: str) -> None:
        home.mkdir()
        self.address, self.password = address, secrets.token_hex(16)
        self.login = ["--no-defaults", f"--host={address.split(':')[0]}", f"--port={address.split(':')[1]}"]
        self.login += ["--user=app", f"--password={self.password}"]
        options = ["--no-defaults", f"--datadir={home}/data", f"--tmpdir={home}", "--innodb-log-file-size=8M"]
        options += ["--user=root"] if os.getuid() == 0 else []
        run(["mariadb-install-db", *options, "--skip-test-db"])
        (home / "init.sql").write_text(f"GRANT ALL ON *.* TO app IDENTIFIED BY '{self.password}';\n")
        options += ["--bind-address=127.0.0.1", f"--port={address.split(':')[1]}", f"--socket={home}/socket"]
        options += ["--skip-name-resolve", f"--init-file={home}/init.sql", "--default-time-zone=+08:00"]
        self.server = Process(defer, home, [program("mariadbd"), *options, "--innodb-flush-log-at-trx-commit=2"])
        wait_until("MariaDB runs", lambda: run(["mariadb", *self.login], code=None).returncode == 0)

    def execute(self, database: str, sql: str) -> str:
        return run(["mariadb", *self.login, "--batch", "--skip-column-names", database], stdin=sql).stdout


class Database:
    """`dialect` is the drivers' OUTBOX_TABLE."""

    def __init__(self, server: MariaDb | Postgres, name: str, dialect: str) -> None:
        self.server, self.name, self.dialect = server, name, dialect
        server.execute("mysql" if dialect == "mysql" else "postgres", f"CREATE DATABASE {name}")
        self.execute((SCHEMAS / f"{dialect}.sql").read_text())

    def execute(self, sql: str) -> str:
        return self.server.execute(self.name, sql)

    def address(self, language: str) -> str:
        if isinstance(self.server, Postgres):
            return self.server.url(self.name)
        if language == "go":
            return f"app:{self.server.password}@tcp({self.server.address})/{self.name}"
        login = f"user=app&password={self.server.password}"
        return f"jdbc:mariadb://{self.server.address}/{self.name}?{login}&sslMode=disable"

    def dump(self) -> str:
        """SQL that puts the tables back as they are now."""
        assert isinstance(self.server, MariaDb)
        return run(["mariadb-dump", *self.server.login, "--single-transaction", "--hex-blob", self.name]).stdout

    def finished(self, first_row: int) -> dict[int, str]:
        """The leaf or the refusal of each row that has one."""
        rows = self.execute(
            "SELECT CONCAT_WS(' ', id, leaf, refusal) FROM muniment_outbox_rows "
            f"WHERE id >= {first_row} AND state IN ('sent', 'set_aside')"
        )
        return {int(row): result for row, result in (line.split(" ", 1) for line in rows.splitlines())}
