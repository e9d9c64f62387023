"""A story that `test_standings.py` shows to two releases. Hefei provides to Bozhou, and Wuhu supervises."""

import json
import time
from pathlib import Path

from cluster import Cluster, Json, event

SIDES = {"hefei": "SIDE_PROVIDER", "bozhou": "SIDE_CONSUMER"}


class Story:
    """One exchange under a grant of its own, for the purpose `care`. The programs `writer` record it."""

    def __init__(self, cluster: Cluster, writer: Path, name: str) -> None:
        self.cluster = cluster
        self.writer = writer
        self.name = name
        self.data_set = f"dataset:{name}"
        # The leaf of each bureau's report.
        self.reports: dict[str, int] = {}

        entry = {"data_set": self.data_set, "provider": "bureau:hefei", "title": name, "version": 1}
        self._submit("hefei", event("catalogue_published", entry | {"share_class": "SHARE_CLASS_CONDITIONAL"}))

        terms = {"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "data_sets": [self.data_set]}
        granted = terms | {"purposes": ["care"], "valid": {"from_ms": 1}}
        self.grant = self._submit("hefei", event("authorisation_granted", granted))
        self.used_ms = int(time.time() * 1000)

    def _write(self, bureau: str, command: str, stdin: str = "") -> Json:
        done = self.cluster.muniment(bureau, *command.split(), "--output=json", stdin=stdin, programs=self.writer)
        return json.loads(done.stdout)

    def _submit(self, bureau: str, record: Json) -> int:
        return int(self._write(bureau, "record submit -", json.dumps(record))["leaf"])

    def report(self, bureau: str, purpose: str = "tax", historic_ms: int = 0) -> int:
        body: Json = {"side": SIDES[bureau], "provider": "bureau:hefei", "consumer": "bureau:bozhou"}
        body |= {"exchange": self.name, "data_set": self.data_set, "purpose": purpose}
        body |= {"authorisation": {"index": self.grant}, "outcome": "OUTCOME_SUCCEEDED"}

        when = {"occurred_at": {"from_ms": historic_ms or self.used_ms}, "historic": historic_ms > 0}
        self.reports[bureau] = self._submit(bureau, event("access_executed", body, **when))
        return self.reports[bureau]

    def correct(self, bureau: str, leaf: int, field: str, value: str) -> None:
        self._submit(bureau, event("corrected", {"target": {"index": leaf}, "field": field, "value": value}))

    def reply(self, leaf: int, answer: str) -> None:
        self._write("bozhou", f"finding {answer} {leaf} --type outside-grant --text checked")

    def decide(self, leaf: int, outcome: str) -> None:
        """Opens a case, and closes it after Bozhou's explanation."""
        options = "--against bozhou --type outside-grant --answer-by 2199-01-01 --ground ungranted"
        case = self._write("wuhu", f"case open {leaf} {options}")["leaf"]

        self._write("bozhou", f"finding explain {case} --text repaired")
        self._write("wuhu", f"case close {case} --outcome {outcome} --text heard")
