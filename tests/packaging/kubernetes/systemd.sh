#!/usr/bin/env bash
# A founder's member on a server with systemd, by the committed unit and the commands of docs/operate. The server is this machine's
# root under a layer that is thrown away, in namespaces of its own, with a real systemd as process 1. It has no network but loopback.
#
#   systemd.sh PROGRAMS    a directory with munimentd, muniment and muniment-export
# shellcheck disable=SC2016 # other shells and programs expand these
set -euo pipefail
# Whatever is mounted from here on is gone with this process.
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
root=$(cd "$(dirname "$0")/../../.." && pwd)
# Relative to docs/operate, as the names of all pages here.
by_hand=../../tests/packaging/by-hand.md
work=$(mktemp --directory)
disk=$work/disk home=/srv/hefei
cgroups=$work/cgroups cgroup=$work/cgroups/muniment-systemd-$$
trap 'cut_power; umount --recursive --lazy "$work"; rmdir "$work"' EXIT
. "$root/tests/packaging/kubernetes/console.sh"

passed=0 failed=0
check() { # WHAT COMMAND...
  local begun=$SECONDS
  if "${@:2}" >"$work/out" 2>&1; then
    passed=$((passed + 1))
    printf 'ok    %3d s  %s\n' $((SECONDS - begun)) "$1"
  else
    failed=$((failed + 1))
    printf 'FAIL  %3d s  %s\n' $((SECONDS - begun)) "$1"
    { tail --lines 20 "$work/out" "$work/console"; server journalctl --unit muniment --lines 20; } 2>&1 | sed 's/^/      | /'
  fi
}
eventually() { # SECONDS COMMAND...
  local until=$((SECONDS + $1))
  until "${@:2}"; do
    ((SECONDS < until)) || return 1
    sleep 0.5
  done
}

