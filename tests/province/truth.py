"""What happened. Whoever acts says what the action means; nothing here evaluates a rule or reads the ledger."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from harness import Json


class Finding(NamedTuple):
    type: str
    standing: str
    bureau: str | None
    claimant: str | None = None
    answer: str | None = None
    established_by: str | None = "own_record"


def fact(type: str, bureau: str) -> Finding:
    return Finding(type, "fact", bureau)


def claim(type: str, bureau: str, claimant: str, answer: str = "unanswered") -> Finding:
    return Finding(type, "claim", bureau, claimant, answer, None)


@dataclass(eq=False)
class Action:
    """Something that must be in the ledger once."""

    story: str
    bureau: str
    kind: str
    # As it was submitted. Without `at_ms`, a program made the record, and this has only some of its fields.
    body: Json
    at_ms: int | None = None
    # `None` if its own bureau's typing error or lie may have caused any flag.
    flags: set[str] | None = field(default_factory=set)
    flags_before_version_4: set[str] = field(default_factory=set)
    # The report whose rows cause this one's A09. Rules version 4 raises none for rows from before its adoption.
    exceeds_by: "Action | None" = field(default=None, repr=False)
    findings: list[Finding] = field(default_factory=list)
    # Claims that the accused still sees, because it may not read the records which clear them.
    uncleared: list[Finding] = field(default_factory=list)
    # The person on whose list this belongs at its bureau, with who used what.
    use: tuple[str, str, str] | None = None
    # The corrections, replies and cases that a package must add to it.
    follow_up: list["Action"] = field(default_factory=list, repr=False)
    leaf: int | None = None

    def record(self) -> Json:
        return {"actor": {"system": "system:office"}, "occurred_at": {"from_ms": self.at_ms}, self.kind: self.body}

    def cited(self) -> Json:
        assert self.leaf is not None, self
        return {"index": self.leaf}


@dataclass(eq=False)
class Exchange:
    """A line of the reconciliation."""

    provider: str
    consumer: str
    status: str = "matched"
    reports: list[Action] = field(default_factory=list)


@dataclass
class Truth:
    actions: list[Action] = field(default_factory=list)
    exchanges: list[Exchange] = field(default_factory=list)

    def add(self, action: Action) -> Action:
        self.actions.append(action)
        return action

    def figures(self) -> Iterator[Hashable]:
        """The name of a report's figure, for each time that it must count."""
        for it in (finding for action in self.actions for finding in action.findings):
            if it.standing == "claim":
                yield it.claimant, it.bureau, it.type, it.answer
            else:
                decided = {"acceptance": "accepted", "case": "upheld"}.get(it.established_by or "", it.type)
                yield it.bureau, decided if it.standing == "fact" else it.standing
            if it.type != "form" and it.standing != "corrected_away" and it.answer != "confirmed":
                yield "findings"
                yield from ["findings_answered"] * (it.answer not in (None, "unanswered"))
        for exchange in self.exchanges:
            if exchange.provider != exchange.consumer and len(exchange.reports) == 2:
                yield from ("exchanges", "both_reported")
            yield from ("exchanges" for it in exchange.reports[0].findings if it.type == "missing")
        for use in [it.reports for it in self.exchanges] + [[it] for it in self.actions if it.kind == "licence_used"]:
            for outcome, types in (("served", {"outside_grant", "over_quota", "withdrawn"}), ("refused", {"attempt"})):
                standings = {it.standing for report in use for it in report.findings if it.type in types}
                if standings & {"fact", "claim"}:
                    yield f"{outcome}_{'established' if 'fact' in standings else 'claimed'}"
