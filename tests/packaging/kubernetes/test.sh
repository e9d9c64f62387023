#!/usr/bin/env bash
# Three bureaus on a real Kubernetes, by the committed manifests and the commands of docs/operate: do they form a ledger, and do
# they come back from what happens to pods, machines and certificates?
#
#   test.sh IMAGE-ARCHIVE PROGRAMS    what `cargo xtask image` made, and the directory of the same programs
# shellcheck disable=SC2016 # other shells and programs expand these
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
# Relative to docs/operate, as the names of all pages here.
by_hand=../../tests/packaging/by-hand.md
archive=$(realpath "$1") programs=$(realpath "$2")
: "${LAB:?a directory for the Kubernetes lab}"
export LAB
lab=$here/lab/lab
# The image's tag. The manifests beside this file get it by envsubst.
VERSION=$("$programs/munimentd" --version | cut --delimiter ' ' --fields 2)
export VERSION
bureaus=(hefei bozhou wuhu)
work=$(mktemp --directory)
trap 'rm -f "$work/loading"; "$here/lab/down.sh" --keep-programs; rm -rf "$work"' EXIT

. "$here/checks.sh"
members_state() {
  kubectl get pods --all-namespaces --output wide
  kubectl get events --all-namespaces --field-selector type=Warning | tail --lines 10
  local code
  for code in "${bureaus[@]}"; do kubectl --namespace "$code" logs muniment-0 --all-containers --tail 5; done
  kubectl --namespace hefei logs --selector app.kubernetes.io/name=muniment-replica --tail 5
}

# typed PAGE LABEL BUREAU...: what each of these bureaus types, in a directory of its own
typed() {
  local page=$1 label=$2 code
  for code in "${@:3}"; do
    (
      cd "$work/$code"
      set -a
      # shellcheck source=/dev/null
      . ./member.env
      set +a
      block "$page" "$label" >"$label.sh"
      [ -s "$label.sh" ] || { echo "$page has no commands for: $label"; exit 1; }
      bash -euo pipefail "$label.sh"
    )
  done
}
member_file() { # BUREAU NUMBER OVERLAY
  mkdir "$work/$1"
  {
    awk '/^```ini/ { on = 1; next } /^```/ { on = 0 } on' "$root/tests/packaging/by-hand.md"
    echo "EXCHANGE=$work/exchange CODE=$1 TRUST_DOMAIN=$1.example NUMBER=$2"
    echo "PEER_ADDRESS=muniment-peer.$1.svc.cluster.local:7444 CLIENT_ADDRESS=muniment.$1.svc.cluster.local:7443"
    echo "NAMESPACE=$1 OVERLAY=$root/deploy/kustomize/overlays/$3"
  } >"$work/$1/member.env"
}
member_files() {
  local index
  for index in "${!bureaus[@]}"; do member_file "${bureaus[index]}" $((index + 1)) three-bureaus; done
}
# overlay BUREAU TAG [COMPONENT]: from now on the bureau applies its committed overlay with this image tag and component.
# hefei's also has replicas and backups, whose schedule must not start a Job in the middle of a check.
overlay() {
  local directory=$work/$1/next kustomize components=("${@:3}")
  [ "$1" != hefei ] || components=(replicas backup backup-secret "${components[@]}")
  mkdir --parents "$directory"
  kustomize=$(realpath --relative-to "$directory" "$root/deploy/kustomize")
  cat >"$directory/kustomization.yaml" <<END
namespace: $1
resources: [$kustomize/overlays/three-bureaus/$1]
components: [$(IFS=,; echo "${components[*]/#/$kustomize/components/}")]
images: [{ name: muniment, newName: localhost/muniment, newTag: $2 }]
patches: [{ target: { kind: CronJob }, patch: '[{ "op": "add", "path": "/spec/suspend", "value": true }]' }]
END
  echo "OVERLAY=$directory" >>"$work/$1/member.env"
}

