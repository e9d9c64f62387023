"""Compares what one department sees with the truth."""

import re
from collections.abc import Hashable, Iterable

from audit import GOVERNANCE, Audit
from departments import Department

# The kinds that every department reads: the catalogue, and the records about the ledger itself.
COMMON = re.compile(f"catalogue_|{GOVERNANCE.pattern}")


class DepartmentAudit:
    def __init__(self, audit: Audit, department: Department) -> None:
        self.audit = audit
        self.department = department
        self.ledger = audit.ledger

    def check_all(self) -> None:
        self.records()
        self.grants()
        self.inbox()

    def _compare(self, what: str, true: Iterable[Hashable], said: Iterable[Hashable]) -> None:
        self.audit.compare(f"{self.department.context}'s {what}", true, said)

    def records(self) -> None:
        """Beside the common catalogue, it reads only what names it. Its bureau's other records are withheld."""
        rows = self.ledger.records(self.department.context, f"--from={self.audit.truth.first_leaf()}")
        readable = [row for row in rows if row.get("record")]
        own = [row for row in readable if not COMMON.match(row["kind"])]

        self._compare(
            "readable records",
            (self.audit.named(action.leaf) for action in self.department.actions),
            (self.audit.named(row["leaf"]) for row in own),
        )

    def grants(self) -> None:
        self._compare(
            "sheet of grants",
            ((str(grant.action.leaf), grant.state, grant.quota) for grant in self.department.grants),
            ((row["leaf"], row["state"], row["quota"]) for row in self.department.given().rows),
        )

    def inbox(self) -> None:
        of_the_bureau = self.audit.truth.inbox(self.department.bureau)
        own = [(action, finding) for action, finding in of_the_bureau if action in self.department.actions]
        rows = self.ledger.json(self.department.context, "finding", "list", self.audit.since)

        self._compare(
            "inbox",
            ((self.audit.named(action.leaf), finding) for action, finding in own),
            self.audit.listed(rows),
        )
