#!/usr/bin/env bash
# Ends the lab in the directory LAB, in whatever state it is, and removes what it made.
# With --keep-programs the compiled programs stay, and the next start takes seconds.
. "$(dirname "$0")/common.sh"

processes() { find /proc/[0-9]*/fd -lname "$run/mark" 2>/dev/null | cut -d / -f 3 | sort -u; }
end_processes() {
  processes | xargs --no-run-if-empty kill -KILL 2>/dev/null
  [ -z "$(processes)" ]
}

wait_for 30 "the end of the lab's processes" end_processes
wait_for 30 "the end of its control groups" remove_cgroups
for entry in "$LAB"/*; do
  [ "$entry ${1:-}" = "$bin --keep-programs" ] || rm -rf --one-file-system "$entry"
done
rmdir --ignore-fail-on-non-empty "$LAB"