# report EXCHANGE: a record of this moment
report() {
  printf '{"occurred_at": {"from_ms": %s}, "actor": {"system": "system:test"}, "access_executed": {"side": "SIDE_PROVIDER",
    "exchange": "%s", "provider": "org:a", "consumer": "org:b", "data_set": "dataset:c", "rows": 1}}' "$(date +%s%3N)" "$1"
}
submit() { # BUREAU RECEIPT: as services do, again while the bureau's member is away
  # Letters: a number may be somebody's telephone.
  report "$(openssl rand -hex 8 | tr 0-9 g-p)" >"$2.json"
  eventually 30 muniment --context "$1" record submit "$2.json" --receipt "$2"
}
verified() { unshare --net "$programs/muniment" verify "$@" --trust "$work/exchange/trust.json"; }
goes_on() { # every member is ready, and each bureau writes and gets its receipt
  typed "$by_hand" ready "${bureaus[@]}"
  local code
  for code in "${bureaus[@]}"; do
    submit "$code" "$work/$code/receipt.txt"
    verified "$work/$code/receipt.txt"
  done
}
identity() { kubectl --namespace "$1" get pod muniment-0 --ignore-not-found --output 'jsonpath={.metadata.uid}'; }
is_another() { # BUREAU IDENTITY
  local now
  now=$(identity "$1") && [ -n "$now" ] && [ "$now" != "$2" ]
}
restarts() { kubectl --namespace "$1" get pod muniment-0 --output 'jsonpath={.status.containerStatuses[0].restartCount}'; }

# A service of a bureau, in a namespace of its own.
service_files() {
  local files=$work/service job
  mkdir "$files"
  cp "$work"/hefei/{service.pem,service.key,ca.pem,trust.json} "$files/"
  for job in stranger without-policy allowed forwarded; do report "$job" >"$files/$job.json"; done
  local caller=(--certificate service.pem --key service.key --ca ca.pem --trust trust.json --state /tmp/state --bureau 1)
  cd "$files"
  muniment --config "$files/contexts.toml" context set hefei --endpoint muniment.hefei.svc.cluster.local:7443 "${caller[@]}"
  muniment --config "$files/contexts.toml" context set replicas-only --endpoint "$read_service" "${caller[@]}"
  sed -i "s|$files/|/service/|" "$files/contexts.toml"
  kubectl create namespace exchange
  kubectl label namespace exchange pod-security.kubernetes.io/enforce=restricted
  kubectl --namespace exchange create secret generic service --from-file "$files"
}
# ask NAME ARGUMENTS: a Job in which that service calls `muniment` once; prints what it printed
ask() {
  NAME=$1 ARGUMENTS=$2 envsubst <"$here/service.yaml" | kubectl apply --filename - >&2
  eventually 90 job_ended "$1"
  kubectl --namespace exchange logs "job/$1"
  [ "$(kubectl --namespace exchange get job "$1" --output 'jsonpath={.status.succeeded}')" = 1 ]
}
job_ended() { [ -n "$(kubectl --namespace exchange get job "$1" --output 'jsonpath={.status.succeeded}{.status.failed}')" ]; }
ask_to_submit() { ask "$1" "record, submit, /service/$1.json, --output, json"; }
field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1"; }
without_policy() {
  kubectl --namespace hefei delete networkpolicy muniment
  local status=0
  ask_to_submit without-policy || status=1
  kubectl apply --kustomize "$root/deploy/kustomize/overlays/three-bureaus"
  return $status
}
let_in() {
  SERVICES=exchange typed "$by_hand" let-in hefei
  local leaf
  leaf=$(ask_to_submit allowed | field leaf)
  # A pod's log has its remarks on stderr, too.
  ask receipt "receipt, get, '$leaf'" | grep --invert-match '^verified against' >"$work/service/receipt.txt"
  verified "$work/service/receipt.txt"
}

forwarded() {
  set -m # The forwarding gets a process group of its own, to be ended with all that it started.
  typed "$by_hand" forward bozhou &
  local forwarding=$! status=0
  set +m
  # Where kubectl runs, and not on the node.
  local muniment=("$lab" host "$programs/muniment" --config forwarded.toml)
  cd "$work/bozhou"
  "${muniment[@]}" context set here --endpoint 127.0.0.1:7443 \
    --certificate service.pem --key service.key --ca ca.pem --trust trust.json
  eventually 30 "${muniment[@]}" record get 0 || status=1
  kill -- "-$forwarding"
  return $status
}

