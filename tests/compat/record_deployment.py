"""The part of `record.py` that stores the joined bureau's directory after `munimentd setup deploy`, with every extra.

`ledger/` has the directory for systemd, and `kubernetes/` a copy for Kubernetes. No address in them is ever called.
"""

import json
import shutil
from pathlib import Path

import record_departments
from staff_console import HOST, Console
from units import Units, watched

import interface
from cluster import ENVIRONMENT, SMALL_LOG, Cluster, Json, run
from fixture import HEALTH, JOINED

# The longest validity that `munimentd setup issue` accepts. The certificates of `munimentd dev` do not expire.
DAYS = "65535"
STAFF = {"li": ["responder", "exporter"], "wang": ["reader"], "zhao": ["grantor", "supervisor"], "left": []}
STAFF |= {"chen": ["applicant", "approver"], "liu": ["enquirer"], "zhou": ["approver"]}
SCOPED_STAFF = f'"sun" = {{ roles = ["approver"], acts_for = ["{HEALTH}"] }}\n'
SECRETS = dict.fromkeys(("OAUTH2_PROXY_CLIENT_SECRET", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "synthetic")
SYSTEMD = (
    "--to systemd --replica --watcher --backups /srv/backups --stamps https://tsa.example/ --stamps-ca tsa.pem"
    f" --time-zone UTC --bridge persons.toml --console https://{HOST} --console-issuer https://login.example"
    f" --console-certificate ledger/{JOINED}/node.pem --console-key ledger/{JOINED}/node.key"
    " --console-grants --console-lookups --export"
)
KUBERNETES = (
    "--to kubernetes --image registry.example/muniment:stored --jobs-image registry.example/jobs:stored"
    " --proxy-image registry.example/oauth2-proxy:stored --namespace audit --storage 200Gi --monitoring"
    " --replica-address 127.0.0.1:7447 --backups s3:https://s3.example/ledger --keys-repository /srv/keys"
    " --backups-ca tsa.pem --clients-from 10.1.0.0/16 --peer-ports 8444 --time-zone Asia/Shanghai"
)


def deploy(cluster: Cluster, directory: str, options: str) -> None:
    """Deploys with certificates of the longest validity."""
    command = [str(cluster.programs / "munimentd"), "setup", "deploy", directory, *options.split()]
    run(command, cluster.home, environment=ENVIRONMENT | SECRETS)

    for job in ("watcher", "timestamp", "bridge", "console", "export"):
        cluster.munimentd("setup", "issue", directory, "--client", job, "--days", DAYS)
    cluster.munimentd("setup", "deploy", directory)


def prepend(file: Path, text: str) -> None:
    file.write_text(text + file.read_text())


def write_directories(cluster: Cluster) -> None:
    own = cluster.home / "ledger" / JOINED
    cluster.add_context(JOINED, JOINED)
    cluster.muniment(JOINED, "tag", "keys", own / "tag-keys", "--from=2025")
    mapping = (cluster.home / "lookups.toml").read_text().replace('"csv"', '"json-lines"')
    (cluster.home / "persons.toml").write_text(mapping.replace("org:example", f"bureau:{JOINED}"))

    # The file of `munimentd config default` has this key. A deployment copies it into the unit's file and the overlay.
    prepend(own / "munimentd.toml", 'rollback_check = "all"\n')

    # A first deployment must not leave the member's data behind.
    cluster.stop(JOINED)
    moved = (own / "data").rename(cluster.home / "moved")
    deploy(cluster, f"ledger/{JOINED}", SYSTEMD)
    moved.rename(own / "data")
    cluster.start(JOINED, settings=SMALL_LOG)
    cluster.wait_ready()

    prepend(own / "console/console.toml", 'second_person = "all"\n')
    with (own / "console/console.toml").open("a") as settings:
        settings.writelines(f'"{subject}" = {json.dumps(roles)}\n' for subject, roles in STAFF.items())
        settings.write(SCOPED_STAFF)
    with (own / "console/oauth2-proxy.toml").open("a") as settings:
        settings.write('cookie_expire = "30m"\n')
    cluster.munimentd("setup", "deploy", own)

    copy = cluster.home / "kubernetes" / JOINED
    shutil.copytree(own, copy, ignore=shutil.ignore_patterns("data", "deploy"))
    config = copy / "munimentd.toml"
    config.write_text(config.read_text().replace(str(own), str(copy)))
    deploy(cluster, f"kubernetes/{JOINED}", KUBERNETES)
    with (copy / "deploy/kustomization.yaml").open("a") as overlay:
        overlay.write("commonAnnotations: { owner: operations }\n")


def write(cluster: Cluster, leaves: dict[str, int]) -> Json:
    """Deploys, and works in the console. Of the server, only the state in `server/var` is kept."""
    write_directories(cluster)
    units = Units(cluster)
    units.install()

    console = Console(units)
    console.start()
    finding = leaves["console"]
    reply = console.explain("li", finding, seen=cluster.records(JOINED)[-1]["leaf"])
    waiting = record_departments.leave_waiting(cluster, console, leaves)
    cluster.kill("muniment-console")

    units.start("muniment-watcher")
    metrics = interface.lasting(interface.metrics(watched(cluster, "muniment-watcher")))
    cluster.kill("muniment-watcher")

    for installed in ("etc", "run"):
        shutil.rmtree(units.root / installed)
    return {"staff": STAFF, "finding": finding, "reply": reply, "waiting": waiting, "watcher": metrics}
