"""Each example serves and records all requests of a route, and takes no other request for that route."""

import os
import unittest

from central import PARTIES, Central, CentralConsumer
from gateways import Consumer, Gateway, Nginx, Traefik, credentials
from harness import Ledger, request, wait_until

LOGIN = credentials("tax")
LARGER_BODIES = {"set $started $msec;": "set $started $msec; client_max_body_size 10m;"}
SIDES = ("SIDE_PROVIDER", "SIDE_CONSUMER")
FURTHER_ROUTES = ("deeds", "queryDeed", "deed_info", "deeds.do")

ledger: Ledger


def setUpModule() -> None:
    global ledger
    ledger = Ledger.temporary(unittest.addModuleCleanup)
    ledger.approve(ledger.json("hefei-admin", "party", "add", "hefei", "org:hefei", "org:example"))
    ledger.approve(ledger.json("hefei-admin", "party", "add", "bozhou", "user:tax", PARTIES["tax"]))


class Routes:
    """`tax` has a grant for `data_set`, which both gateways serve at `path`."""

    provider: Gateway
    consumer: Gateway
    data_set: str
    path = "/vaccinations"

    def setUp(self) -> None:
        self.start = ledger.size()
        self.backend.served.clear()

    def stated(self, data_set: str) -> list[tuple[str, str]]:
        """The headers of a call that does not go through the consumer's gateway."""
        return [LOGIN, ("Muniment-Consumer", PARTIES["tax"]), ("Muniment-Data-Set", data_set)]

    def assert_served(self, paths: list[str], reports: list[tuple[str, str]]) -> None:
        """The backend got these paths, and the ledger these sides and data sets, without a flag."""

        def recorded() -> list[tuple[str, ...]]:
            served = [access for access in ledger.accesses(self.start) if access["outcome"] == "OUTCOME_SUCCEEDED"]
            return [(access["side"], access["data_set"], *access["flags"]) for access in served]

        self.assertEqual([path for path, _ in self.backend.served], paths)
        wait_until("all rows arrive", lambda: len(recorded()) >= len(reports))
        self.assertCountEqual(recorded(), reports)

    def test_a_route_needs_no_final_slash(self) -> None:
        paths = [self.path + ending for ending in ("", "?id=1", "/", "/1?id=1")]
        for path in paths:
            response, _ = self.consumer.get_decided(path, LOGIN)
            self.assertEqual(response.status, 200, path)

        self.assert_served(paths, len(paths) * [(side, self.data_set) for side in SIDES])

    def test_a_large_body_passes_if_its_route_allows_it(self) -> None:
        path = f"{self.path}/search"
        response, _ = self.consumer.get_decided(path, LOGIN, body=bytes(2_000_000))

        self.assertEqual((response.status, self.backend.bodies), (200, [2_000_000]))
        self.assert_served([path], [(side, self.data_set) for side in SIDES])

    def test_a_path_that_only_resembles_the_route_is_not_served(self) -> None:
        endings = ["-staff", "2/1", ".json", ".", ";x", "%0A", "%20", "%3Fid=1", "%23", "%2F", "#/../lawyers"]
        for gateway in (self.provider, self.consumer):
            for ending in [*endings, "/..", "/../lawyers", "%2F..%2Flawyers"]:
                response, _ = gateway.get_decided(self.path + ending, *self.stated(self.data_set))
                self.assertIn(response.status, (400, 403, 404), ending)

        self.assertEqual(self.backend.served, [])


class NginxRoutes(Routes):
    def test_a_body_above_its_routes_limit_gets_413(self) -> None:
        headers = [*self.stated(self.data_set), ("Content-Length", "11000000")]
        for gateway in (self.provider, self.consumer):
            self.assertEqual(request(gateway.address, "POST", f"{self.path}/1", headers=headers).status, 413)


class OneBureau(Routes):
    kind: type[Gateway]

    @classmethod
    def setUpClass(cls) -> None:
        cls.data_set = f"http:example-vaccinations{cls.kind.route_suffix}"
        ledger.publish(cls.data_set)
        ledger.grant("user:tax", cls.data_set)

        cls.provider = cls.kind(cls.addClassCleanup, ledger, ["tax"], LARGER_BODIES)
        cls.consumer = Consumer(cls.addClassCleanup, cls.provider, edits=LARGER_BODIES)
        cls.backend = cls.provider.backend


class ThroughNginx(OneBureau, NginxRoutes, unittest.TestCase):
    kind = Nginx


@unittest.skipUnless("MUNIMENT_TRAEFIK" in os.environ, "SKIPPED: MUNIMENT_TRAEFIK names no program")
class ThroughTraefik(OneBureau, unittest.TestCase):
    kind = Traefik


class ThroughCentral(NginxRoutes, unittest.TestCase):
    path = "/hefei/vaccinations"
    data_set = "http:hefei-vaccinations"

    @classmethod
    def setUpClass(cls) -> None:
        data_sets = [cls.data_set, *(f"http:hefei-{route}" for route in FURTHER_ROUTES)]
        for data_set in data_sets:
            ledger.publish(data_set, provider="org:hefei")
        ledger.grant(PARTIES["tax"], *data_sets, grantor="org:hefei")

        cls.provider = Central(cls.addClassCleanup, ledger, edits=LARGER_BODIES)
        cls.consumer = CentralConsumer(cls.addClassCleanup, cls.provider, edits=LARGER_BODIES)
        cls.backend = cls.provider.backends["hefei"]

    def restart_with(self, table: str, text: str) -> None:
        self.provider.bridge.stop()
        (self.provider.home / table).write_text(text)
        self.provider.bridge.start()

    def test_a_route_can_have_capitals_underscores_and_dots(self) -> None:
        rows = [f"{route},org:hefei,http:hefei-{route}\n" for route in ("vaccinations", *FURTHER_ROUTES)]
        self.restart_with("routes-hefei.csv", "route,provider,data_set\n" + "".join(rows))

        calls = {f"/hefei/{route}{end}": f"http:hefei-{route}" for route in FURTHER_ROUTES for end in ("?id=1", "/1")}
        for path, data_set in calls.items():
            response, _ = self.provider.get_decided(path, *self.stated(data_set))
            self.assertEqual(response.status, 200, path)

        self.assert_served(list(calls), [("SIDE_PROVIDER", data_set) for data_set in calls.values()])

    def test_a_tables_unused_lines_take_little_memory(self) -> None:
        routes = (self.provider.home / "routes-wuhu.csv").read_text()
        self.addCleanup(self.restart_with, "routes-wuhu.csv", routes)
        before_mib = self.provider.bridge.peak_rss_mib()

        titles = 500_000 * "x\n"
        blank_lines = 500_000 * "\n"
        self.restart_with("routes-wuhu.csv", titles + routes + blank_lines)

        self.assertLess(self.provider.bridge.peak_rss_mib(), before_mib + 40)
