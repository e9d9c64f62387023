# shellcheck shell=bash disable=SC2154 # the scripts that source this file set its variables, and define members_state
# What the tests on the lab share.

passed=0 failed=0
check() { # WHAT COMMAND...
  local begun=$SECONDS status
  # A function that is a condition goes on after a command that failed. This one is none, and in a shell of its own.
  set +e
  (set -e; "${@:2}") >"$work/out" 2>&1
  status=$?
  set -e
  if [ "$status" = 0 ]; then
    passed=$((passed + 1))
    printf 'ok    %3d s  %s\n' $((SECONDS - begun)) "$1"
  else
    failed=$((failed + 1))
    printf 'FAIL  %3d s  %s\n' $((SECONDS - begun)) "$1"
    { tail --lines 40 "$work/out"; members_state; } 2>&1 | sed 's/^/      | /'
  fi
}
refused() { # TEXT COMMAND...: the command fails, and says TEXT
  local said
  if said=$("${@:2}" 2>&1); then
    echo "it went through: $said"
    return 1
  fi
  grep --quiet "$1" <<<"$said" || { echo "$said"; return 1; }
}
eventually() { # SECONDS COMMAND...
  local until=$((SECONDS + $1))
  until "${@:2}"; do
    ((SECONDS < until)) || return 1
    sleep 1
  done
}

# The commands of the documents are typed as they stand there, with the lab's cluster behind them. `muniment` runs on the node,
# whose own traffic no NetworkPolicy stops.
mkdir "$work/bin" "$work/exchange"
# The documents allow hours for a large ledger.
printf '#!/bin/sh\nexec timeout --foreground 330 %q kubectl "$@"\n' "$lab" >"$work/bin/kubectl"
printf '#!/bin/sh\nexec %q node %q "$@"\n' "$lab" "$programs/muniment" >"$work/bin/muniment"
ln -s "$programs/munimentd" "$work/bin/"
chmod +x "$work/bin"/*
export PATH=$work/bin:$PATH MUNIMENT_CONFIG=$work/contexts.toml

block() { # PAGE LABEL: its shell commands of that label, in order
  awk -v fence="\`\`\`sh $2" '$0 == fence { on = 1; next } /^```/ { on = 0 } on' "$root/docs/operate/$1"
}
