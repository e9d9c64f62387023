name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Advisories appear without a commit.
  schedule:
    - cron: "23 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.name }}
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # Together, the jobs run what .ci/run does.
        include:
          - name: lint
            task: lint
            rust-cache: lints
            save-rust-cache: true
            go-cache: "**/go.sum"
            npm-cache: explorer/package-lock.json
          - name: quick
            task: test
            save-rust-cache: true
          - name: clients, compat, rust-medium
            task: test clients compat overlay rust-medium
            go-cache: |
              clients/go/**/go.sum
              examples/go/go.sum
              tests/clients/c2sp/go.sum
            maven-cache: clients/java/**/pom.xml
            npm-cache: explorer/package-lock.json
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/toolchains
        with:
          rust-cache: ${{ matrix.rust-cache || 'tests' }}
          save-rust-cache: ${{ matrix.save-rust-cache }}
          go-cache: ${{ matrix.go-cache }}
          maven-cache: ${{ matrix.maven-cache }}
          npm-cache: ${{ matrix.npm-cache }}
      # Without micromamba, mdBook is compiled.
      - if: matrix.name == 'lint'
        uses: ./.github/actions/micromamba
      - name: Allow the user namespaces that some tests create
        run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      - run: cargo xtask ${{ matrix.task }}
      - if: matrix.name == 'lint'
        run: cargo xtask test rustdoc

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
        with:
          rust-cache: lints
      - run: cargo xtask test advisories
