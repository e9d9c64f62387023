"""Each release's manifests and systemd unit, with the current programs as processes in place of its image.

A container gets a directory for its root, with nothing but its mounts. Only its network addresses are replaced.
"""

import json
import os
import re
import shutil
import signal
from pathlib import Path

import bridge
import stamp_authority
import yaml
from units import watched

import fixture
from cluster import ENVIRONMENT, directory, event, run, wait_until

PROGRAMS = directory("MUNIMENT_PROGRAMS")
ROOT = Path(__file__).resolve().parents[2]
ACCESS = {"side": "SIDE_PROVIDER", "provider": "org:a", "consumer": "org:b", "data_set": "dataset:c"}
# What tests/packaging/by-hand.md has an operator write.
BRIDGE_CONTEXTS = """\
current = "bridge"

[contexts.bridge]
endpoints = ["muniment.hefei.example:7443"]
bureau = 1
certificate = "tls.crt"
key = "tls.key"
authorities = [{ ca = "ca.pem" }]
trust = "trust.json"
state = "/var/lib/muniment/client"
import_key = "/etc/muniment/keys/import.key"
"""
BRIDGE_CONFIG = """\
state = "/var/lib/muniment/bridge"
intake.listen = "0.0.0.0:7450"
intake.certificate = "/etc/muniment/client/node.crt"
intake.key = "/etc/muniment/client/node.key"
internal.listen = "0.0.0.0:7452"
sources.api = { mapping = "api.toml", terminal = "gw-1", token_file = "/etc/muniment/keys/api.token" }
"""


def contents(volume):
    return {file: file.read_bytes() for file in volume.rglob("*") if file.is_file()}


