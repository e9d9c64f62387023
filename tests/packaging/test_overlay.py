"""The options of `munimentd setup deploy` for Kubernetes, on the directory that release 0.4.0 wrote.

`tests/packaging/kubernetes/deploy.sh` applies such overlays to a cluster.
"""

import json
import re
import subprocess
from pathlib import Path

import fixture
from cluster import ENVIRONMENT, PATIENCE_S, Json, directory, run
from fixture import JOINED

PROGRAMS = directory("MUNIMENT_PROGRAMS")
NETWORKS = ["10.1.0.0/16", "10.2.0.7/32", "2001:db8::/32"]


class Overlay:
    def setUp(self) -> None:
        self.cluster, _ = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.own = self.cluster.home / "kubernetes" / JOINED
        self.generated = self.own / "deploy/generated/member"

        # The stored repositories are not this test's.
        self.edit("deploy.toml", r"(?m)^(backups|keys_repository) = .*\n", "")

    def edit(self, name: str, pattern: str, replacement: str) -> None:
        text, count = re.subn(pattern, replacement, (self.own / name).read_text())
        self.assertGreater(count, 0, pattern)
        (self.own / name).write_text(text)

    def deploy(self, *options: str, code: int = 0, zone: str = "Europe/Tallinn") -> subprocess.CompletedProcess[str]:
        command = [PROGRAMS / "munimentd", "setup", "deploy", self.own, *options]
        return run(command, self.cluster.home, code=code, environment=ENVIRONMENT | {"TZ": zone})

    def manifest(self, name: str = "kustomization") -> Json:
        return json.loads((self.generated / f"{name}.yaml").read_text())

    def patched(self, kind: str, name: str, path: str = "") -> list[Json]:
        """The values that the overlay gives an object, at or below a path."""
        operations = []
        for patch in self.manifest()["patches"]:
            if patch["target"]["kind"] == kind and re.fullmatch(patch["target"]["name"], name):
                operations += json.loads(patch["patch"])
        return [operation["value"] for operation in operations if operation["path"].startswith(path)]

    def dialled_ports(self) -> set[int]:
        return {rule["port"] for rule in self.patched("NetworkPolicy", "muniment", "/spec/egress")}

    def contents(self) -> dict[Path, bytes]:
        return {file: file.read_bytes() for file in self.own.rglob("*") if file.is_file()}

    def test_a_renewal_opens_no_port_and_says_how_to(self) -> None:
        def exposure() -> list[Json]:
            names = ("muniment", "muniment-peer", "muniment-read", "muniment-replica")
            patches = [self.patched(kind, name) for kind in ("Service", "NetworkPolicy") for name in names]
            return [self.manifest()["resources"], *patches]

        released = exposure()
        self.assertIn("--clients-from", self.deploy().stdout)
        self.assertEqual(exposure(), released)

    def test_a_client_address_on_the_peer_host_shares_its_load_balancer(self) -> None:
        self.deploy("--clients-from", "0.0.0.0/0")
        self.deploy("--clients-from", ",".join(NETWORKS))
        self.deploy()

        (port,) = self.patched("Service", "muniment-peer", "/spec/ports/-")
        self.assertIn(f'endpoints = ["127.0.0.1:{port["port"]}"', (self.own / "contexts.toml").read_text())
        for policy in ("muniment", "muniment-replica"):
            callers = self.patched("NetworkPolicy", policy, "/spec/ingress")
            self.assertEqual([caller["ipBlock"]["cidr"] for caller in callers], NETWORKS)

    def test_other_hosts_get_load_balancers_of_their_own(self) -> None:
        self.edit("munimentd.toml", r"\[client\]", '[client]\nadvertise = "ledger.example:443"')
        self.deploy("--clients-from", ",".join(NETWORKS), "--replica-address", "read.example:8443")

        self.assertEqual(self.patched("Service", "muniment-peer", "/spec/ports/-"), [])
        for name, port in (("muniment-external", 443), ("muniment-replica-external", 8443)):
            service = self.manifest(name)["spec"]
            self.assertEqual(service["ports"][0]["port"], port)
            self.assertEqual(service["loadBalancerSourceRanges"], NETWORKS)

    def test_the_member_may_dial_a_later_member_after_a_sync(self) -> None:
        cluster = self.cluster
        cluster.start_all()
        invitation = cluster.change_members("hefei-admin", "member", "invite", cluster.set_up("chizhou"))
        for bureau in ("bozhou", "wuhu"):
            cluster.change_members(f"{bureau}-admin", "proposal", "approve", str(invitation["leaf"]))
        cluster.munimentd("setup", "finish", "ledger/chizhou", "--invitation", "chizhou.invitation")
        cluster.start("chizhou")

        self.edit("contexts.toml", r"endpoints = .*", f'endpoints = ["{cluster.addresses[JOINED]["client"]}"]')
        muniment = [PROGRAMS / "muniment", "--config", self.own / "contexts.toml", "--context", f"{JOINED}-admin"]
        cluster.json("wuhu-admin", "member", "list", "--wait", str(PATIENCE_S))
        run([*muniment, "member", "list", "--wait", str(PATIENCE_S)])
        run([*muniment, "member", "sync"])
        self.deploy()

        self.assertIn(int(cluster.addresses["chizhou"]["peer"].split(":")[1]), self.dialled_ports())

    def test_the_member_may_dial_the_ports_that_the_operator_names(self) -> None:
        listed = self.dialled_ports()
        self.edit("munimentd.toml", r"\[peer\]", '[peer]\naddresses = { 1 = "a.example:1001", 2 = "[::1]:1002" }')
        self.deploy("--peer-ports", "8444")
        self.deploy()

        self.assertEqual(self.dialled_ports(), listed | {1001, 1002, 8444})

    def test_the_export_is_added_only_on_request(self) -> None:
        self.deploy()
        self.assertNotIn("export", json.dumps(self.manifest()))

        self.deploy("--export")
        components = [Path(component).name for component in self.manifest()["components"]]
        self.assertGreater(components.index("export"), components.index("networkpolicy"), "it patches the policies")
        self.assertIn("muniment-export-client", [secret["name"] for secret in self.manifest()["secretGenerator"]])

    def test_all_copies_of_the_ledger_grow(self) -> None:
        self.assertIn("Grow the volumes", self.deploy("--storage", "1Ti").stdout)
        self.assertNotIn("Grow the volumes", self.deploy().stdout)

        self.assertEqual(self.patched("PersistentVolumeClaim", "muniment-backup"), ["1Ti"])
        for name in ("muniment", "muniment-replica"):
            self.assertEqual(self.patched("StatefulSet", name), ["1Ti"])

    def test_a_changed_secret_keeps_its_name_and_restarts_only_its_pod(self) -> None:
        self.deploy()
        console = self.patched("Deployment", "muniment-console")
        watcher = self.patched("Deployment", "muniment-watcher")

        self.cluster.munimentd("setup", "issue", self.own, "--client", "watcher")
        self.deploy()

        for secret in self.manifest()["secretGenerator"]:
            self.assertTrue(secret["options"]["disableNameSuffixHash"], secret["name"])
        self.assertEqual(self.patched("Deployment", "muniment-console"), console)
        self.assertNotEqual(self.patched("Deployment", "muniment-watcher"), watcher)

    def test_the_time_zone_reaches_all_that_use_local_time(self) -> None:
        self.assertIn("--time-zone", self.deploy(zone="UTC", code=1).stderr)
        self.deploy("--time-zone", "Asia/Shanghai")
        self.assertNotIn("--time-zone", self.deploy().stdout)

        self.assertEqual(self.patched("CronJob", "muniment-backup", "/spec/timeZone"), ["Asia/Shanghai"])
        for name in ("muniment-console", "muniment-watcher"):
            self.assertIn([{"name": "TZ", "value": "Asia/Shanghai"}], self.patched("Deployment", name))

    def test_a_watcher_without_a_console_also_needs_a_time_zone(self) -> None:
        (self.own / "console").rename(self.own / "unused")
        self.assertIn("--time-zone", self.deploy(zone="UTC", code=1).stderr)

    def test_a_wrong_option_is_named_and_changes_nothing(self) -> None:
        before = self.contents()
        for options, error in (
            ("--storage 199Gi", "cannot shrink volumes of 200Gi"),
            ("--clients-from 10.1.2.3", "prefix length"),
            ("--clients-from 10.1.2.3/8", "first address"),
            ("--clients-from 10.0.0.0/8,10.0.0.0/33", '"10.0.0.0/33"'),
            ("--clients-from 10.0.0.0/8 --to systemd", "use a firewall"),
            ("--time-zone Asia/Shangai", "name of a zone"),
            ("--time-zone Asia", "name of a zone"),
            ("--time-zone /etc/localtime", "name of a zone"),
        ):
            self.assertIn(error, self.deploy(*options.split(), code=1).stderr)
            self.assertTrue(self.contents() == before, options)


# A later release's directory has these options already, and `test_deployment.py` checks that a renewal keeps them.
ONLY_0_4 = [release for release in fixture.SINCE_0_4 if release not in fixture.SINCE_0_5]
globals().update(fixture.for_each(ONLY_0_4, Overlay))
