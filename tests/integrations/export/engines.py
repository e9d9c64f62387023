"""Runs the statements of docs/analytics.md on an export."""

import re
from pathlib import Path
from typing import Any

import duckdb

GUIDE = (Path(__file__).resolve().parents[3] / "docs/analytics.md").read_text()
BLOCKS: dict[str, str] = dict(re.findall(r"(?s)```\w+ (\w+)\n(.*?)```", GUIDE))
QUERIES = {name: BLOCKS[name] for name in ("sharing", "nights", "purposes", "findings", "unmatched")}


def opening(engine: str, export: Path) -> list[str]:
    """The statements that open an export's tables and views."""
    statements = BLOCKS[engine].replace("'export/", f"'{export}/").splitlines()
    if not (export / "findings").exists():
        statements = [line for line in statements if not re.search("VIEW (findings|unmatched)", line)]

    return statements + (export / "views.sql").read_text().strip().removesuffix(";").split(";")


class DuckDb:
    def __init__(self, export: Path) -> None:
        self.connection = duckdb.connect(config={"autoinstall_known_extensions": False})
        for statement in opening("duckdb", export):
            self.connection.execute(statement)

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        return self.connection.execute(query).fetchall()

    def content(self, table: str) -> list[str]:
        """A table's rows as sorted text, without what depends on when the runs were."""
        columns = f"SELECT COLUMNS(lambda name: name != 'tree_size') FROM {table}"
        return sorted(text for (text,) in self.rows(f"SELECT CAST(entry AS TEXT) FROM ({columns}) AS entry"))
