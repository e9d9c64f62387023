"""The part of `record.py` that stores bridges: their configurations, mappings, logs and state."""

import contextlib
import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bridge import TOKEN, Bridge

from cluster import Cluster, Json, event

# The two shipped examples, each with its configuration and mapping.
EXAMPLES = {"nginx": ("bridge.toml", "nginx-json"), "traefik": ("bridge-traefik.toml", "traefik")}
NAMES = (*EXAMPLES, "every-key")
# The keys and envelopes that the examples leave out. A built-in mapping is that of the build that runs.
EVERY_KEY = """\
state = "state"
intake.listen = "127.0.0.1:7450"
intake.certificate = "../../ledger/hefei/node.pem"
intake.key = "../../ledger/hefei/node.key"
check = { listen = "127.0.0.1:7451", max_lag_ms = 60000 }
internal.listen = "127.0.0.1:7452"

[sources]
apisix = { mapping = "apisix", terminal = "gw-2", token_file = "api.token", envelope = "none" }
audit = { mapping = "kubernetes-audit", token_file = "api.token", envelope = "kubernetes" }
events = { mapping = "cloudevents", token_file = "api.token", envelope = "cloudevents" }
kong = { mapping = "kong", terminal = "gw-2", token_file = "api.token" }
persons = { mapping = "persons.toml", token_file = "api.token", tag_keys = "../../tag-keys", cite.grant = GRANT }

[sources.api]
mapping = "nginx-json"
terminal = "gw-2"
token_file = "api.token"
envelope = "otlp-json"
check = { mode = "observe", route = "route", headers = { user = "X-User", purpose = "X-Purpose" } }
"""


def grant_routes(cluster: Cluster) -> int:
    """Publishes the routes of the sample logs, and returns the leaf of their grant."""
    data_sets = ["http:example-vaccinations", "http:example-vaccinations@file"]
    entry = {"provider": "org:example", "title": "Vaccinations", "version": 1, "modes": ["SHARING_MODE_INTERFACE"]}
    entry |= {"share_class": "SHARE_CLASS_CONDITIONAL", "condition": "with a grant"}
    for data_set in data_sets:
        cluster.submit("hefei", event("catalogue_published", entry | {"data_set": data_set}))
    terms = {"grantor": "org:example", "grantee": "user:bozhou", "data_sets": data_sets, "purposes": ["care"]}
    return int(cluster.submit("hefei", event("authorisation_granted", terms | {"valid": {"from_ms": 1}}))["leaf"])


def with_other_ids(log: str, prefix: int) -> str:
    return re.sub(r'"id": ?"|"x-muniment-id":"|"RequestCount":', rf"\g<0>{prefix}", log)


def write_files(cluster: Cluster, source: Path, grant: int) -> None:
    """The stored ledger has the rows of each `SOURCE.log`, and not those of `SOURCE.new`."""

    def sample(name: str) -> str:
        return next(source.glob(f"tests/**/synthetic/{name}.jsonl")).read_text()

    files = {}
    for name, (config, mapping) in EXAMPLES.items():
        files[name] = {
            "bridge.toml": (source / "examples/gateway" / config).read_text(),
            "api.toml": cluster.muniment("hefei", "mapping", "show", mapping).stdout,
            "api.log": sample(mapping),
            "api.new": with_other_ids(sample(mapping), 2),
        }
    refused = json.loads(sample("nginx-json").splitlines()[1]) | {"check": "decision=deny&reason=A05"}
    files["nginx"]["api.refused"] = json.dumps(refused) + "\n"

    samples = next(source.glob("crates/**/tests/samples"))
    audit = list(map(json.loads, (samples / "kubernetes-audit.log").read_text().splitlines()))
    otlp = [{"body": {"stringValue": row}} for row in with_other_ids(sample("nginx-json"), 3).splitlines()]
    persons = (cluster.home / "lookups.toml").read_text().replace('"csv"', '"json-lines"')
    person = json.dumps(
        {"id": "p-1", "time": "2025-03-01T09:30:00Z", "office": "police", "person": "340104199001010017"}
    )
    files["every-key"] = {
        "bridge.toml": EVERY_KEY.replace("GRANT", str(grant)),
        "api.log": json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": otlp}]}]}),
        "apisix.log": with_other_ids(sample("apisix"), 4),
        "audit.log": json.dumps({"kind": "EventList", "apiVersion": "audit.k8s.io/v1", "items": audit}),
        "events.log": with_other_ids((samples / "cloudevents.json").read_text(), 5),
        "kong.log": with_other_ids(sample("kong"), 6),
        "persons.toml": persons + 'authorisation = { cite = "grant" }\n',
        "persons.log": person,
        "persons.new": with_other_ids(person, 2),
    }
    for name, texts in files.items():
        (cluster.home / "bridges" / name).mkdir(parents=True)
        for file, text in (texts | {"api.token": TOKEN + "\n"}).items():
            (cluster.home / "bridges" / name / file).write_text(text)


