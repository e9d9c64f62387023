"""One bureau's export to Parquet, in turns with a plain verified read, and the guide's queries on it."""

import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path

from store_reader import StoreReader, megabytes

from cluster import Cost, run, timed


def measure_export(reader: StoreReader) -> None:
    ledger = reader.ledger
    leaves = ledger.size()
    export = ledger.home / f"export-{reader.context}"

    def run_exporter(*options: str) -> Cost:
        connection = ["--config=ledger/moved.toml", f"--context={reader.context}"]
        return timed(
            [ledger.programs / "muniment-export", *connection, *options, export], ledger.home, subprocess.DEVNULL
        )

    plain = []
    exported = []
    for _ in range(reader.rounds):
        shutil.rmtree(export, ignore_errors=True)
        plain.append(reader.time_step("list", leaves))
        exported.append(run_exporter())

    plain_rate = leaves / statistics.median(cost.seconds for cost in plain)
    rate = leaves / statistics.median(cost.seconds for cost in exported)
    reader.figures |= {
        "Plain verified read, records/s": plain_rate,
        "Export, records/s": rate,
        "Export, ratio": rate / plain_rate,
        "Export, peak MiB": max(cost.peak_mib for cost in exported),
        "Bytes per record": 1e6 * megabytes(export) / leaves,
        "Files of records": len(list(export.glob("records/*/*"))),
        "A run without new leaves, s": run_exporter().seconds,
        "Offline verification, records/s": leaves / run_exporter("verify", "--trust=ledger/trust.json").seconds,
    }

    reader.catch_up()
    reader.figures["Adding a store's findings, s"] = run_exporter(f"--store={reader.store}").seconds

    # A child's peak memory is never below its parent's, so DuckDB gets a process of its own.
    for line in run([sys.executable, "-B", __file__, export]).stdout.splitlines():
        name, seconds = line.split()
        reader.figures[f"DuckDB, `{name}`, s"] = float(seconds)


def time_queries(export: Path) -> None:
    from engines import QUERIES, DuckDb

    engine = DuckDb(export)
    for name, query in QUERIES.items():
        began = time.monotonic()
        engine.rows(query)
        print(name, time.monotonic() - began)


if __name__ == "__main__":
    time_queries(Path(sys.argv[1]))
