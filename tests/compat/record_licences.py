"""The part of `record.py` that imports two exports of a licence registry, and leaves a third in `registry/`."""

import re
from pathlib import Path

from record_evidence import PERSON

from cluster import Cluster

# Enough for a node with `SPILL` to move licences to its object store several times.
ORDINARY = 60
SPILL = "state.spill_bytes=8192"
# A licence's columns from `expires` on.
VALID = "长期,有效,,,"
EXPIRED = "2025-01-01,过期,,,"
SUSPENDED = "长期,暂扣,2025-02-01,2099-01-01,"
REVOKED = "长期,吊销,2025-02-01,,forged"
# The licences that have a history, as each export has them.
HISTORIES = {
    "valid": (VALID, VALID, REVOKED),
    "expired": (EXPIRED, EXPIRED, VALID),
    "renewed": (EXPIRED, VALID, VALID),
    "suspended": (SUSPENDED, SUSPENDED, SUSPENDED),
    "revoked": (VALID, REVOKED, REVOKED),
}
IMPORTS = [
    f"record import registry/{month}.csv --mapping registry/mapping.toml --tag-keys tag-keys"
    f" --exported 2026-0{month}-01T00:00:00Z"
    for month in (1, 2, 3)
]


def export(position: int) -> str:
    ends = {name: history[position] for name, history in HISTORIES.items()}
    ends |= {f"ordinary-{serial}": VALID for serial in range(ORDINARY)}

    holder = PERSON.removeprefix("cn-id:")
    rows = [f"{name},trade,{holder},document-{name},2024-03-05,{end}\n" for name, end in ends.items()]
    return "number,type,holder,document,issued,expires,status,status_from,status_to,reason\n" + "".join(rows)


def write(cluster: Cluster, source: Path) -> None:
    registry = cluster.home / "registry"
    registry.mkdir()

    pages = "".join(page.read_text() for page in (source / "docs").glob("*.md"))
    guide = pages.replace("permit-serial:", "licence:")
    (mapping,) = re.findall(r'```toml\n(name = "licence-registry".*?)```', guide, re.DOTALL)
    (registry / "mapping.toml").write_text(mapping)
    for position in range(len(IMPORTS)):
        (registry / f"{position + 1}.csv").write_text(export(position))

    for command in IMPORTS[:-1]:
        cluster.muniment("hefei", *command.split())
