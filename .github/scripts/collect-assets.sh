#!/usr/bin/env bash
# Checks the programs of a release, and writes the files to publish into a new directory. Run it in the checkout,
# on the results of `cargo xtask dist` and `cargo xtask image`.
set -euo pipefail

# The minimum in CONTRIBUTING.md.
glibc=2.34

fail() {
  echo "$1" >&2
  exit 1
}

[ $# = 3 ] || fail "usage: collect-assets.sh ARCHIVE IMAGE DIRECTORY"
archive=$1 image=$2 out=$3
[[ ${archive##*/} =~ ^muniment-(.+)-(linux-[^-]+)\.tar\.gz$ ]] ||
  fail "$archive is not named muniment-VERSION-linux-ARCH.tar.gz: use the archive of cargo xtask dist"
version=${BASH_REMATCH[1]} platform=${BASH_REMATCH[2]}
[ -s "$image" ] || fail "$image is missing or empty: run cargo xtask image"
[ ! -e "$out" ] || fail "$out exists: name a new directory"
commit=$(git rev-parse HEAD)

work=$(mktemp --directory)
trap 'rm -rf "$work"' EXIT
tar --extract --file "$archive" --directory "$work" --strip-components 1

for program in muniment munimentd; do
  reported=$("$work/bin/$program" --version)
  [[ $reported = *" $version (${commit:0:12})"* ]] ||
    fail "$program reports \"$reported\", not $version (${commit:0:12}): build it from this commit"
  needed=$(objdump -T "$work/bin/$program" | grep -oP 'GLIBC_\K[0-9.]+' | sort --version-sort | tail -n 1)
  printf '%s\n' "$needed" "$glibc" | sort --version-sort --check=quiet ||
    fail "$program needs glibc $needed, but the documented minimum is $glibc: build it on Debian 12"
done

# The paths stay those of the whole archive, on which the guides and the examples rely.
library() { # LANGUAGE PATH...
  local name=muniment-$1-$version
  tar --create --gzip --file "$out/$name.tar.gz" --sort=name --owner=0 --group=0 \
    --directory "$work" --transform "s|^|$name/|S" LICENSE "${@:2}"
}

mkdir --parents "$out"
cp "$archive" "$out/"
cp "$image" "$out/muniment-image-$version-$platform.tar"
library go clients/go examples/go
library java clients/java/repository examples/java examples/spring-boot
cd "$out"
sha256sum muniment-* | tee SHA256SUMS
