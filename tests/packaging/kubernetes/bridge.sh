# shellcheck shell=bash disable=SC2154 # test.sh sources this file, and sets its variables
# Checks of hefei's bridge: the intake with an API server's audit webhook, and the check in a gateway's pod.

# The address of the lab's control plane.
api_server=10.90.0.1
audited_reads=10

start_bridge() {
  local member
  member=$(identity hefei)
  overlay hefei "$VERSION" bridge
  typed "$by_hand" bridge-certificate hefei
  typed "$by_hand" bridge-configure hefei
  typed "$by_hand" bridge-apply hefei
  [ "$(identity hefei)" = "$member" ]
}

# The lab's API server reads its flags only at the start, so a second one on the same etcd gets the webhook.
audited_api_server() {
  local keys=$LAB/keys files=$work/hefei
  exec "$lab" host "$LAB/bin/kubernetes" kube-apiserver --etcd-servers http://127.0.0.1:2379 --secure-port 6444 \
    --advertise-address "$api_server" --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/16 \
    --tls-cert-file "$keys/apiserver.crt" --tls-private-key-file "$keys/apiserver.key" --client-ca-file "$keys/ca.crt" \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$keys/accounts.key" \
    --service-account-signing-key-file "$keys/accounts.key" --authorization-mode RBAC \
    --audit-policy-file "$files/audit-policy.yaml" --audit-webhook-config-file "$files/audit-webhook.yaml" \
    --audit-webhook-batch-max-wait 1s --audit-log-path "$files/audit.log"
}
audited() { "$lab" host curl --silent --show-error --fail --max-time 30 --output /dev/null --cacert "$LAB/keys/ca.crt" \
  --cert "$LAB/keys/admin.crt" --key "$LAB/keys/admin.key" "https://$api_server:6444$1"; }
# The API server's own reads of Secrets are audited too, under another name.
has_audited_reads() {
  [ "$(muniment --context hefei record list --kind access_executed --limit 10000 --output json |
    grep --only-matching '"consumer": *"k8s:admin"' | wc --lines)" = "$audited_reads" ]
}
deliver_audit_events() {
  API_SERVERS=$api_server/32 typed "$by_hand" bridge-webhook hefei
  audited_api_server >"$work/audited.log" 2>&1 &
  trap 'kill $!; wait; tail --lines 5 "$work/audited.log"; kubectl --namespace hefei logs muniment-bridge-0' EXIT
  eventually 90 audited /readyz
  for _ in $(seq "$audited_reads"); do audited /api/v1/namespaces/hefei/secrets/muniment-bridge-keys; done
  eventually 90 has_audited_reads
}

bridge_metrics() { get hefei muniment-bridge-0 7452 /metrics; }
post_audit_events() { # FILE
  "$lab" host curl --silent --show-error --fail --max-time 30 --cacert "$work/hefei/ca.pem" --data-binary "@$1" \
    --header "Authorization: Bearer $(<"$work/hefei/bridge/keys/audit.token")" https://muniment-bridge.hefei.svc:7450/v1/rows/audit
}
redeliver_audit_events() {
  cd "$work/hefei" || return
  grep '"username":"admin"' audit.log >reads.log
  [ "$(wc --lines <reads.log)" = "$audited_reads" ]
  echo "{\"kind\": \"EventList\", \"items\": [$(paste --serial --delimiters , reads.log)]}" >reads.json
  typed "$by_hand" bridge-restart hefei
  eventually 60 post_audit_events reads.json
  bridge_metrics | tee "$work/bridge.metrics" | grep '^muniment_bridge_rejects_bytes{source="audit"} 0$'
  muniment --context hefei record import reads.log --mapping bridge/configuration/audit.toml
  has_audited_reads
}

# The gateway is a pod that does nothing. A forwarded port reaches its loopback address.
gateway_decision() {
  "$lab" host curl --silent --show-error --max-time 5 --include --header 'X-Forwarded-Uri: /a' --header 'X-User: stranger' \
    http://127.0.0.1:7451/v1/check/api/a | tr --delete '\r' | grep --ignore-case "^muniment-decision: $1$"
}
check_in_gateway() {
  local directory=$work/gateway pod
  mkdir "$directory"
  cp "$here/gateway.yaml" "$directory/"
  cat >"$directory/kustomization.yaml" <<END
namespace: exchange
resources: [gateway.yaml]
components: [$(realpath --relative-to "$directory" "$root/deploy/kustomize/examples/gateway-check")]
images: [{ name: muniment, newName: localhost/muniment, newTag: $VERSION }]
END
  GATEWAY=exchange typed "$by_hand" bridge-check hefei
  kubectl apply --kustomize "$directory"
  kubectl --namespace exchange rollout status deployment/gateway --timeout 2m
  pod=$(kubectl --namespace exchange get pods --selector app=gateway --output 'jsonpath={.items[0].metadata.name}')
  "$lab" kubectl --namespace exchange port-forward "$pod" 7451 &
  trap 'kill $!; wait' EXIT
  # A denial takes a verdict of the member.
  eventually 60 gateway_decision deny
  get exchange "$pod" 7452 /metrics >>"$work/bridge.metrics"
}

# The later checks need neither pod.
remove_bridge() {
  overlay hefei "$VERSION"
  kubectl --namespace hefei delete statefulset/muniment-bridge --wait=false
  kubectl --namespace exchange delete deployment/gateway --wait=false
}