second_replica() {
  kubectl --namespace wuhu scale statefulset/muniment --replicas 2
  kubectl --namespace wuhu wait --for=condition=PodScheduled=false pod/muniment-1 --timeout=30s
  kubectl --namespace wuhu scale statefulset/muniment --replicas 1
  kubectl --namespace wuhu wait --for=delete pod/muniment-1 --timeout=30s
}
kill_process() {
  local before id
  before=$(restarts hefei)
  id=$(kubectl --namespace hefei get pod muniment-0 --output 'jsonpath={.status.containerStatuses[0].containerID}')
  "$lab" node ctr --namespace k8s.io task kill --signal SIGKILL "${id#containerd://}"
  eventually 60 eval "[ \"\$(restarts hefei)\" -gt $before ]"
  goes_on
}
# What the documents have their reader ask Kubernetes in the middle of a sentence. The member has been restarted once.
asked_in_passing() {
  local command count=0
  while read -r command; do
    echo "$command"
    NAMESPACE=hefei bash -euo pipefail -c "kubectl --namespace hefei ${command//POD/muniment-0}" </dev/null
    count=$((count + 1))
  done < <(grep --recursive --only-matching --no-filename --perl-regexp '`kubectl \K(?!port-forward)[^`]*' "$root/docs/operate" | sort --unique)
  ((count >= 5))
}
delete_pods() { # BUREAU...
  local code before=()
  for code; do before+=("$(identity "$code")"); done
  for code; do kubectl --namespace "$code" delete pod muniment-0 --wait=false; done
  for code; do
    # The next one has the same name.
    eventually 60 is_another "$code" "${before[0]}"
    before=("${before[@]:1}")
  done
  goes_on
}
address() { kubectl --namespace "$1" get pod muniment-0 --output 'jsonpath={.status.podIP}'; }
new_addresses() {
  local code
  local -A old
  for code in "${bureaus[@]}"; do old[$code]=$(address "$code"); done
  delete_pods "${bureaus[@]}"
  for code in "${bureaus[@]}"; do [ "$(address "$code")" != "${old[$code]}" ]; done
}
evict() { # BUREAU
  local before
  before=$(identity "$1")
  echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "muniment-0"}}' >"$work/eviction.json"
  # The budget says no until it has seen that the pod is ready.
  eventually 30 kubectl create --raw "/api/v1/namespaces/$1/pods/muniment-0/eviction" --filename "$work/eviction.json"
  eventually 60 is_another "$1" "$before"
  goes_on
}
cut_power() {
  local code before=()
  for code in "${bureaus[@]}"; do before+=("$(restarts "$code")"); done
  "$lab" node-cut
  "$lab" node-start
  # Until the kubelet has looked, the API server tells what was before.
  for code in "${bureaus[@]}"; do
    eventually 60 eval "[ \"\$(restarts $code)\" -gt ${before[0]} ]"
    before=("${before[@]:1}")
  done
  goes_on
}

