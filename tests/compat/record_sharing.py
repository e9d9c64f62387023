"""The part of `record.py` that stores a bureau's daily work, as the commands with flags record it.

Hefei provides and issues, and Bozhou applies and relies. Each command follows its context.
"""

import shutil
from pathlib import Path

from record_evidence import PERSON

import fixture
from cluster import Cluster

HOLDERS = f"{PERSON}\ncn-id:340104199001010017"
# The issuer of the sample's permits.
OFFICE = "uscc:11349999000000001Y"
IMPORT = "record import permits.csv --mapping cn-permits-1-valid --tag-keys permit-keys --exported 2026-01-01T00:00:00Z"
BIRTHS = "--data-set dataset:births"
EXCHANGE = f"{BIRTHS} --provider bureau:hefei --consumer bureau:bozhou --purpose benefits --item date"
ISSUE = "--type food --keys tag-keys"

CATALOGUE = (
    "hefei catalogue publish births --title 出生医学证明 --personal-data --item date=出生日期 --item place=出生地点",
    "hefei catalogue update births --condition benefits",
    "hefei catalogue publish permits --title Permits --sharing unconditional --mode file",
    "hefei catalogue publish marriages --title Marriages",
    "hefei catalogue publish secret --title Secret --confidential wuhu",
    "hefei catalogue publish retired --title Retired",
    "hefei catalogue withdraw retired --reason replaced",
)
# The applications, by the state in which they are stored.
APPLICATIONS = {
    "approved": f"bozhou application submit {BIRTHS} --purpose benefits --item 出生日期 --basis law",
    "refused": f"wuhu application submit {BIRTHS} --purpose marketing",
    "withdrawn": "wuhu application submit --data-set permits --purpose planning",
    "waiting": "bozhou application submit --data-set permits --purpose planning --mode file",
}
DECISIONS = (
    f"hefei application refuse --applicant wuhu {BIRTHS} --reason unlawful",
    "wuhu application withdraw --applicant wuhu --data-set permits --reason mistaken",
    "hefei authorisation grant --to wuhu --data-set marriages --purpose statistics --until 2199-12-31",
    "hefei authorisation amend --to wuhu --data-set marriages --purpose research",
    "hefei authorisation suspend --to wuhu --data-set marriages --reason review",
    "hefei authorisation resume --to wuhu --data-set marriages",
    "hefei authorisation revoke --to wuhu --data-set marriages --at 2199-01-01",
    "hefei authorisation grant --to bozhou --data-set marriages --onward",
    "hefei authorisation revoke --to bozhou --data-set marriages --at 2199-01-01 --reason ended",
)
LICENCES = (
    f"hefei licence issue joint {ISSUE} --from 2025-01-01 --until 2190-12-31 <<< {HOLDERS}",
    "hefei licence renew joint --until 2199-12-31",
    f"hefei licence issue sold {ISSUE} --from 2024-01-01 --until 2024-12-31 <<< {PERSON}",
    f"hefei licence issue sold {ISSUE} --from 2025-06-01 --no-end --new-term <<< cn-id:340104199001010017",
    f"hefei licence issue guarded {ISSUE} --from 2025-01-01 --no-end --consent-required <<< {PERSON}",
    f"hefei licence issue lifted {ISSUE} --from 2025-01-01 --no-end <<< {PERSON}",
    "hefei licence suspend lifted --reason inspection",
    "hefei licence resume lifted",
    f"hefei licence issue closed {ISSUE} --from 2025-01-01 --no-end <<< {PERSON}",
    "hefei licence revoke closed --reason closed",
    "bozhou licence check joint --issuer hefei --record --system system:counter --mode shown --matter filing",
)


def leaf_of(cluster: Cluster, command: str) -> int:
    """Runs a command that writes."""
    answered = fixture.answer(cluster, command)
    assert answered["exit code"] == 0, (command, answered)
    return int(answered["output"]["leaf"])


def write_all(cluster: Cluster, commands: tuple[str, ...]) -> None:
    for command in commands:
        answered = fixture.answer(cluster, command)
        assert answered["exit code"] == 0, (command, answered)


def write_sharing(cluster: Cluster) -> dict[str, int]:
    write_all(cluster, CATALOGUE)
    leaves = {f"{state} application": leaf_of(cluster, command) for state, command in APPLICATIONS.items()}
    leaves["approval"] = leaf_of(cluster, f"hefei application approve --applicant bozhou {BIRTHS} --quota 10000")
    write_all(cluster, DECISIONS)

    leaf_of(cluster, f"hefei access record --exchange birth-1 {EXCHANGE} --rows 4")
    leaves["sole"] = leaf_of(cluster, f"bozhou access record --exchange birth-1 {EXCHANGE} --rows 9")
    leaf_of(cluster, f"bozhou record correct {leaves['sole']} rows 4 --reason miscounted")
    return leaves


