"""The bridge's check, called directly as a gateway would call it."""

import unittest
import uuid

from harness import BUREAU, Bridge, Ledger, lines, now_ms, wait_until

SOURCES = "".join(
    f"""
[sources.{mode}]
mapping = "nginx-json"
terminal = "gw-1"
token_file = "token"
check = {{ {setting} route = "route", headers = {{ user = "X-User", purpose = "X-Purpose" }} }}
"""
    for mode, setting in [("enforce", 'mode = "enforce",'), ("observe", 'mode = "observe",')]
)
SOURCES += "".join(
    f"""
[sources.{name}]
mapping = "nginx-json"
token_file = "token"
check = {{ mode = "enforce", route = "route", headers = {{ user = "X-User", purpose = "X-Purpose" }}, {setting} }}
"""
    for name, setting in [
        ("ingress", 'gateway = "ingress-nginx"'),
        ("envoy", 'gateway = "envoy"'),
        ("lenient", 'allow_in_paths = ["%2F", ";"]'),
    ]
)
STATUSES = {"allow": 200, "deny": 403, "undecided": 503}


def headers(user, uri="/a/1"):
    return [("X-User", user), ("X-Forwarded-Uri", uri)]


class Case(unittest.TestCase):
    def decision(self, user, route="a", bridge=None):
        return (bridge or self.bridge).check("enforce", route, headers(user)).headers["Muniment-Decision"]

    def grant(self, *routes, user=None, **terms):
        """Returns a user and the leaf of its new grant, once the bridge has loaded that."""
        user = user or f"u-{uuid.uuid4().hex[:6]}"
        leaf = self.ledger.grant(f"user:{user}", *(f"http:example-{route}" for route in routes), **terms)
        sent = headers(user) + [("X-Purpose", purpose) for purpose in terms.get("purposes", [])]
        wait_until("the grant applies", lambda: self.bridge.check("enforce", routes[0], sent).status == 200)
        return user, leaf

    def assert_decides(self, expected, flags, sent, route="a", method="GET"):
        """Checks both modes. A loaded machine can miss the time limit, so `undecided` is asked again."""
        for mode, status in [("enforce", STATUSES[expected]), ("observe", 200)]:
            found = []

            def is_final(mode=mode, found=found):
                response = self.bridge.check(mode, route, sent, method)
                found[:] = response.status, response.headers["Muniment-Decision"], response.headers["Muniment-Flags"]
                return expected == "undecided" or found[1] != "undecided"

            wait_until("the check decides", is_final)
            self.assertEqual(found, [status, expected, flags], mode)