class Deployment:
    """A release's ledger, and the means to run its manifests."""

    def setUp(self):
        self.cluster, self.answers = fixture.open_ledger(self.addCleanup, self.release, PROGRAMS)
        self.home, self.deploy = self.cluster.home, fixture.PREVIOUS / "deploy"
        (self.entrypoint,) = json.loads(self.text("image/Containerfile").split("ENTRYPOINT")[1])
        self.config_maps = {}
        for overlay in ("base", "overlays/bureau-example"):
            for generated in self.load(f"{overlay}/kustomization.yaml")["configMapGenerator"]:
                literals = (literal.split("=", 1) for literal in generated["literals"])
                self.config_maps.setdefault(generated["name"], {}).update(literals)

    def text(self, name):
        return (self.deploy / name).read_text()

    def load(self, name):
        return yaml.safe_load(self.text(f"kustomize/{name}"))

    def fill(self, volume, files):
        """Copies files into a volume, with the mode that the manifests give to Secrets."""
        for name, source in files.items():
            target = self.home / "volumes" / volume / name
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(self.home / "ledger" / source, target)
            target.chmod(0o400)

    def create_volumes(self):
        """The Secrets and the ConfigMap of tests/packaging/by-hand.md, and the release's data and backup."""
        self.fill("muniment-founding", {"founding": "founding", "trust.json": "trust.json"})
        self.fill("muniment-keys", {key.name: key for key in self.home.glob("ledger/bozhou/keys/*")})
        self.fill("muniment-tls", {"tls.crt": "bozhou/node.pem", "tls.key": "bozhou/node.key"})
        self.fill("muniment-replica-tls", {"tls.crt": "bozhou/replica.pem", "tls.key": "bozhou/replica.key"})
        shutil.move(self.home / "ledger/bozhou/data", self.volume("data-bozhou") / "data")
        shutil.move(self.home / "backup", self.volume("muniment-backup") / "ledger")

    def volume(self, name):
        path = self.home / "volumes" / name
        path.mkdir(parents=True, exist_ok=True)
        return path

    def mount(self, name, pod, container):
        """Returns a container's root, and its read-only volumes."""
        root, read_only = self.home / "roots" / name / container["name"], []
        shutil.rmtree(root, ignore_errors=True)
        sources = {
            volume["name"]: volume[kind][key]
            for volume in pod["volumes"]
            for kind, key in (("configMap", "name"), ("secret", "secretName"), ("persistentVolumeClaim", "claimName"))
            if kind in volume
        }
        for mount in container["volumeMounts"]:
            # The others are claims from the StatefulSet's template.
            volume = self.volume(sources.get(mount["name"], f"{mount['name']}-{name}"))
            point = root / mount["mountPath"].lstrip("/")
            point.parent.mkdir(parents=True, exist_ok=True)
            point.symlink_to(volume)
            read_only += [volume] if mount.get("readOnly") else []
        return root, read_only

    def process(self, root, words, variables):
        """The command and the environment, with absolute paths below `root`. There is no temporary directory."""

        def below(value):
            return f"{root}{value}" if value.startswith("/") else value

        environment = ENVIRONMENT | {"TMPDIR": below("/tmp"), "HOME": below("/")}
        environment |= {name: below(value) for name, value in variables.items()}
        return [PROGRAMS / Path(words[0]).name, *map(below, words[1:])], environment

    def container(self, name, pod, container):
        root, read_only = self.mount(name, pod, container)
        variables = {}
        for source in container.get("envFrom", []):
            variables |= self.config_maps[source["configMapRef"]["name"]]
        literals = [variable for variable in container.get("env", []) if "value" in variable]
        variables |= {variable["name"]: variable["value"] for variable in literals}
        if address := variables.get("MUNIMENT_MEMBER_ADDRESS"):
            variables["MUNIMENT_MEMBER_ADDRESS"] = self.resolve(address)
        words = [*container.get("command", [self.entrypoint]), *container["args"]]
        return *self.process(root, words, variables), read_only

    def resolve(self, address):
        """Where one of the member's Services leads."""
        services = yaml.safe_load_all(self.text("kustomize/base/services.yaml"))
        ports = {f"{one['metadata']['name']}:{port['port']}": port for one in services for port in one["spec"]["ports"]}
        return self.cluster.addresses["bozhou"][ports[address]["targetPort"]]

    def on_loopback(self, name):
        listeners = {f"MUNIMENT_{port.upper()}_LISTEN": at for port, at in self.cluster.addresses[name].items()}
        return listeners | {"MUNIMENT_PEER_ADDRESSES": self.cluster.peers()}

    def wait_for_probes(self, name, container):
        for probe in (container[key]["httpGet"] for key in container if key.endswith("Probe")):
            self.assertIn(probe["port"], ("internal", 7452))
            wait_until(f"{name} answers {probe}", lambda path=probe["path"]: self.cluster.responds(name, path))

    def complete(self, name, pod, containers):
        """Runs containers one after another. Each must succeed, and leave its read-only volumes alone."""
        for container in containers:
            command, environment, read_only = self.container(name, pod, container)
            before = list(map(contents, read_only))
            run(command, self.home, environment=environment)
            self.assertTrue(list(map(contents, read_only)) == before, f"{container['name']} changed a read-only volume")


