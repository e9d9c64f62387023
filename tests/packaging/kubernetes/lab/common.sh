# shellcheck shell=bash disable=SC2034 # the scripts that source this file use its names
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
: "${LAB:?must be the absolute path of a scratch directory}"
case $LAB in
  /run/* | /var/lib/* | /var/log/*) echo "LAB can't be $LAB: the lab has its own /run, /var/lib and /var/log" >&2; exit 2 ;;
  /*) ;;
  *) echo "LAB must be an absolute path, not $LAB" >&2; exit 2 ;;
esac

# Programs outlive the lab when down.sh is asked to keep them. The rest is the lab's memory of one run.
bin=$LAB/bin keys=$LAB/keys run=$LAB/run log=$LAB/log
mkdir -p "$bin" "$keys" "$run" "$log"

# Whether the programs and their image are those of the sources.
is_built() { [ -e "$bin/image.tar" ] && [ -z "$(find "$here"/{addons,crds,kubernetes} -type f -newer "$bin/image.tar")" ]; }

# These addresses exist in the lab's own network namespaces alone, and nothing leads from there to the machine's network.
control=10.90.0.1 node=10.90.0.2 pods=10.244.0.0/24 services=10.96.0.0/16 dns=10.96.0.10 balancers=10.91.0.0/24

cgroup=muniment-lab-$(cksum <<<"$LAB" | cut -d ' ' -f 1)
# Version 2 of control groups has one tree for everything, version 1 has one for each resource.
cgroup_trees=(/sys/fs/cgroup/)
[ -e /sys/fs/cgroup/cgroup.controllers ] || cgroup_trees=(/sys/fs/cgroup/*/)

# For down.sh, and for a power cut: a machine that starts has none, and the kubelet takes long to bury those of another life.
remove_cgroups() {
  local tree
  for tree in "${cgroup_trees[@]}"; do
    [ ! -d "$tree$cgroup" ] || find "$tree$cgroup" -depth -type d -exec rmdir {} + || return
  done
}

# wait_for SECONDS WHAT COMMAND...: tries the command until it succeeds.
wait_for() {
  local deadline=$((SECONDS + $1)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS >= deadline)); then
      echo "gave up waiting for $what; $log may tell why" >&2
      return 1
    fi
    sleep 0.2
  done
}

# keep NAME COMMAND...: runs a service in the background, and again whenever it ends.
keep() {
  local name=$1
  shift
  while true; do
    "$@" || echo "$name ended with $?"
    sleep 1
  done >>"$log/$name.log" 2>&1 &
}
