#!/bin/sh
# Adds a verified backup directory to a restic repository, thins the generations, and checks the repository.
#
#   muniment-offsite.sh DIRECTORY [FILE]
#
# restic takes the repository, its password and any credentials from its usual variables. KEEP has the options of
# `restic forget`. FILE sets these, as lines of NAME=VALUE.
set -eu
while IFS= read -r line; do export "${line%%=*}=${line#*=}"; done <"${2:-/dev/null}"
cd "${1:?name the directory that munimentd backup create wrote}"
: "${RESTIC_REPOSITORY:?set it to the repository}"
: "${KEEP:=--keep-daily 14 --keep-weekly 8 --keep-monthly 24}"

# `init` fails on a repository that exists, so a wrong password replaces nothing. A killed run may have left a lock.
restic --no-lock cat config >/dev/null || restic init
# This removes only the locks of runs that have ended.
restic unlock
# Each pod has another host name, and restic thins the generations of each host apart.
restic backup --host muniment .
# shellcheck disable=SC2086 # several options
restic forget --host muniment $KEEP --prune
# Each day reads another part, so all data is read once in four weeks.
restic check --read-data-subset "$(($(date +%s) / 86400 % 28 + 1))/28"
