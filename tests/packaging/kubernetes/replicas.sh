# shellcheck shell=bash disable=SC2154 # test.sh sources this file, and sets its variables
# Checks of hefei's read replicas.

read_service=muniment-read.hefei.svc.cluster.local:7443

scale() { REPLICAS=$1 typed deployment.md scale hefei; }
has_replicas() { [ "$(kubectl --namespace hefei get pods --selector app.kubernetes.io/name=muniment-replica --output name | wc --lines)" = "$1" ]; }
replica_metric() { # ORDINAL PATTERN: the sum of that replica's matching series
  get hefei "muniment-replica-$1" 7445 /metrics | awk -v pattern="^$2" '$0 ~ pattern { sum += $2 } END { printf "%d\n", sum }'
}
reads_served() { replica_metric "$1" 'grpc_server_handled_total.*grpc_method="GetRecord",grpc_code="OK"'; }
has_served_over() { [ "$(reads_served "$1")" -gt "$2" ]; } # ORDINAL COUNT

add_replicas() {
  local member
  member=$(identity hefei)
  typed "$by_hand" certificate hefei
  overlay hefei "$VERSION"
  typed deployment.md apply hefei
  typed "$by_hand" context hefei
  (cd "$work/hefei" && muniment context set replicas-only --endpoint "$read_service" \
    --certificate service.pem --key service.key --ca ca.pem --trust trust.json --bureau 1)
  kubectl --namespace hefei wait statefulset/muniment-replica --for 'jsonpath={.status.readyReplicas}=1' --timeout 90s
  [ "$(identity hefei)" = "$member" ]
}

# Reads until $work/reading is gone, on a new connection each time. The script repeats no call.
keep_reading() { # CONTEXT
  while [ -e "$work/reading" ]; do
    if muniment --context "$1" record get 0 >"$work/$1.last" 2>&1; then
      echo >>"$work/$1.reads"
    else
      cat "$work/$1.last" >>"$work/reads.failed"
    fi
    sleep 0.1
  done
}
reads_on() { # CONTEXT: five more of its reads succeed
  local before
  touch "$work/$1.reads"
  before=$(wc --lines <"$work/$1.reads")
  eventually 30 eval "[ \"\$(wc --lines <$work/$1.reads)\" -ge $((before + 5)) ]"
}
# The documented context also names the member, which serves it while there is no replica. From three replicas on,
# a second client knows nothing but the read Service.
scale_under_reads() {
  touch "$work/reading"
  trap 'rm -f "$work/reading"; wait; cat "$work/reads.failed" 2>/dev/null || true' EXIT
  keep_reading hefei-read &
  reads_on hefei-read
  scale 0
  eventually 60 has_replicas 0
  reads_on hefei-read

  scale 3
  typed deployment.md apply hefei
  [ "$(kubectl --namespace hefei get statefulset muniment-replica --output 'jsonpath={.spec.replicas}')" = 3 ]
  local ordinal
  for ordinal in 0 1 2; do eventually 60 has_served_over "$ordinal" 0; done
  keep_reading replicas-only &
  reads_on replicas-only

  scale 1
  eventually 60 has_replicas 1
  eventually 30 has_served_over 0 "$(reads_served 0)"
  reads_on hefei-read
  reads_on replicas-only
  rm "$work/reading"
  wait
  [ ! -e "$work/reads.failed" ]
}

# From a pod, so that the network policies apply on both hops.
write_through_replica() {
  local leaf
  leaf=$(ask forwarded "--context, replicas-only, record, submit, /service/forwarded.json, --output, json" | field leaf)
  muniment --context replicas-only receipt get "$leaf" >"$work/forwarded.txt"
  verified "$work/forwarded.txt"
  muniment --context hefei record get "$leaf" --output json | grep '"forwarded"'
}

# While the ledger has no majority.
replica_serves_stale() {
  eventually 30 holds 'muniment_replica_lag_seconds{job="muniment-replica"} > 10'
  muniment --context replicas-only record list --stale --output json | grep '"forwarded"'
  muniment --context replicas-only receipt get 0 >"$work/stale.txt"
  verified "$work/stale.txt"
}

replica_follows() { # BUREAU: the replica serves a record that this bureau writes now
  submit "$1" "$work/followed.txt"
  eventually 60 muniment --context replicas-only record get "$(sed -n 's/^index //p' "$work/followed.txt")"
}
reset_replica() {
  local before
  before=$(volume hefei data-muniment-replica-0)
  POD=muniment-replica-0 typed deployment.md reset hefei
  eventually 60 has_new_volume hefei data-muniment-replica-0 "$before"
  replica_follows wuhu
}