class Manifests(Deployment):
    """The released unit's configuration is that of node 1, and the example overlay that of node 2."""

    def start_pod(self, name, pod):
        self.complete(name, pod, pod.get("initContainers", []))
        (container,) = pod["containers"]
        command, environment, _ = self.container(name, pod, container)
        shown = run([command[0], "config", "show"], self.home, environment=environment).stdout
        for port in container["ports"]:
            self.assertRegex(shown, rf"(?m)^{port['name']}\.listen\W+0\.0\.0\.0:{port['containerPort']}\b")
        self.cluster.reserve(name, *(port["name"] for port in container["ports"]))
        self.cluster.launch(name, command, environment | self.on_loopback(name))
        self.wait_for_probes(name, container)

    def start_unit(self):
        """Installs Hefei's member as tests/packaging/by-hand.md does, and starts it."""
        root, own = self.home / "roots/server", self.home / "ledger/hefei"
        shutil.copytree(own / "keys", root / "etc/muniment/keys")
        for file in (own / "node.pem", own / "node.key", self.home / "ledger/founding"):
            shutil.copy(file, root / "etc/muniment")
        config = self.text("systemd/munimentd.toml").replace('"/', f'"{root}/')
        (root / "etc/muniment/munimentd.toml").write_text(config)
        unit = dict(re.findall(r"^(\w+)=(.*)", self.text("systemd/muniment.service"), re.MULTILINE))
        (root / "var/lib" / unit["StateDirectory"]).mkdir(parents=True)
        shutil.move(own / "data", root / "var/lib" / unit["StateDirectory"])
        variables = dict([unit["Environment"].split("=")]) | self.on_loopback("hefei")
        command, environment = self.process(root, unit["ExecStartPre"].split(), variables)
        run(command, self.home, environment=environment)
        self.cluster.launch("hefei", *self.process(root, unit["ExecStart"].split(), variables))
        return signal.Signals["SIG" + re.findall(r"kill -(\w+)", unit["ExecReload"])[0]]

    def write_and_compare(self, context):
        leaf = self.cluster.submit(context, event("access_executed", ACCESS | {"exchange": context}))["leaf"]
        self.assertEqual(fixture.history(self.cluster, context), fixture.history(self.cluster, "wuhu"))
        return leaf

    def test_the_member_the_replica_the_restore_the_backup_job_and_the_unit_work(self):
        cluster = self.cluster
        self.create_volumes()
        for bureau in set(cluster.bureaus) - {"hefei", "bozhou"}:
            cluster.start(bureau, settings=["network=wan"])
        reload = self.start_unit()
        member = self.load("base/member.yaml")["spec"]["template"]["spec"]
        self.start_pod("bozhou", member)
        cluster.wait_ready()
        cluster.members["hefei"].send_signal(reload)
        for bureau in ("hefei", "bozhou"):
            cluster.add_context(bureau, bureau)
            self.assertEqual(fixture.history(cluster, bureau), self.answers["history"])

        # The member loses its volume, and is restored from the release's backup.
        cluster.stop("bozhou")
        shutil.rmtree(self.volume("data-bozhou"))
        restore, backup = (operation["value"] for operation in self.load("components/restore/patch.yaml"))
        member["volumes"].append(backup)
        self.complete("bozhou", member, [restore])
        restored = json.loads(cluster.munimentd("fsck", "--json", self.volume("data-bozhou") / "data"))
        self.assertEqual(restored["leaves"], self.answers["backup"]["leaves"])
        # A pod that restarts with the component must leave the volume alone.
        member["initContainers"].insert(0, restore)
        self.start_pod("bozhou", member)
        self.write_and_compare("bozhou")

        self.start_pod("bozhou-replica", self.load("components/replicas/replicas.yaml")["spec"]["template"]["spec"])
        cluster.add_context("bozhou-replica", "bozhou")
        leaf = self.write_and_compare("bozhou-replica")

        # The job continues the release's backup.
        job = self.load("components/backup/cronjob.yaml")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        self.complete("job", job, job["initContainers"] + job["containers"])
        shutil.move(self.volume("muniment-backup") / "ledger", self.home / "backup")
        self.assertGreater(fixture.backup_report(cluster)["leaves"], leaf)
        cluster.stop_all()


