# shellcheck shell=bash disable=SC2154 # deploy.sh sources this file, and sets its variables
# Checks of renewing the overlay that release 0.4.0 wrote, in the namespace `audit`.

released=kubernetes/fuyang

applies_released() {
  local namespace
  tar --extract --file "$root/tests/compat/releases/62ff261a/ledger.tar.xz" --no-anchored "$released"

  # Its images do not exist, and its pods would take the node's room.
  for namespace in audit audit-timestamp; do
    kubectl create namespace "$namespace" --save-config
    kubectl --namespace "$namespace" create quota no-pods --hard pods=0
  done
  kubectl apply --kustomize "$released/deploy"
}

released_ports() {
  kubectl --namespace audit get services,networkpolicies \
    --output 'jsonpath={range .items[*]}{.kind} {.metadata.name} {.spec}{"\n"}{end}'
}

# Adds the one rule that a renewal opens: the console's metrics, to the namespaces that may monitor.
with_console_metrics() {
  local from='"from":[{"namespaceSelector":{"matchLabels":{"muniment-monitoring":"allowed"}}}]'
  local ports='"ports":[{"port":"internal","protocol":"TCP"}]'
  sed "/^NetworkPolicy muniment-console /s|\],\"podSelector\"|,{$from,$ports}&|"
}

renews_released() {
  released_ports | with_console_metrics >ports.wanted

  # The stored repositories are not this test's.
  sed --in-place "s|/srv/keys|$work/released-keys|; s|s3.example|$outside|" "$released/deploy.toml"
  munimentd setup issue "$released"
  munimentd setup deploy "$released" --time-zone Asia/Shanghai
  kubectl apply --kustomize "$released/deploy"

  released_ports | diff ports.wanted -
  [ "$(field audit secret/muniment-console .metadata.annotations.owner)" = operations ]
}

deletes_replaced_secrets() {
  NAMESPACE=audit typed_from deployment.md delete-secrets fuyang

  # The overlay's Secrets are left, and no others. The time-stamp job's is in its own namespace.
  kubectl get --kustomize "$released/deploy" --output name | grep ^secret/ | grep --invert-match timestamp | sort >secrets.wanted
  kubectl --namespace audit get secrets --output name | sort | diff secrets.wanted -
}
