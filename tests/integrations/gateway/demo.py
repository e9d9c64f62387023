"""`cargo xtask gateway`: a real nginx serves a consumer until its grant is revoked. Each step is checked."""

import sys
import time
from contextlib import ExitStack

from gateways import Nginx, credentials
from harness import Defer, Json, Ledger, Response

PATH = "/vaccinations/2026"


def expect(what: str, found: Json, expected: Json) -> None:
    if found != expected:
        raise AssertionError(f"{what}: {found}, not {expected}")


def play(defer: Defer) -> None:
    began = time.monotonic()

    def say(text: str) -> None:
        print(f"{time.monotonic() - began:5.1f} s  {text}", flush=True)

    def show(access: Json) -> None:
        outcome = access["outcome"].removeprefix("OUTCOME_").lower()
        cited, flags = access["authorisation"].get("index", 0), ", ".join(access["flags"])
        verdict = f"flagged {flags}" if flags else "no flags"
        what = f"{access['consumer']} on {access['data_set']} under leaf {cited}"
        say(f"   leaf {access['leaf']}: {what}, {outcome}, {verdict}")

    def call(since_leaf: int) -> tuple[Response, Json]:
        """A request and its record. Attempts that got no verdict in time are recorded before it."""
        response, retries = nginx.get_decided(PATH, credentials("bozhou"))
        accesses = nginx.recorded(since_leaf, retries + 1)
        expect("the number of records", len(accesses), retries + 1)
        return response, accesses[-1]

    say("1  Start a ledger of three bureaus, and Hefei's bridge, nginx and syslog-ng")
    ledger = Ledger.temporary(defer)
    nginx = Nginx(defer, ledger, ["bozhou"])
    say(f"   nginx listens on {nginx.address}, configured by examples/gateway/nginx.conf")

    say("2  Grant access, and use it")
    ledger.publish("http:example-vaccinations")
    grant = ledger.grant("user:bozhou", "http:example-vaccinations")
    say(f"   leaf {grant}: Hefei grants http:example-vaccinations to user:bozhou")
    response, served = call(grant)
    expect("the response", (response.status, response.text), (200, "data\n"))
    say(f"   GET {PATH}: {response.status}")
    expect("its record", (served["outcome"], served["flags"]), ("OUTCOME_SUCCEEDED", []))
    show(served)

    say("3  Revoke the grant, and try again")
    revocation = ledger.revoke(grant)
    say(f"   leaf {revocation}: Hefei revokes the grant")
    response, refused = call(revocation)
    expect("the status", response.status, 403)
    expect("the backend's requests", nginx.backend.served, [(PATH, "bozhou")])
    say(f"   GET {PATH}: {response.status}; the request did not reach the backend")
    expect("its record", (refused["outcome"], refused["flags"]), ("OUTCOME_REFUSED", ["A03"]))
    show(refused)


def main() -> int:
    try:
        with ExitStack() as stack:
            play(stack.callback)
    except AssertionError as error:
        print(f"FAILED: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