class Decisions(Case):
    @classmethod
    def setUpClass(cls):
        cls.ledger = Ledger.temporary(cls.addClassCleanup)
        for route in "ab":
            cls.ledger.publish(f"http:example-{route}")
        cls.bridge = Bridge(cls.addClassCleanup, cls.ledger, SOURCES, listeners={"intake": {}, "check": {}}).start()

    def test_a_grant_covers_only_its_consumer_and_routes_and_checks_write_nothing(self):
        user, _ = self.grant("a")
        size, denied = self.ledger.size(), self.bridge.metric("checks_total", source="observe", decision="deny")
        for method in ("GET", "HEAD", "POST", "DELETE"):
            self.assert_decides("allow", "", headers(user, "/a/1?next=//b/../c"), "a?route=b", method)
        self.assert_decides("deny", "A05", headers(user), "b")
        self.assert_decides("deny", "A01", headers("stranger"))
        self.assertEqual(self.bridge.metric("checks_total", source="observe", decision="deny"), denied + 2)
        self.assertEqual(self.ledger.size(), size)

    def test_two_grants_cover_both_routes(self):
        user, _ = self.grant("a")
        self.grant("b", user=user)
        for route in "ab":
            self.assert_decides("allow", "", headers(user), route)

    def test_a_revocation_applies_to_the_next_request(self):
        user, leaf = self.grant("a")
        self.ledger.revoke(leaf)
        self.assert_decides("deny", "A03", headers(user))

    def test_an_absent_purpose_does_not_pass_a_grant_that_names_one(self):
        user, _ = self.grant("a", purposes=["care"])
        self.assert_decides("deny", "A08", headers(user))
        self.assert_decides("deny", "A08", [*headers(user), ("X-Purpose", "")])
        self.assert_decides("deny", "A08", [*headers(user), ("X-Purpose", "marketing")])

    def test_a_spent_quota_denies(self):
        user, _ = self.grant("a", quota_rows=2)
        for _ in range(2):
            self.assert_decides("allow", "", headers(user))
            served = {"id": f"r-{uuid.uuid4().hex}", "started": f"{now_ms() / 1000:.3f}", "status": 200}
            self.bridge.deliver("enforce", lines([served | {"user": user, "route": "a", "address": "192.0.2.7"}]))
        self.assert_decides("deny", "A09", headers(user))

    def test_an_unmappable_request_or_a_repeated_header_denies(self):
        user, _ = self.grant("a")
        for sent in [headers(user)[1:], headers("\xff"), *([*headers(user), again] for again in headers(user))]:
            with self.subTest(sent):
                self.assert_decides("deny", "", sent)

    def test_an_ambiguous_path_denies(self):
        user, _ = self.grant("a")
        self.assert_decides("deny", "", headers(user)[:1])
        for part in ["..", ".", "%2e%2E", ".%2e", "", "x;y", "x\\y", "x#y", "x%2Fy", "x%5cy", "%252e", "%00"]:
            with self.subTest(part):
                self.assert_decides("deny", "", headers(user, f"/a/{part}/b"))

    def status(self, source, route, sent, method="GET"):
        """The status of the first response that has a verdict."""
        found = [503]
        wait_until(
            "the check decides",
            lambda: found.append(self.bridge.check(source, route, sent, method).status) or found[-1] != 503,
        )
        return found[-1]

    def test_a_source_can_allow_marks_in_paths_but_no_dot_segment(self):
        user, _ = self.grant("a")
        paths = ["/a/2026%2F17", "/a/1;jsessionid=2", "/a//1", "/a/..%2Fb", "/a/..;/b"]
        self.assertEqual([self.status("lenient", "a", headers(user, it)) for it in paths], [200, 200, 403, 403, 403])

    def test_a_call_in_the_form_of_ingress_nginx(self):
        """The headers of its template's location for `auth-url`, after those of the caller. It was not run."""
        user, _ = self.grant("a")

        def status(route, host, uri):
            sent = [("X-Forwarded-Uri", "/a/1"), ("X-Request-ID", 32 * "a"), ("X-Original-URL", f"https://{host}{uri}")]
            sent += [("X-Original-Method", "POST"), ("X-Sent-From", "nginx-ingress-controller")]
            return self.status("ingress", route, [*sent, ("X-Auth-Request-Redirect", uri), ("X-User", user)])

        self.assertEqual([status(route, "data.example:443", "/a/1?next=//b") for route in "ab"], [200, 403])
        self.assertEqual([status("a", host, "/a/../b") for host in ("data.example", "data.example?", "")], 3 * [403])
        self.assertEqual(self.status("ingress", "a", headers(user)), 403)

    def test_a_call_in_the_form_of_envoy(self):
        """Its HTTP `ext_authz` keeps the method, and appends the path and query to `path_prefix`. It was not run."""
        user, _ = self.grant("a")

        def status(route, uri, method="GET"):
            return self.status("envoy", route + uri, [("Content-Length", "0"), *headers(user)], method)

        self.assertEqual([status("a", "/b/1?next=//b/../c", method) for method in ("GET", "HEAD", "PUT")], 3 * [200])
        self.assertEqual([status("b", "/a/1"), status("a", "/../b/1"), status("a", "//b"), status("a", "*")], 4 * [403])

    def test_a_record_gets_the_verdict_of_its_check_whatever_the_gateways_clock(self):
        user, leaf = self.grant("a")
        start, rows = self.ledger.size(), []

        def log(decision, status, offset_ms):
            response = self.bridge.check("enforce", "a", headers(user))
            row = {"id": uuid.uuid4().hex, "started": f"{(now_ms() + offset_ms) / 1000:.3f}", "status": status}
            row |= {"user": user, "route": "a", "address": "192.0.2.7", "check": response.headers["Muniment-Check"]}
            return response.headers["Muniment-Decision"] == decision and not rows.append(row)

        wait_until("it allows", lambda: log("allow", 200, 60_000))
        self.ledger.revoke(leaf)
        wait_until("it denies", lambda: log("deny", 403, -60_000))
        self.grant("a", user=user, valid={"from_ms": 1})
        self.bridge.deliver("enforce", lines(rows))
        found = [(int(it["authorisation"]["index"]), it["flags"]) for it in self.ledger.accesses(start)]
        self.assertEqual(found, [(leaf, []), (leaf, ["A03"])])

    def test_an_unknown_source_never_allows(self):
        self.assertEqual(self.bridge.check("unknown", "a", headers("ann")).status, 503)

    def test_another_bureaus_grant_gives_no_access(self):
        self.ledger.publish("http:example-c", "bozhou", provider="org:other")
        self.ledger.grant("user:guest", "http:example-c", context="bozhou", grantor="org:other")
        # Once a later grant applies, the bridge has seen the other bureau's too.
        self.grant("a")
        for route in "ac":
            self.assert_decides("deny", "A01", headers("guest"), route)


