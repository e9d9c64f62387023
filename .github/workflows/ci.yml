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
        # Together, the jobs run each part of the full run in xtask/src/lanes.rs once.
        include:
          - name: lints
            # `licences` works offline, on the crates that `lints` has downloaded.
            parts: tools format version lints licences scripts workflows proto
            rust-cache: lints
            save-rust-cache: true
            go-cache: "**/go.sum"
          - name: rust
            parts: build rust rust-alone doctests
            save-rust-cache: true
          - name: libraries
            parts: compilers go java verifier c2sp
            go-cache: |
              clients/go/**/go.sum
              examples/go/go.sum
              tests/c2sp/go.sum
            maven-cache: clients/java/**/pom.xml
          - name: integrations
            # The runner's user is not root, so `lab` and `manifests` say SKIPPED.
            parts: scenarios outbox gateway province monitoring lab manifests
            go-cache: |
              clients/go/go.sum
              tests/outbox/go.sum
            maven-cache: clients/java/*/pom.xml
          - name: compatibility
            parts: compat compat-clients archive
            go-cache: |
              clients/go/go.sum
              examples/go/go.sum
            maven-cache: "**/pom.xml"
          - name: web
            parts: web-sources web-verifier web site
            npm-cache: explorer/package-lock.json
    env:
      # Ubuntu's package `chromium` installs a snap. The runner has Chrome.
      MUNIMENT_CHROMIUM: /usr/bin/google-chrome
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
      - run: cargo xtask test ${{ matrix.parts }}
      - if: matrix.name == 'lints'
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
        env:
          # OSV-Scanner needs a newer Go than the library.
          GOTOOLCHAIN: auto
