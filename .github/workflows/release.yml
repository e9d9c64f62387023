name: Release

on:
  push:
    tags: ["v[0-9]*"]
  # A trial, which builds the files but creates no release.
  workflow_dispatch:

permissions: {}

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  # It restores no cache, so nothing that another run compiled gets into a release.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: read
    container:
      # Debian 12 sets the minimum version of glibc.
      image: rust:1-bookworm
      # buildah creates namespaces and mounts.
      options: --privileged
    env:
      # Java takes the encoding of file names and of its output from the locale.
      LANG: C.UTF-8
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - if: github.ref_type == 'tag'
        run: .github/scripts/check-tag.sh "$GITHUB_REF_NAME"
      - uses: ./.github/actions/micromamba
      - run: .github/scripts/prepare-debian.sh
      - uses: ./.github/actions/java
      - run: cargo xtask test version
      - run: cargo xtask dist
      - run: cargo xtask image
      - run: .github/scripts/collect-assets.sh target/dist/*.tar.gz target/image/muniment.tar target/assets
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: assets
          path: target/assets
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  # The only job that may write. It runs no code of the project or of its dependencies.
  draft:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: assets
      - run: sha256sum --check --strict SHA256SUMS
      - run: >-
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Muniment ${GITHUB_REF_NAME#v}"
          --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          muniment-* SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