install_packages() {
  local packages=(curl openssl restic systemd)
  [ "$(dpkg-query --show --showformat '${db:Status-Status}\n' "${packages[@]}" 2>/dev/null | grep -cx installed)" = ${#packages[@]} ] && return
  apt-get --quiet update
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends -o DPkg::Lock::Timeout=120 "${packages[@]}"
}

make_disk() {
  mkdir "$work"/{disk,layer,overlay,cgroups}
  mount -t overlay -o "lowerdir=/,upperdir=$work/layer,workdir=$work/overlay" overlay "$disk"
  # Nothing of this machine's own starts there, and none of its disks is mounted.
  rm -rf "$disk"/etc/{crypttab,fstab,init.d,rc?.d} "$disk"/etc/systemd/system/*
  tr --delete - </proc/sys/kernel/random/uuid >"$disk/etc/machine-id"
  install "$programs"/{muniment,munimentd,muniment-export} "$disk/usr/local/bin/"
  cp --recursive "$root/deploy/systemd" "$disk/srv/deploy"
  mkdir "$disk/srv/founding" "$disk$home"
  {
    awk '/^```ini/ { on = 1; next } /^```/ { on = 0 } on' "$root/tests/packaging/by-hand.md"
    echo 'BUREAUS=hefei PEER_ADDRESS=127.0.0.1:7444 CLIENT_ADDRESS=127.0.0.1:7443 DEPLOY=/srv/deploy'
  } >"$disk$home/member.env"
}

# The first process in the server's namespaces becomes its systemd.
process_1() {
  read -r pid _ </proc/self/stat # its number outside, as /proc is still the one from there
  cd "$disk"
  mount -t proc proc proc
  mount --bind proc/sys proc/sys
  mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs tmpfs run
  mount -t tmpfs tmpfs tmp
  mount -t tmpfs -o mode=755 tmpfs dev
  local device
  for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
  done
  mkdir dev/{pts,shm}
  mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
  ln -s pts/ptmx dev/ptmx
  ln -s /proc/self/fd dev/fd
  hostname hefei
  echo "$pid" >"$work/pid"
  pivot_root . .
  umount --lazy .
  # The clock, the modules and the audit belong to the whole machine.
  exec env --ignore-environment container=muniment-test PATH="$PATH" \
    setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio,-audit_control,-audit_read \
    /lib/systemd/systemd --unit=multi-user.target --log-target=console
}
# Version 2 of control groups can be mounted where a machine uses version 1, too, and is all that systemd needs.
start_server() {
  mkdir "$cgroup"
  (
    echo "$BASHPID" >"$cgroup/cgroup.procs"
    exec setpriv --pdeathsig KILL unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child bash -euc process_1
  ) </dev/null >"$work/console" 2>&1 &
  eventually 60 server systemctl is-active multi-user.target
}
cut_power() {
  [ -d "$cgroup" ] || return 0
  echo 1 >"$cgroup/cgroup.kill"
  wait 2>/dev/null # bash would tell who was killed
  rm -f "$work/pid"
  eventually 10 find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null # until all of them are gone
}
server() {
  env --ignore-environment HOME="$home" PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    nsenter --all --root --wd --target "$(cat "$work/pid")" "$@"
}

# typed PAGE LABEL: the founder types the page's shell commands of that label as they stand there, as root or as $AS
typed() {
  awk -v fence="\`\`\`sh $2" '$0 == fence { on = 1; next } /^```/ { on = 0 } on' "$root/docs/operate/$1" >"$disk$home/$2.sh"
  [ -s "$disk$home/$2.sh" ] || { echo "$1 has no commands for: $2"; return 1; }
  server setpriv --reuid "${AS:-root}" --regid "${AS:-root}" --clear-groups bash -euo pipefail -c 'cd; set -a; . ./member.env; set +a; bash -euo pipefail "$1.sh"' - "$2"
}

# What each runbook has its reader type first, with this server's files for the words in capitals.
runbooks() {
  local page command certificate=/etc/muniment/node.pem
  for page in "$root"/docs/operate/runbooks/Muniment*.md; do
    command=$(awk '/^```/ { inside = !inside; on = inside && $0 == "```"; next } on' "$page")
    [ -n "$command" ] || grep --quiet '^```promql$' "$page" || [[ $page = */MunimentMemberDown.md || $page = */MunimentPeer* ]] ||
      { echo "$page has no command"; return 1; }
    [[ $command != openssl* ]] || command=${command/FILE/$certificate}
    command=${command//FILE//etc/muniment/munimentd.toml} command=${command//DIR//var/lib/muniment/data}
    echo "$command"
    server env MUNIMENT_CONTEXT=hefei-admin bash -euo pipefail -c "cd; $command" || return 1
  done
}

# What the documents have their reader type in the middle of a sentence, as far as it changes nothing and needs no other member.
asked_in_passing() {
  local command count=0
  local commands='munimentd config (default|\w+ --config)|muniment (context list|record list|cluster status)|curl -s'
  while read -r command; do
    command=${command//FILE//etc/muniment/munimentd.toml} command=${command//TIME/$(date +%F --date yesterday)}
    echo "$command"
    server env MUNIMENT_CONTEXT=hefei-admin bash -euo pipefail -c "cd; $command" </dev/null || return 1
    count=$((count + 1))
  done < <(grep --recursive --only-matching --no-filename --perl-regexp "\`\\K($commands)[^\`]*" "$root/docs/operate" | sort --unique)
  ((count >= 8))
}

of_service() { server systemctl show --property "$1" --value muniment; }
ready() {
  eventually 30 server curl --silent --show-error --fail http://127.0.0.1:7445/readyz && server systemctl is-active muniment
}
# Would systemd leave a restriction out, it would say so in its log alone.
confined() {
  local status
  status=$(server cat "/proc/$(of_service MainPID)/status")
  echo "$status"
  [ "$(awk '/^(CapBnd|NoNewPrivs|Seccomp):/ { printf "%s ", $2 }' <<<"$status")" = "0000000000000000 1 2 " ]
}
goes_on() { # ready, and the first record is there
  ready && server muniment --context hefei record get "$(sed -n 's/^index //p' "$disk$home/receipt.txt")"
}
kill_process() {
  server systemctl kill --kill-whom main --signal SIGKILL muniment &&
    eventually 30 eval '[ "$(of_service NRestarts)" = 1 ]' && goes_on
}
reload() {
  local before
  before=$(of_service MainPID)
  server systemctl reload muniment && ready && [ "$(of_service MainPID)" = "$before" ]
}
restart() {
  local before
  before=$(of_service MainPID)
  typed upgrade.md restart-server && goes_on && [ "$(of_service MainPID)" != "$before" ]
}
rotate() {
  typed "$by_hand" rotate-server && eventually 20 server bash -euc '
    [ "$(openssl s_client -connect 127.0.0.1:7444 </dev/null 2>/dev/null | openssl x509 -noout -serial)" = \
      "$(openssl x509 -in /etc/muniment/node.pem -noout -serial)" ]'
}
renew() {
  local before
  before=$(cat "$disk$home/service.pem")
  typed "$by_hand" renew && [ "$(cat "$disk$home/service.pem")" != "$before" ] && goes_on &&
    server muniment --context hefei-admin cluster status
}
no_second_ca() {
  mv "$disk$home/ca.key" "$work/ca.key" && ! typed "$by_hand" founder && [ ! -e "$disk$home/ca.key" ] &&
    mv "$work/ca.key" "$disk$home/ca.key" && goes_on
}
# A service's certificate is revoked, and it is let in no more; others are.
revoke() {
  cp "$disk$home"/service.pem "$disk$home"/stolen.pem
  echo 'REVOKED=stolen.pem' >>"$disk$home/member.env"
  typed "$by_hand" revoke && server bash -euc 'cd; install --owner muniment --mode 600 hefei.crl /etc/muniment/
    sed --in-place "1i crls = { 1 = \"/etc/muniment/hefei.crl\" }" /etc/muniment/munimentd.toml' &&
    server runuser --user muniment -- munimentd config check --config /etc/muniment/munimentd.toml &&
    server systemctl restart muniment && ready && server muniment --context hefei-admin cluster status &&
    ! server muniment --context hefei record list
}
stop() {
  local begun=$SECONDS
  server systemctl stop muniment && ((SECONDS - begun < 30)) &&
    [ "$(of_service ActiveState) $(of_service ExecMainCode) $(of_service ExecMainStatus)" = "inactive 1 0" ] &&
    server runuser --user muniment -- munimentd fsck /var/lib/muniment/data
}
# A lone founder cannot be removed, so a shell exits as a removed member does.
stays_down() {
  local override=/run/systemd/system/muniment.service.d
  printf '%s\n' '[Service]' ExecStartPre= ExecStart= 'ExecStart=/bin/sh -c "exit 3"' |
    server sh -c 'mkdir --parents "$1" && cat >"$1/removed.conf"' - "$override" &&
    server systemctl daemon-reload && server systemctl start --no-block muniment &&
    eventually 30 eval '[ "$(of_service ActiveState) $(of_service ExecMainStatus)" = "failed 3" ]'
}
no_second_history() { # COMMAND...
  ! "$@" 2>"$work/refusal" && grep 'second history' "$work/refusal"
}
# The service has stopped.
loses_disk() { # KEYS
  local init=(runuser --user muniment -- munimentd init --config /etc/muniment/munimentd.toml)
  server rm --recursive --force /var/lib/muniment/data &&
    no_second_history server "${init[@]}" --first &&
    no_second_history server munimentd bootstrap "$home/$1" -- "${init[@]}"
}
# The same founder again, as an ordinary user and with new keys. The service has stopped.
without_root() {
  local step
  server bash -euc 'cd; rm --recursive keys /srv/founding/*' || return 1
  for step in founder once take; do typed "$by_hand" "$step" || return 1; done

  server bash -euc 'useradd founder; chown --recursive founder "$HOME"' && AS=founder typed "$by_hand" plain || return 1
  AS=founder typed "$by_hand" serve &
  eventually 30 server curl --silent --show-error --fail http://127.0.0.1:7445/readyz
}

# The same server again, with nothing of the above, by docs/operate/setup.md.
deploys() {
  cut_power && rm -rf "$disk"/{etc,var/lib}/muniment "$disk"/etc/systemd/system/* "${disk:?}$home" && mkdir "$disk$home" &&
    cp "$root"/tests/{packaging/kubernetes/authority.py,support/evidence/authority.sh} "$disk$home" && start_server || return 1
  echo 'CODE=hefei PEER=127.0.0.1:7444 CLIENT=127.0.0.1:7443 INTERNAL=127.0.0.1:7445 PLACE=/srv/vault TSA_URL=http://127.0.0.1:3161/' \
    >"$disk$home/member.env"
  server bash -euc 'cd; sh authority.sh authority; cp authority/ca.pem tsa.pem
    systemd-run python3 "$HOME/authority.py" 127.0.0.1 3161 "$HOME/authority/tsa.cnf"' && typed setup.md new &&
    server bash -euc 'cd; munimentd founding --origin anhui.example/ledger/2026 --suite sha256 --out founding hefei/keys/founder.toml' &&
    typed setup.md finish && typed setup.md systemd && typed setup.md begin-server && ready
}
adds_bridge() {
  local before
  before=$(of_service MainPID)
  server bash -euc 'cd; muniment mapping show kubernetes-audit >audit.toml
    munimentd setup issue hefei; munimentd setup deploy hefei --bridge audit.toml; sh hefei/deploy/generated/install.sh' &&
    [ "$(of_service MainPID)" = "$before" ]
}
extras_run() {
  local page
  for page in 7446/readyz 7452/readyz 9466/metrics; do
    eventually 30 server curl --silent --show-error --fail --output /dev/null "http://127.0.0.1:$page" || return 1
  done
}
adds_console() {
  install "$oauth2_proxy" "$disk/usr/local/bin/" && web_certificate "$disk$home" || return 1
  echo 'CONSOLE=https://console.example ISSUER=https://127.0.0.1:9 OAUTH2_PROXY_CLIENT_SECRET=secret' >>"$disk$home/member.env"
  typed deployment.md console && without_provider "$disk$home/hefei" && echo '"li" = ["reader"]' >>"$disk$home/hefei/console/console.toml" &&
    server bash -euc 'cd; munimentd setup deploy hefei; sh hefei/deploy/generated/install.sh' &&
    eventually 30 guards server curl --cacert "$home/web.pem" --resolve console.example:443:127.0.0.1
}
as_li() { # USER [ROUTE BODY]
  server runuser --user "$1" -- curl --silent --show-error --fail --unix-socket /run/muniment-console/console.sock --data "${3:-"{}"}" \
    --header 'Origin: https://console.example' --header 'X-Forwarded-User: li' --header 'X-Muniment-Console: 1' \
    "http://console.example/api/${2:-proposals}"
}
allows_grants_and_lookups() {
  server bash -euc 'cd; muniment --config hefei/contexts.toml tag keys hefei/tag-keys --from 2026' &&
    typed deployment.md grants && typed deployment.md lookups &&
    sed --in-place 's/^"li" = .*/"li" = ["approver", "enquirer"]/' "$disk$home/hefei/console/console.toml" &&
    server bash -euc 'cd; munimentd setup deploy hefei; sh hefei/deploy/generated/install.sh' &&
    eventually 30 as_li muniment-console person '{"identifier": "11010519491231002X"}'
}
jobs_run() {
  server bash -euc 'cd; muniment record example licence_used | muniment --config hefei/contexts.toml record submit -
    systemctl is-active muniment-backup.timer muniment-timestamp.timer
    systemctl start muniment-timestamp muniment-backup || { journalctl --unit "muniment-*" --lines 20; exit 1; }
    munimentd setup save hefei; munimentd doctor hefei | tee /dev/stderr | grep --count "the last one was 0 hours ago" | grep 2
    restic --repo /srv/vault/ledger --password-file hefei/restic/ledger.password snapshots | grep "^1 snapshots"'
}
adds_export() {
  typed ../analytics.md schedule && server sh "$home/hefei/deploy/generated/install.sh" muniment-export &&
    server systemctl is-active muniment-export.timer || return 1

  typed ../analytics.md run-server || { server journalctl --unit muniment-export --lines 20; return 1; }
}
as_analyst() { server runuser --user analyst -- "$@"; }
admits_analyst() {
  local state=/var/lib/muniment-export secret
  echo ANALYST=analyst >>"$disk$home/member.env"
  server useradd analyst && server install --mode 644 "$home/hefei/trust.json" /srv/trust.json &&
    ! as_analyst ls "$state/parquet" || return 1

  typed ../analytics.md analyst-server && as_analyst muniment-export verify "$state/parquet" --trust /srv/trust.json &&
    as_analyst find "$state/parquet" -name '*.parquet' | grep . &&
    ! as_analyst find "$state/parquet" -writable -or -not -readable | grep . || return 1

  for secret in "$state/store" /etc/muniment-export/tls.key; do
    server test -e "$secret" && ! as_analyst test -r "$secret" || return 1
  done
}
# As after a restore on a machine where the job's user has another number.
takes_over_repository() { server chown --recursive root /srv/vault/ledger && server systemctl start muniment-backup; }
# The mount stands in for NFS with root_squash: one file cannot be given away.
survives_failed_chown() {
  server bash -euc 'touch /srv/vault/ledger/fixed; mount --bind --read-only /etc/hostname /srv/vault/ledger/fixed
    trap "umount /srv/vault/ledger/fixed" EXIT; systemctl start muniment-backup'
}
notices_lost_repository() {
  server rm --recursive /srv/vault/ledger && ! server systemctl start muniment-backup && ! server test -e /srv/vault/ledger &&
    server bash -euc 'cd; munimentd setup save hefei --create; systemctl start muniment-backup'
}
# As if the member had run in the bureau's directory, as root.
takes_over_data() {
  server bash -euc 'cd; systemctl stop muniment; rm --recursive hefei/data
    cp --recursive /var/lib/muniment/data hefei/; rm --recursive /var/lib/muniment' &&
    typed setup.md move && server sh "$home/hefei/deploy/generated/install.sh" muniment && ready &&
    server muniment --config "$home/hefei/contexts.toml" record get 0
}
# A lone member is never restored, so this shows only that its user can read the backup.
reads_restored_backup() {
  echo BACKUP=restored >>"$disk$home/member.env"
  server bash -euc 'cd; systemctl stop muniment; mv /var/lib/muniment/data old
    restic --repo /srv/vault/ledger --password-file hefei/restic/ledger.password restore latest --target restored' || return 1
  ! typed recovery.md restore-server 2>"$work/refusal" && grep 'only member' "$work/refusal" &&
    server runuser --user muniment -- munimentd backup verify /var/lib/muniment/backup --trust /etc/muniment/trust.json
}
keeps_other_node() {
  server bash -euc 'cd; cp --archive hefei/deploy/generated other; sed --in-place "s/^node = 1/node = 5/" other/etc/muniment/munimentd.toml' &&
    ! server sh "$home/other/install.sh" && server grep '^node = 1' /etc/muniment/munimentd.toml
}
keeps_edit() {
  server sed --in-place '$a # mine' /etc/muniment/munimentd.toml
  ! server sh "$home/hefei/deploy/generated/install.sh" && server grep mine /etc/muniment/munimentd.toml
}

programs=$(realpath "$1")
install_packages >/dev/null
mount -t tmpfs -o mode=755 tmpfs "$work"
make_disk
mount -t cgroup2 cgroup2 "$cgroups"
export disk work
export -f process_1
check "a server starts" start_server
check "a founder makes certificates and keys" typed "$by_hand" founder
check "  and puts the founding file together" typed "$by_hand" once
check "  and takes it" typed "$by_hand" take
check "the service is installed and started" typed "$by_hand" systemd
check "the member is ready" ready
check "  and as confined as its unit says" confined
check "the first record is written, and its receipt verifies" typed "$by_hand" check
check "the process is killed: systemd starts it again, on the same files" kill_process
check "the server loses its power: the member starts with it" eval 'cut_power && start_server && goes_on'
check "every runbook's first command works" runbooks
check "  and so do the commands within sentences" asked_in_passing
check "a reload leaves the process alone" reload
check "the documented restart" restart
check "a new certificate is used without a restart" rotate
check "callers' certificates are renewed as documented" renew
check "the founder's commands make no second CA where its key was put away" no_second_ca
check "a certificate is revoked as documented" revoke
check "it stops in time, and its files are whole" stop
check "a removed member is not restarted" stays_down
check "its disk is lost: its keys bootstrap no second ledger" loses_disk keys
check "a member runs without root and without systemd" without_root
check "a founder deploys by munimentd setup" deploys
check "  and is as confined" confined
check "  it renews and adds the bridge, and its member is not restarted" adds_bridge
check "  the replica, the bridge and the watcher run" extras_run
skipped=
if has_proxy; then
  check "  the console runs behind its proxy" adds_console
  check "  it reads the ledger, and other users cannot reach its socket" eval 'as_li muniment-console && ! as_li muniment-watcher'
  check "  as a clerk with the citizens' tag keys, it looks up a person" allows_grants_and_lookups
else
  skipped=', the rest SKIPPED: the reason is above'
  echo "SKIPPED: the console needs oauth2-proxy, which cargo xtask installs with micromamba"
fi
check "  the jobs stamp and back up, and the doctor finds no problem" jobs_run
check "  it adds the export, whose job runs" adds_export
check "  an analyst reads the export, but not its store or its key" admits_analyst
check "  the backup takes over a repository of another user" takes_over_repository
check "  and runs even if it cannot" survives_failed_chown
check "  it fails on a lost repository, until setup creates one" notices_lost_repository
check "  the unit takes over the data of a member that ran by hand" takes_over_data
check "  another node does not replace this one unasked" keeps_other_node
check "  an edit in /etc is not overwritten" keeps_edit
check "  the member's user can read a backup that restic restored" reads_restored_backup
check "  its disk is lost: its keys bootstrap no second ledger" loses_disk hefei/keys
echo "systemd: $passed passed, $failed failed$skipped"
[ "$failed" = 0 ]
