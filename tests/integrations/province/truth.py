"""What happened. Whoever acts says what the action means; nothing here evaluates a rule or reads the ledger."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from harness import Json

# The types about a use, by what the provider did.
USES = {"served": {"outside_grant", "over_quota", "withdrawn"}, "refused": {"attempt"}}


class Finding(NamedTuple):
    type: str
    bureau: str | None
    claimant: str | None
    # Whose records show it: "own", "other" or "both".
    source: str
    state: str = "open"
    reason: str | None = None
    # The bureau whose late paperwork has covered the use.
    covered_by: str | None = None
    # Whether the finding in the other side's report counts for both.
    is_duplicate: bool = False

    def corrected(self) -> Finding:
        return self._replace(state="cleared", reason="corrected")

    def covered(self, by: str | None) -> Finding:
        return self.corrected()._replace(reason="covered_afterwards", covered_by=by)

    def is_counted(self) -> bool:
        return self.type != "form" and not self.is_duplicate

    def states(self) -> Iterator[Hashable]:
        """The columns of a report's `states` in which it counts."""
        if self.is_counted():
            yield self.bureau, self.type, self.state
        if self.is_counted() and self.state == "cleared":
            yield self.bureau, self.type, self.reason

    def figures(self) -> Iterator[Hashable]:
        if not self.is_counted():
            return

        yield from self.states()
        if self.covered_by:
            yield self.covered_by, "late_paperwork"

        if self.reason not in ("corrected", "covered_afterwards"):
            yield "findings"
            if self.state != "open":
                yield "findings_answered"


def own(type: str, bureau: str, source: str = "own") -> Finding:
    """An open finding that rests on the bureau's own word."""
    return Finding(type, bureau, None, source)


def claim(type: str, bureau: str | None, claimant: str, source: str = "other") -> Finding:
    """An open finding that rests on another's word."""
    return Finding(type, bureau, claimant, source)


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
    findings: list[Finding] = field(default_factory=list)
    # What the bureau concerned sees instead, if it may not read the records which clear them.
    in_inbox: list[Finding] = field(default_factory=list)
    # The person on whose list this belongs at its bureau, with who used what.
    use: tuple[str, str, str] | None = None
    # The corrections, replies and cases that a package must add to it.
    follow_up: list[Action] = field(default_factory=list, repr=False)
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

    def involves(self, bureau: str) -> bool:
        """A report in another's name involves only the bureau that submitted it."""
        is_own_use = bureau == self.consumer and self.status != "third_party"
        return bureau == self.provider or is_own_use

    def is_served(self) -> bool:
        return any(it.body.get("outcome") not in ("OUTCOME_REFUSED", "OUTCOME_FAILED") for it in self.reports)

    def shown_by_both(self, type: str, flag: str) -> list[Action]:
        """Its reports, when both truthfully state a use that has no cover."""
        provided, consumed = self.reports
        provided.flags = {flag}
        consumed.flags = {flag}

        claimed = claim(type, self.consumer, self.provider, source="both")
        provided.findings = [claimed._replace(is_duplicate=True)]
        consumed.findings = [own(type, self.consumer, source="both")]
        return self.reports


@dataclass
class Application:
    provider: str
    applicant: str
    action: Action
    state: str = "waiting"


class Case(NamedTuple):
    accused: str
    opening: Action
    outcome: str


class LicenceUse(NamedTuple):
    """An entry of a citizen's list at the licence's issuer, which another bureau has reported."""

    issuer: str
    holder: str
    action: Action


@dataclass
class Truth:
    actions: list[Action] = field(default_factory=list)
    exchanges: list[Exchange] = field(default_factory=list)
    applications: list[Application] = field(default_factory=list)
    cases: list[Case] = field(default_factory=list)
    licence_uses: list[LicenceUse] = field(default_factory=list)

    def add(self, action: Action) -> Action:
        self.actions.append(action)
        return action

    def first_leaf(self) -> int:
        """The leaves before it are the founding and the unrelated traffic."""
        return int(self.actions[0].cited()["index"])

    def inbox(self, bureau: str) -> list[tuple[Action, Finding]]:
        """The findings that concern a bureau, as it may see them."""
        found = [(action, it) for action in self.actions for it in action.in_inbox or action.findings]
        return [(action, finding) for action, finding in found if finding.bureau == bureau]

    def figures(self) -> Iterator[Hashable]:
        """The name of a report's figure, for each time that it must count."""
        for action in self.actions:
            for finding in action.findings:
                yield from finding.figures()

        for exchange in self.exchanges:
            if exchange.provider != exchange.consumer and len(exchange.reports) == 2:
                yield from ("exchanges", "both_reported")
            yield from ("exchanges" for it in exchange.reports[0].findings if it.type == "missing")

        for use in [it.reports for it in self.exchanges] + [[it] for it in self.actions if it.kind == "licence_used"]:
            for outcome, types in USES.items():
                states = {finding.state for report in use for finding in report.findings if finding.type in types}
                if "established" in states:
                    yield f"{outcome}_established"
                elif states & {"open", "answered"}:
                    yield f"{outcome}_claimed"