class OtherBureaus(Case):
    def test_no_other_bureaus_member_decides_while_the_own_is_down(self):
        self.ledger = Ledger.temporary(self.addCleanup)
        self.ledger.publish("http:example-a")
        self.bridge = Bridge(self.addCleanup, self.ledger, SOURCES, listeners={"check": {}}).start()
        user, _ = self.grant("a")

        self.ledger.stop(BUREAU)
        # The other two have a quorum, and serve their own bureaus.
        self.assertEqual(len(self.ledger.records("bozhou", "--kind", "authorisation_granted")), 1)
        self.assertEqual({self.decision(user) for _ in range(10)}, {"undecided"})

        self.ledger.start_all()
        wait_until("the check recovers", lambda: self.decision(user) == "allow")


class Freshness(Case):
    def test_without_quorum_only_a_check_with_a_lag_decides_and_only_for_that_long(self):
        self.ledger = Ledger.temporary(self.addCleanup)
        self.ledger.publish("http:example-a")
        self.bridge, patient, brief, late = (
            Bridge(self.addCleanup, self.ledger, SOURCES, listeners={"check": check})
            for check in ({}, {"max_lag_ms": 600_000}, {"max_lag_ms": 1000}, {})
        )
        self.bridge.start()
        user, _ = self.grant("a")
        for bridge in (patient.start(), brief.start()):
            wait_until("the grant applies", lambda bridge=bridge: self.decision(user, bridge=bridge) == "allow")

        self.ledger.lose_quorum()
        self.assert_decides("undecided", "", headers(user))
        wait_until("the lag is exceeded", lambda: self.decision(user, bridge=brief) == "undecided")
        wait_until("the member's copy allows", lambda: self.decision(user, bridge=patient) == "allow")
        wait_until("the member's copy denies", lambda: self.decision("stranger", bridge=patient) == "deny")
        self.assertEqual(self.decision(user, bridge=late.start()), "undecided")
        for bridge in (self.bridge, late):
            self.assertEqual([bridge.probe(path).status for path in ("/livez", "/readyz")], [200, 200])

        self.ledger.start_all()
        for bridge in (self.bridge, brief, late):
            wait_until("the check recovers", lambda bridge=bridge: self.decision(user, bridge=bridge) == "allow")
