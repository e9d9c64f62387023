#!/usr/bin/env bash
# Unpacks Maven into a new directory. That of the runners and of Debian is too old.
set -euo pipefail
out=${1:?usage: install-maven.sh DIRECTORY}

version=3.10.3
sha512=7d3df2acfb4fd2a6e0e2bd19509e336484cc7c205e6c26bdba4cf5656a6513ee64d97e8de0350eb484b8e905c9b4b0058b9a14086293fed788599b593a3c16ff

archive=$(mktemp)
trap 'rm -f "$archive"' EXIT
curl --fail --silent --show-error --location --retry 3 --output "$archive" \
  "https://archive.apache.org/dist/maven/maven-3/$version/binaries/apache-maven-$version-bin.tar.gz"
sha512sum --check --quiet <<<"$sha512  $archive"

mkdir "$out"
tar --extract --gzip --file "$archive" --directory "$out" --strip-components 1
