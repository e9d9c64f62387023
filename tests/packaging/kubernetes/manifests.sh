#!/usr/bin/env bash
# What `deploy/` can show without a cluster: whether it renders, whether Kubernetes and systemd know every word in it, and whether
# it gives the member more rights than it needs.
#
#   LAB=DIRECTORY manifests.sh    where lab/up.sh left its programs; with --prepare it only installs its tools
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
: "${LAB:?the directory of the Kubernetes lab}"
python=$root/target/tools/manifests/bin/python3
work=$(mktemp --directory)
trap 'rm -rf "$work"' EXIT

passed=0 failed=0
check() { # WHAT COMMAND...
  local begun=$SECONDS
  if "${@:2}" >"$work/out" 2>&1; then
    passed=$((passed + 1))
    printf 'ok    %3d s  %s\n' $((SECONDS - begun)) "$1"
  else
    failed=$((failed + 1))
    printf 'FAIL  %3d s  %s\n' $((SECONDS - begun)) "$1"
    tail --lines 40 "$work/out" | sed 's/^/      | /'
  fi
}

install_tools() {
  "$root/tests/packaging/kubernetes/lab/compile.sh" --no-addons
  [ -x "$python" ] || python3 -m venv "$root/target/tools/manifests"
  local install=("$python" -m pip install --quiet --no-compile --disable-pip-version-check checkov==3.4.20 kubernetes-validate==1.37.0)
  # pip does not ask again for a download that arrived damaged.
  "${install[@]}" || "${install[@]}" || "${install[@]}"
  command -v systemd-analyze >/dev/null && return
  apt-get --quiet update
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends -o DPkg::Lock::Timeout=120 systemd
}

render() { # DIRECTORY [NAME]: into a file of that name, or of the directory's. A warning is an error.
  "$LAB/bin/kubernetes" kubectl kustomize "$1" 2>&1 >"$work/${2:-$(basename "$1")}.yaml" | tee "$work/warnings" && [ ! -s "$work/warnings" ]
}
render_full_example() {
  "$root/tests/packaging/kubernetes/full-example.sh" "$work/deploy" && render "$work/deploy/kustomize/overlays/bureau-example" full-example
}

# An overlay of release 0.2.0 has no Secret for backups, and no custom metrics. Call it after render_full_example.
needs_nothing_new() {
  local overlay=$work/deploy/kustomize/overlays/released
  mkdir "$overlay" && cat >"$overlay/kustomization.yaml" <<END
resources: [../../base]
components: [../../components/replicas, ../../components/autoscaler, ../../components/backup]
END
  render "$overlay" && [ "$(grep --count 'secretName: muniment-replica-tls' "$work/released.yaml")" = 2 ] &&
    ! grep -e muniment-backup-tls -e muniment_reads_per_second "$work/released.yaml"
}

