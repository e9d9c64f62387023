"""The current programs on the directories that each release's `munimentd setup deploy` wrote."""

import contextlib
import http.client
import json
import re
import shutil
import ssl
from pathlib import Path

import stamp_authority
from bridge import Bridge
from staff_console import Console
from units import Units, watched

import fixture
import interface
from cluster import PATIENCE_S, directory, wait_until
from fixture import JOINED

PROGRAMS = directory("MUNIMENT_PROGRAMS")
ROOT = Path(__file__).resolve().parents[2]
# They have no series before the first alarm or refusal. A test of the manual compares its list with the code.
AFTER_A_FAULT = {"muniment_listed_alarms", "muniment_rate_limited_total"}
# The watcher omits them at 0. The fixtures have no returned finding, and none stays recent.
OMITTED_AT_0 = {"muniment_findings_recent_by_us", "muniment_findings_recent_of_our_data", "muniment_findings_returned"}
# What an operator wrote, or could not make again.
KEPT = ("bridge/*", "console/*.*", "console/keys/*.key", "restic/*", "keys/*", "import.key", "deploy/*.yaml")


def kept_files(own):
    return {file: file.read_bytes() for pattern in KEPT for file in own.glob(pattern)}


def generated_files(own):
    """The names of the units, Secrets and settings, without the copy of the shipped manifests."""
    return {file for file in own.glob("deploy/generated/**/*") if "manifests" not in file.parts}


