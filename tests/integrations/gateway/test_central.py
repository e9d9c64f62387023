"""The central gateway.

Bozhou's applications call through their own gateway, so each exchange has two reports.
"""

import re
import unittest
from collections import Counter
from contextlib import ExitStack
from urllib.parse import quote

from central import PARTIES, ROUTES, Central, CentralConsumer, data_set
from gateways import credentials
from harness import ENVIRONMENT, ROOT, Ledger, run, wait_until

OUTCOMES = {200: "OUTCOME_SUCCEEDED", 302: "OUTCOME_SUCCEEDED", 403: "OUTCOME_REFUSED", 503: "OUTCOME_FAILED"}
QUOTAS = {"hefei": 3, "bozhou": 1, "wuhu": 2}


def stated(expected):
    """The headers with which `tax` calls the central gateway directly."""
    return [("Muniment-Consumer", PARTIES["tax"]), ("Muniment-Data-Set", expected)]


class CentralGateway(unittest.TestCase):
    """`tax` has a grant at each bureau, and `clinic` one with a quota. Each test ends by comparing all records."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.ledger = ledger = Ledger.temporary(cls.addClassCleanup)
        for bureau in ROUTES:
            names = [
                f"org:{bureau}",
                f"http:{bureau}-*",
                *(filter(None, PARTIES.values()) if bureau == "bozhou" else []),
            ]
            ledger.approve(ledger.json("hefei-admin", "party", "add", bureau, *names))
            ledger.publish(data_set(bureau), bureau, provider=f"org:{bureau}")
            cls.grant("tax", bureau)
            cls.grant("clinic", bureau, quota_rows=QUOTAS[bureau])
        cls.central = Central(cls.addClassCleanup, ledger)
        cls.consumer = CentralConsumer(cls.addClassCleanup, cls.central)
        # What the applications saw: the bureau, the account and the status, by the central gateway's ID.
        cls.truth = {}

    @classmethod
    def grant(cls, account, bureau, **terms):
        cls.ledger.grant(PARTIES[account], data_set(bureau), context=bureau, grantor=f"org:{bureau}", **terms)

    def tearDown(self):
        self.assert_recorded(*ROUTES)
        for bureau, backend in self.central.backends.items():
            served = Counter(account for at, account, status in self.truth.values() if at == bureau and status < 400)
            self.assertEqual(Counter(user.encode("latin-1").decode() for _, user in backend.served), served)
            self.assertEqual(backend.logins, set())
            self.assertEqual(self.central.bridge.metric("rows_total", source=bureau, result="rejected"), 0)
            report = self.ledger.json(bureau, "report", "reconcile", "--all")["exchanges"]
            self.assertEqual([line for line in report if line["status"] != "matched"], [])
            self.assertEqual(len(report), sum(bureau in (at, "bozhou") for at, _, _ in self.truth.values()))
            self.assertEqual(self.ledger.json(bureau, "finding", "list"), [])

    def call(self, bureau, account="tax", *headers, path="1"):
        response = self.consumer.get(f"/{bureau}/{ROUTES[bureau]}/{path}", credentials(account), *headers)
        if "X-Request-Id" in response.headers:
            self.truth[response.headers["X-Request-Id"]] = bureau, account, response.status
        return response

    def decided(self, *call, **options):
        """The status of the first response that has a verdict. A busy machine may give none in time."""
        statuses = []
        wait_until(
            "the check decides", lambda: statuses.append(self.call(*call, **options).status) or statuses[-1] != 503
        )
        return statuses[-1]

    def assert_denied(self, path, account, reason, logged, expected="http:none"):
        """The request is not recorded. It is repeated, because the bridge logs a reason only now and then."""

        def is_logged():
            response, _ = self.central.get_decided(path, credentials(account), *stated(expected))
            self.assertEqual((response.status, response.headers["X-Request-Id"]), (403, None))
            self.assertEqual(response.headers["Muniment-Check"], f"decision=deny&reason={reason}")
            return logged in self.central.bridge.log()

        wait_until(f"the bridge logs: {logged}", is_logged)

    def recorded(self, bureau):
        """Both sides' reports of a bureau's routes."""
        rows = self.ledger.records(bureau, "--kind=access_executed")
        listed = [(row, row["record"]["access_executed"]) for row in rows if row["record"]]
        fields = ("side", "data_set", "consumer", "outcome")
        return sorted(
            (it["exchange"][:32], str(row["record"]["submitter"]), *(it[name] for name in fields), row["flags"])
            for row, it in listed
            if it["provider"] == f"org:{bureau}"
        )

    def assert_recorded(self, *bureaus):
        for bureau in bureaus:
            sides = [("SIDE_PROVIDER", bureau), ("SIDE_CONSUMER", "bozhou")]
            expected = sorted(
                (key, self.ledger.node(by), side, data_set(bureau), PARTIES[account], OUTCOMES[status], [])
                for key, (at, account, status) in self.truth.items()
                for side, by in sides
                if at == bureau
            )
            try:
                wait_until("all rows arrive", lambda it=bureau, due=expected: len(self.recorded(it)) >= len(due))
            except AssertionError as error:
                self.fail(f"{bureau}: {error}\n{self.central.bridge.log()}{self.consumer.bridge.log()}")
            self.assertEqual(self.recorded(bureau), expected)

    def assert_only_out(self, bureau):
        """Leaves rows of that bureau waiting, which `tearDown` expects in the ledger."""
        others = [it for it in ROUTES if it != bureau]
        for _ in range(2):
            self.assertEqual(self.call(bureau).status, 503)
            self.assertEqual([self.decided(it) for it in others], [200, 200])
        wait_until("a row waits", lambda: "X-Request-Id" in self.call(bureau).headers)
        self.assert_recorded(*others)

    def wait_for_log(self, text, count=1):
        wait_until(f"the bridge logs: {text}", lambda: self.central.bridge.log().count(text) >= count)

    def test_quotas_run_out_and_all_exchanges_reconcile(self):
        for bureau, quota in QUOTAS.items():
            self.assertEqual([self.decided(bureau, "clinic") for _ in range(quota)], quota * [200])
        # Only recorded requests count.
        self.assert_recorded(*ROUTES)
        for bureau in ROUTES:
            self.assertEqual([self.decided(bureau, account) for account in ("clinic", "tax")], [403, 200])

    def test_a_stopped_member_affects_only_its_bureau_also_when_the_bridge_starts(self):
        self.assertEqual(self.decided("wuhu"), 200)
        with ExitStack() as stack:
            stack.callback(self.ledger.start_all)
            self.ledger.stop("wuhu")
            self.assert_only_out("wuhu")
            self.central.bridge.stop()
            self.central.bridge.start()
            self.assertEqual(self.central.bridge.probe("/readyz").status, 200)
            self.assertEqual([self.call("wuhu").status, self.decided("hefei")], [503, 200])
        self.assertEqual(self.decided("wuhu"), 200)

    def test_a_withdrawn_certificate_affects_only_its_bureau_until_it_is_replaced(self):
        self.assertEqual(self.decided("hefei"), 200)
        self.ledger.muniment("hefei-admin", "certificate", "revoke", "ledger/hefei/reporter.pem")
        self.wait_for_log("revoked")
        self.assert_only_out("hefei")
        # As long as it has no verdict, a route that may be mistyped is not recorded either.
        response = self.central.get("/hefei/lawyers/1", credentials("tax"), *stated("http:hefei-lawyers"))
        self.assertEqual((response.status, response.headers["X-Request-Id"]), (503, None))
        # `munimentd setup issue` does not sign with the CAs of `munimentd dev`.
        commands = re.findall(r"(?s)```sh job\n(.*?)```", (ROOT / "tests/packaging/by-hand.md").read_text())[0]
        job = {"TRUST_DOMAIN": "hefei.dev.anhui.example", "ROLE": "reporter", "NAME": "central"}
        run(["bash", "-ec", commands], self.ledger.home / "ledger/hefei", environment=ENVIRONMENT | job)
        self.central.install_certificate("hefei", "central")
        self.assertEqual(self.decided("hefei"), 200)
        self.assertGreater(
            self.central.bridge.metric("certificate_expiry_timestamp_seconds", certificate="client:hefei"), 0
        )

    def test_a_table_from_excel_is_reloaded_and_a_broken_one_is_not(self):
        self.grant("社保", "hefei")
        self.assertEqual(self.decided("hefei", "社保"), 403)
        rows = [f"{account},{party},\r\n" for account, party in PARTIES.items() if party]
        table, saved = self.central.home / "accounts.csv", "".join(["\ufeffAccount,Party,备注\r\n", *rows, ",,\r\n"])
        table.write_bytes(saved.encode())
        wait_until("the new account is served", lambda: self.decided("hefei", "社保") == 200)
        # A bridge does not start with a broken table.
        self.addCleanup(table.write_bytes, saved.encode())
        table.write_bytes(saved.replace(PARTIES["tax"], "").encode())
        self.wait_for_log(f"the previous table stays in use: {table}: line 2: `party` is empty", len(ROUTES))
        self.assertEqual([self.decided("hefei", account) for account in ("tax", "社保")], [200, 200])

    def test_what_the_tables_lack_or_get_wrong_is_refused_and_accuses_nobody(self):
        self.assertEqual([self.decided(bureau) for bureau in ROUTES], [200, 200, 200])
        readings = {it: self.central.bridge.log().count(f"routes-{it}.csv is in use") for it in ("wuhu", "bozhou")}
        with (self.central.home / "routes-wuhu.csv").open("a") as table:
            table.write("copied,org:hefei,http:hefei-vaccinations\n")
        # Bozhou reads Hefei's grants of this data set, as their grantee.
        with (self.central.home / "routes-bozhou.csv").open("a") as table:
            table.write("copied,org:bozhou,http:hefei-vaccinations\nmistyped,org:bozhuo,http:bozhou-herbs\n")
        self.assert_denied("/bozhou/herbs/1", "unlisted", "account", "accounts.csv lacks a request's account")
        self.assert_denied("/bozhou/unlisted/1", "tax", "route", "routes-bozhou.csv lacks a request's route")
        # The example has this route, but nobody has granted its data set.
        self.assert_denied(
            "/hefei/lawyers/1", "tax", "data_set", "names the data set http:hefei-lawyers", "http:hefei-lawyers"
        )
        for bureau, count in readings.items():
            self.wait_for_log(f"routes-{bureau}.csv is in use", count + 1)
        self.assert_denied(
            "/wuhu/copied/1",
            "tax",
            "provider",
            "names org:hefei, but another bureau owns the provider",
            data_set("hefei"),
        )
        self.assert_denied(
            "/bozhou/mistyped/1",
            "tax",
            "provider",
            "names org:bozhuo, but no bureau owns the provider",
            data_set("bozhou"),
        )
        self.assert_denied(
            "/bozhou/copied/1", "tax", "data_set", "names the data set http:hefei-vaccinations", data_set("hefei")
        )

    def test_a_wrong_but_existing_name_is_refused_and_a_backend_cannot_redirect(self):
        for name, right, wrong in [
            ("accounts.csv", "tax,org:bozhou-tax", "tax,org:bozhou-clinic"),
            ("routes-hefei.csv", data_set("hefei"), "http:hefei-schools"),
        ]:
            table = self.central.home / name
            saved = table.read_bytes()
            table.write_bytes(saved.replace(right.encode(), wrong.encode()))
            wait_until("it is refused", lambda: "expected" in self.call("hefei").headers["Muniment-Check"])
            self.assertNotIn("X-Request-Id", self.call("hefei").headers)
            table.write_bytes(saved)
            wait_until("it is served again", lambda: self.decided("hefei") == 200)
        for partial in stated(data_set("hefei")):
            response, _ = self.central.get_decided("/hefei/vaccinations/1", credentials("tax"), partial)
            self.assertEqual((response.status, response.headers["X-Request-Id"]), (403, None))
        self.assertEqual(self.decided("wuhu", path="moved"), 302)
        headers = self.call("wuhu", path="moved").headers
        self.assertNotIn("Location", headers)

    def test_a_request_without_names_is_not_served_in_observe_either(self):
        bridge = self.central.bridge
        enforcing = (bridge.home / "bridge.toml").read_text()
        for config in (enforcing.replace('"enforce"', '"observe"'), enforcing):
            bridge.stop()
            (bridge.home / "bridge.toml").write_text(config)
            bridge.start()
            self.assertEqual(self.decided("hefei"), 200)
            self.assertEqual(self.central.get_decided("/hefei/vaccinations/1", credentials("unlisted"))[0].status, 403)
        self.assertEqual(self.decided("wuhu"), 200)

    def test_forged_headers_and_paths_gain_nothing(self):
        names = [("X-User", "tax"), ("Muniment-Consumer", PARTIES["tax"]), ("X-Forwarded-Uri", "/wuhu/vessels/1")]
        self.assertEqual(self.decided("wuhu", "unlisted", *names), 403)
        forged = [("X-User", "clinic"), ("Muniment-Consumer", PARTIES["clinic"]), ("Muniment-Provider", "org:hefei")]
        # This backend responds with a consumer and an ID of its own.
        self.assertEqual(self.decided("wuhu", "tax", *forged, path="own-id"), 200)
        for path in ["..;/lawyers/1", "%252e%252e/lawyers/1", "../../hefei/vaccinations/1"]:
            count = list(self.truth.values()).count(("hefei", "tax", 403))
            self.assertEqual(self.decided("hefei", "tax", *names, path=path), 403)
            self.assertEqual(list(self.truth.values()).count(("hefei", "tax", 403)), count + 1, "it has no ID")
        for route in ["vaccinations?", "vaccinations\n", "vaccinations "]:
            self.assertEqual(self.central.get(f"/hefei/{quote(route)}/1", credentials("tax")).status, 404)
        self.assert_denied("/hefei/Vaccinations/1", "tax", "route", "routes-hefei.csv lacks", data_set("hefei"))
        self.assertEqual(self.central.get("/hefei/vaccinations/1", credentials("tax", "wrong")).status, 401)

    def test_the_nightly_import_writes_only_what_the_shipper_has_not(self):
        self.assertEqual([self.decided(bureau) for bureau in ROUTES], [200, 200, 200])
        self.assert_recorded(*ROUTES)
        self.central.shipper.kill()
        present = self.central.bridge.metric("rows_total", source="wuhu", result="present")
        with ExitStack() as stack:
            stack.callback(self.central.shipper.start)
            self.assertEqual(self.decided("wuhu"), 200)
            last = list(self.truth)[-1]
            wait_until("nginx logs it", lambda: last in (self.central.home / "muniment-wuhu.log").read_text())
            for bureau in ROUTES:
                options = [f"--context={bureau}", "--deadline=90", "--mapping=nginx-central", "--terminal=central-1"]
                log = self.central.home / f"muniment-{bureau}.log"
                run([*self.central.bridge.muniment(), "record", "import", log, *options])
            self.assert_recorded(*ROUTES)
        wait_until(
            "the shipper delivers it too",
            lambda: self.central.bridge.metric("rows_total", source="wuhu", result="present") > present,
        )
