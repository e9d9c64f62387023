"""Seeded traffic through a consumer's and a provider's gateway, while grants change and clocks differ.

MUNIMENT_GATEWAY_FULL=1 makes the runs long, and MUNIMENT_GATEWAY_SEED chooses other traffic.
"""

import http.client
import json
import os
import random
import re
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from urllib.parse import quote

from backend import RESPONSES
from gateways import ROUTES, Consumer, Nginx, Traefik, credentials
from harness import PATIENCE_S, PROVIDER, Bridge, Ledger, lines, now_ms, wait_until

SEED = int(os.environ.get("MUNIMENT_GATEWAY_SEED", "1"))
ROUNDS = 20 if os.environ.get("MUNIMENT_GATEWAY_FULL") else 2
GRANTEE, PROCESSOR, STRANGER = "税务局", "vendor", "ungranted"
PURPOSES = ["care", "疫苗 接种"]
KINDS = ["plain", "chunked", "slow", "crash", "truncated", *RESPONSES]
# The requests that reach the provider between two changes of the grant.
REQUESTS_BETWEEN = 6
SKEW_S = 2


def kinds_served(backend):
    return {path.rsplit("/", 1)[-1] for path, _ in backend.served}


class Application:
    """Calls through the consumer's gateway, and keeps the flags of each denial by the provider's ID."""

    def __init__(self, address, backend, seed):
        self.address, self.backend, self.random = address, backend, random.Random(seed)
        self.denials, self.calls = {}, 0

    def run(self, is_over):
        while not is_over.is_set():
            choose = self.random.choice
            user, route = choose(5 * [GRANTEE] + 3 * [PROCESSOR] + [STRANGER]), choose(7 * ROUTES[:1] + ROUTES[1:])
            headers = {"X-Purpose": quote(choose(4 * PURPOSES + ["sales", "李伟 糖尿病"])), "Accept-Encoding": "gzip"}
            method, kind = choose(4 * ["GET"] + ["HEAD"]), self.next_kind()
            # As curl --anyauth and urllib do, wait for the challenge. Some callers omit the route's slash.
            if self.random.random() < 0.3:
                self.call(method, choose([f"/{route}/{kind}", f"/{route}"]), headers)
            headers |= dict([credentials(user, *choose(9 * [[]] + [["mistyped"]]))])
            if kind == "range":
                headers["Range"] = "bytes=1-2"
            gives_up = kind in ("slow", "large") and choose([False, True])
            status = self.call(method, f"/{route}/{kind}", headers, gives_up)
            if status in (302, 502, 503):
                self.call(method, f"/{route}/plain", headers)
            self.calls += 1

    def next_kind(self):
        """One that the backend has not got yet, so that a short run has them all."""
        return self.random.choice(sorted(set(KINDS) - kinds_served(self.backend)) or KINDS)

    def call(self, method, path, headers, gives_up=False):
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE_S)
        try:
            connection.request(method, path, headers=headers)
            if gives_up and path.endswith("slow"):
                connection.sock.settimeout(0.03)
            with connection.getresponse() as response:
                if response.status == 403:
                    text = str(response.headers)
                    provider_id = re.search(r"(?:muniment_id=|X-Request-Id: )(\w{32})", text)[1]
                    self.denials[provider_id] = re.search(r"decision=deny&reason=([A\d+]+)", text)[1].split("+")
                with suppress(http.client.IncompleteRead):
                    response.read(10 if gives_up else None)
                return response.status
        except TimeoutError, ConnectionError:
            return None
        finally:
            connection.close()


