#!/usr/bin/env bash
# Installs what xtask takes for granted, as root on a Debian 12 that has rustup, git, micromamba and a C
# compiler. Go, Node.js, Java and Maven are installed separately.
set -euo pipefail
cd "$(dirname "$0")/../.."

apt-get --quiet update
DEBIAN_FRONTEND=noninteractive apt-get --quiet install --yes --no-install-recommends --no-upgrade \
  binutils curl e2fsprogs iproute2 make openssl procps tzdata unzip xz-utils

# Debian's Python is too old, and that of actions/setup-python is built for the runner's newer glibc. Only the
# interpreter goes on the path, because the environment's openssl and xz would hide Debian's.
micromamba create --quiet --yes --override-channels --channel conda-forge --prefix /opt/muniment-python \
  "python=$(<.python-version)"
ln --symbolic --force /opt/muniment-python/bin/python3 /usr/local/bin/python3

# In a job's container, the checkout belongs to the runner's user.
[ -O . ] || git config --system --add safe.directory "$PWD"

# The version in rust-toolchain.toml.
rustc --version || rustup toolchain install --no-self-update
