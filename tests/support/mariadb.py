"""A MariaDB server on loopback."""

import contextlib
import os
import secrets
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cluster import ENVIRONMENT, free_ports, run, wait_until


@dataclass
class MariaDb:
    """A running server, whose superuser is `owner`. Every user has the same password."""

    port: int
    password: str

    def url(self, database: str, user: str = "owner") -> str:
        """The address in the form of Go's driver."""
        return f"{user}:{self.password}@tcp(127.0.0.1:{self.port})/{database}"

    def jdbc_url(self, database: str, user: str) -> str:
        return f"jdbc:mariadb://127.0.0.1:{self.port}/{database}?user={user}&password={self.password}&sslMode=disable"

    def login(self) -> list[str]:
        address = ["--host=127.0.0.1", f"--port={self.port}"]
        return ["--no-defaults", *address, "--user=owner", f"--password={self.password}"]

    def execute(self, database: str, sql: str) -> str:
        return run(["mariadb", *self.login(), "--batch", "--raw", "--skip-column-names", database], stdin=sql).stdout

    def create(self, database: str, sql: str) -> None:
        self.execute("mysql", f"CREATE DATABASE {database}")
        self.execute(database, sql)

    def dump(self, database: str) -> str:
        """Plain SQL, without the line that turns on the sandbox, which an older client does not know."""
        text = run(["mariadb-dump", *self.login(), "--compact", "--hex-blob", database]).stdout
        return "".join(line for line in text.splitlines(True) if not line.startswith("/*M!999999"))


@contextlib.contextmanager
def server() -> Iterator[MariaDb]:
    """Runs a new server in a temporary directory. Only the socket in that directory admits root."""
    with tempfile.TemporaryDirectory(prefix="mariadb-") as home:
        ports = free_ports()
        mariadb = MariaDb(next(ports), secrets.token_hex(16))

        options = ["--no-defaults", f"--datadir={home}/data", f"--tmpdir={home}", "--innodb-log-file-size=8M"]
        options += ["--table-open-cache=200"]
        options += ["--user=root"] if os.getuid() == 0 else []
        run(["mariadb-install-db", *options, "--skip-test-db"])

        grant = f"GRANT ALL ON *.* TO owner IDENTIFIED BY '{mariadb.password}' WITH GRANT OPTION;\n"
        Path(home, "init.sql").write_text(grant)
        options += ["--bind-address=127.0.0.1", f"--port={mariadb.port}", f"--socket={home}/socket"]
        options += ["--skip-name-resolve", f"--init-file={home}/init.sql", f"--log-error={home}/errors.log"]
        with subprocess.Popen(["/usr/sbin/mariadbd", *options], env=ENVIRONMENT) as process:
            try:
                wait_until("MariaDB runs", lambda: run(["mariadb", *mariadb.login()], code=None).returncode == 0)
                yield mariadb
            finally:
                process.kill()
