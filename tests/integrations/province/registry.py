"""Hefei's licence registry, which reaches the ledger only as exported files."""

import csv
import re
import threading
from datetime import UTC, datetime

from consortium import FIRST_YEAR, Consortium
from harness import ROOT, Json
from truth import Action, Truth

KEEPER = "hefei"
ISSUER = "org:hefei-registry"
VALID, EXPIRED, REVOKED = "有效", "过期", "吊销"


def resident(serial: int) -> str:
    """A resident number of a district that does not exist, with its check character."""
    digits = f"349999{1950 + serial // 12_000}{1 + serial // 1_000 % 12:02}01{serial % 1_000:03}"
    return digits + "10X98765432"[sum(int(it) * 2 ** (17 - at) for at, it in enumerate(digits)) % 11]


# The persons whose data the services use.
CITIZENS = [resident(serial) for serial in range(3)]


class Registry:
    """Of ten licences, the first is revoked and the second has expired."""

    def __init__(self, ledger: Consortium, truth: Truth, count: int) -> None:
        self.ledger, self.truth = ledger, truth
        self.rows: dict[str, dict[str, str]] = {}
        # The licences that no story has used, by status.
        self.unused: dict[str, list[str]] = {VALID: [], EXPIRED: [], REVOKED: []}
        # The actions that no export has yet, and the licences whose row the ledger lacks.
        self._changes: list[Action] = []
        self.outdated: set[str] = set()
        self._lock = threading.Lock()
        for serial in range(count):
            status, licence = [REVOKED, EXPIRED, VALID][min(serial % 10, 2)], f"licence:hf-{serial}"
            row = {"number": f"hf-{serial}", "type": "business", "holder": resident(serial), "document": f"d-{serial}"}
            row |= {"issued": f"{FIRST_YEAR}-03-01", "expires": f"{FIRST_YEAR}-12-31" if status == EXPIRED else "长期"}
            self.rows[licence] = row | {"status": status, "status_from": "", "status_to": "", "reason": ""}
            self.unused[status] += [licence] if serial >= len(CITIZENS) else []
            for kind in ["licence_issued", "licence_revoked"][: 1 + (status == REVOKED)]:
                self.change(licence, kind)
        guide = re.findall(r'(?s)```toml\n(name = "licence-registry".*?)```', (ROOT / "docs/licences.md").read_text())
        mapping = guide[0].replace("bureau:hefei", ISSUER).replace("permit-serial:", "licence:")
        (ledger.home / "registry.toml").write_text(mapping)

    def change(self, licence: str, kind: str, **cells: str) -> None:
        with self._lock:
            self.rows[licence] |= cells
            self._changes.append(Action("registry", KEEPER, kind, {"licence": licence, "issuer": ISSUER}))
            self.outdated.add(licence)

    def export(self) -> list[str]:
        """Writes the file as Excel would, and returns the command that imports it."""
        with self._lock, (self.ledger.home / "registry.csv").open("w", encoding="utf-8-sig", newline="") as file:
            table = csv.DictWriter(file, list(next(iter(self.rows.values()))))
            table.writeheader()
            table.writerows(self.rows.values())
            self.truth.actions.extend(self._changes)
            self._changes = []
        exported = datetime.now(UTC).isoformat(timespec="milliseconds")
        options = ["--mapping=registry.toml", f"--tag-keys=ledger/{KEEPER}/tag-keys", f"--exported={exported}"]
        return ["record", "import", "registry.csv", *options]

    def load(self) -> Json:
        summary = self.ledger.json(KEEPER, *self.export())
        with self._lock:
            self.outdated = {it.body["licence"] for it in self._changes}
        return summary
