"""The table `muniment_outbox_rows`, on either kind of server."""

from mariadb import MariaDb
from postgres import Postgres

from cluster import Json

Server = MariaDb | Postgres


def rows(server: Server, database: str) -> list[Json]:
    """What a service can know of its outbox's rows."""
    columns = "id, kind, state, COALESCE(leaf, -1), COALESCE(flags, ''), COALESCE(refusal, '')"
    lines = server.execute(database, f"SELECT CONCAT_WS('|', {columns}) FROM muniment_outbox_rows ORDER BY id")
    return [_parse(line) for line in lines.splitlines()]


def _parse(line: str) -> Json:
    row_id, kind, state, leaf, flags, refusal = line.split("|", 5)
    return {
        "id": int(row_id),
        "kind": kind,
        "state": state,
        "leaf": None if leaf == "-1" else int(leaf),
        "flags": flags.split(",") if flags else [],
        "refusal": refusal,
    }
