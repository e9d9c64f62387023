name: Toolchains
description: Installs the languages that CONTRIBUTING.md lists. The runner has rustup, Maven and a C compiler.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        check-latest: true
        cache-dependency-path: "**/go.sum"
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "17"
    - uses: actions/setup-node@v5
      with:
        node-version: "22"
    - uses: actions/setup-python@v6
      with:
        python-version: "3.11"
    # The version in rust-toolchain.toml.
    - run: rustup toolchain install --no-self-update
      shell: bash
