#!/usr/bin/env bash
# Tells whether the lab can run on this machine. If not, it prints the reason in one line and exits with 3.
set -euo pipefail

cannot() {
  echo "$1"
  exit 3
}

[ "$(id -u)" = 0 ] || cannot "the Kubernetes lab needs root"
command -v apt-get >/dev/null || cannot "the Kubernetes lab needs Debian or its like, for containerd and other packages"
command -v go >/dev/null || cannot "the Kubernetes lab needs Go"

# In most containers root may do less than on a machine of its own.
unshare --mount --net --uts --pid --fork --mount-proc sh -c \
  'mount -t tmpfs tmpfs /run && echo 1 >/proc/sys/net/ipv4/ip_forward' 2>/dev/null ||
  cannot "the Kubernetes lab needs namespaces, and root may not make or change them here"

tree=/sys/fs/cgroup
[ -e "$tree/cgroup.controllers" ] || tree=$tree/memory
trial=$(mktemp --directory "$tree/muniment-lab-XXXXXX" 2>/dev/null) ||
  cannot "the Kubernetes lab needs control groups, and root may not make any here"
rmdir "$trial"