# Records come in all the time, by every bureau in turn; each one's receipt is kept.
begin_load() {
  mkdir "$work/load"
  touch "$work/loading"
  (
    number=0
    while [ -e "$work/loading" ]; do
      number=$((number + 1))
      submit "${bureaus[number % 3]}" "$work/load/$number" >"$work/load.log" 2>&1 || cat "$work/load.log" >>"$work/load.failed"
    done
  ) &
  load=$!
}
end_load() {
  rm "$work/loading"
  wait "$load"
}
roll() {
  "$lab" node ctr --namespace k8s.io images tag "localhost/muniment:$VERSION" localhost/muniment:next
  begin_load
  local code
  for code in "${bureaus[@]}"; do
    overlay "$code" next
    typed upgrade.md upgrade "$code"
    [ "$(kubectl --namespace "$code" get pod muniment-0 --output 'jsonpath={.spec.containers[0].image}')" = localhost/muniment:next ]
  done
  end_load
  [ ! -e "$work/load.failed" ] || { cat "$work/load.failed"; return 1; }
}
nothing_lost() { # BUREAU: its member has every record of the load
  local receipt leaf digest count=0
  muniment --context "$1" record list --limit 1000000 --output json |
    python3 -c 'import json, sys; [print(row["leaf"], row["record_digest"]) for row in json.load(sys.stdin)]' >"$work/listed"
  for receipt in "$work"/load/*.json; do
    receipt=${receipt%.json}
    [ -s "$receipt.digest" ] ||
      verified "$receipt" --output json | grep --only-matching '"record_digest": *"[0-9a-f]*"' | cut -d'"' -f4 >"$receipt.digest"
    digest=$(<"$receipt.digest")
    leaf=$(sed -n 's/^index //p' "$receipt")
    grep --quiet --line-regexp "$leaf ${digest:?}" "$work/listed"
    count=$((count + 1))
  done
  echo "$count records"
  [ "$count" -gt 10 ]
}

# get NAMESPACE POD PORT PATH [CURL-ARGUMENT...]
get() {
  local address
  address=$(kubectl --namespace "$1" get pod "$2" --output 'jsonpath={.status.podIP}')
  "$lab" node curl --silent --show-error --max-time 5 "http://$address:$3$4" "${@:5}"
}
expiry() {
  get "$1" muniment-0 7445 /metrics | sed -n 's/^muniment_certificate_expiry_timestamp_seconds{port="peer"} //p'
}
rotate() {
  local before count
  before=$(expiry bozhou) count=$(restarts bozhou)
  typed "$by_hand" rotate bozhou
  # The kubelet swaps the Secret's link at its next refresh.
  eventually 150 eval "[ \"\$(expiry bozhou)\" -gt $before ]"
  [ "$(restarts bozhou)" = "$count" ]
  goes_on
}

revoke() {
  local overlay=$work/bozhou/revoking
  echo REVOKED=service.pem >>"$work/bozhou/member.env"
  typed "$by_hand" revoke bozhou
  kubectl --namespace bozhou create configmap muniment-crls --from-file "$work/bozhou/bozhou.crl"
  mkdir "$overlay"
  cat >"$overlay/kustomization.yaml" <<END
resources: [../next]
configMapGenerator:
  - { name: muniment-settings, namespace: bozhou, behavior: merge, literals: [MUNIMENT_CRLS=2=/etc/muniment/crls/bozhou.crl] }
END
  echo "OVERLAY=$overlay" >>"$work/bozhou/member.env"
  muniment --context bozhou record get 0
  typed upgrade.md upgrade bozhou
  eventually 30 muniment --context bozhou-admin cluster status
  refused certificate muniment --context bozhou record get 0
}

waits_to_begin() { get "$1" muniment-0 7445 '/readyz?verbose' | grep 'the ledger is not bootstrapped: for a new ledger'; }
unbegun() { # every member has reached all others, and none was told to begin
  local code
  for code in "${bureaus[@]}"; do eventually 180 waits_to_begin "$code"; done
}
volume() { kubectl --namespace "$1" get pvc "$2" --ignore-not-found --output 'jsonpath={.metadata.uid}'; }
has_new_volume() { # BUREAU CLAIM IDENTITY
  local now
  now=$(volume "$1" "$2") && [ -n "$now" ] && [ "$now" != "$3" ]
}
lose_volume() {
  local pod before
  pod=$(identity wuhu) before=$(volume wuhu data-muniment-0)
  typed recovery.md new-disk wuhu
  eventually 60 is_another wuhu "$pod"
  goes_on
  has_new_volume wuhu data-muniment-0 "$before"
  nothing_lost wuhu
}
lose_all_volumes() {
  local code members=("${bureaus[@]}" fuyang)
  for code in "${members[@]}"; do kubectl --namespace "$code" scale statefulset/muniment --replicas 0; done
  for code in "${members[@]}"; do kubectl --namespace "$code" delete pvc/data-muniment-0 --timeout 2m; done
  for code in "${members[@]}"; do kubectl --namespace "$code" scale statefulset/muniment --replicas 1; done
  unbegun

  for code in "${bureaus[@]}"; do
    refused 'second history' typed "$by_hand" begin "$code"
    refused 'second history' kubectl --namespace "$code" exec muniment-0 -- /usr/bin/munimentd init --first
  done
}

# The API server knows the objects of cert-manager and prometheus-operator, and takes all as if for good.
example() {
  kubectl create namespace muniment
  local directory
  "$here/full-example.sh" "$work/example"
  for directory in "$root"/deploy/{kustomize/overlays/bureau-example,monitoring} "$work/example/kustomize/overlays/bureau-example"; do
    kubectl kustomize "$directory" | kubectl --namespace muniment apply --dry-run=server --filename -
  done
}

monitoring=$root/deploy/monitoring tools=$root/target/tools/bin
# The watcher finds a use without a grant in hefei's own record. Its metrics lack that series until there is one.
start_watcher() {
  report without-grant | sed 's/SIDE_PROVIDER/SIDE_CONSUMER/; s/org:b/bureau:hefei/' >"$work/misuse.json"
  muniment --context hefei record submit "$work/misuse.json" --receipt "$work/misuse.txt"
  overlay hefei "$VERSION" watcher watcher-store
  typed "$by_hand" watcher hefei
  overlay hefei "$VERSION"
  kubectl --namespace hefei expose deployment muniment-watcher --port 9466 --cluster-ip None
  eventually 60 watcher_has_finding
  get hefei muniment-0 7445 /metrics | grep '^muniment_caller_certificate_expiry_timestamp_seconds{caller="reader/watcher"}'
}
watcher_has_finding() {
  local address
  address=$(kubectl --namespace hefei get endpointslices --selector kubernetes.io/service-name=muniment-watcher \
    --output 'jsonpath={.items[0].endpoints[?(@.conditions.ready==true)].addresses[0]}')
  "$lab" node curl --silent --show-error --max-time 5 "http://$address:9466/metrics" >"$work/watcher.metrics" &&
    grep '^muniment_findings_unanswered{' "$work/watcher.metrics"
}
watcher_alerts() {
  eventually 60 holds 'ALERTS{alertname="MunimentFindingUnanswered", alertstate="firing", concerns="hefei"}'
  kubectl --namespace hefei delete deployment/muniment-watcher --wait=false
}
monitoring_fits() {
  get hefei muniment-0 7445 /metrics >"$work/metrics"
  get hefei muniment-replica-0 7445 /metrics >>"$work/metrics"
  cat "$work"/{bridge,watcher}.metrics >>"$work/metrics"
  "$monitoring/check.sh" "$work/metrics"
}
prometheus() {
  local code
  for code in "${bureaus[@]}"; do
    kubectl --namespace "$code" expose pod muniment-0 --name internal --port 7445 --cluster-ip None \
      --overrides '{"spec": {"publishNotReadyAddresses": true}}'
  done
  kubectl --namespace hefei expose service muniment-read --name replicas --port 7445 --cluster-ip None
  sed -e '1,/^spec:/d' -e 's/^  //' "$monitoring/alerts.yaml" >"$work/rules.yaml"
  TOOLS=$tools envsubst '$TOOLS $VERSION' <"$here/prometheus.yaml" | kubectl apply --filename -
  kubectl --namespace monitoring create configmap rules --from-file "$work/rules.yaml"
  kubectl --namespace monitoring wait --for=condition=Ready pod/prometheus --timeout=60s
  eventually 60 holds 'count(up{job="muniment"} == 1) == 3'
  eventually 60 holds 'up{job="muniment-replica"} == 1'
  local pages page query
  pages=$(grep --files-with-matches '^```promql' "$root"/docs/operate/runbooks/*.md)
  while read -r page; do
    query=$(awk '/^```promql/ { on = 1; next } /^```/ { on = 0 } on' "$page")
    get monitoring prometheus 9090 /api/v1/query --get --data-urlencode "query=${query:?}" </dev/null | grep '"status":"success"'
  done <<<"$pages"
}
holds() { # EXPRESSION: Prometheus has something to answer
  get monitoring prometheus 9090 /api/v1/query --get --data-urlencode "query=$1" | grep '"value"' >/dev/null
}
lose_majority() {
  local code before
  before=$(restarts hefei)
  kubectl --namespace wuhu scale statefulset/muniment --replicas 0
  kubectl --namespace wuhu wait --for=delete pod/muniment-0 --timeout=60s
  eventually 30 refused "which is not a majority" muniment --context hefei-admin cluster drain hefei
  kubectl --namespace bozhou scale statefulset/muniment --replicas 0
  kubectl --namespace hefei wait --for=condition=Ready=false pod/muniment-0 --timeout=60s
  get hefei muniment-0 7445 '/readyz?verbose' | grep quorum
  replica_serves_stale
  eventually 120 holds 'ALERTS{alertname="MunimentMajorityLost", alertstate="firing", instance="hefei"}'
  # It ends with 5 then.
  (muniment --context hefei-admin cluster status || [ $? = 5 ]) | grep 'no majority'
  for code in bozhou wuhu; do kubectl --namespace "$code" scale statefulset/muniment --replicas 1; done
  goes_on
  [ "$(restarts hefei)" = "$before" ]
}

. "$here/replicas.sh"
. "$here/backups.sh"
. "$here/bridge.sh"
. "$here/joining.sh"

"$here/lab/up.sh" || {
  # 4: it is somebody else's.
  [ $? != 4 ] || trap 'rm -rf "$work"' EXIT
  exit 1
}
"$lab" load "$archive"
member_files
check "a cluster takes the example of a bureau's own" example
check "each founder makes certificates and keys" typed "$by_hand" founder "${bureaus[@]}"
check "one puts the founding file together" typed "$by_hand" once hefei
check "all take it" typed "$by_hand" take "${bureaus[@]}"
check "each applies its manifests" typed "$by_hand" kubernetes "${bureaus[@]}"
check "no start begins a ledger" unbegun
check "one founder does" typed "$by_hand" begin hefei
check "three members form a ledger" typed "$by_hand" ready "${bureaus[@]}"
check "each bureau writes its first record, and the receipt verifies" typed "$by_hand" check "${bureaus[@]}"
check "the first container's log can be read" typed "$by_hand" log hefei
check "a CA is handed to cert-manager" typed "$by_hand" cert-manager hefei
check "a member is reached through a forwarded port" forwarded
check "the members' checkpoints are compared" typed "$by_hand" others bozhou
check "a service of another namespace is made" service_files
check "  NetworkPolicy keeps it out" refused "no member responded" ask_to_submit stranger
check "  it gets through when the policy is gone" without_policy
check "  let in by its label, it gets a receipt that verifies without a network" let_in
check "a bureau adds a read replica, and its member is not restarted" add_replicas
check "  replicas scale to 0, 3 and 1, and no read fails" scale_under_reads
check "  a service writes through the read Service" write_through_replica
check "the bureau issues the backups' certificate" typed "$by_hand" backup-certificate hefei
check "the CronJob makes a backup that verifies" back_up
check "the bureau adds the bridge, and its member is not restarted" start_bridge
check "  an API server's audit webhook delivers events to the ledger" deliver_audit_events
check "  after a restart, neither a redelivery nor an import writes them again" redeliver_audit_events
check "  a gateway's pod gets a verdict from its sidecar" check_in_gateway
check "  both are removed" remove_bridge
check "the bureau adds the watcher, which reads its member" start_watcher
check "alerts, dashboard and runbooks fit the members' metrics" monitoring_fits
check "a Prometheus finds and scrapes the members" prometheus
check "  and the watcher, whose finding raises an alert" watcher_alerts
check "a lost majority is told everywhere, and ends without a hand" lose_majority
check "a second replica, which would be the same member twice, never starts" second_replica
check "a process is killed: the member comes back" kill_process
check "  what the runbooks ask Kubernetes about it is answered" asked_in_passing
check "a pod is deleted: the member comes back on its volume" delete_pods wuhu
check "a pod is evicted, as when its node is emptied" evict bozhou
check "all pods are deleted at once, and have new addresses" new_addresses
check "the machine loses its power" cut_power
check "a renewed certificate is used without a restart" rotate
check "one after another gets a new image while records come in" roll
check "  and every one of these records is there" nothing_lost wuhu
check "  the replica still follows" replica_follows bozhou
check "  the CronJob adds them to the backup" back_up
check "the documented restart" typed upgrade.md restart bozhou
check "a volume is lost: the member gets every record back" lose_volume
check "a fourth bureau joins from its overlay, and writes" join_ledger
check "  it cosigns while a founder is stopped" newcomer_cosigns
check "that founder's volume is deleted: it is restored from the backup" restore_member
check "  it is restored only once, and the component is removed" end_restore
check "  a replica starts on an empty volume, and follows it" reset_replica
check "a certificate is revoked by a list in a ConfigMap" revoke
check "all volumes are lost: no second ledger begins" lose_all_volumes
echo "kubernetes: $passed passed, $failed failed"
[ "$failed" = 0 ]
