#!/usr/bin/env bash
# Copies `deploy/`, and turns on the components that the overlay bureau-example has as comments.
#
#   full-example.sh DIRECTORY    where the copy goes; must not exist
set -euo pipefail
cp --recursive "$(dirname "$0")/../../../deploy" "$1"
overlay=$1/kustomize/overlays/bureau-example/kustomization.yaml
sed --in-place 's|^  # \(- ../../components/\)|  \1|' "$overlay"
for component in "$1"/kustomize/components/*; do
  grep --quiet "^  - ../../components/${component##*/}\( \|$\)" "$overlay" || { echo "the example lacks ${component##*/}" >&2; exit 1; }
done
