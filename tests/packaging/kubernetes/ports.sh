# shellcheck shell=bash disable=SC2154 # deploy.sh sources this file, and sets its variables
# Checks of who reaches the client ports from outside the cluster.

assign_addresses() {
  "$lab" balance hefei muniment-peer "${peers[hefei]%:*}"
  "$lab" balance bozhou muniment-peer "${peers[bozhou]%:*}"
  "$lab" balance bozhou muniment-external "${clients[bozhou]%:*}"
}

is_open() { "$lab" host timeout 3 bash -c ": </dev/tcp/${1/://}"; }
is_closed() { ! is_open "$1"; }

# A context fails over to other members, which would hide a closed port.
only_at() { # BUREAU ADDRESS ARGUMENT...
  sed "s/^endpoints = .*/endpoints = [\"$2\"]/" "$1/contexts.toml" >"$1/one-endpoint.toml"
  muniment --config "$1/one-endpoint.toml" "${@:3}" && rm "$1/one-endpoint.toml"
}

reaches_all() {
  local code
  for code in "${bureaus[@]}"; do
    eventually 30 typed_from setup.md status "$code"
    grep --fixed-strings "endpoints = [\"${clients[$code]}\"" "$code/contexts.toml"
    only_at "$code" "${clients[$code]}" --context "$code-admin" cluster status
  done
}

admits_only_callers() {
  CALLERS=10.90.0.128/25 typed_from deployment.md open hefei
  eventually 30 is_closed "${clients[hefei]}"
  is_open "${peers[hefei]}"

  CALLERS=10.90.0.128/25,$outside/32 typed_from deployment.md open hefei
  eventually 30 is_open "${clients[hefei]}"

  sed --in-place '/^clients_from/d' hefei/deploy.toml
  munimentd setup deploy hefei
  kubectl apply --kustomize hefei/deploy
  eventually 30 is_closed "${clients[hefei]}"

  typed_from deployment.md open hefei
  eventually 30 is_open "${clients[hefei]}"
}

reaches_replica() {
  local address=10.91.0.4:7447
  munimentd setup deploy hefei --replica-address "$address"
  kubectl apply --kustomize hefei/deploy
  "$lab" balance hefei muniment-replica-external "${address%:*}"

  eventually 150 only_at hefei "$address" record list
  munimentd setup save hefei
}
