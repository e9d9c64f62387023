"""The part of `record.py` that stores, in `sheets/`, the sheets in which Bozhou keeps its catalogue and its grants.

An import of a sheet keeps no file. It pairs rows with grants by the records that earlier imports wrote.
"""

from cluster import Cluster

CATALOGUE = """\
data_set,provider,state,sharing,title,condition,items,modes,personal_data,reason
flats,,,conditional,公租房,housing,address=地址;rent=租金,interface,yes,
rents,,,unconditional,Rents,,,file,no,
plots,,,unconditional,Plots,,,file,no,
"""
# As a clerk typed it, without grants' numbers or versions.
GRANTS = """\
leaf,state,grantor,grantee,data_sets,from,to,items,purposes,quota,processor,basis,onward,reason
,,,hefei,flats,2025-01-01,2199-12-31,address,housing;tax,500,,law,no,
,,,wuhu,flats,2025-01-01,,,housing,,,law,no,
,,,hefei,rents,2025-01-01,,,,900,,law,no,
"""
REGISTER = "office,register,since,rows\nwuhu,plots,2025-03-01,700\n"
MAPPING = """\
name = "register"
format = "csv"
kind = "authorisation_granted"
historic = true

[record]
occurred_at = { field = "since", offset = "+00:00" }

[body]
grantor = { constant = "bureau:bozhou" }
grantee = { template = "bureau:{office}" }
data_sets = { template = "dataset:{register}" }
quota_rows = { field = "rows" }
valid.from = { field = "since", offset = "+00:00" }
"""
TYPED = {"catalogue.csv": CATALOGUE, "grants.csv": GRANTS, "register.csv": REGISTER, "register.toml": MAPPING}
# The lists that the release wrote, by their commands.
LISTED = {"listed-catalogue.csv": "catalogue list --provider bozhou", "listed-grants.csv": "authorisation list --given"}
IMPORTS = (
    "record import sheets/catalogue.csv --yes",
    "record import sheets/grants.csv --yes",
    "record import sheets/register.csv --mapping sheets/register.toml --yes",
)


def write(cluster: Cluster) -> None:
    """Imports the typed sheets, and saves the lists. A colleague then lowers the quota of the grant of `rents`."""
    sheets = cluster.home / "sheets"
    sheets.mkdir()
    for name, text in TYPED.items():
        (sheets / name).write_text(text)
    for command in IMPORTS:
        cluster.muniment("bozhou", *command.split())

    for name, command in LISTED.items():
        (sheets / name).write_text(cluster.muniment("bozhou", *command.split(), "--output=csv").stdout)
    cluster.muniment("bozhou", "authorisation", "amend", "--to=hefei", "--data-set=rents", "--quota=300")


def values() -> list[str]:
    """Commands that must keep their answers."""
    return ["bozhou authorisation list --given", "hefei catalogue show flats"]


def fields() -> list[str]:
    """Commands that must keep their fields, and write nothing."""
    return [f"bozhou {command}" for command in IMPORTS]
