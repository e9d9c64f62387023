"""The founders' departments, whose clerks keep their catalogue and their grants in sheets."""

import csv
import io
from collections.abc import Callable
from dataclasses import dataclass, field

from consortium import FOUNDERS, Consortium
from truth import Action

# The language of each department's service.
LANGUAGES = {"health": "go", "police": "java"}

Row = dict[str, str]


@dataclass
class SheetGrant:
    """The truth of a row in a department's list of grants."""

    action: Action
    quota: str
    state: str = "in force"


@dataclass
class Department:
    ledger: Consortium
    bureau: str
    name: str
    grants: list[SheetGrant] = field(default_factory=list)
    # The grants, their changes and the reports that name it, on either side.
    actions: list[Action] = field(default_factory=list)

    @property
    def context(self) -> str:
        return f"{self.bureau}-{self.name}"

    @property
    def colleague(self) -> str:
        """The context of its second clerk."""
        return f"{self.context}-colleague"

    @property
    def party(self) -> str:
        return f"org:{self.context}"

    @property
    def language(self) -> str:
        return LANGUAGES[self.name]

    def issue_certificates(self) -> None:
        for name in (self.name, f"{self.name}-colleague"):
            self.ledger.issue(self.bureau, name, "--role=client", "--acts-for", self.party)

    def catalogue(self) -> Sheet:
        return Sheet(self, "catalogue", "list", "--provider", self.bureau)

    def given(self) -> Sheet:
        return Sheet(self, "authorisation", "list", "--given")


class Sheet:
    """A fresh list, which a clerk edits and imports."""

    def __init__(self, department: Department, *command: str) -> None:
        self._department = department

        listed = department.ledger.muniment(department.context, *command, "--output=csv").stdout
        table = csv.DictReader(io.StringIO(listed.removeprefix("\ufeff")))
        self.rows: list[Row] = list(table)
        self._columns = table.fieldnames or []

    def row(self, is_wanted: Callable[[Row], bool]) -> Row:
        (found,) = filter(is_wanted, self.rows)
        return found

    def load(self, code: int = 0) -> None:
        """Saves it as Excel would, and imports it."""
        ledger = self._department.ledger
        path = ledger.office(self._department.bureau) / f"{self._department.name}.csv"
        with path.open("w", encoding="utf-8-sig", newline="") as file:
            table = csv.DictWriter(file, self._columns)
            table.writeheader()
            table.writerows(self.rows)

        ledger.muniment(self._department.context, "record", "import", path, "--yes", code=code)


def of_the_founders(ledger: Consortium) -> list[Department]:
    return [Department(ledger, bureau, name) for bureau in FOUNDERS for name in LANGUAGES]