class Clients(Deployment):
    """Hefei's bridge, its check beside a gateway, and its time-stamp job."""

    def issue(self, role):
        """The path, without the extension, of the certificate for a job that needs this role."""
        return "hefei/client"

    def fill_client(self, volume, role, contexts, certificate="client.pem", key="client.key"):
        issued = self.issue(role)
        files = {certificate: f"{issued}.pem", key: f"{issued}.key"}
        self.fill(volume, files | {"ca.pem": "hefei/ca.pem", "trust.json": "trust.json"})
        endpoint = self.cluster.addresses["hefei"]["client"]
        (self.volume(volume) / "contexts.toml").write_text(contexts.replace("muniment.hefei.example:7443", endpoint))

    def start_bridge(self, name, role, pod, container, config):
        """Writes the configuration and the context of tests/packaging/by-hand.md, and waits for the probes."""
        root, stored = self.home / "roots" / name / container["name"], bridge.Bridge(self.cluster, name)
        secret = next(volume["secret"] for volume in pod["volumes"] if volume["name"].endswith("client"))
        self.fill_client(secret["secretName"], role, BRIDGE_CONTEXTS.replace('"/', f'"{root}/'), "tls.crt", "tls.key")
        config_map = next(volume["configMap"] for volume in pod["volumes"] if "configMap" in volume)
        config = bridge.on_loopback(config.replace('"/', f'"{root}/'), stored.addresses)
        (self.volume(config_map["name"]) / Path(container["args"][-1]).name).write_text(config)
        command, environment, _ = self.container(name, pod, container)
        self.cluster.launch(stored.process, command, environment)
        self.wait_for_probes(stored.process, container)
        return stored

    def check_intake(self):
        """The pod takes over the import key and the state of a bridge that the release ran."""
        self.fill(
            "muniment-bridge-keys", {"import.key": "hefei/import.key", "api.token": "../bridges/traefik/api.token"}
        )
        self.fill("muniment-bridge", {"api.toml": "../bridges/traefik/api.toml"})
        self.fill("muniment-bridge-client", {"node.crt": "hefei/node.pem", "node.key": "hefei/node.key"})
        shutil.move(self.home / "bridges/traefik/state", self.volume("state-traefik") / "bridge")
        pod = self.load("components/bridge/bridge.yaml")["spec"]["template"]["spec"]
        intake = self.start_bridge("traefik", "reporter", pod, pod["containers"][0], BRIDGE_CONFIG)
        intake.has_tls = True
        intake.deliver(intake.home / "api.log")
        # Since 0.4.0, the mapping skips the sample's failed login.
        skipped = int(self.release in fixture.SINCE_0_4)
        self.assertEqual(intake.rows(), {"written": 0, "present": 4 - skipped, "skipped": skipped, "rejected": 0})
        self.assertEqual(len(intake.new_records()), len(self.answers["bridges"]["traefik"]["new records"]))

    def check_sidecar(self):
        pod = self.load("examples/gateway-check/patch.yaml")["spec"]["template"]["spec"]
        config = self.text("kustomize/examples/gateway-check/check.toml")
        sidecar = self.start_bridge("nginx", "checker", pod, pod["initContainers"][0], config)
        allowed = self.answers["bridges"]["nginx"]["responses"][0]
        wait_until("the check allows", lambda: sidecar.request(*allowed["request"]) == allowed["response"])

    def check_time_stamp_job(self):
        """The script, as the CronJob and as the unit run it."""
        fixture.create_authority(self.home, ca="new-tsa.pem")
        self.fill_client("muniment-timestamp", "stamper", self.text("timestamp/contexts.toml"))
        self.fill("muniment-timestamp", {"tsa.pem": "../new-tsa.pem"})

        job = list(yaml.safe_load_all(self.text("timestamp/cronjob.yaml")))[-1]
        pod = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        (container,) = pod["containers"]
        root, _ = self.mount("timestamp", pod, container)
        settings = dict(re.findall(r"^(\w+)=(.*)", self.text("timestamp/settings.env"), re.MULTILINE))
        settings["TSA_URL"] = stamp_authority.serve(self.addCleanup, self.home)
        of_job = {variable["name"]: variable["value"] for variable in container["env"]}
        of_unit = dict(re.findall(r"^Environment=(\w+)=(.*)", self.text("timestamp/muniment-timestamp.service"), re.M))
        for variables in (of_job, of_unit | {"TSA_CA": "opaque", "TSA_DIGEST": "sm3"}):
            _, environment = self.process(root, ["muniment"], settings | variables)
            environment |= {"PATH": f"{PROGRAMS}{os.pathsep}{environment['PATH']}", "no_proxy": "*"}
            size = str(self.cluster.json("hefei", "checkpoint", "show")["size"])
            run(["sh", self.deploy / "timestamp/muniment-timestamp.sh"], self.home, environment=environment)
            self.assertEqual(len(self.cluster.records("hefei", "--from", size, "--kind", "anchor")), 2)

    def test_the_bridge_the_check_beside_a_gateway_and_the_time_stamp_job_work(self):
        self.cluster.start_all()
        self.check_intake()
        self.check_sidecar()
        self.check_time_stamp_job()


