#!/bin/sh
# Writes the workbooks in this folder again. It needs Java 25, Maven and LibreOffice Calc.
set -eu

cd "$(dirname "$0")"
mkdir -p poi libreoffice
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT

mvn --quiet dependency:build-classpath -Dmdep.outputFile="$scratch/classpath"

poi() {
    java --class-path "$(cat "$scratch/classpath")" Workbooks.java "$@"
}

libreoffice() {
    soffice "-env:UserInstallation=file://$scratch/profile" --headless "$@"
}

poi create "$scratch/template.xlsx"
libreoffice --convert-to xlsx --outdir "$scratch/saved" "$scratch/template.xlsx"
poi fill "$scratch/saved/template.xlsx"

for name in catalogue filled hidden merged ordinary struck; do
    libreoffice --convert-to xlsx --outdir libreoffice "poi/$name.xlsx"
done
