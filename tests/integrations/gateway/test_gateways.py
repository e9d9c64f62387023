"""The bridge with real gateways and a real shipper, and the shipped mappings of gateways.

MUNIMENT_GATEWAY_FULL=1 makes the run with kills long. MUNIMENT_TRAEFIK names Traefik's program.
"""

import http.client
import itertools
import json
import os
import random
import re
import signal
import socket
import sys
import textwrap
import unittest
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from datetime import UTC, datetime, timedelta
from urllib.parse import quote

from gateways import PASSWORD, ROUTES, Nginx, Traefik, credentials
from harness import ENVIRONMENT, PATIENCE_S, ROOT, Bridge, Ledger, event, run, wait_until

SERVED, REFUSED, FAILED = "OUTCOME_SUCCEEDED", "OUTCOME_REFUSED", "OUTCOME_FAILED"
PATH = "/vaccinations/2026"

ledger: Ledger
numbers = itertools.count()


def setUpModule():
    global ledger
    ledger = Ledger.temporary(unittest.addModuleCleanup)
    for route in ROUTES:
        ledger.publish(f"http:example-{route}")
        ledger.publish(f"http:example-{route}@file")
    # The intake waits until the bureau has an authorisation.
    ledger.grant("user:other", "http:example-lawyers")


def summary(access):
    return access["consumer"], access["outcome"], access["flags"]


def cited(access):
    return int(access["authorisation"]["index"]) if "authorisation" in access else None


def flagged_today():
    days = [datetime.now(UTC).date() + timedelta(days) for days in (-3, -2, 3)]
    periods = ["--before", f"{days[0]}..{days[1]}", "--after", f"{days[1]}..{days[2]}"]
    figures = ledger.json("hefei", "report", "effectiveness", *periods)["after"]["figures"]
    return Counter({name: figures[name] for name in ("flagged_served", "flagged_refused")})


def has_unread_request(port):
    """Whether the kernel holds bytes for a connection to a port of this machine."""
    with open("/proc/net/tcp") as table:
        sockets = [line.split() for line in table.readlines()[1:]]
    return any(it[1].endswith(f":{port:04X}") and it[3] == "01" and int(it[4].split(":")[1], 16) for it in sockets)


def random_request(rng, mark, login, number):
    """A request with random text in its path, and in some of the headers that a gateway or a mapping reads."""
    names = ["X-Purpose", "X-User", "X-Request-Id", "Muniment-Check", "Muniment-Exchange", "Muniment-Request-Id"]
    names += ["X-Forwarded-For", "X-Forwarded-Uri", "X-Original-URL", "Cookie", "User-Agent", "Referer"]
    pieces = [b'"', b"\\", b"%", b"%00", b"%FF", b"%0A", b"\\u0000", b" ", b"\t", b"/", b"{", b"-", b"null", 32 * b"0"]
    pieces += [
        b"13812345678",
        b"340104199001010017",
        "疫苗\u3000\ufffd\u202e".encode(),
        "疫苗".encode("gbk"),
        300 * b"x",
    ]
    pieces += [b"decision=allow&grant=0&from=1&until=2", b"decision=unchecked", b"import-row:a", b'","status":"401']

    def text():
        parts = [*rng.choices(pieces, k=rng.randrange(3)), bytes(rng.choices(range(33, 256), k=rng.choice([0, 0, 3])))]
        return mark + b"".join(parts).replace(b"\x7f", b"")

    headers = [(name.encode(), text()) for name in names for _ in range(rng.choices([0, 1, 2], [9, 9, 1])[0])]
    headers += [(b"Host", b"data.example"), (b"Connection", ", ".join(["close", *rng.sample(names, 2)]).encode())]
    headers += [(name.encode(), value.encode()) for name, value in login]
    path = rng.choice([quote(text(), safe="").encode(), text(), b"%d?" % number + quote(text()).encode()])
    return b"GET /vaccinations/%s HTTP/1.1\r\n%s\r\n" % (path, b"".join(b"%s: %s\r\n" % it for it in headers))


