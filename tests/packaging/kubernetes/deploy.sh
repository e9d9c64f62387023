#!/usr/bin/env bash
# Three bureaus go from nothing to running members with all extras, by the commands of docs/operate/setup.md.
#
#   deploy.sh IMAGE-ARCHIVE PROGRAMS    what `cargo xtask image` made, and the directory of the same programs
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
archive=$(realpath "$1") programs=$(realpath "$2")
: "${LAB:?a directory for the Kubernetes lab}"
export LAB
lab=$here/lab/lab
version=$("$programs/munimentd" --version | cut --delimiter ' ' --fields 2)
bureaus=(hefei bozhou wuhu)
# The address of the lab's control plane, which exists only in the lab.
outside=10.90.0.1
# Hefei has one load balancer, as in the guide. Bozhou has two, with unusual ports. Wuhu has only its Services' names.
declare -A peers=([hefei]=10.91.0.1:7444 [bozhou]=10.91.0.2:9444 [wuhu]=muniment-peer.wuhu.svc.cluster.local:7444)
declare -A clients=([hefei]=10.91.0.1:7443 [bozhou]=10.91.0.3:443 [wuhu]=muniment.wuhu.svc.cluster.local:7443)
work=$(mktemp --directory)
trap '"$here/lab/down.sh" --keep-programs; rm -rf "$work"' EXIT
. "$here/checks.sh"
. "$here/console.sh"
. "$here/ports.sh"
. "$here/released.sh"
. "$here/volumes.sh"
members_state() {
  kubectl get pods --all-namespaces
  kubectl get events --all-namespaces --field-selector type=Warning | tail --lines 10
}
# Both programs run outside the node, as on an operator's machine, so that NetworkPolicies apply to their calls.
for program in muniment munimentd; do
  rm "$work/bin/$program"
  printf '#!/bin/sh\nexec %q host %q "$@"\n' "$lab" "$programs/$program" >"$work/bin/$program"
  chmod +x "$work/bin/$program"
done
# `munimentd bootstrap` only calls kubectl, which enters the lab itself.
sed --in-place "1a [ \"\$1\" != bootstrap ] || exec '$programs/munimentd' \"\$@\"" "$work/bin/munimentd"
unset NAMESPACE CALLERS
export AWS_ACCESS_KEY_ID=job AWS_SECRET_ACCESS_KEY=secret KEYS_AWS_ACCESS_KEY_ID=bureaus KEYS_AWS_SECRET_ACCESS_KEY=secret
cd "$work"

typed_from() { # PAGE LABEL BUREAU
  block "$1" "$2" >"$2.sh"
  [ -s "$2.sh" ] || return
  CODE=$3 NAMESPACE=${NAMESPACE:-$3} OVERLAY=$3/deploy PEER=${peers[$3]:-} CLIENT=${clients[$3]:-} \
    MUNIMENT_CONFIG=$3/contexts.toml CALLERS=${CALLERS:-$outside/32} INTERNAL=127.0.0.1:7445 IMAGE=localhost/muniment:$version \
    PLACE=s3:http://$outside:8333/$3 TSA_URL=http://$outside:3161/ timeout 300 bash -euo pipefail "$2.sh"
}
typed() { # LABEL BUREAU...
  local code
  for code in "${@:2}"; do
    typed_from setup.md "$1" "$code"
    [ "$code" != hefei ] || grep --count --invert-match '^ ' "$1.sh" >>commands
  done
}
at_most_ten() { (($(paste --serial --delimiters + commands) <= 10)); }

