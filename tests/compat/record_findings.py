"""The part of `record.py` that stores replies and cases. Hefei makes the claims, and Wuhu supervises."""

from cluster import Cluster, Json, event
from fixture import JOINED

DATA_SET = "dataset:disputed"
CASE = "--type outside-grant --answer-by 2199-01-01 --ground ungranted"
# Each claim's replies, in order.
REPLIES = {
    "accepted": ["accept"],
    "explained": ["explain --text cached"],
    "denied": ["deny --text untrue"],
    "retracted": ["accept", "deny --retract --text mistaken"],
    "unanswered": [],
}
OUTCOMES = ("upheld", "partly-upheld", "dismissed")


def claim(cluster: Cluster, exchange: str, against: str = "bozhou") -> int:
    """Reports an access that no grant covers."""
    body = {"side": "SIDE_PROVIDER", "provider": "bureau:hefei", "consumer": f"bureau:{against}"}
    body |= {"exchange": exchange, "data_set": DATA_SET, "outcome": "OUTCOME_SUCCEEDED"}
    return int(cluster.submit("hefei", event("access_executed", body))["leaf"])


def open_case(cluster: Cluster, leaf: int, against: str = "bozhou") -> int:
    return int(cluster.json("wuhu", "case", "open", str(leaf), "--against", against, *CASE.split())["leaf"])


def write(cluster: Cluster) -> dict[str, int]:
    """Returns the leaves of the claims and of the cases."""
    leaves = {name: claim(cluster, name) for name in (*REPLIES, *OUTCOMES, "undecided")}
    for name, replies in REPLIES.items():
        for reply in replies:
            cluster.muniment("bozhou", "finding", *reply.split(), str(leaves[name]))

    for outcome in OUTCOMES:
        case = open_case(cluster, leaves[outcome])
        cluster.muniment("bozhou", "finding", "explain", str(case), "--text=repaired")
        cluster.muniment("wuhu", "case", "close", str(case), "--outcome", outcome, "--text=heard")
        leaves[f"{outcome} case"] = case
    leaves["open case"] = open_case(cluster, leaves["undecided"])

    # For the joined bureau's console and watcher.
    leaves |= {name: claim(cluster, name, JOINED) for name in ("console", "watched")}
    open_case(cluster, leaves["watched"], JOINED)
    return leaves


def once(leaves: dict[str, int]) -> list[str]:
    """Commands that continue the stored claims and cases, each after its context."""
    return [
        f"bozhou finding deny {leaves['unanswered']} --text untrue",
        f"bozhou finding accept {leaves['explained']} --type outside-grant",
        f"bozhou finding explain {leaves['open case']} --text repaired",
        f"wuhu case close {leaves['open case']} --outcome upheld --text heard",
        f"wuhu case open {leaves['denied']} --against bozhou {CASE}",
    ]


def is_decided(findings: list[Json]) -> bool:
    return bool(findings) and all(finding["state"] == "established" for finding in findings)


def without_assessments(value: Json) -> Json:
    """An answer without the findings that no person has decided, and without the totals of findings.

    A later release may correct how these are assessed, so only their fields are held.
    """
    if isinstance(value, list):
        return [without_assessments(item) for item in value]
    if not isinstance(value, dict):
        return value

    assessed = {"facts", "claims", "pilot", "remarks", "states", "late_paperwork"}
    if not is_decided(value.get("findings", [])):
        assessed.add("findings")
    return {key: without_assessments(item) for key, item in value.items() if key not in assessed}