class Deployed:
    def setUp(self):
        self.cluster, self.answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.home = self.cluster.home
        self.own = self.home / "ledger" / JOINED
        self.cluster.add_context(JOINED, JOINED)
        self.units = Units(self.cluster)
        self.stored = self.answers["deployment"]

    def test_the_stored_units_work_and_so_do_those_of_a_renewal(self):
        for unit, data in (("muniment", "data"), ("muniment-replica", "replica/data")):
            shutil.move(self.own / data, self.units.root / "var/lib" / unit / "data")
        shutil.move(self.home / "backup", self.units.root / "var/lib/muniment-backup/ledger")
        fixture.create_authority(self.home)

        self.check_units("stored")
        if self.release == fixture.PREVIOUS:
            self.check_monitoring()

        self.cluster.kill(*(name for name in self.cluster.members if name.startswith("muniment-")))
        self.cluster.stop(JOINED)
        self.renew(self.own, "etc/muniment-console")
        self.check_units("renewed")

    def test_the_directory_for_kubernetes_is_renewed_with_its_options(self):
        own = self.home / "kubernetes" / JOINED
        overlay = own / "deploy/generated/member/kustomization.yaml"
        released = json.loads(overlay.read_text())

        self.renew(own, "member/muniment-console")

        current = json.loads(overlay.read_text())
        self.assertEqual(current["namespace"], released["namespace"])

        # A label has the digest of a pod's Secret, so that a renewal restarts the pod.
        released["patches"] = [patch for patch in released["patches"] if '"value":"sha256-' not in patch["patch"]]
        for key in ("components", "images", "patches"):
            self.assertEqual([item for item in released[key] if item not in current[key]], [], key)

    def renew(self, own, console):
        """Renews all certificates, and deploys with a zone. `console` is where that puts the console's files."""
        kept = kept_files(own)
        generated = generated_files(own)
        certificate = own / "deploy/generated" / console / "tls.crt"
        old_certificate = certificate.read_text()

        self.cluster.munimentd("setup", "issue", own)
        zone = "Asia/Shanghai" if self.release in fixture.SINCE_0_5 else "UTC"
        self.cluster.munimentd("setup", "deploy", own, f"--time-zone={zone}")

        self.assertEqual([file for file, content in kept.items() if file.read_bytes() != content], [])
        self.assertEqual(generated - generated_files(own), set())
        self.assertEqual([file for file in generated_files(own) - generated if "export" in file.name], [])
        self.assertNotEqual(certificate.read_text(), old_certificate)
        proxy = own / "deploy/generated" / f"{console}-proxy/oauth2-proxy.toml"
        self.assertIn('cookie_expire = "30m"', proxy.read_text(), "the operator's setting")

    def check_units(self, phase):
        self.units.install()
        self.units.start("muniment", MUNIMENT_PEER_ADDRESSES=self.cluster.peers())
        self.cluster.start_all()

        # Both need a tag key of this year.
        for unit in ("muniment-bridge", "muniment-console"):
            self.cluster.muniment(JOINED, "tag", "keys", self.units.root / "etc" / unit)

        for unit in ("muniment-replica", "muniment-bridge"):
            self.units.start(unit)
        self.cluster.wait_ready()

        self.check_watcher()
        self.check_console()
        self.check_bridge_and_replica(phase)
        self.check_time_stamp_job()
        self.units.complete("muniment-backup")

    def check_watcher(self):
        self.units.start("muniment-watcher")
        metrics = watched(self.cluster, "muniment-watcher")
        self.assertEqual(set(self.stored["watcher"]) - set(interface.metrics(metrics)), set())
        self.assertRegex(metrics, r"(?m)^muniment_cases_open\S* 1$")

    def check_console(self):
        console = Console(self.units)
        console.start()
        for subject, roles in self.stored["staff"].items():
            status, context = console.call(subject, "context", {})
            if roles:
                self.assertEqual({"reader", *context["console"]["roles"]}, {"reader", *roles}, subject)
            else:
                self.assertEqual(status, 403, subject)

        newest = self.cluster.records(JOINED)[-1]["leaf"]
        for reply in (self.stored["reply"], console.explain("li", self.stored["finding"], seen=newest)):
            self.assertEqual(console.who(reply), "li")

    def post_row(self, row):
        """Calls the bridge with its stored token, and returns the status."""
        tls = ssl.create_default_context(cafile=self.own / "ca.pem")
        tls.verify_flags = ssl.VERIFY_DEFAULT
        token = (self.own / "bridge/persons.token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}

        intake = self.cluster.addresses["muniment-bridge"]["intake"]
        with contextlib.closing(http.client.HTTPSConnection(intake, timeout=PATIENCE_S, context=tls)) as connection:
            connection.request("POST", "/v1/rows/persons", json.dumps(row), headers)
            return connection.getresponse().status

    def check_bridge_and_replica(self, exchange):
        row = {"id": exchange, "time": "2025-03-01T09:30:00Z", "office": "police", "person": "340104199001010017"}
        wait_until("the bridge takes a row", lambda: self.post_row(row) == 200)

        self.cluster.add_context("muniment-replica", JOINED)
        found = self.cluster.json("muniment-replica", "query", "--submitter", JOINED, "--exchange", exchange)
        self.assertEqual(len(found), 1)

    def check_time_stamp_job(self):
        shutil.copy(self.home / "tsa.pem", self.units.root / "etc/muniment-timestamp")
        authority = stamp_authority.serve(self.addCleanup, self.home)
        size = str(self.cluster.json("hefei", "checkpoint", "show")["size"])

        self.units.complete("muniment-timestamp", TSA_URL=authority, no_proxy="*")
        self.assertTrue(self.cluster.records(JOINED, "--from", size, "--kind", "anchor"))

    def check_monitoring(self):
        """Every metric that the release's alerts and dashboard name is still served."""
        texts = [(self.release / "deploy/monitoring" / file).read_text() for file in ("alerts.yaml", "dashboard.json")]
        named = set(re.findall(r"\b(?:muniment|grpc_server)_[a-z_]+", "".join(texts)))

        # The deployed bridge has no check, and so lacks its metrics.
        Bridge(self.cluster, "nginx").start()

        def missing():
            scraped = [
                self.cluster.http(name, "/metrics") for name in self.cluster.members.keys() - {"muniment-console"}
            ]
            return sorted(named - AFTER_A_FAULT - OMITTED_AT_0 - set(re.findall(r"(?m)^\w+", "".join(scraped))))

        fixture.assert_eventually_none(missing)
        for metric in AFTER_A_FAULT:
            self.assertIn(f"`{metric}`", (ROOT / "docs/reference/metrics.md").read_text())
        for metric in OMITTED_AT_0:
            self.assertIn(f"`{metric}`", (ROOT / "docs/operate/monitoring.md").read_text())


globals().update(fixture.for_each(fixture.SINCE_0_4, Deployed))