# A service mesh takes `grpc` for HTTP/2 without TLS, and stock gRPC clients verify a DNS name.
suits_other_software() {
  grep --quiet 'appProtocol: tls' "$work/bureau-example.yaml" && ! grep 'appProtocol: grpc' "$work"/*.yaml &&
    grep --quiet -- '- muniment' < <(grep --after-context 1 dnsNames: "$work/bureau-example.yaml")
}

valid() {
  local oldest
  oldest=$(sed -n 's/^The manifests need Kubernetes \([0-9.]*\) .*/\1/p' "$root/docs/operate/deployment.md")
  "$python" - "${oldest:?the guide names no minimum version}" "$work"/*.yaml <<'PYTHON'
import sys, yaml
from kubernetes_validate.utils import SchemaNotFoundError, ValidationError, all_versions, validate

# Kubernetes itself does not know these. The lab's API server has their definitions.
OTHERS = {"cert-manager.io", "monitoring.coreos.com"}

# Overlays have many objects in common, and each validation is slow.
things = {repr(thing): thing for path in sys.argv[2:] for thing in yaml.safe_load_all(open(path))}
versions = [sys.argv[1], *list(dict.fromkeys(all_versions()))[-3:]]
errors = set()
for thing in things.values():
    if thing["apiVersion"].split("/")[0] in OTHERS:
        continue
    for version in versions:
        try:
            validate(thing, version, strict=True)
        except (SchemaNotFoundError, ValidationError) as error:
            place = [thing["kind"], thing["metadata"]["name"], *getattr(error, "path", [])]
            errors.add(f"{'/'.join(map(str, place))}: {error.message} (Kubernetes {version})")
sys.exit("\n".join(sorted(errors)) or None)
PYTHON
}

# What a cluster would do without, and nobody would notice in time.
settled() {
  "$python" - "$work/three-bureaus.yaml" <<'PYTHON'
import sys, yaml

things = list(yaml.safe_load_all(open(sys.argv[1])))

def each(kind, count=3):
    found = [thing["spec"] for thing in things if thing["kind"] == kind]
    assert len(found) == count, f"{len(found)} of kind {kind}"
    return found

for member in each("StatefulSet"):
    assert member["template"]["spec"]["enableServiceLinks"] is False, "variables of other Services reach the member"
for budget in each("PodDisruptionBudget"):
    assert budget["unhealthyPodEvictionPolicy"] == "AlwaysAllow", "a member that is ill keeps its node from being emptied"
for policy in each("NetworkPolicy", 6):
    assert set(policy["policyTypes"]) == {"Ingress", "Egress"}, "a member may call anybody"
    for rule in policy["ingress"]:
        if {"port": "internal"} in rule["ports"]:
            assert rule["from"] == [{"namespaceSelector": {"matchLabels": {"muniment-monitoring": "allowed"}}}], "anybody reads its metrics"
PYTHON
}

# The optional components, as far as the lab's cluster has no controller that would show it.
kept_apart() {
  "$python" - "$work/full-example.yaml" <<'PYTHON'
import sys, yaml

specs = {(thing["kind"], thing["metadata"]["name"]): thing.get("spec") for thing in yaml.safe_load_all(open(sys.argv[1]))}
pods = {
    "member": specs["StatefulSet", "muniment"]["template"],
    "replica": specs["StatefulSet", "muniment-replica"]["template"],
    "backup": specs["CronJob", "muniment-backup"]["jobTemplate"]["spec"]["template"],
    "export": specs["CronJob", "muniment-export"]["jobTemplate"]["spec"]["template"],
    "bridge": specs["StatefulSet", "muniment-bridge"]["template"],
    "watcher": specs["Deployment", "muniment-watcher"]["template"],
    "console": specs["Deployment", "muniment-console"]["template"],
}

def selected(selector):
    wanted = [(key, [value]) for key, value in selector.get("matchLabels", {}).items()]
    wanted += [(term["key"], term["values"]) for term in selector.get("matchExpressions", [])]
    return {name for name, pod in pods.items() if all(pod["metadata"]["labels"].get(key) in values for key, values in wanted)}

(anti_affinity,) = pods["member"]["spec"]["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
for selector, expected in [
    (anti_affinity["labelSelector"], {"member"}),
    ({"matchLabels": specs["Service", "muniment"]["selector"]}, {"member"}),
    ({"matchLabels": specs["Service", "muniment-peer"]["selector"]}, {"member"}),
    ({"matchLabels": specs["Service", "muniment-read"]["selector"]}, {"replica"}),
    (specs["PodDisruptionBudget", "muniment"]["selector"], {"member"}),
    (specs["PodDisruptionBudget", "muniment-replica"]["selector"], {"replica"}),
    (specs["NetworkPolicy", "muniment"]["podSelector"], {"member"}),
    (specs["NetworkPolicy", "muniment-replica"]["podSelector"], {"replica", "backup", "export", "watcher"}),
    ({"matchLabels": specs["Service", "muniment-bridge"]["selector"]}, {"bridge"}),
    (specs["NetworkPolicy", "muniment-bridge"]["podSelector"], {"bridge"}),
    ({"matchLabels": specs["Service", "muniment-console"]["selector"]}, {"console"}),
    (specs["NetworkPolicy", "muniment-console"]["podSelector"], {"console"}),
    (specs["NetworkPolicy", "muniment"]["ingress"][-1]["from"][0]["podSelector"], set(pods) - {"member"}),
    (specs["PodMonitor", "muniment"]["selector"], {"member", "replica", "bridge", "watcher", "console"}),
]:
    assert selected(selector) == expected, f"{selector} selects {selected(selector)}, not {expected}"

certificate = specs["Certificate", "muniment-replica"]
assert certificate["dnsNames"][0].startswith("muniment-read."), certificate["dnsNames"]
assert specs["Certificate", "muniment-backup"]["usages"] == ["digital signature", "client auth"]
for name in "replica", "backup":
    certificate = specs["Certificate", f"muniment-{name}"]
    assert certificate["uris"] == [specs["Certificate", "muniment-node"]["uris"][0] + f"-{name}"], certificate["uris"]
    secrets = [volume["secret"] for volume in pods[name]["spec"]["volumes"] if "secret" in volume]
    expected = [certificate["secretName"], *(["muniment-restic"] if name == "backup" else [])]
    assert secrets == [{"secretName": secret, "defaultMode": 0o400} for secret in expected], f"the {name} mounts {secrets}"

export = pods["export"]["spec"]
secrets = [volume["secret"]["secretName"] for volume in export["volumes"] if "secret" in volume]
assert secrets == ["muniment-export-client"], f"the export mounts {secrets}"
assert export["securityContext"]["fsGroupChangePolicy"] == "OnRootMismatch", "each run opens the store to the analysts' group"

for name in "member", "replica":
    assert "startupProbe" in pods[name]["spec"]["containers"][0], f"a {name} that starts slowly is killed"

console, proxy = pods["console"]["spec"]["containers"]
(port,) = console["ports"]
assert f"--metrics=0.0.0.0:{port['containerPort']}" in console["args"], "the console can be reached without its proxy"
assert {mount["name"] for mount in proxy["volumeMounts"]} == {"proxy", "socket"}, "the proxy has the console's keys"

metrics = specs["HorizontalPodAutoscaler", "muniment-replica"]["metrics"]
assert [metric["type"] for metric in metrics] == ["Pods"], f"writes add replicas: {metrics}"

target = specs["HorizontalPodAutoscaler", "muniment-replica"]["scaleTargetRef"]
assert "replicas" not in specs[target["kind"], target["name"]], "applying the overlay resets the autoscaler's count"
PYTHON
}

# An overlay of an earlier release gets no volume, and its console no port. Call it after render_full_example.
stores_are_optional() {
  local overlay=$work/deploy/kustomize/overlays/no-stores
  mkdir "$overlay" && cat >"$overlay/kustomization.yaml" <<END
resources: [../../base]
components: [../../components/watcher, ../../components/console]
END
  render "$overlay" && ! grep -E -e '--store=|claimName: muniment-(console|watcher)' "$work/no-stores.yaml" &&
    "$python" - "$work"/{full-example,no-stores}.yaml <<'PYTHON'
import sys, yaml

plain = {(thing["kind"], thing["metadata"]["name"]): thing.get("spec") for thing in yaml.safe_load_all(open(sys.argv[2]))}
console, _ = plain["Deployment", "muniment-console"]["template"]["spec"]["containers"]
assert "ports" not in console, "the console can be reached without its proxy"

specs = {(thing["kind"], thing["metadata"]["name"]): thing.get("spec") for thing in yaml.safe_load_all(open(sys.argv[1]))}
for name in "muniment-console", "muniment-watcher":
    pod = specs["Deployment", name]["template"]["spec"]
    follower = pod["containers"][0]
    (mount,) = [mount for each in pod["containers"] for mount in each["volumeMounts"] if mount["name"] == "store"]
    assert f"--store={mount['mountPath']}/store" in follower["args"], follower["args"]
    assert ("PersistentVolumeClaim", pod["volumes"][-1]["persistentVolumeClaim"]["claimName"]) in specs
    assert [port["name"] for port in follower["ports"]] == ["internal"], follower["ports"]

(scrape,) = [rule for rule in specs["NetworkPolicy", "muniment-console"]["ingress"] if {"port": "internal"} in rule["ports"]]
assert scrape["from"] == [{"namespaceSelector": {"matchLabels": {"muniment-monitoring": "allowed"}}}], "anybody reads its metrics"
PYTHON
}

unwanted=(
  --skip-check=CKV_K8S_11 # a limit of CPU: a throttled member misses heartbeats
  --skip-check=CKV_K8S_15 # pulling the image at each start: a member comes back while the registry is away
  --skip-check=CKV_K8S_43 # the image's digest: every bureau has the image in a registry of its own
)
secure() { # RENDERED...
  CKV_SKIP_PACKAGE_UPDATE_CHECK=true "$python" -m checkov.main --framework kubernetes --skip-download --quiet --compact \
    "${unwanted[@]}" --file "$@"
}

exposed() { systemd-analyze security --offline=true --threshold="${2:-12}" --no-pager "$1" | grep --invert-match '^[✓+] '; }

install_tools >/dev/null
[ "${1:-}" != --prepare ] || exit 0
check "three bureaus in one cluster render" render "$root"/deploy/kustomize/overlays/three-bureaus
check "a bureau's own cluster renders" render "$root"/deploy/kustomize/overlays/bureau-example
check "  also with every optional component" render_full_example
check "  an overlay of the last release needs nothing new" needs_nothing_new
check "  the console and the watcher can get stores, each on a volume" stores_are_optional
check "a joining bureau renders" render "$root"/deploy/kustomize/overlays/fourth-bureau
check "the time-stamp job renders" render "$root"/deploy/timestamp
check "alerts and dashboard render" render "$root"/deploy/monitoring
check "the oldest supported and the three newest versions of Kubernetes know every field" valid
check "a member gets no variables of Services, calls no strangers, and its node can be emptied" settled
check "replicas, backups and the bridge are not mistaken for the member, and get none of its keys" kept_apart
check "a service mesh and stock gRPC clients are told the truth about the client port" suits_other_software
# Alerts and dashboard are in the bureau's cluster, too, and in its namespace.
check "checkov finds nothing" secure "$work"/{three-bureaus,fourth-bureau,bureau-example,full-example,timestamp}.yaml

# systemd looks whether the programs are there; the member's need not be.
sed 's|/usr/local/bin/munimentd|/bin/true|' "$root/deploy/systemd/muniment.service" >"$work/muniment.service"
check "systemd knows every word of the service" systemd-analyze verify --recursive-errors=no "$work/muniment.service"
check "the service is exposed by 1.2 of 10 at most" exposed "$work/muniment.service"
sed 's|/usr/local/bin/muniment|/bin/true|' "$root/deploy/systemd/muniment-bridge.service" >"$work/muniment-bridge.service"
check "systemd knows every word of the bridge's service" systemd-analyze verify --recursive-errors=no "$work/muniment-bridge.service"
check "  which is exposed by 1.2 of 10 at most" exposed "$work/muniment-bridge.service"
sed 's|/usr/local/bin/muniment-timestamp.sh|/bin/true|' "$root/deploy/timestamp/muniment-timestamp.service" >"$work/muniment-timestamp.service"
cp "$root/deploy/timestamp/muniment-timestamp.timer" "$work"
check "systemd knows every word of the time-stamp timer" systemd-analyze verify --recursive-errors=no "$work"/muniment-timestamp.{service,timer}
check "  and its service is exposed by 1.2 of 10 at most" exposed "$work/muniment-timestamp.service"
for unit in muniment-{replica,watcher,backup,console,export}.service; do
  sed 's|/usr/local/bin/[^ ]*|/bin/true|' "$root/deploy/systemd/$unit" >"$work/$unit"
  check "systemd knows every word of $unit" systemd-analyze verify --recursive-errors=no "$work/$unit"
  check "  which is exposed by 1.2 of 10 at most" exposed "$work/$unit"
done
unit=muniment-console-proxy.service
sed 's|/usr/local/bin/[^ ]*|/bin/true|' "$root/deploy/systemd/$unit" >"$work/$unit"
check "systemd knows every word of $unit" systemd-analyze verify --recursive-errors=no "$work/$unit"
check "  which may open port 443, and is exposed by 1.6 of 10 at most" exposed "$work/$unit" 16
for unit in muniment-{backup,export}.timer; do
  cp "$root/deploy/systemd/$unit" "$work"
  check "systemd knows every word of $unit" systemd-analyze verify --recursive-errors=no "$work/$unit"
done
echo "manifests: $passed passed, $failed failed"
[ "$failed" = 0 ]
