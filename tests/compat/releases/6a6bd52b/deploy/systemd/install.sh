#!/bin/sh
# Installs and starts what `munimentd setup deploy` wrote beside this script. Run it as root, and again after each
# `setup deploy`. It never restarts a running member, which reloads its certificates by itself.
#
#   install.sh [NAME...]    only these of the directories in etc/, such as muniment-backup
set -eu
cd "$(dirname "$0")/etc"
[ $# != 0 ] || set -- *
sums() { (cd "$1" && find . -type f -exec sha256sum {} + | sort --key 2); }

node() { sed --quiet 's/^node = //p' "$1/munimentd.toml"; }

for name; do
  if [ "$name" = muniment ] && [ -e /etc/muniment ] && [ -e /var/lib/muniment/data ] && [ "$(node /etc/muniment)" != "$(node muniment)" ]; then
    echo "This server has node $(node /etc/muniment), so nothing was installed. To put node $(node muniment) in its place, run" \
      "'systemctl stop muniment', move /var/lib/muniment/data away, and repeat this." >&2
    exit 1
  fi
  [ -d "$name" ] || { echo "$name is not part of this deployment" >&2; exit 2; }
  [ ! -e "/etc/$name" ] || (cd "/etc/$name" && sha256sum --check --quiet --ignore-missing .installed) || {
    echo "/etc/$name has changes that this script did not make, so nothing was installed. Make them in the bureau's" \
      "directory and run 'munimentd setup deploy'. Then move /etc/$name away, and repeat this." >&2
    exit 1
  }
done

for name; do
  id "$name" >/dev/null 2>&1 || useradd --system --home-dir "/var/lib/$name" --shell /usr/sbin/nologin "$name"
  install --group "$name" --mode 750 --directory "/etc/$name"
  before=$(cat "/etc/$name/.installed" 2>/dev/null || true)
  # A destroyed tag key must not stay behind.
  echo "$before" | while read -r _ file; do
    [ -z "$file" ] || [ -e "$name/$file" ] || rm --force "/etc/$name/$file"
  done
  (cd "$name" && find . -type f) | while read -r file; do
    install -D --owner "$name" --mode 600 "$name/$file" "/etc/$name/$file.new"
    mv "/etc/$name/$file.new" "/etc/$name/$file"
  done
  sums "$name" >"/etc/$name/.installed"
  cp --recursive --no-preserve mode "../units/$name".* /etc/systemd/system/
  [ ! -d ../bin ] || install ../bin/* /usr/local/bin/
  systemctl daemon-reload
  if [ -e "../units/$name.timer" ]; then
    systemctl enable --now "$name.timer"
  else
    [ "$name" = muniment ] || [ "$before" = "$(sums "$name")" ] || systemctl try-restart "$name"
    systemctl enable --now "$name"
  fi
done
echo "installed $*"
