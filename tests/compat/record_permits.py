"""The part of `record.py` that stores permits and a lookup of a person. Hefei serves Bozhou."""

from record_evidence import PERSON
from record_sharing import leaf_of

from cluster import Cluster

PERMIT = "hefei access permit --data-set pensions --consumer bozhou"
LICENCE_PERMIT = "bozhou licence permit --issuer hefei --system system:counter"


def write(cluster: Cluster) -> dict[str, int]:
    """Leaves 6 rows of a quota of 10: one permit was served, one was not, and one was denied."""
    leaf_of(cluster, "hefei catalogue publish pensions --title Pensions")
    leaves = {
        "permits' grant": leaf_of(cluster, "hefei authorisation grant --to bozhou --data-set pensions --quota 10")
    }

    for name, rows in (("served", 4), ("unserved", 3)):
        leaves[f"{name} permit"] = leaf_of(cluster, f"{PERMIT} --exchange {name} --rows {rows}")
    cluster.muniment("hefei", "record", "not-served", str(leaves["unserved permit"]), "--reason=unreachable")
    cluster.muniment(*f"{PERMIT} --exchange denied --rows 7".split(), code=7)

    leaves["licence permit"] = leaf_of(cluster, f"{LICENCE_PERMIT} lifted")
    cluster.muniment("hefei", "tag", "usage", "--keys", "replaced-keys", stdin=PERSON)
    return leaves


def values(leaves: dict[str, int]) -> list[str]:
    """Commands that must keep their answers."""
    return [
        *(f"hefei record get {leaves[f'{name} permit']}" for name in ("served", "unserved", "licence")),
        "hefei query --submitter hefei --data-set dataset:pensions --kind access_executed",
    ]


def fields() -> list[str]:
    """Commands that must keep their fields, and write nothing."""
    return ["hefei tag lookups", f"hefei tag lookups --keys replaced-keys <<< {PERSON}", "wuhu waiting --all"]


def once() -> list[str]:
    """Commands that continue what is stored, and cannot be repeated."""
    return [
        f"{PERMIT} --exchange allowed --rows 1",
        f"{PERMIT} --exchange beyond --rows 11",
        f"{LICENCE_PERMIT} lifted",
        f"{LICENCE_PERMIT} closed",
        "hefei-admin retention propose --years 3",
    ]
