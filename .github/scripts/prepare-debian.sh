#!/usr/bin/env bash
# Installs what xtask takes for granted, as root on a Debian 12 that has rustup, git and a C compiler.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Python is Debian's, because that of actions/setup-python is built for the runner's newer glibc.
apt-get --quiet update
DEBIAN_FRONTEND=noninteractive apt-get --quiet install --yes --no-install-recommends --no-upgrade \
  binutils curl default-jdk-headless e2fsprogs iproute2 make maven openssl procps python3-venv tzdata unzip xz-utils

# In a job's container, the checkout belongs to the runner's user.
[ -O . ] || git config --system --add safe.directory "$PWD"

# The version in rust-toolchain.toml.
rustc --version || rustup toolchain install --no-self-update