class Traffic:
    """The provider's gateway has this machine's clock. The consumer's is off from the ledger's the other way."""

    @classmethod
    def setUpClass(cls):
        skewed = type("Skewed", (Ledger,), {"offset_s": -cls.provider_ahead_s})
        cls.ledger = ledger = skewed.temporary(cls.addClassCleanup)
        for bureau, *names in [
            ("hefei", PROVIDER),
            ("bozhou", *(f"user:{it}" for it in (GRANTEE, PROCESSOR, STRANGER))),
        ]:
            ledger.approve(ledger.json("hefei-admin", "party", "add", bureau, *names))

    def test_nginx(self):
        self.check(Nginx)

    @unittest.skipUnless("MUNIMENT_TRAEFIK" in os.environ, "SKIPPED: MUNIMENT_TRAEFIK names no program")
    def test_traefik(self):
        self.check(Traefik)

    def change_grants(self, provider, wait):
        """Takes a new grant through its whole life."""
        ledger, data_set = self.ledger, provider.data_set(ROUTES[0])
        terms = {"purposes": PURPOSES, "processor": f"user:{PROCESSOR}", "valid": {"from_ms": ledger.now_ms()}}
        grant = ledger.grant(f"user:{GRANTEE}", data_set, **terms)
        wide = terms | {"grantor": PROVIDER, "grantee": f"user:{GRANTEE}", "data_sets": [data_set]}
        narrow = wide | {"purposes": PURPOSES[:1], "processor": ""}
        for how, fields in [
            ("amended", {"terms": narrow}),
            ("amended", {"terms": wide}),
            ("suspended", {"reason": "review"}),
            ("resumed", {}),
            ("revoked", {"reason": "ended"}),
        ]:
            wait()
            ledger.change(how, grant, **fields)
        wait()

    def check(self, kind):
        provider = kind(self.addCleanup, self.ledger, [GRANTEE, PROCESSOR, STRANGER])
        consumer = Consumer(self.addCleanup, provider, -2 * self.provider_ahead_s)
        for route in ROUTES:
            self.ledger.publish(provider.data_set(route))
        start, is_over = self.ledger.size(), threading.Event()
        applications = [Application(consumer.address, provider.backend, SEED + 100 * at) for at in range(2)]

        def wait():
            due = sum(it.calls for it in applications) + REQUESTS_BETWEEN
            wait_until("applications call", lambda: sum(it.calls for it in applications) >= due)

        def is_varied():
            users = {user for _, user in provider.backend.served}
            flags = {flag for it in applications for flags in list(it.denials.values()) for flag in flags}
            return (
                kinds_served(provider.backend) >= set(KINDS)
                and len(users) > 1
                and flags >= {"A01", "A03", "A05", "A08"}
            )

        with ThreadPoolExecutor() as pool:
            running = [pool.submit(it.run, is_over) for it in applications]
            try:
                rounds = 0
                # A busy machine leaves many requests undecided.
                while rounds < ROUNDS or not is_varied():
                    self.assertLess(rounds, ROUNDS + 30, "some kind of request or denial never occurs")
                    self.change_grants(provider, wait)
                    rounds += 1
            finally:
                is_over.set()
            [it.result() for it in running]
        denials = {key: flags for it in applications for key, flags in it.denials.items()}
        self.compare(start, provider, consumer, denials)

    def compare(self, start, provider, consumer, denials):
        """Only requests that the check allowed have reached the backend."""
        allowed, sides = provider.backend.ids, {}

        def unrecorded():
            sides.update(SIDE_PROVIDER={}, SIDE_CONSUMER={})
            for access in self.ledger.accesses(start):
                self.assertEqual(sides[access["side"]].setdefault(access["exchange"], access), access, "a repeat")
            parts = {part for exchange in sides["SIDE_PROVIDER"] for part in exchange.split("-")}
            return (sides["SIDE_PROVIDER"].keys() ^ sides["SIDE_CONSUMER"].keys()) | ({*allowed, *denials} - parts)

        def logged(exchange):
            rows = (provider.log.read_bytes() + consumer.log.read_bytes()).decode().splitlines()
            return "\n".join(row for row in rows if exchange[-32:] in row)

        try:
            wait_until("both sides have recorded every request", lambda: not unrecorded())
        except AssertionError as error:
            self.fail("\n".join([str(error), *map(logged, unrecorded())]))
        report = self.ledger.json("hefei", "report", "reconcile", "--all")["exchanges"]
        reconciled = {line["exchange"]: line for line in report}
        for exchange, provided in sides["SIDE_PROVIDER"].items():
            provider_id, consumer_id = exchange.split("-")
            if consumer_id in allowed:
                self.assertEqual([provided["flags"], sides["SIDE_CONSUMER"][exchange]["flags"]], [[], []], provided)
            if provider_id in denials:
                self.assertEqual(provided["flags"], denials[provider_id], provided)
            if reconciled[exchange]["status"] != "matched":
                self.fail(f"{reconciled[exchange]}\n{logged(exchange)}")
        served = [it for it in sides["SIDE_PROVIDER"].values() if it["exchange"][-32:] in allowed]
        self.assertEqual({it["consumer"] for it in served}, {f"user:{GRANTEE}", f"user:{PROCESSOR}"})
        self.assertEqual({it["purpose"] for it in served}, set(PURPOSES))
        self.assertNotIn("糖尿病", json.dumps(sides, ensure_ascii=False))
        self.assertEqual(provider.bridge.rejects("api", "") + consumer.bridge.rejects("api", ""), [])


class Quotas(unittest.TestCase):
    def test_sides_that_count_two_quotas_differently_still_match(self):
        ledger, data_set = Ledger.temporary(self.addCleanup), "http:example-vaccinations"
        for bureau, name in [("hefei", PROVIDER), ("bozhou", "user:ann")]:
            ledger.approve(ledger.json("hefei-admin", "party", "add", bureau, name))
        ledger.publish(data_set)
        older, newer = (ledger.grant("user:ann", data_set, quota_rows=2) for _ in range(2))
        row = {"started": now_ms() / 1000, "user": "ann", "status": 200}
        row["check"] = f"decision=allow&grant={newer}&from={now_ms() - 10_000}&until={now_ms()}"
        # The consumer's gateway did not see the first call.
        provided = [row | {"id": f"p{at}", "consumer_id": "c", "route": "vaccinations"} for at in range(3)]
        consumed = [
            row | {"provider_id": it["id"], "id": "c", "provider": PROVIDER, "data_set": data_set}
            for it in provided[1:]
        ]
        for bureau, mapping, rows in [("hefei", "nginx-json", provided), ("bozhou", "nginx-consumer", consumed)]:
            source = f'[sources.api]\nmapping = "{mapping}"\ntoken_file = "token"'
            Bridge(self.addCleanup, ledger, source, context=bureau).start().deliver("api", lines(rows))
        last = [
            (int(it["authorisation"]["index"]), it["flags"]) for it in ledger.accesses() if it["exchange"] == "p2-c"
        ]
        self.assertEqual(last, [(older, []), (newer, [])])
        counts = ledger.json("hefei", "report", "reconcile")["counts"]
        self.assertEqual((counts["matched"], counts["mismatched"]), (2, 0))


class ProviderAhead(Traffic, unittest.TestCase):
    provider_ahead_s = SKEW_S


class ProviderBehind(Traffic, unittest.TestCase):
    provider_ahead_s = -SKEW_S
