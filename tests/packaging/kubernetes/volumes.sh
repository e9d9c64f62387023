# shellcheck shell=bash disable=SC2154 # deploy.sh sources this file, and sets its variables
# Checks of growing the volumes, by the commands of docs/operate/deployment.md.

field() { kubectl --namespace "$1" get "$2" --output "jsonpath={$3}"; }
identities() { field hefei pods,pvc '.items[*].metadata.uid'; }

grow() { # BUREAU
  local step
  for step in claims templates overlay; do SIZE=200Gi typed_from deployment.md "grow-$step" "$1"; done
}

grows() {
  local before claim
  before=$(identities)
  grow hefei
  typed_from deployment.md backup bozhou
  grow bozhou
  all_ready

  for claim in data-muniment-0 data-muniment-replica-0 muniment-backup; do
    [ "$(field hefei "pvc/$claim" .spec.resources.requests.storage)" = 200Gi ]
  done
  [ "$(identities)" = "$before" ]
  # It was scaled by hand.
  [ "$(field bozhou statefulset/muniment-replica .spec.replicas)" = 0 ]
}

restores_larger() {
  local own=hefei/deploy/kustomization.yaml
  cp "$own" without-restore.yaml

  typed_from deployment.md discard hefei
  grep -e '^components:' -e '^images:' "$root/docs/operate/deployment.md" | sed 's/registry.example/localhost/' >>"$own"
  typed_from deployment.md restore hefei | grep 'restored [1-9]'

  [ "$(field hefei pvc/data-muniment-0 .status.capacity.storage)" = 200Gi ]
  eventually 30 is_open "${clients[hefei]}"
  only_at hefei "${clients[hefei]}" record list --output json | grep k8s:clerk

  cp without-restore.yaml "$own"
  typed_from upgrade.md upgrade hefei
}
