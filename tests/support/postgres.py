"""A PostgreSQL server on loopback."""

import contextlib
import os
import pwd
import secrets
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cluster import ENVIRONMENT, free_ports, run, wait_until


@dataclass
class Postgres:
    """A running server, whose superuser is `owner`. Every role has the same password."""

    programs: Path
    port: int
    password: str

    def url(self, database: str, user: str = "owner") -> str:
        return f"postgresql://127.0.0.1:{self.port}/{database}?sslmode=disable&user={user}&password={self.password}"

    def jdbc_url(self, database: str, user: str) -> str:
        return f"jdbc:{self.url(database, user)}"

    def execute(self, database: str, sql: str) -> str:
        options = ["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1"]
        return run([self.programs / "psql", *options, self.url(database)], stdin=sql).stdout

    def create(self, database: str, sql: str) -> None:
        self.execute("postgres", f"CREATE DATABASE {database}")
        self.execute(database, sql)

    def dump(self, database: str) -> str:
        """Plain SQL, without the `\\restrict` lines, which an older psql does not know."""
        text = run([self.programs / "pg_dump", "--no-owner", "--no-privileges", self.url(database)]).stdout
        return "".join(line for line in text.splitlines(True) if not line.startswith(("\\restrict", "\\unrestrict")))


@contextlib.contextmanager
def server(programs: Path) -> Iterator[Postgres]:
    """Runs a new server in a temporary directory."""
    with tempfile.TemporaryDirectory(prefix="postgres-") as home:
        # PostgreSQL refuses to run as root.
        user = pwd.getpwnam("nobody").pw_uid if os.getuid() == 0 else os.getuid()
        os.chown(home, user, -1)
        ports = free_ports()
        postgres = Postgres(programs, next(ports), secrets.token_hex(16))
        Path(home, "password").write_text(postgres.password)
        os.chown(Path(home, "password"), user, -1)
        create = ["--no-sync", "--no-locale", "--encoding=UTF8", "--username=owner", "--auth=md5", "--pwfile=password"]
        subprocess.run(
            [programs / "initdb", *create, "data"],
            cwd=home,
            env=ENVIRONMENT,
            user=user,
            stdout=subprocess.PIPE,
            check=True,
        )
        serve = ["-D", "data", "-h", "127.0.0.1", "-p", str(postgres.port), "-k", "", "--fsync=off"]
        serve += ["--shared_buffers=16MB", "--log_min_messages=panic", "--timezone=UTC"]
        with subprocess.Popen([programs / "postgres", *serve], cwd=home, env=ENVIRONMENT, user=user) as process:
            try:
                ready: list[str | Path] = [programs / "pg_isready", "--dbname", postgres.url("postgres")]
                wait_until("PostgreSQL runs", lambda: run(ready, code=None).returncode == 0)
                yield postgres
            finally:
                # Unlike SIGKILL, this also ends the server's children and frees its shared memory.
                process.send_signal(signal.SIGQUIT)