def write_state(cluster: Cluster) -> None:
    """Each bridge records its logs and saves a reject. Traefik's is left with a pending batch that the ledger has."""
    for name in NAMES:
        bridge = Bridge(cluster, name)
        bridge.start()
        for log in bridge.logs():
            bridge.deliver(log)
        assert bridge.rows()["rejected"] == 0, (cluster.home / f"{bridge.process}.log").read_text()
        assert bridge.post("api", '{"unmappable": true}\n')["status"] == 200
        bridge.stop()
    leave_pending(cluster.home / "bridges/traefik", *pending_batch(cluster, "traefik"))


def pending_batch(cluster: Cluster, name: str) -> tuple[str, bytes]:
    """Delivers new rows until it catches the file `pending` within a submission. Returns those rows and the file."""
    bridge = Bridge(cluster, name)
    bridge.start()
    with ThreadPoolExecutor() as pool:
        for attempt in range(10, 30):
            rows, batch = with_other_ids((bridge.home / "api.log").read_text(), attempt), b""
            delivery = pool.submit(bridge.post, "api", rows)
            while not (batch or delivery.done()):
                with contextlib.suppress(FileNotFoundError):
                    batch = (bridge.home / "state/pending").read_bytes()
            if delivery.result()["status"] == 200 and batch:
                bridge.stop()
                return rows, batch
    raise AssertionError(f"the bridge {name} never had a pending batch")


def leave_pending(bridge_home: Path, rows: str, batch: bytes) -> None:
    (bridge_home / "api.pending").write_text(rows)
    (bridge_home / "state/pending").write_bytes(batch)


def write_unsent_batch(home: Path, copy: Path, programs: Path) -> None:
    """Gives nginx's bridge a pending batch that the stopped ledger in `home` lacks. Only its copy gets the batch."""
    shutil.copytree(home, copy)
    cluster = Cluster(copy, programs)
    try:
        cluster.start_all()
        leave_pending(home / "bridges/nginx", *pending_batch(cluster, "nginx"))
    finally:
        cluster.kill_all()


def requests(name: str) -> list[Json]:
    """Arguments of `Bridge.request` that write nothing."""
    route = "vaccinations@file" if name == "traefik" else "vaccinations"
    covered = {"X-Forwarded-Uri": "/vaccinations/2026", "X-User": "bozhou", "X-Purpose": "care"}
    changes: list[Json] = [{}, {"X-Purpose": "marketing"}, {"X-User": "stranger"}, {"X-Forwarded-Uri": "/a/../b"}]
    token = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    return [
        *(["check", f"/v1/check/api/{route}", covered | change] for change in changes),
        ["intake", "/v1/rows/api", token, '{"unmappable": true}\n'],
        ["intake", "/v1/rows/api", token | {"Authorization": "Bearer another-token-than-its"}, "{}"],
        ["intake", "/v1/rows/unknown", token, "{}"],
        ["internal", "/livez", {}],
    ]


def answers(cluster: Cluster, name: str) -> Json:
    """What the release's bridge does when it starts on the stored state."""
    bridge = Bridge(cluster, name)
    bridge.start()
    for log in bridge.logs() + bridge.logs("pending"):
        bridge.deliver(log)
    found = {
        "redelivered": bridge.rows(),
        "responses": [{"request": request, "response": bridge.request(*request)} for request in requests(name)],
        "metrics": bridge.metrics(),
        "new records": bridge.new_records(),
    }
    bridge.stop()
    return found
