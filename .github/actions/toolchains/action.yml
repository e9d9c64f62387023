name: Toolchains
description: >-
  Installs the languages that CONTRIBUTING.md lists on an Ubuntu runner, and restores their caches. The runner has
  rustup and a C compiler. The first job to end saves a cache, so jobs that need different contents must name
  different files.
inputs:
  rust-cache:
    description: The name of the cache of compiled Rust dependencies.
    required: true
  save-rust-cache:
    description: Whether this job saves that cache. It does so only on the main branch.
    default: "false"
  go-cache:
    description: The go.sum files that identify the Go cache. Empty for no cache.
    default: ""
  maven-cache:
    description: The pom.xml files that identify the Maven cache. Empty for no cache.
    default: ""
  npm-cache:
    description: The lock file that identifies the npm cache. Empty for no cache.
    default: ""
runs:
  using: composite
  steps:
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with:
        go-version: "1.27"
        check-latest: true
        cache: ${{ inputs.go-cache != '' }}
        cache-dependency-path: ${{ inputs.go-cache }}
    - uses: ./.github/actions/java
      with:
        maven-cache: ${{ inputs.maven-cache }}
    - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
      with:
        node-version: "26"
        cache: ${{ inputs.npm-cache && 'npm' }}
        cache-dependency-path: ${{ inputs.npm-cache }}
    - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
      with:
        python-version-file: .python-version
    # The version in rust-toolchain.toml.
    - run: rustup toolchain install --no-self-update
      shell: bash
    - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
      with:
        shared-key: ${{ inputs.rust-cache }}
        save-if: ${{ inputs.save-rust-cache == 'true' && github.ref == 'refs/heads/main' }}
