"""The intended breaks in `breaks.toml`, which excuse differences between a release and the current build."""

import json
import re
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import fixture

# The checks that consult the list, with the releases for which they run. A difference begins with its check's name.
CHECKS = {
    "interface": [fixture.PREVIOUS],
    "fields": [fixture.PREVIOUS],
    "values": fixture.RELEASES,
    "adopted": fixture.RELEASES,
    "follower": fixture.SINCE_0_5,
    "aged": fixture.SINCE_0_6,
    "export": fixture.SINCE_0_5,
}
OLDEST_FIRST = list(fixture.RULES)


def matches(pattern: str, difference: str) -> bool:
    """In a pattern, `*` stands for any text. No other character is special."""
    return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), difference, re.DOTALL))


@dataclass
class Break:
    """One entry of the list."""

    changelog: str
    release: str
    differences: list[str]
    add: str = ""

    def excuses(self, release: str, difference: str) -> bool:
        is_affected = OLDEST_FIRST.index(release) <= OLDEST_FIRST.index(self.release)
        return is_affected and any(matches(pattern, difference) for pattern in self.differences)

    def faults(self, changelog: str) -> list[str]:
        """What is wrong with the entry, as far as that shows without running a check."""
        faults = []
        quoted = " ".join(self.changelog.split())
        if not quoted or quoted not in " ".join(changelog.split()):
            faults.append(f"CHANGELOG.md lacks the words {quoted!r}")
        if not self.differences:
            faults.append(f"{quoted!r} excuses nothing")

        for pattern in self.differences:
            checked = CHECKS.get(pattern.partition(": ")[0], [])
            if self.release not in [release.name for release in checked]:
                faults.append(f"no check of {self.release} can find {pattern!r}")
        return faults


@dataclass
class Breaks:
    """The list, as it applies to one check of one release."""

    entries: list[Break]
    check: str
    release: str

    def _excusing(self, difference: str) -> list[Break]:
        return [entry for entry in self.entries if entry.excuses(self.release, f"{self.check}: {difference}")]

    def unexcused(self, differences: Iterable[str]) -> list[str]:
        return [difference for difference in differences if not self._excusing(difference)]

    def added_options(self, difference: str) -> str:
        """What the upgrade steps add to a command that shows this difference."""
        return " ".join(entry.add for entry in self._excusing(difference) if entry.add)

    def unused(self, differences: list[str]) -> list[str]:
        """The patterns that name this check and release, but match none of its differences."""
        own = [pattern for entry in self.entries if entry.release == self.release for pattern in entry.differences]
        named = [f"{self.check}: {difference}" for difference in differences]
        return [
            pattern
            for pattern in own
            if pattern.startswith(f"{self.check}: ") and not any(matches(pattern, line) for line in named)
        ]

    def assert_exactly(self, differences: list[str]) -> None:
        """Takes all the differences that the check found. Each must be intended, and each pattern must be needed."""
        problems = [f"breaks.toml: {pattern!r} excuses nothing" for pattern in self.unused(differences)]

        if unexcused := self.unexcused(differences):
            problems.append("Fix these differences. If they are intended, add them to tests/compat/breaks.toml:")
            problems += ["[[break]]", 'changelog = ""', f'release = "{self.release}"', "differences = ["]
            problems += [f"  {json.dumps(f'{self.check}: {line}', ensure_ascii=False)}," for line in unexcused]
            problems.append("]")

        if problems:
            raise AssertionError("\n".join(problems))


def listed() -> list[Break]:
    entries = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
    if unknown := entries.keys() - {"break"}:
        raise AssertionError(f"breaks.toml: each entry must begin with [[break]], not with {unknown}")
    return [Break(**entry) for entry in entries.get("break", [])]


def of(check: str, release: Path) -> Breaks:
    assert release in CHECKS[check]
    return Breaks(listed(), check, release.name)
