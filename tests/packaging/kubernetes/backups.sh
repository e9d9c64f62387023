# shellcheck shell=bash disable=SC2154 # test.sh sources this file, and sets its variables
# Checks of hefei's backup CronJob, and of a restore from its volume.

back_up() {
  local begun completed
  begun=$(date +%s)
  typed deployment.md backup hefei | tee "$work/backup.log"
  grep --quiet '^intact: part ' "$work/backup.log"
  completed=$(get hefei muniment-0 7445 /metrics | awk '/^muniment_backup_timestamp_seconds / { printf "%d", $2 }')
  ((completed >= begun))
}

# The backup was made after the load and before fuyang joined.
restore_member() {
  local last restored
  typed deployment.md discard hefei
  [ -z "$(volume hefei data-muniment-0)" ]
  overlay hefei next restore
  typed deployment.md restore hefei | tee "$work/restore.log"
  restored=$(grep --only-matching --perl-regexp 'restored \K[0-9,]+(?= leaves)' "$work/restore.log" | tr --delete ,)
  last=$(sed -n 's/^index //p' "$work"/load/*[0-9] | sort --numeric-sort | tail --lines 1)
  ((restored > last))
  goes_on
  nothing_lost hefei
}
# While the component is there, a restart leaves the volume alone. Without it, the pod lets go of the backup volume.
end_restore() {
  local log
  delete_pods hefei
  log=$(kubectl --namespace hefei logs muniment-0 --container restore)
  [[ ! $log =~ restored\ [0-9] ]]
  overlay hefei next
  typed upgrade.md upgrade hefei
  [ -z "$(kubectl --namespace hefei get pod muniment-0 --output 'jsonpath={.spec.volumes[?(@.name=="backup")]}')" ]
}