class Behaviour:
    """What holds for each gateway. Tests share one, and each has consumers of its own."""

    @classmethod
    def setUpClass(cls):
        cls.users = [f"consumer-{next(numbers)}" for _ in range(40)]
        cls.gateway = cls.kind(cls.addClassCleanup, ledger, cls.users)

    def consumer(self, route="vaccinations", **terms):
        """A new consumer with a grant, and that grant's leaf."""
        user = self.users.pop()
        return user, self.grant(user, route, **terms)

    def grant(self, user, route, **terms):
        return ledger.grant(f"user:{user}", self.gateway.data_set(route), **terms)

    def get(self, path, *headers):
        """The status of the first response that has a verdict."""
        response, retries = self.gateway.get_decided(path, *headers)
        self.undecided += retries
        return response.status

    def setUp(self):
        self.start, self.undecided = ledger.size(), 0
        self.gateway.backend.served.clear()

    def recorded(self, count):
        """This test's accesses, without those that `get` retried."""
        accesses = self.gateway.recorded(self.start, count + self.undecided)
        self.assertEqual(len(accesses), count + self.undecided)
        return [access for access in accesses if access["outcome"] != FAILED]

    def test_a_consumer_with_two_grants_is_served_on_both_routes(self):
        user, first = self.consumer("vaccinations")
        second = self.grant(user, "lawyers")
        self.assertEqual([self.get(f"/{route}/1", credentials(user)) for route in ROUTES], [200, 200])
        accesses = self.recorded(2)
        self.assertEqual([summary(access) for access in accesses], 2 * [(f"user:{user}", SERVED, [])])
        self.assertCountEqual(
            [(access["data_set"], cited(access), int(access["rows"])) for access in accesses],
            [(self.gateway.data_set("vaccinations"), first, 1), (self.gateway.data_set("lawyers"), second, 1)],
        )

    def test_after_a_revocation_a_request_is_refused_and_recorded_once(self):
        user, grant = self.consumer()
        self.assertEqual(self.get(PATH, credentials(user)), 200)
        ledger.revoke(grant)
        self.assertEqual(self.get(PATH, credentials(user)), 403)
        self.assertEqual(self.gateway.backend.served, [(PATH, user)])
        self.assertCountEqual(
            [(*summary(access), cited(access), int(access.get("rows", 0))) for access in self.recorded(2)],
            [(f"user:{user}", SERVED, [], grant, 1), (f"user:{user}", REFUSED, ["A03"], grant, 0)],
        )
        size = ledger.size()
        ledger.import_log(self.gateway.log, self.gateway.home / "api.toml", "--terminal", "gw-1")
        self.assertEqual(ledger.size(), size)

    def test_observing_serves_and_flags(self):
        user, grant = self.consumer()
        observer = self.kind(self.addCleanup, ledger, [user], {'mode = "enforce"': 'mode = "observe"'})
        revocation = ledger.revoke(grant)
        self.assertEqual(observer.get(PATH, credentials(user)).status, 200)
        [access] = observer.recorded(revocation, 1)
        self.assertEqual(summary(access), (f"user:{user}", SERVED, ["A03"]))

    def test_the_effectiveness_report_tells_refused_from_served(self):
        user, grant = self.consumer()
        observer = self.kind(self.addCleanup, ledger, [user], {'mode = "enforce"': 'mode = "observe"'})
        revocation, before = ledger.revoke(grant), flagged_today()
        self.assertEqual([observer.get(PATH, credentials(user)).status for _ in range(2)], [200, 200])
        observer.recorded(revocation, 2)
        self.start = ledger.size()
        self.assertEqual(self.get(PATH, credentials(user)), 403)
        refusal = self.recorded(1)[-1]
        # Another bureau contradicts the refusal, in the name of a consumer that it does not own.
        claim = {name: refusal[name] for name in ("exchange", "provider", "consumer", "data_set", "authorisation")}
        ledger.submit("wuhu", event("access_executed", claim | {"side": "SIDE_CONSUMER", "outcome": SERVED}))
        self.assertEqual(flagged_today() - before, Counter(flagged_served=2, flagged_refused=1))

    def test_forged_headers_gain_nothing(self):
        (holder, _), (forger, own) = self.consumer("vaccinations"), self.consumer("lawyers")
        for forged in [
            [("X-User", holder)],
            [("X-User", holder), ("x-user", holder)],
            [("X_User", holder)],
            [("X-Forwarded-Uri", "/lawyers/1"), ("X-Forwarded-User", holder)],
            [("Muniment-Decision", "allow"), ("X-Request-Id", "chosen")],
        ]:
            self.assertEqual(self.get(PATH, credentials(forger), *forged), 403, forged)
        self.assertEqual(self.gateway.backend.served, [])
        accesses = self.recorded(5)
        self.assertEqual([summary(access) for access in accesses], 5 * [(f"user:{forger}", REFUSED, ["A05"])])
        self.assertEqual({cited(access) for access in accesses}, {own})
        self.assertEqual(len({access["exchange"] for access in accesses} - {"chosen"}), 5)

    def test_a_failed_login_is_counted_and_not_recorded(self):
        (holder, _), skipped = self.consumer(), self.gateway.bridge.metric("rows_total", result="skipped")
        self.assertEqual(self.get("/elsewhere", credentials(holder, "wrong"), ("X-User", holder)), 404)
        self.assertEqual(self.get(PATH, credentials(holder, "wrong"), ("X-User", holder)), 401)
        self.assertEqual(self.get(PATH, ("X-User", holder), ("X-Purpose", "Li-Wei.diabetes")), 401)
        self.assertEqual(self.gateway.backend.served, [])
        wait_until(
            "both are counted", lambda: self.gateway.bridge.metric("rows_total", result="skipped") >= skipped + 2
        )
        self.assertEqual(self.get(PATH, credentials(holder)), 200)
        self.assertEqual([summary(access) for access in self.recorded(1)], [(f"user:{holder}", SERVED, [])])

    def test_a_client_that_waits_for_the_challenge_gets_one_record(self):
        (user, _), url = self.consumer(), f"http://{self.gateway.address}{PATH}"
        passwords = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        passwords.add_password(None, url, user, PASSWORD)
        handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPBasicAuthHandler(passwords)

        def is_served():
            try:
                urllib.request.build_opener(*handlers).open(url, timeout=PATIENCE_S).close()
            except urllib.error.HTTPError as error:
                error.close()
                self.assertEqual(error.code, 503)
                self.undecided += 1
                return False
            return True

        wait_until("the check decides", is_served)
        self.assertEqual([summary(access) for access in self.recorded(1)], [(f"user:{user}", SERVED, [])])

    def test_a_backends_401_is_the_authenticated_consumers(self):
        user, _ = self.consumer()
        self.assertEqual(self.get("/vaccinations/unauthorised", credentials(user)), 401)
        self.assertEqual([summary(access) for access in self.recorded(1)], [(f"user:{user}", REFUSED, [])])

    def test_a_client_that_gives_up_during_the_check_is_named(self):
        (user, _), bridge = self.consumer(), self.gateway.bridge.process
        port = int(self.gateway.bridge.addresses["check"].split(":")[1])
        bridge.send_signal(signal.SIGSTOP)
        try:
            # On a busy machine, its threads go on for a while.
            os.waitid(os.P_PID, bridge.pid, os.WSTOPPED)
            connection = http.client.HTTPConnection(self.gateway.address)
            connection.request("GET", "/vaccinations/slow", headers=dict([credentials(user)]))
            wait_until("the gateway calls the check", lambda: has_unread_request(port))
            connection.close()
            # The gateway has seen the closed connection before it responds on a later one.
            self.assertEqual(self.gateway.get("/elsewhere").status, 404)
        finally:
            bridge.send_signal(signal.SIGCONT)
        [access] = self.gateway.recorded(self.start, 1)
        self.assertEqual((access["consumer"], access["flags"]), (f"user:{user}", []))

    def test_a_processor_is_served_under_the_grant_that_names_it(self):
        processor = self.users.pop()
        _, grant = self.consumer(processor=f"user:{processor}")
        self.assertEqual([self.get(f"/{route}/1", credentials(processor)) for route in ROUTES], [200, 403])
        self.assertCountEqual(
            [(*summary(access), cited(access)) for access in self.recorded(2)],
            [(f"user:{processor}", SERVED, [], grant), (f"user:{processor}", REFUSED, ["A01"], None)],
        )

    def test_a_purpose_is_decoded_and_free_text_is_withheld(self):
        (named, _), (free, _) = self.consumer(purposes=["疫苗"]), self.consumer()
        for user, purpose in [(named, "疫苗"), (free, "Li Wei has diabetes")]:
            self.assertEqual(self.get(PATH, credentials(user), ("X-Purpose", quote(purpose))), 200)
        found = [(access["purpose"], access["flags"]) for access in self.recorded(2)]
        self.assertCountEqual(found, [("疫苗", []), ("text:withheld", [])])

    def test_a_purpose_in_another_encoding_is_withheld_and_not_refused(self):
        user, _ = self.consumer()
        self.assertEqual(self.get(PATH, credentials(user), ("X-Purpose", "疫苗".encode("gbk").decode("latin-1"))), 200)
        self.assertEqual([(it["purpose"], it["flags"]) for it in self.recorded(1)], [("text:withheld", [])])

    def test_random_text_is_not_recorded_for_strangers_and_hides_no_served_request(self):
        (user, _), rng = self.consumer(), random.Random(7)
        for at in range(300):
            # Only the text of requests without a valid password has the mark.
            mark, login = rng.choice([(b"", [credentials(user)]), (b"MARK", []), (b"MARK", [credentials("MARK")])])
            host, port = self.gateway.address.split(":")
            with socket.create_connection((host, int(port)), PATIENCE_S) as connection, suppress(ConnectionError):
                connection.sendall(random_request(rng, mark, login, at))
                response = http.client.HTTPResponse(connection)
                response.begin()
                response.read()
        self.assertEqual(self.get("/vaccinations/last", credentials(user), ("X-Purpose", "last")), 200)
        served = len(self.gateway.backend.served)

        def outcomes():
            return Counter(access["outcome"] for access in self.accesses())

        wait_until(f"{served} served requests are recorded", lambda: outcomes()[SERVED] >= served)
        wait_until("the last one is", lambda: any(access["purpose"] == "last" for access in self.accesses()))
        accesses = self.accesses()
        self.assertEqual(outcomes()[SERVED], served)
        self.assertGreater(served, 10)
        self.assertNotIn("MARK", json.dumps(accesses))
        self.assertEqual({(it["consumer"], *it["flags"]) for it in accesses}, {(f"user:{user}",)})
        self.assertEqual(self.gateway.bridge.rejects("api", ""), [])

    def test_observing_lists_what_enforcing_refuses(self):
        (user, _), (other, revoked) = self.consumer(purposes=["care"]), self.consumer()
        ledger.revoke(revoked)
        observer = self.kind(self.addCleanup, ledger, [user, other], {'mode = "enforce"': 'mode = "observe"'})
        paths = [PATH, f"{PATH};jsessionid=1", f"{PATH}%2F17", f"{PATH}%25", "/lawyers/1"]
        refused, consumer_ids = set(), (f"{at:a>32}" for at in itertools.count())
        for caller, path, purpose in itertools.product([user, other], paths, ["care", "sales"]):
            headers = credentials(caller), ("X-Purpose", purpose), ("Muniment-Request-Id", next(consumer_ids))
            if self.get(path, *headers) == 403:
                refused.add(headers[-1][1])
            wait_until("it decides", lambda it=(path, *headers): "undecided" not in str(observer.get(*it).headers))
        self.recorded_by(self.gateway, 20 + self.undecided)
        self.recorded_by(observer, 20)
        command = ["access", "refusals", observer.log, "--mapping", observer.home / "api.toml"]
        listed = [it for it in ledger.json("hefei", *command) if it["reason"] != "undecided"]
        self.assertEqual((sorted(it["exchange"][-32:] for it in listed), len(refused)), (sorted(refused), 19))
        totals = ledger.json("hefei", *command, "--totals")
        self.assertEqual(
            {
                (it["data_set"], it["reason"]): it["requests"]
                for it in totals
                if it["reason"] != "undecided" and it["consumer"] == f"user:{user}"
            },
            {
                (observer.data_set(route), reason): count
                for route, reason, count in [
                    ("vaccinations", "path", 6),
                    ("vaccinations", "A08", 1),
                    ("lawyers", "A05", 1),
                    ("lawyers", "A05+A08", 1),
                ]
            },
        )

    def recorded_by(self, gateway, count):
        """Waits until a gateway has logged so many requests of this test, and the ledger has all its rows."""

        def have_arrived():
            rows = [row for row in gateway.log.read_text(errors="replace").splitlines() if "aaaaaaaa" in row]
            ids = {access["exchange"][:32] for access in self.accesses()}
            return len(rows) >= count and all(any(it in row for it in ids) for row in rows)

        wait_until("the rows are recorded", have_arrived)

    def test_a_purpose_must_be_stated_and_granted(self):
        user, _ = self.consumer(purposes=["care"])
        stated = [[("X-Purpose", "care")], [], *([("X-Purpose", it)] for it in ["sales", 100 * "x", "\xc3("])]
        self.assertEqual([self.get(PATH, credentials(user), *it) for it in stated], [200, 403, 403, 403, 403])
        self.assertCountEqual(
            [(access["purpose"], access["outcome"], access["flags"]) for access in self.recorded(5)],
            [("care", SERVED, [])] + [(it, REFUSED, ["A08"]) for it in ["unstated", "sales", *2 * ["text:withheld"]]],
        )

    def test_a_huge_header_does_not_keep_a_request_out_of_the_ledger(self):
        user, _ = self.consumer()
        self.assertIn(self.get(PATH, credentials(user), ("X-Purpose", 30_000 * "<")), (400, 431))
        self.assertEqual(self.get(PATH, credentials(user), ("X-Purpose", self.header_bytes * "<")), 200)
        self.assertEqual([access["purpose"] for access in self.recorded(1)], ["text:withheld"])

    def test_ambiguous_paths_gain_nothing(self):
        user, _ = self.consumer("vaccinations")
        outwards = ["../lawyers/1", "%2e%2E/lawyers/1", "..;/lawyers/1", "..%2Flawyers/1", "..%5Clawyers/1"]
        outwards += ["..\\lawyers/1", "%252e%252e/lawyers/1", "/../lawyers/1", "1#/../../lawyers/1", "1%00"]
        paths = [f"/vaccinations/{path}" for path in outwards] + ["/lawyers/..%2Fvaccinations/1"]
        for path in paths:
            self.assertIn(self.get(path, credentials(user), ("X-Forwarded-Uri", PATH)), (400, 403, 404), path)
        self.assertEqual(self.gateway.backend.served, [])
        # A gateway rejects some of them before it finds a route, and does not log those.
        self.assertEqual(self.get(PATH, credentials(user)), 200)
        wait_until("the last request is recorded", lambda: SERVED in [it["outcome"] for it in self.accesses()])
        outcomes = Counter(access["outcome"] for access in self.accesses())
        self.assertEqual(outcomes[SERVED], 1)
        self.assertGreater(outcomes[REFUSED], len(paths) / 2)

    def accesses(self):
        return ledger.accesses(self.start)

    def test_a_spent_quota_refuses(self):
        user, _ = self.consumer(quota_rows=2)
        self.assertEqual([self.get(PATH, credentials(user)) for _ in range(2)], [200, 200])
        self.assertEqual([access["flags"] for access in self.recorded(2)], [[], []])
        self.assertEqual(self.get(PATH, credentials(user)), 403)
        self.assertEqual(self.recorded(3)[-1]["outcome"], REFUSED)
        self.assertEqual(len(self.gateway.backend.served), 2)

    def test_the_quotas_of_two_grants_add_up(self):
        user, older = self.consumer(quota_rows=3)
        newer = ledger.grant(f"user:{user}", self.gateway.data_set("vaccinations"), quota_rows=1)
        self.assertEqual([self.get(PATH, credentials(user)) for _ in range(3)], [200, 200, 200])
        self.recorded(3)
        self.assertEqual(self.get(PATH, credentials(user)), 200)
        found = [(cited(access), access["flags"]) for access in self.recorded(4)]
        self.assertCountEqual(found, [(newer, []), *3 * [(older, [])]])
        self.assertEqual(self.get(PATH, credentials(user)), 403)
        self.recorded(5)

    def test_without_quorum_the_gateway_responds_503(self):
        user, _ = self.consumer()
        with ExitStack() as stack:
            stack.callback(ledger.start_all)
            ledger.lose_quorum()
            self.assertEqual(self.gateway.get(PATH, credentials(user)).status, 503)
        self.assertEqual(self.gateway.backend.served, [])
        [access] = self.gateway.recorded(self.start, 1)
        self.assertEqual(summary(access), (f"user:{user}", FAILED, []))


