name: Nightly

on:
  schedule:
    - cron: "41 18 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # The tests install Debian 12's packages. The runner itself has MySQL and rsyslog, which conflict with them, and
    # Chromium only as a snap.
    container:
      image: rust:1-bookworm
      # The tests mount file systems, create namespaces and control groups, and leave orphans to be reaped.
      options: --privileged --cgroupns=host --init
      volumes:
        # New loop devices appear only in the runner's /dev.
        - /dev:/dev
        # Ledgers are then on the runner's file system, not on an overlay.
        - /tmp
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    env:
      # Java takes the encoding of file names and of its output from the locale.
      LANG: C.UTF-8
    steps:
      - name: Free disk space
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/micromamba
      - run: .github/scripts/prepare-debian.sh
      - uses: ./.github/actions/java
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: "26"
      - run: .github/scripts/check-machine.sh
      - run: cargo xtask test --no-skips all