class GeneratedSecrets(Deployment):
    """The joined bureau's watcher and console, with the Secrets that the release's `setup deploy` generated."""

    def start_pod(self, name, secret):
        """Returns the pod's first container, and its root."""
        pod = self.load(f"components/{name}/{name}.yaml")["spec"]["template"]["spec"]
        container = pod["containers"][0]
        root, _ = self.mount(name, pod, container)

        generated = self.home / "kubernetes" / fixture.JOINED / "deploy/generated/member" / secret
        shutil.copytree(generated, self.volume(secret), dirs_exist_ok=True)
        member = self.cluster.addresses[fixture.JOINED]["client"]
        for file in self.volume(secret).glob("*.toml"):
            file.write_text(file.read_text().replace('"/', f'"{root}/').replace("muniment.audit.svc:7443", member))

        listener = self.cluster.reserve(name, "internal")["internal"]
        container["args"] = [word.replace("0.0.0.0:9466", listener) for word in container["args"]]
        command, environment, _ = self.container(name, pod, container)
        self.cluster.launch(name, command, environment)
        return container, root

    def test_the_watcher_and_the_console_work(self):
        self.cluster.start_all()
        watcher, _ = self.start_pod("watcher", "muniment-watcher-client")
        self.wait_for_probes("watcher", watcher)
        self.assertRegex(watched(self.cluster, "watcher"), r"(?m)^muniment_cases_open\S* 1$")

        console, root = self.start_pod("console", "muniment-console")
        probe, environment = self.process(root, console["livenessProbe"]["exec"]["command"], {})
        wait_until("the console's probe passes", lambda: not run(probe, code=None, environment=environment).returncode)

    def test_an_operators_overlay_still_finds_every_base_and_component(self):
        released = [file.relative_to(self.deploy) for file in self.deploy.rglob("kustomization.yaml")]
        self.assertEqual([file for file in released if not (ROOT / "deploy" / file).exists()], [])


class CurrentClients(Clients):
    """The current manifests, with the Secrets of a release."""

    def setUp(self):
        super().setUp()
        self.deploy = ROOT / "deploy"


class LimitedClients(CurrentClients):
    """The same, with a limited certificate from tests/packaging/by-hand.md in each Secret."""

    def issue(self, role):
        (commands,) = re.findall(r"(?s)```sh job\n(.*?)```", (ROOT / "tests/packaging/by-hand.md").read_text())
        variables = {"TRUST_DOMAIN": "hefei.dev.anhui.example", "ROLE": role, "NAME": role}
        run(["bash", "-euo", "pipefail", "-c", commands], self.home / "ledger/hefei", "", 0, ENVIRONMENT | variables)
        return f"hefei/{role}"

    def test_the_bridge_the_check_beside_a_gateway_and_the_time_stamp_job_work(self):
        super().test_the_bridge_the_check_beside_a_gateway_and_the_time_stamp_job_work()
        metrics = self.cluster.http("hefei", "/metrics")
        for role in ("reporter", "checker", "stamper"):
            self.assertIn(f'muniment_caller_certificate_expiry_timestamp_seconds{{caller="{role}/{role}"}}', metrics)


globals().update(fixture.for_each([fixture.PREVIOUS], Manifests))
globals().update(fixture.for_each([fixture.PREVIOUS], Clients))
globals().update(fixture.for_each(fixture.SINCE_0_4, GeneratedSecrets))
# Later releases have the same Secrets.
ONLY_0_3 = [release for release in fixture.SINCE_0_3 if release not in fixture.SINCE_0_4]
globals().update(fixture.for_each(ONLY_0_3, CurrentClients))
globals().update(fixture.for_each(ONLY_0_3, LimitedClients))