class ThroughNginx(Behaviour, unittest.TestCase):
    kind, header_bytes = Nginx, 8_000

    def test_without_a_bridge_nginx_fails_closed_unless_told_otherwise(self):
        user, _ = self.consumer()
        for edits, status, outcome in [({}, 503, FAILED), ({"# error_page": "error_page"}, 200, SERVED)]:
            with ExitStack() as stack:
                nginx, start = Nginx(stack.callback, ledger, [user], edits), ledger.size()
                nginx.bridge.stop()
                self.assertEqual(nginx.get(PATH, credentials(user)).status, status)
                nginx.bridge.start()
                self.assertEqual([summary(it) for it in nginx.recorded(start, 1)], [(f"user:{user}", outcome, [])])


@unittest.skipUnless("MUNIMENT_TRAEFIK" in os.environ, "SKIPPED: MUNIMENT_TRAEFIK names no program")
class ThroughTraefik(Behaviour, unittest.TestCase):
    kind, header_bytes = Traefik, 16_000


class Kills(unittest.TestCase):
    def test_each_request_gives_one_leaf_while_bridge_and_shipper_are_killed(self):
        requests, kills = (100_000, 20) if os.environ.get("MUNIMENT_GATEWAY_FULL") else (2_400, 3)
        start = ledger.grant("user:busy", "http:example-vaccinations") + 1
        nginx, callers = Nginx(self.addCleanup, ledger, ["busy"]), 4

        def call(count):
            connection, statuses = http.client.HTTPConnection(nginx.address, timeout=PATIENCE_S), Counter()
            for _ in range(count):
                connection.request("GET", PATH, headers=dict([credentials("busy")]))
                response = connection.getresponse()
                response.read()
                statuses[response.status] += 1
            connection.close()
            return statuses

        statuses = Counter()
        with ThreadPoolExecutor(callers) as pool:
            for victim in kills * [nginx.bridge, nginx.shipper]:
                size = ledger.size()
                calls = pool.map(call, callers * [requests // (2 * kills * callers)])
                wait_until("rows are flowing", lambda size=size: ledger.size() > size)
                victim.kill()
                victim.start()
                statuses = sum(calls, statuses)
        self.assertEqual(statuses[200] + statuses[503], requests)

        # syslog-ng keeps the order, so nothing is on its way once a last request is recorded.
        self.assertEqual(nginx.get(f"{PATH};", credentials("busy")).status, 403)
        size = start + requests + 1
        wait_until("all rows are recorded", lambda: ledger.size() >= size, PATIENCE_S + requests // 200)
        *accesses, last = ledger.accesses(start)
        self.assertEqual(last["outcome"], REFUSED)
        self.assertEqual(len(accesses), requests)
        self.assertEqual(len({access["exchange"] for access in accesses}), requests)
        self.assertEqual(sum(access["outcome"] == SERVED for access in accesses), statuses[200])
        self.assertEqual([access for access in accesses if access["flags"]], [])
        self.assertEqual(nginx.bridge.rejects("api", ""), [])


class Samples(unittest.TestCase):
    """The logs in tests/support/synthetic.

    Each has a served request, a denied one, a failed login and an unusable purpose.
    """

    def check(self, mapping, data_set, as_list=False):
        # The rows are old, so they are judged only by what they cite.
        user, text = f"sample-{mapping}", (ROOT / f"tests/support/synthetic/{mapping}.jsonl").read_text()
        grant = ledger.grant(f"user:{user}", data_set)
        rows = text.replace("bozhou", user).splitlines()
        body = (f"[{','.join(rows)}]" if as_list else "\n".join(rows)).encode()
        sources = f'[sources.api]\nmapping = "{mapping}"\ntoken_file = "token"'
        bridge = Bridge(self.addCleanup, ledger, sources).start()
        for _ in range(2):
            bridge.deliver("api", body)
        self.assertEqual(bridge.rejects("api", ""), [])
        self.assertEqual(bridge.metric("rows_without_id_total"), 0)
        accesses = ledger.accesses(grant)
        self.assertEqual(
            [(it["consumer"], cited(it), it["purpose"], it["outcome"], int(it.get("rows", 0))) for it in accesses],
            [
                (f"user:{user}", grant, "care", SERVED, 1),
                (f"user:{user}", grant, "unstated", REFUSED, 0),
                (f"user:{user}", grant, "text:withheld", FAILED, 0),
            ],
        )
        self.assertEqual({access["data_set"] for access in accesses}, {data_set})
        self.assertEqual(int(accesses[0]["record"]["occurred_at"]["from_ms"]), 1_790_000_000_123)

    def test_nginx_json(self):
        self.check("nginx-json", "http:example-vaccinations")

    def test_traefik(self):
        self.check("traefik", "http:example-vaccinations@file")

    def test_apisix(self):
        self.check("apisix", "http:example-vaccinations", as_list=True)

    def test_kong(self):
        self.check("kong", "http:example-vaccinations")


class Guide(unittest.TestCase):
    def test_its_commands_assign_publish_and_grant(self):
        own = Ledger.temporary(self.addCleanup)
        blocks = re.findall(r"(?s)```sh\n(.*?)```", (ROOT / "docs/gateway.md").read_text())
        environment = ENVIRONMENT | {"LEAF": "0", "PATH": f"{own.programs}:{os.environ['PATH']}"}
        script = 'muniment() { command muniment --config ledger/moved.toml --deadline 90 "$@"; }\n'
        run(["bash", "-ec", script + textwrap.dedent("".join(blocks[:2]))], own.home, environment=environment)
        grant = own.records("hefei", "--kind", "authorisation_granted")[-1]["leaf"]
        access = ["--provider=org:hefei", "--consumer=user:bozhou", "--data-set=http:hefei-vaccinations"]
        own.muniment("hefei", "access", "check", *access, "--purpose=care", f"--authorisation={grant}")


class Demo(unittest.TestCase):
    def test_the_demo_ends_with_the_refusal_on_record(self):
        printed = run(
            [sys.executable, "-B", ROOT / "tests/integrations/gateway/demo.py"], environment=os.environ
        ).stdout
        self.assertRegex(printed, r"(?s): 200\n.*succeeded, no flags\n.*: 403;.*refused, flagged A03\n$")