# The lab has no registry, so this has this machine's programs in place of Debian's image with its packages.
load_jobs_image() {
  local files=$work/jobs/root tag=localhost/muniment-jobs:$version program
  local store=(buildah --storage-driver vfs --root "$work/jobs/store" --runroot "$work/jobs/run")
  mkdir --parents "$files"/{bin,usr/bin,usr/local/bin}
  cp "$root"/deploy/{timestamp,jobs}/*.sh "$root/target/image/context/root/usr/bin/muniment" "$files/usr/local/bin/"
  cp --dereference /bin/sh "$files/bin/"
  for program in curl date mktemp openssl restic rm; do cp --dereference "$(command -v "$program")" "$files/usr/bin/"; done
  # The image has muniment's libraries where the loader finds them, whichever compiler they came with.
  cp --recursive "$root/target/image/context/root/lib" "$files/"
  ldd "$files"/bin/* "$files"/usr/bin/* | grep --only-matching '[[:space:]]/[^ ]*' | sort --unique |
    xargs cp --dereference --parents --target-directory "$files" /usr/lib/ssl/openssl.cnf
  { printf 'FROM scratch\nCOPY root/ /\n'; grep -e ^USER -e ^ENTRYPOINT "$root/deploy/jobs/Containerfile"; } >jobs/Containerfile
  "${store[@]}" build --quiet --isolation chroot --tag "$tag" jobs
  "${store[@]}" push --quiet "$tag" "docker-archive:$work/jobs.tar:$tag"
  "$lab" load "$work/jobs.tar"
}

# Both end with the lab.
start_neighbours() {
  mkdir storage
  local of_job
  of_job=$(printf '"%s", ' {Read,Write}:{hefei,bozhou,wuhu}'/ledger/*')
  cat >s3.json <<END
{"identities": [
  {"name": "bureaus", "credentials": [{"accessKey": "bureaus", "secretKey": "secret"}], "actions": ["Admin", "Read", "Write", "List"]},
  {"name": "job", "credentials": [{"accessKey": "job", "secretKey": "secret"}], "actions": [$of_job "List"]}]}
END
  # SeaweedFS makes an administrator of the credentials in its environment, which are the job's.
  "$lab" host env --unset AWS_ACCESS_KEY_ID --unset AWS_SECRET_ACCESS_KEY \
    "$root/target/seaweedfs/bin/weed" server -dir=storage -ip="$outside" -ip.bind="$outside" -master.telemetry=false \
    -master.volumeSizeLimitMB=256 -volume.max=40 -s3 -s3.port=8333 -s3.port.iceberg=0 -s3.config=s3.json >weed.log 2>&1 &
  sh "$root/tests/support/evidence/authority.sh" authority
  cp authority/ca.pem tsa.pem
  "$lab" host python3 -B "$here/authority.py" "$outside" 3161 "$work/authority/tsa.cnf" >authority.log 2>&1 &
  eventually 60 "$lab" host curl --silent --output /dev/null "http://$outside:8333/"
}

all_ready() {
  local code workload
  for code in "${bureaus[@]}"; do
    for workload in statefulset/muniment{,-replica,-bridge} deployment/muniment-watcher; do
      kubectl --namespace "$code" rollout status "$workload" --timeout 5m
    done
  done
}
# The lab's one node has two cores, and these pods have requested nearly all of that.
make_room() {
  local code
  for code in bozhou wuhu; do kubectl --namespace "$code" scale statefulset/muniment-replica --replicas 0; done
}
as() { muniment --config "$1/contexts.toml" "${@:2}"; }
bridge_records() {
  echo '{"kind": "Event", "apiVersion": "audit.k8s.io/v1", "auditID": "a-b-c", "stage": "ResponseComplete", "verb": "get",
    "requestURI": "/api/v1/namespaces/a/secrets/b", "user": {"username": "clerk"}, "sourceIPs": ["10.0.0.1"],
    "objectRef": {"resource": "secrets", "namespace": "a", "name": "b"}, "responseStatus": {"code": 200},
    "requestReceivedTimestamp": "NOW", "stageTimestamp": "NOW"}' | tr --delete '\n' | sed "s/NOW/$(date --utc +%FT%TZ)/g" >event.json
  "$lab" node curl --silent --show-error --fail --max-time 60 --cacert hefei/ca.pem --data-binary @event.json \
    --header "Authorization: Bearer $(<hefei/bridge/audit.token)" https://muniment-bridge.hefei.svc:7450/v1/rows/audit
  as hefei record list --output json | grep k8s:clerk
}
run_job() { # NAMESPACE CRONJOB
  kubectl --namespace "$1" create job now --from "cronjob/$2"
  kubectl --namespace "$1" wait job/now --for 'jsonpath={.status.conditions[0].status}=True' --timeout 4m || true
  kubectl --namespace "$1" logs --selector job-name=now --all-containers --ignore-errors --tail 20
  kubectl --namespace "$1" wait job/now --for condition=Complete --timeout 10s
}
backs_up() {
  run_job hefei muniment-backup
  "$lab" host restic --no-cache --repo "s3:http://$outside:8333/hefei/ledger" --password-file hefei/restic/ledger.password \
    restore latest --target restored
  munimentd backup verify restored --trust hefei/trust.json
}
doctor() {
  "$lab" kubectl --namespace hefei port-forward muniment-0 7445 &
  trap 'kill $!; wait' EXIT
  eventually 30 "$lab" host curl --silent --fail http://127.0.0.1:7445/readyz
  munimentd doctor hefei | tee doctor.log
  [ "$(grep --count 'the last one was 0 hours ago' doctor.log)" = 2 ]
  kubectl --namespace hefei exec muniment-0 -- /usr/bin/munimentd doctor
}
adds_export() {
  typed_from ../analytics.md schedule hefei
  kubectl apply --kustomize hefei/deploy
  # A scheduled run would compete with this one for the lock.
  kubectl --namespace hefei patch cronjob muniment-export --patch 'spec: {suspend: true}'

  typed_from ../analytics.md run hefei
  kubectl --namespace hefei wait job/first-export --for condition=Complete --timeout 4m ||
    { kubectl --namespace hefei logs job/first-export; return 1; }
}
admits_analyst() {
  typed_from ../analytics.md analyst hefei
  kubectl --namespace hefei wait pod/analyst --for 'jsonpath={.status.phase}=Succeeded' --timeout 2m ||
    { kubectl --namespace hefei logs analyst; return 1; }
}
adds_console() {
  local store=(buildah --storage-driver vfs --root "$work/proxy/store" --runroot "$work/proxy/run") tag=localhost/oauth2-proxy:test address
  mkdir --parents proxy/root/bin
  cp "$oauth2_proxy" proxy/root/bin/
  # conda-forge's build needs the loader, which ldd names only for a program with libraries.
  ldd /bin/sh | grep --only-matching '[[:space:]]/[^ ]*' | xargs cp --dereference --parents --target-directory proxy/root
  printf 'FROM scratch\nCOPY root/ /\nENTRYPOINT ["/bin/oauth2-proxy"]\n' >proxy/Containerfile
  "${store[@]}" build --quiet --isolation chroot --tag "$tag" proxy
  "${store[@]}" push --quiet "$tag" "docker-archive:$work/proxy.tar:$tag"
  "$lab" load "$work/proxy.tar"
  web_certificate .
  CODE=hefei CONSOLE=https://console.example ISSUER=https://127.0.0.1:9 OAUTH2_PROXY_CLIENT_SECRET=secret \
    bash -euc "$(block deployment.md console) --proxy-image $tag"
  without_provider hefei
  munimentd setup deploy hefei
  kubectl apply --kustomize hefei/deploy
  kubectl --namespace hefei rollout status deployment/muniment-console --timeout 2m ||
    { kubectl --namespace hefei logs deployment/muniment-console --all-containers; return 1; }
  address=$(kubectl --namespace hefei get service muniment-console --output 'jsonpath={.spec.clusterIP}')
  eventually 30 guards "$lab" node curl --cacert "$work/web.pem" --resolve "console.example:443:$address"
}
console_pod() { # JSONPATH
  kubectl --namespace hefei get pods --selector app.kubernetes.io/name=muniment-console --output "jsonpath={.items[*]$1}"
}
has_time_zone() {
  [ "$(console_pod '.spec.containers[?(@.name=="console")].env[?(@.name=="TZ")].value')" = Asia/Shanghai ]
  [ "$(kubectl --namespace hefei get cronjob muniment-backup --output 'jsonpath={.spec.timeZone}')" = Asia/Shanghai ]
}
replaces_secrets() {
  local pod secrets
  pod=$(console_pod .metadata.uid)
  secrets=$(kubectl --namespace hefei get secrets --output name)

  rm hefei/console/cookie.secret
  munimentd setup deploy hefei
  kubectl apply --kustomize hefei/deploy
  kubectl --namespace hefei rollout status deployment/muniment-console --timeout 2m

  [ "$(console_pod .metadata.uid)" != "$pod" ]
  [ "$(kubectl --namespace hefei get secrets --output name)" = "$secrets" ]
}
allows_grants_and_lookups() {
  local in_console=(kubectl --namespace hefei exec deployment/muniment-console --container console --
    /usr/bin/muniment --config /etc/muniment/console/contexts.toml)

  muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2026
  CODE=hefei bash -euc "$(block deployment.md grants); $(block deployment.md lookups)"
  kubectl apply --kustomize hefei/deploy
  kubectl --namespace hefei rollout status deployment/muniment-console --timeout 2m

  "${in_console[@]}" record list
  "${in_console[@]}" tag keys /etc/muniment/subject-keys | grep '2026  present'
}
expiry() {
  local address
  address=$(kubectl --namespace wuhu get pod muniment-0 --output 'jsonpath={.status.podIP}')
  "$lab" node curl --silent "http://$address:7445/metrics" | sed -n 's/^muniment_certificate_expiry_timestamp_seconds{port="peer"} //p'
}
expires_after() { (($(expiry) > $1)); }
renews() {
  local pod before
  pod=$(kubectl --namespace wuhu get pod muniment-0 --output 'jsonpath={.metadata.uid}') before=$(expiry)
  munimentd setup issue wuhu
  munimentd setup deploy wuhu
  kubectl apply --kustomize wuhu/deploy
  eventually 150 expires_after "$before"
  [ "$(kubectl --namespace wuhu get pod muniment-0 --output 'jsonpath={.metadata.uid}')" = "$pod" ]
}
revokes() {
  munimentd setup issue bozhou
  munimentd setup revoke bozhou "$(find bozhou/issued -name 'client-*.pem' -printf '%T@ %p\n' | sort | head --lines 1 | cut -d' ' -f2)"
  munimentd setup deploy bozhou
  kubectl apply --kustomize bozhou/deploy
  all_ready
  kubectl --namespace bozhou exec muniment-0 -- /usr/bin/munimentd doctor | grep 'a revocation list expires'
}

"$here/lab/up.sh" || {
  # 4: it is somebody else's.
  [ $? != 4 ] || trap 'rm -rf "$work"' EXIT
  exit 1
}
"$lab" load "$archive"
check "the image of the jobs is loaded" load_jobs_image
check "an S3 server and a time-stamp authority start" start_neighbours
check "the overlay that release 0.4.0 wrote is applied" applies_released
check "  its renewal applies over it, keeps an edit and opens only the console's metrics" renews_released
check "  and its replaced Secrets can be deleted" deletes_replaced_secrets
check "each bureau creates its files" typed new "${bureaus[@]}"
check "one assembles the founding file" typed founding hefei
check "each takes it" typed finish "${bureaus[@]}"
check "each deploys" typed kubernetes "${bureaus[@]}"
check "  and the load balancers get their addresses" assign_addresses
check "one bootstraps the ledger" typed begin hefei
check "  which took it ten commands at most" at_most_ten
check "all members, replicas, bridges and watchers are ready" all_ready
check "  two replicas make room for jobs" make_room
check "the guide's cluster status reaches every member from outside" reaches_all
check "the client port is open only to the networks that the operator names" admits_only_callers
check "a replica is reached at its own address" reaches_replica
check "the bridge records a row" bridge_records
check "the time-stamp job records a stamp" run_job hefei-timestamp muniment-timestamp
check "the backup job uploads a backup that verifies" backs_up
check "the doctor finds no problem" doctor
check "the volumes grow without a restart, and the overlay applies again" grows
check "  and the member is restored onto the larger size" restores_larger
check "the export's job runs" adds_export
check "  and a pod of another user verifies its files" admits_analyst
check "the console runs behind its proxy" adds_console
check "  in the bureau's time zone" has_time_zone
check "  and a new secret restarts it, and leaves no old Secret" replaces_secrets
check "  it reads the ledger as a clerk, and has the citizens' tag keys" allows_grants_and_lookups
check "renewed certificates are used without a restart" renews
check "a revocation list reaches the member" revokes
echo "deploy: $passed passed, $failed failed"
[ "$failed" = 0 ]
