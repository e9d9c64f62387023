"""Findings and cases raise the shipped alerts, through real watchers and a real Prometheus.

Run it with `cargo xtask test monitoring`.
"""

import json
import os
import shutil
import textwrap
import time
import unittest
import urllib.parse
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cluster import PATIENCE_S, Cluster, Json, event, run, wait_until

ROOT = Path(__file__).resolve().parents[3]
MONITORING = ROOT / "deploy/monitoring"
# Hefei is the claimant, so it can read the records, but nothing concerns it. Wuhu is the supervisor.
WATCHED = ("hefei", "bozhou")

# An alert's name, the bureau whose watcher raised it, and its labels `concerns`, `type` and `claimant`.
Alert = tuple[str, ...]
CLAIM = ("MunimentFindingUnanswered", "bozhou", "bozhou", "outside_grant", "hefei")
RETURNED = ("MunimentFindingReturned", "bozhou", "bozhou", "outside_grant")
OPEN = ("MunimentCaseOpen", "bozhou", "bozhou")
OVERDUE = ("MunimentCaseOverdue", "bozhou", "bozhou")


class Prometheus:
    """Scrapes the watchers, with each one's bureau as `instance`. It is killed with the cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        run([MONITORING / "check.sh", "--prepare"])
        program = shutil.which("prometheus", path=os.pathsep.join([os.environ["PATH"], f"{ROOT}/target/tools/bin"]))
        assert program, "Prometheus is not installed"
        _, rules = (MONITORING / "alerts.yaml").read_text().split("\nspec:\n")
        (cluster.home / "rules.yaml").write_text(textwrap.dedent(rules))
        targets = [
            {"targets": [cluster.addresses[f"{bureau}-watcher"]["internal"]], "labels": {"instance": bureau}}
            for bureau in WATCHED
        ]
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["rules.yaml"],
            "scrape_configs": [{"job_name": "muniment-watcher", "static_configs": targets}],
        }
        (cluster.home / "prometheus.yml").write_text(json.dumps(config))
        address = cluster.reserve("prometheus", "internal")["internal"]
        options = ["--config.file=prometheus.yml", "--storage.tsdb.path=series", f"--web.listen-address={address}"]
        cluster.launch("prometheus", [program, *options])
        wait_until("Prometheus is ready", lambda: cluster.responds("prometheus", "/-/ready"))

    def get(self, path: str) -> Json:
        return json.loads(self.cluster.http("prometheus", f"/api/v1/{path}"))["data"]

    def wait_for(self, expression: str) -> None:
        path = "query?" + urllib.parse.urlencode({"query": expression})
        wait_until(expression, lambda: self.get(path)["result"])

    def evaluated_at(self) -> datetime:
        """When the latest complete evaluation of the rules began."""
        return min(datetime.fromisoformat(group["lastEvaluation"]) for group in self.get("rules")["groups"])

    def alerts(self, state: str = "firing") -> set[Alert]:
        """The alerts that come from a watcher."""
        names = ("alertname", "instance", "concerns", "type", "claimant")
        found = [alert["labels"] for alert in self.get("alerts")["alerts"] if alert["state"] == state]
        found = [labels for labels in found if labels.get("job") == "muniment-watcher"]
        return {tuple(labels[name] for name in names if name in labels) for labels in found}

    def catch_up(self) -> None:
        """Waits until the alerts rest on polls that began after this call."""
        # The first success may end a poll that was already running.
        for _ in range(2):
            self.wait_for(f"count(muniment_findings_last_success_timestamp_seconds > {time.time()}) == {len(WATCHED)}")
        scraped_at = datetime.now(UTC)
        wait_until("the rules are evaluated", lambda: self.evaluated_at() > scraped_at)


class Alerts(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = cluster = Cluster.temporary(self.addCleanup)
        wuhu = {"number": 3, "name": "wuhu", "region": "gbt2260:340200", "roles": ["ROLE_SUPERVISOR"]}
        cluster.approve(cluster.submit("hefei-admin", event("bureau_updated", wuhu)))
        for bureau in WATCHED:
            address = cluster.reserve(f"{bureau}-watcher", "internal")["internal"]
            watch = ["finding", "watch", "--metrics", address, "--interval=1s", f"--cache={bureau}.cache"]
            cluster.add_context(bureau, bureau, "reader")
            context = ["--config=ledger/moved.toml", "--context", f"{bureau}-reader"]
            cluster.launch(f"{bureau}-watcher", [cluster.programs / "muniment", *context, *watch])
        self.prometheus = Prometheus(cluster)

    def expect(self, *alerts: Alert, after_new_polls: bool = False) -> None:
        """Waits until exactly these alerts fire. Without new polls, a wrong one may still be to come."""
        try:
            if after_new_polls:
                self.prometheus.catch_up()
            wait_until(f"exactly {alerts} fire", lambda: self.prometheus.alerts() == set(alerts))
        except AssertionError as error:
            logs = [(self.cluster.home / f"{bureau}-watcher.log").read_text() for bureau in WATCHED]
            raise AssertionError("\n".join([f"firing: {self.prometheus.alerts()}", *logs])) from error

    def open_case(self, leaf: int, answer_within_s: int) -> str:
        """Returns the case's leaf. A slow machine may miss a near deadline, and then tries a later one."""
        while True:
            deadline = datetime.now(UTC).replace(microsecond=0) + timedelta(seconds=answer_within_s)
            options = ["--against=bozhou", "--type=outside-grant", "--ground=No grant", "--answer-by"]
            try:
                return str(self.cluster.json("wuhu", "case", "open", str(leaf), *options, deadline.isoformat())["leaf"])
            except AssertionError:
                if datetime.now(UTC) < deadline or answer_within_s > PATIENCE_S:
                    raise
            answer_within_s *= 2

    def test_an_application_alerts_its_provider_and_a_suspension_the_grantee(self) -> None:
        muniment = self.cluster.muniment
        muniment("hefei", "catalogue", "publish", "roads", "--title=Roads")
        muniment("bozhou", "application", "submit", "--data-set=roads", "--purpose=care")
        self.expect(("MunimentReplyOwed", "hefei", "hefei"))

        muniment("hefei", "application", "approve", "--applicant=bozhou")
        muniment("hefei", "authorisation", "suspend", "--to=bozhou")
        self.expect(("MunimentGrantChanged", "bozhou", "bozhou"))

    def test_a_claim_and_a_missed_deadline_alert_the_accused_until_it_replies(self) -> None:
        cluster = self.cluster
        self.expect(after_new_polls=True)
        self.assertEqual(self.prometheus.alerts("pending"), set())

        served = {"side": "SIDE_PROVIDER", "exchange": "one", "data_set": "dataset:a", "rows": 1}
        served |= {"provider": "bureau:hefei", "consumer": "bureau:bozhou", "outcome": "OUTCOME_SUCCEEDED"}
        leaf = cluster.submit("hefei", event("access_executed", served))["leaf"]
        self.expect(CLAIM)

        distant = self.open_case(leaf, answer_within_s=86_400)
        self.expect(CLAIM, OPEN)
        missed = self.open_case(leaf, answer_within_s=3)
        self.expect(CLAIM, OPEN, OVERDUE, after_new_polls=True)

        # A case needs a reply of its own.
        cluster.muniment("bozhou", "finding", "deny", str(leaf), "--text=We made no such call")
        self.expect(OPEN, OVERDUE)
        cluster.muniment("bozhou", "finding", "explain", distant, missed, "--text=The call was not ours")
        self.expect(after_new_polls=True)

        # An acceptance returns when its record changes, until it is confirmed.
        cluster.muniment("bozhou", "finding", "accept", str(leaf))
        more_rows = {"target": {"index": leaf}, "field": "rows", "value": "9"}
        correction = cluster.submit("hefei", event("corrected", more_rows))["leaf"]
        self.expect(CLAIM, RETURNED)
        cluster.muniment("bozhou", "finding", "accept", str(leaf), f"--corrections-until={correction}")
        self.expect()
        self.prometheus.wait_for('muniment_findings_recent_by_us{concerns="bozhou", state="established"} == 1')
        self.prometheus.wait_for('muniment_findings_recent_of_our_data{concerns="hefei", other="bozhou"} == 1')

        # alerts_test.yaml covers the 30 minutes until it fires.
        cluster.stop("hefei-watcher")
        failing = {("MunimentWatcherFailing", "hefei")}
        wait_until("the stopped watcher is noticed", lambda: self.prometheus.alerts("pending") == failing)
