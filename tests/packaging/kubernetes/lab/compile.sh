#!/usr/bin/env bash
# Puts the lab's programs into LAB, where the lab can run. It changes nothing else, so it may run long before up.sh.
# With --no-addons it gets only Kubernetes, which is enough for kubectl.
. "$(dirname "$0")/common.sh"
"$here/can-run.sh"
is_built && exit
[ "${1:-}" = --no-addons ] && [ -x "$bin/kubernetes" ] && exit

export CGO_ENABLED=0 GOFLAGS='-trimpath -buildvcs=false'
# Compiling takes longer than all that the programs do afterwards: no optimisation, and no debug information, which the linker would drop.
go_build=(nice go build -gcflags 'all=-N -l -dwarf=false')

# Both ways give $bin/kubernetes, whose first argument names the program to run.
install_kubernetes() {
  command -v micromamba >/dev/null || return
  micromamba create --quiet --yes --no-deps --prefix "$bin/conda" --override-channels --channel conda-forge \
    kubernetes-{server,node,client}=1.34.3 etcd=3.4.16 || return
  printf '#!/usr/bin/env bash\nexec %q/"$1" "${@:2}"\n' "$bin/conda/bin" >"$bin/kubernetes"
  chmod +x "$bin/kubernetes"
}
compile_kubernetes() {
  echo "compiling Kubernetes, since micromamba is missing or failed: about 15 minutes of processor time"
  cd "$here/kubernetes"
  version=$(go list -m -f '{{.Version}}' k8s.io/kubernetes)
  "${go_build[@]}" -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=$version" -o "$bin/" .
}

rm -rf "$bin/kubernetes" "$bin/conda"
install_kubernetes || compile_kubernetes
[ "${1:-}" != --no-addons ] || exit 0
cd "$here/addons"
"${go_build[@]}" -ldflags '-s -w' -o "$bin/" ./...

# module PATH: the folder of a Go module that go.mod in the current directory names.
module() { go mod download "$1" && go list -m -f '{{.Dir}}' "$1"; }

# Nothing of these two projects runs here. The definitions of their objects let the API server check ours.
cd "$here/crds"
mkdir -p "$bin/crds"
cp --force "$(module github.com/cert-manager/cert-manager)"/deploy/crds/cert-manager.io_*.yaml "$bin/crds/"
cp --force "$(module github.com/prometheus-operator/prometheus-operator)"/example/prometheus-operator-crd/*_{podmonitors,prometheusrules,servicemonitors}.yaml \
  "$bin/crds/"
