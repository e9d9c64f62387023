#!/usr/bin/env bash
# Starts the Kubernetes lab in the directory LAB, and ends when pods can run and find each other by name.
# With --prepare it only installs Debian's packages and Kubernetes.
. "$(dirname "$0")/common.sh"
lab=$here/lab

say() { printf '%4d s  %s\n' "$SECONDS" "$1"; }

install_packages() {
  local packages=(buildah containerd containernetworking-plugins iproute2 nftables openssl runc)
  [ "$(dpkg-query --show --showformat '${db:Status-Status}\n' "${packages[@]}" 2>/dev/null | grep -cx installed)" = ${#packages[@]} ] && return
  # Without the lab's mark (see below): down.sh must not kill a package manager in the middle of its work.
  wait_for 120 "Debian's package lists" apt-get update 9>&-
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends -o DPkg::Lock::Timeout=120 \
    "${packages[@]}" >"$log/apt.log" 9>&-
}

build() {
  local image=$bin/image.tar store
  is_built && return
  say "getting the programs, which takes some minutes the first time"
  "$here/compile.sh"
  store=(--storage-driver vfs --root "$LAB/buildah/root" --runroot "$LAB/buildah/run")
  buildah "${store[@]}" build --quiet --tag localhost/muniment-lab:1 --file "$here/addons/Containerfile" "$bin" >/dev/null
  rm -f "$image.new"
  buildah "${store[@]}" push --quiet localhost/muniment-lab:1 "docker-archive:$image.new:localhost/muniment-lab:1"
  mv "$image.new" "$image"
}

# certificate NAME SUBJECT [ALTERNATIVE-NAMES]
certificate() {
  openssl req -x509 -CA "$keys/ca.crt" -CAkey "$keys/ca.key" -days 30 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
    -keyout "$keys/$1.key" -out "$keys/$1.crt" -subj "$2" -addext "subjectAltName=${3:-DNS:$1}" \
    -addext basicConstraints=critical,CA:false -addext extendedKeyUsage=serverAuth,clientAuth 2>/dev/null
  cat >"$keys/$1.conf" <<END
apiVersion: v1
kind: Config
clusters: [{name: lab, cluster: {server: "https://$control:6443", certificate-authority: $keys/ca.crt}}]
users: [{name: $1, user: {client-certificate: $keys/$1.crt, client-key: $keys/$1.key}}]
contexts: [{name: lab, context: {cluster: lab, user: $1}}]
current-context: lab
END
}

make_keys() {
  openssl req -x509 -days 30 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
    -keyout "$keys/ca.key" -out "$keys/ca.crt" -subj /CN=muniment-lab 2>/dev/null
  openssl ecparam -name prime256v1 -genkey -noout -out "$keys/accounts.key"
  certificate apiserver /CN=kube-apiserver \
    "IP:$control,IP:${services%.0/16}.1,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc"
  certificate admin /O=system:masters/CN=admin
  certificate node /O=system:nodes/CN=system:node:node
}

"$here/can-run.sh"

# A lab belongs to the process that called up.sh. When that is gone, nobody will end the lab but the next up.sh.
if [ -s "$run/owner" ] && kill -0 "$(cat "$run/owner")" 2>/dev/null; then
  echo "a lab is up, or starting, in $LAB; down.sh ends it" >&2
  exit 4
fi
"$here/down.sh" --keep-programs
mkdir -p "$keys" "$run" "$log"
echo $$ >"$run/owner"

# Every process of the lab has this file open, from this one to the last compiler that it starts, and down.sh knows them by that.
exec 9>"$run/mark"

install_packages
say "Debian's packages are there"
if [ "${1:-}" = --prepare ]; then
  "$here/compile.sh" --no-addons
  rm "$run/owner"
  exit
fi
(build)
say "the programs are there"
make_keys
setsid unshare --mount --net --uts --pid --fork --kill-child --propagation private \
  bash "$here/control.sh" >"$log/control.log" 2>&1 </dev/null &
wait_for 10 "the control plane's namespaces" test -s "$run/control.pid"
"$lab" node-start &
node_start=$!
wait_for 60 "the API server" "$lab" kubectl get --raw /readyz
say "the API server answers"
"$lab" kubectl create -f "$here/manifests" -f "$bin/crds" >/dev/null
wait $node_start
say "the node is ready"
"$lab" kubectl --namespace kube-system rollout status deployment/coredns --timeout=60s >/dev/null
say "the lab is ready"
echo $PPID >"$run/owner"
