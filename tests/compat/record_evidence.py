"""The part of `record.py` that stores tag keys, time stamps and evidence packages."""

import json
import shutil
from pathlib import Path

import fixture
from cluster import Cluster, Json, run

PERSON = "cn-id:11010519491231002X"
IMPORT = "record import lookups.csv --mapping lookups.toml --tag-keys tag-keys"
MAPPING = """\
name = "lookups"
format = "csv"
kind = "access_executed"
historic = true

[record]
occurred_at = { field = "time" }
actor.system = { constant = "system:registry" }

[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "org:example" }
consumer = { template = "org:{office}" }
data_set = { constant = "dataset:residents" }
subject_tags = { template = "cn-id:{person}" }
"""
LOOKUPS = """\
id,time,office,person
q-1,2024-03-05T09:30:00+08:00,housing,11010519491231002X
q-2,2025-06-11T14:00:00+08:00,police,11010519491231002x
q-3,2025-06-11T14:05:00+08:00,police,340104199001010017
"""
# For each hash suite, the authority's type of key and the digest that it stamps.
ALGORITHMS = {"blake3": ("p256", "sha256"), "sha256": ("rsa", "sha256"), "sm3": ("p384", "sm3")}


def write_tagged(cluster: Cluster) -> None:
    """Hefei's keys, and two records of `PERSON` that they find. The key of a third record's year is destroyed."""
    cluster.muniment("hefei", "tag", "keys", "tag-keys", "--from", "2023")
    (cluster.home / "lookups.toml").write_text(MAPPING)
    for rows in (LOOKUPS + f"q-0,2023-05-01T09:30:00Z,housing,{PERSON.removeprefix('cn-id:')}\n", LOOKUPS):
        (cluster.home / "lookups.csv").write_text(rows)
        cluster.muniment("hefei", *IMPORT.split())
    cluster.muniment("hefei", "tag", "destroy", "tag-keys", "--year", "2023")


def write_replaced_keys(cluster: Cluster) -> None:
    """A copy of those keys in which 2025 has a second key, and a third record of `PERSON` under that key."""
    shutil.copytree(cluster.home / "tag-keys", cluster.home / "replaced-keys")
    cluster.muniment("hefei", "tag", "replace", "replaced-keys", "--from", "2025")

    row = f"q-4,2025-08-01T09:30:00Z,police,{PERSON.removeprefix('cn-id:')}"
    (cluster.home / "replaced.csv").write_text(f"{LOOKUPS.splitlines()[0]}\n{row}\n")
    cluster.muniment("hefei", "record", "import", "replaced.csv", "--mapping=lookups.toml", "--tag-keys=replaced-keys")


def stamp(cluster: Cluster, note: str, *options: str, digest: str = "sha256") -> None:
    cluster.muniment("hefei", "checkpoint", "save", note)
    cluster.muniment("hefei", "anchor", note, fixture.time_stamp(cluster.home, note, digest), *options)


def write_packages(cluster: Cluster, *leaves: int) -> dict[str, str]:
    """Returns the options of each package in `packages/`. Of the authority, only the CA is kept."""
    stamp(cluster, "note", "--tsa-ca", "tsa.pem")
    stamp(cluster, "note", "--opaque")
    (cluster.home / "packages").mkdir()
    packages = {
        "question": "--provider org:example --until 2026-01 --tsa-ca tsa.pem",
        "leaves": " ".join(f"--leaf {leaf}" for leaf in leaves),
        "opaque": "--submitter hefei --data-set dataset:residents --opaque",
        "cases.zip": "--submitter hefei --data-set dataset:disputed --tsa-ca tsa.pem",
    }
    for name, options in packages.items():
        cluster.muniment("hefei", "evidence", "export", f"packages/{name}", *options.split())
    shutil.rmtree(cluster.home / "tsa")
    for name in ("note", "request", "reply"):
        (cluster.home / name).unlink()
    return packages


def write_offline(cluster: Cluster, suite: str, out: Path) -> None:
    """A package and tag keys in this suite, and what commands that need no ledger print about them."""
    key_type, digest = ALGORITHMS[suite]
    fixture.create_authority(cluster.home, key_type)
    write_tagged(cluster)
    stamp(cluster, "note", "--tsa-ca", "tsa.pem", digest=digest)
    cluster.muniment("hefei", "evidence", "export", out / "package", "--submitter=hefei", "--exchange=q-1")
    shutil.copytree(cluster.home / "tag-keys", out / "tag-keys")
    shutil.copy(cluster.home / "tsa.pem", out)
    ledger_id = json.loads((out / "trust.json").read_text())["ledger_id"]
    commands = [
        f"verify package --ledger-id {ledger_id} --tsa-ca tsa.pem --output json",
        "verify package --trust trust.json --output json",
        "trust show trust.json --output json",
        *(f"tag --keys tag-keys --at {year}-06-11" for year in (2024, 2025)),
    ]
    printed: Json = {}
    for command in commands:
        printed[command] = run([cluster.programs / "muniment", *command.split()], out, PERSON).stdout
        if command.endswith("json"):
            printed[command] = json.loads(printed[command])
    (out / "offline.json").write_text(json.dumps({"input": PERSON, "printed": printed}, indent=1) + "\n")
