"""Has a release import rows that 0.3.0 spells, identifies or cites differently, and stores its ledger with the logs.

Usage: PYTHONPATH=tests/support python3 tests/compat/record_respelled.py PROGRAMS SOURCE ARCHIVE
"""

import json
import sys
import tempfile
from pathlib import Path

from record import pack

from cluster import SMALL_LOG, Cluster
from fixture import LOGS

# Under rules versions 1 and 2, this ID is taken for a resident number.
SERIAL = "340100-20261216-0005"
COLUMNS = ("id", "time", "consumer", "dataset", "purpose")
ROWS = [
    ("a ", "2026-12-16 09:30", "clinic ", "d", "care "),
    ("b", "2026-12-16 09:31", "Cafe\u0301", "Land\u00a0Register", ""),
    ("c", "2026-12-16 09:32", "clinic", "/%E7%A4%BE%E4%BF%9D", " "),
    (SERIAL, "2026-12-16 09:33", "clinic", "d", ""),
    ("13800138000 ", "2026-12-16 09:34", "clinic", "d", ""),
    ("", "2026-12-16 09:35", "Land\u00a0Office ", "d", ""),
    ("", "2026-12-16 09:35", "Land\u00a0Office ", "d", ""),
    ("", "2026-12-16 09:35", "Land Office", "d", ""),
]
SPACED = 'd,2026-12-16 09:36, "clinic",d, "care"\n'
REQUESTS = [
    (r"\xE7\xAA\x97\xE5\x8F\xA3", "/%E4%B8%8D%E5%8A%A8%E4%BA%A7/1"),
    (r"\xE7\xAA\x97\xE5\x8F\xA3", "/%E7%A4%BE%E4%BF%9D/1"),
    ("-", "/%E7%A4%BE%E4%BF%9D/1"),
    ("-", "/a;b"),
    (r"CORP\\ann ", "/deeds"),
]


def json_lines(rows: list[dict[str, object]]) -> str:
    return "".join(json.dumps(row) + "\n" for row in rows)


def imports(shipped: Path) -> dict[str, tuple[str, str]]:
    """Each log's text and mapping, by its name. Logs of shipped mappings have that mapping's name."""
    gateway = 'refused = "text:withheld"\n' + (LOGS / "gateway.toml").read_text()
    gateway += 'authorisation = { cite = "resttest", optional = true }\n'

    def own(name: str, keys: str) -> str:
        return gateway.replace('format = "csv"', keys).replace("org:health", f"org:{name}")

    table = "".join(",".join(row) + "\n" for row in ROWS)
    pattern = ",".join(f"(?<{name}>[^,]*)" for name in COLUMNS)
    objects: list[dict[str, object]] = [dict(zip(COLUMNS, row, strict=True)) for row in ROWS]
    whole = own("whole", 'format = "json"').replace('template = "org:{consumer}"', 'field = "consumer"')
    line = '192.0.2.1 - {} [03/Dec/2026:09:30:00 +0800] "GET {} HTTP/1.1" 200 512 "-" "curl/8.0"\n'
    halves = [json.loads(half) for half in (LOGS / "xroad-opmon.log").read_text().splitlines()]
    exchanges = [
        half | {"requestInTs": half["requestInTs"] + 10 * number, "xRequestId": f"r-{number}"}
        for number, half in enumerate(halves * 3)
    ]
    logs = {
        "csv": (",".join(COLUMNS) + "\n" + table + SPACED, own("csv", 'format = "csv"')),
        "json-lines": (json_lines(objects), own("json-lines", 'format = "json-lines"')),
        "text": (table, own("text", f"format = \"text\"\nrow = '{pattern}'")),
        "whole": (json_lines([objects[0] | {"id": name, "consumer": name} for name in ("org:a b", "org:9%")]), whole),
        "nginx": ("".join(line.format(*request) for request in REQUESTS), (shipped / "nginx.toml").read_text()),
        "xroad-opmon": (json_lines(exchanges), (shipped / "xroad-opmon.toml").read_text()),
    }
    # Release 0.1.0 did not import registers.
    if (shipped / "nhs-catalogue.toml").exists():
        agreement: dict[str, object] = {"kind": "authorisation", "reference": "one ", "start_date": "2020-01-01"}
        agreement |= {"end_date": "2020-12-31", "datasets": [{"name": "a "}, {"name": "b\u00a0c"}]}
        release: dict[str, object] = {"kind": "release", "reference": "one ", "dataset": "a ", "month": "2020-03"}
        register = json_lines([agreement, release | {"file_reference": "f "}])
        for name in ("nhs-catalogue", "nhs-agreements", "nhs-releases"):
            logs[name] = (register, (shipped / f"{name}.toml").read_text())
    return logs


def main() -> None:
    programs, source, archive = (Path(argument).resolve() for argument in sys.argv[1:])
    with tempfile.TemporaryDirectory() as scratch:
        cluster = Cluster.bootstrap(Path(scratch), programs)
        logs = cluster.home / "ledger/logs"
        logs.mkdir()
        try:
            cluster.start_all(SMALL_LOG)
            for name, (text, mapping) in imports(source / "mappings").items():
                (logs / f"{name}.log").write_text(text)
                (logs / f"{name}.toml").write_text(mapping)
                options = [f"--mapping={logs / name}.toml", "--terminal=www", "--cite=resttest=0"]
                cluster.muniment("hefei", "record", "import", logs / f"{name}.log", *options)
            cluster.stop_all()
        finally:
            cluster.kill_all()
        (cluster.home / "ledger/moved.toml").unlink()
        pack(cluster.home, "ledger", archive)


if __name__ == "__main__":
    main()