def write_replies(cluster: Cluster, grant: int) -> dict[str, int]:
    """Two objections and two recalls, of which one each waits, and a calendar."""
    leaves = {}
    for state in ("answered", "waiting"):
        leaves[f"{state} objection"] = leaf_of(cluster, f"bozhou objection raise {BIRTHS} --ground {state}")
    leaf_of(cluster, f"hefei objection answer {leaves['answered objection']} --outcome upheld --text loaded")

    (cluster.home / "destroyed.txt").write_text("All copies were destroyed.\n")
    confirmed = leaf_of(cluster, "hefei recall issue --to bozhou --data-set marriages --due 2199-01-01 --reason ended")
    leaf_of(cluster, f"bozhou recall confirm {confirmed} --evidence destroyed.txt")

    shutil.copy(cluster.home / "destroyed.txt", cluster.home / "shredded.txt")
    leaves["waiting recall"] = leaf_of(cluster, f"hefei recall issue {grant} --due 2199-06-30 --reason outdated")

    calendar = leaf_of(cluster, "hefei-admin calendar propose 2026 --holiday 10-01..10-07 --working 10-10")
    for bureau in ("bozhou", "wuhu"):
        cluster.muniment(f"{bureau}-admin", "proposal", "approve", str(calendar))
    return leaves


def write_licences(cluster: Cluster, source: Path) -> None:
    write_all(cluster, LICENCES)
    unknown = "licence check forged --issuer hefei --record --system system:counter"
    cluster.muniment("bozhou", *unknown.split(), code=4)

    fixture.approve(cluster, "hefei", cluster.json("hefei-admin", "party", "add", "hefei", OFFICE))
    shutil.copy(next(source.glob("tests/**/synthetic/cn-permits.csv")), cluster.home / "permits.csv")
    cluster.muniment("hefei", "tag", "keys", "permit-keys", "--from=2020")
    cluster.muniment("hefei", *IMPORT.split())


def write(cluster: Cluster, source: Path) -> dict[str, int]:
    """Returns the leaves that later commands name."""
    leaves = write_sharing(cluster)
    leaves |= write_replies(cluster, leaves["approval"])
    write_licences(cluster, source)
    return leaves


def values(leaves: dict[str, int]) -> list[str]:
    """Commands that must keep their answers."""
    checked = ("sold", "guarded", "lifted", "closed", "forged")
    return [
        "bozhou catalogue list --all",
        "bozhou catalogue list 医学",
        "bozhou catalogue show births",
        "hefei catalogue show secret",
        *(f"hefei application show {leaves[f'{state} application']}" for state in ("approved", "refused", "withdrawn")),
        f"bozhou authorisation show {BIRTHS}",
        f"hefei record get {leaves['sole']}",
        "wuhu calendar show 2026",
        *(f"hefei licence show {number}" for number in ("joint", "sold")),
        *(f"bozhou licence check {number} --issuer hefei --at 2025-03-01T00:00:00Z" for number in checked),
        f"bozhou licence check permit-serial:JY-18 --issuer {OFFICE} --at 2025-03-01T00:00:00Z",
        "hefei licence unknown --issuer hefei --since 2026-01",
        "hefei verify short.receipt --trust updated.json",
    ]


def fields(leaves: dict[str, int]) -> list[str]:
    """Commands that must keep their fields, and write nothing."""
    return [
        "hefei waiting",
        "bozhou waiting",
        "hefei application list --received",
        f"hefei application show {leaves['waiting application']}",
        "wuhu authorisation list --held",
        "bozhou access check --data-set births --purpose benefits",
        "bozhou access check --data-set births --purpose marketing",
        f"bozhou access record --exchange planned {EXCHANGE} --rows 1 --dry-run",
        *(f"bozhou licence check {number} --issuer hefei" for number in ("joint", "guarded", "closed", "forged")),
        "wuhu report reconcile --by traffic",
        "hefei finding list --of-our-data --state cleared",
    ]


def once(leaves: dict[str, int]) -> list[str]:
    """Commands that continue what is stored, and cannot be repeated."""
    grant = "--to wuhu --data-set deaths"
    return [
        "hefei catalogue publish deaths --title Deaths --item date=Date",
        "hefei catalogue update births --title Births",
        f"hefei application approve {leaves['waiting application']}",
        "bozhou application submit --data-set deaths --purpose pensions",
        "hefei application refuse --applicant bozhou --data-set deaths --reason unlawful",
        "wuhu application submit --data-set deaths --purpose statistics",
        "wuhu application withdraw --applicant wuhu --data-set deaths",
        *(
            f"hefei authorisation {verb} {grant}"
            for verb in ("grant", "amend --quota 5", "suspend", "resume", "revoke")
        ),
        "hefei catalogue withdraw deaths",
        f"hefei access record --exchange birth-2 {EXCHANGE} --rows 1",
        f"bozhou record correct {leaves['sole']} rows 3",
        f"hefei objection answer {leaves['waiting objection']} --outcome dismissed --text complete",
        "bozhou objection raise --data-set permits --ground late",
        f"bozhou recall confirm {leaves['waiting recall']} --evidence shredded.txt",
        "hefei recall issue --to bozhou --data-set permits --due 2199-01-01 --reason ended",
        "hefei-admin calendar propose 2098 --holiday 01-01",
        f"hefei licence issue new {ISSUE} --from 2025-01-01 --until 2190-12-31 <<< {PERSON}",
        *(f"hefei licence {verb} new" for verb in ("renew --no-end", "suspend", "resume", "revoke")),
        "bozhou licence check sold --issuer hefei --record --system system:counter --mode shown",
    ]
