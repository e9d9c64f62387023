#!/usr/bin/env bash
# Fails in seconds on a machine where `cargo xtask test --no-skips all` would skip tests hours later.
set -euo pipefail
cd "$(dirname "$0")/../.."

fail() {
  echo "$1" >&2
  exit 1
}

for program in go javac micromamba mvn npm; do
  command -v "$program" >/dev/null || fail "$program is not on the path: install it"
done
tests/packaging/kubernetes/lab/can-run.sh
unshare --map-root-user --mount --net true || fail "user namespaces are refused: use a privileged container"

work=$(mktemp --directory)
trap 'rm -rf "$work"' EXIT
mkdir "$work/root"
truncate --size 16M "$work/image"
mkfs.ext4 -q "$work/image"
# The mount ends with its namespace.
unshare --mount mount -o loop "$work/image" "$work/root" ||
  fail "a loop device cannot be mounted: give the container the machine's /dev"

df --human-readable . "$work"
