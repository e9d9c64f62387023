#!/bin/sh
# Adds a verified backup directory to a restic repository, thins the generations, and checks the repository.
#
#   muniment-offsite.sh DIRECTORY [FILE]
#
# restic takes the repository, its password and any credentials from its usual variables. RESTIC_OPTIONS has options
# for every restic command, and KEEP those of `restic forget`. FILE sets these, as lines of NAME=VALUE. If the storage
# has a private CA, put it into restic-ca.pem, beside FILE or else in /etc/muniment-backup.
set -euf
while IFS= read -r line; do export "${line%%=*}=${line#*=}"; done <"${2:-/dev/null}"
settings=${2:-/etc/muniment-backup/restic.env}
case $settings in /*) ;; *) settings=$PWD/$settings ;; esac
ca=${settings%/*}/restic-ca.pem

cd "${1:?name the directory that munimentd backup create wrote}"
: "${RESTIC_REPOSITORY:?set it to the repository}"
# Reports that the ledger has deleted stay here as long as their last generation. Add --keep-yearly N to keep them longer.
: "${KEEP:=--keep-daily 14 --keep-weekly 8 --keep-monthly 24}"

restic() {
  [ ! -e "$ca" ] || set -- --cacert "$ca" "$@"
  # shellcheck disable=SC2086 # several options
  command restic ${RESTIC_OPTIONS:-} "$@"
}

# A killed run leaves a lock. Under another host name, restic takes it for a live one until it is 30 minutes old.
# Removing it sooner could damage the repository, if somebody is really using it.
wait_for_locks() {
  minutes=0
  while [ $((minutes += 1)) -le 35 ]; do
    restic unlock
    [ -n "$(restic --no-lock --quiet list locks)" ] || return 0
    echo "waiting for the lock of another run" >&2
    sleep 60
  done
}

# Creating a repository here would hide the loss of all earlier backups.
restic --no-lock cat config >/dev/null || {
  echo "Nothing was uploaded, because the repository cannot be opened. Check that its storage is reachable, and that" \
    "this user may write to it. If it is new or lost, run 'munimentd setup save --create' on the bureau's directory." >&2
  exit 1
}
wait_for_locks

# Each pod has another host name, and restic thins the generations of each host apart.
restic backup --host muniment .
# shellcheck disable=SC2086 # several options
restic forget --host muniment --group-by host $KEEP --prune
# Each day reads another part, so all data is read once in four weeks.
restic check --read-data-subset "$(($(date +%s) / 86400 % 28 + 1))/28"
