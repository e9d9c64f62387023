"""The part of `record.py` that stores, in `founders/`, three directories of a ledger that has not begun.

The first bureau has its unspent ticket.
"""

from record_deployment import DAYS

from cluster import Cluster
from fixture import FOUNDERS

LEDGER = ["--origin=unborn.example/ledger", "--suite=sha256"]


def write(cluster: Cluster) -> None:
    (cluster.home / "founders").mkdir()
    for code in FOUNDERS:
        options = [f"--code={code}", "--region=gbt2260:340800", f"--trust-domain={code}.example"]
        options += [f"--peer-address={cluster.free_address()}", f"--client-address={cluster.free_address()}"]
        cluster.munimentd("setup", "new", f"founders/{code}", *LEDGER, *options)

    founder_files = [f"founders/{code}/keys/founder.toml" for code in FOUNDERS]
    cluster.munimentd("founding", *LEDGER, "--out=founders/founding", *founder_files)

    for code in FOUNDERS:
        cluster.munimentd("setup", "finish", f"founders/{code}", "--founding=founders/founding")
        cluster.munimentd("setup", "issue", f"founders/{code}", "--days", DAYS)
