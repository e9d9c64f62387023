#!/usr/bin/env bash
# Checks alerts and dashboard, against the /metrics of a member, a replica, a bridge and a watcher in one file: check.sh METRICS_FILE
# With --prepare it only installs Prometheus.
set -uo pipefail

[ "${1:-}" = --prepare ] || metrics=$(realpath -e "${1:?the text of a /metrics}") || exit 2
cd "$(dirname "$0")" || exit 2
root=$(realpath ../..)
work=$(mktemp -d) || exit 2
trap 'rm -rf "$work"' EXIT

passed=0 failed=0
check() { # TITLE COMMAND...
    if "${@:2}" >"$work/out" 2>&1; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "FAILED: $1"
        cat "$work/out"
    fi
}

# Debian's package, unpacked instead of installed: that would start a Prometheus.
install_prometheus() {
    mkdir -p "$root/target/tools/bin"
    # Only root can update the lists, but any user can download.
    (cd "$work" && { apt-get -q update || true; } && apt-get -q download prometheus &&
        dpkg-deb -x prometheus_*.deb . && mv usr/bin/prom* "$root/target/tools/bin/") >&2
}
PATH=$PATH:$root/target/tools/bin
command -v promtool >/dev/null || install_prometheus || exit 2
[ "$1" != --prepare ] || exit 0

# The dashboard's expressions as rules, so that promtool reads them, too. JSON is YAML.
panels_as_rules() {
    python3 - dashboard.json <<'PYTHON'
import json, sys
panels = json.load(open(sys.argv[1]))["panels"]
expressions = [target["expr"].replace("$__rate_interval", "5m") for panel in panels for target in panel.get("targets", [])]
rules = [{"record": f"panel:{number}", "expr": expression} for number, expression in enumerate(expressions)]
print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}, indent=1))
PYTHON
}

# These are not there before the first refusal, the first alarm, the first bound key, a source that tags persons,
# and a finding of each sort.
there_later='^muniment_(rate_limited_total|listed_alarms|binding_expiry_timestamp_seconds|bridge_next_tag_key_present|findings_(returned|recent_.*))$'
metrics_exist() {
    grep -ohE '\b(muniment|grpc_server)_[a-z_]+' "$work"/*.yaml | sort -u >"$work/used"
    grep -oE '^[a-z_]+' "$metrics" | sort -u >"$work/there"
    ! comm -23 "$work/used" "$work/there" | grep -vE "$there_later"
}

runbooks_exist() {
    local missing=0 alert url page
    while read -r alert url; do
        page=docs/operate/runbooks/$alert.md
        [ -f "$root/$page" ] || { echo "$page is missing"; missing=1; }
        [ "$url" = "file:///usr/local/share/doc/muniment/$page" ] || { echo "$alert links to $url"; missing=1; }
    done < <(awk '$2 == "alert:" { alert = $3 } $1 == "runbook_url:" { print alert, $2 }' alerts.yaml)
    return $missing
}

tests_exist() {
    sed -n 's/^ *- alert: //p' alerts.yaml | sort -u >"$work/alerts"
    grep -ohE 'Muniment[A-Za-z]+' alerts_test.yaml alerts_days_test.yaml | sort -u | comm -23 "$work/alerts" - >"$work/untested"
    cat "$work/untested"
    [ ! -s "$work/untested" ]
}

# promtool knows plain rule files only.
sed -e '1,/^spec:/d' -e 's/^  //' alerts.yaml >"$work/rules.yaml"
panels_as_rules >"$work/panels.yaml"
cp alerts_test.yaml "$work/alerts_test"
cp alerts_days_test.yaml "$work/alerts_days_test"

check "the alerts are valid" promtool check rules --lint-fatal "$work/rules.yaml"
check "the dashboard's expressions are valid" promtool check rules "$work/panels.yaml"
check "each alert fires when it should" promtool test rules "$work/alerts_test" "$work/alerts_days_test"
check "each alert has a test" tests_exist
check "these metrics exist" metrics_exist
check "each alert has its runbook" runbooks_exist
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
