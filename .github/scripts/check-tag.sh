#!/usr/bin/env bash
# Checks that a tag names the workspace's version, and that the changelog has a section for it.
set -euo pipefail
tag=${1:?usage: check-tag.sh TAG}
cd "$(dirname "$0")/../.."

version=$(sed -n '/^\[workspace\.package\]/,/^\[/ s/^version = "\(.*\)"$/\1/p' Cargo.toml)
if [ "$tag" != "v${version:?Cargo.toml has no version}" ]; then
  echo "the tag is $tag, but Cargo.toml has version $version: tag this commit v$version" >&2
  exit 1
fi
if ! grep --quiet --line-regexp --fixed-strings "## $version" CHANGELOG.md; then
  echo "CHANGELOG.md has no section \"## $version\": add it, and tag that commit" >&2
  exit 1
fi
