"""The bridge's permits, called as a service without a library would call them."""

import itertools
import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import BUREAU, PROVIDER, TOKEN, Bridge, Ledger, request, wait_until

import permits

CALLERS = 64
QUOTA = 1000
SERIALS = itertools.count()


def planned(data_set, **fields):
    access = {"side": "SIDE_PROVIDER", "exchange": f"e-{next(SERIALS)}", "provider": PROVIDER, "consumer": "org:user"}
    access |= {"data_set": data_set, "rows": 1} | fields
    return {"actor": {"system": "system:script"}, "access_executed": access}


class Permits(unittest.TestCase):
    def setUp(self):
        self.ledger = Ledger.temporary(self.addCleanup)
        self.bridge = Bridge(self.addCleanup, self.ledger, "", listeners={"permits": {"token_file": "token"}}).start()

    def grant(self, data_set, **terms):
        self.ledger.publish(data_set)
        return self.ledger.grant("org:user", data_set, **terms)

    def post(self, body, path="/v1/permits", token=TOKEN):
        sent = body if isinstance(body, bytes) else json.dumps(body).encode()
        response = request(self.bridge.addresses["permits"], "POST", path, sent, {"Authorization": f"Bearer {token}"})
        return response.status, json.loads(response.text)

    def call_until_denied(self, data_set, served):
        while True:
            record = planned(data_set)
            status, body = self.post(record)
            if status == 200:
                served[record["access_executed"]["exchange"]] = body["leaf"]
            elif status != 503:
                return body["error"], *body["flags"]

    def start_callers(self, data_set):
        """Returns the leaves of the served exchanges so far, and an iterator that waits for each caller's end."""
        served = {}
        pool = self.enterContext(ThreadPoolExecutor(CALLERS))
        # Callers that a failed test leaves behind then end.
        self.addCleanup(self.bridge.kill)
        return served, pool.map(self.call_until_denied, CALLERS * [data_set], CALLERS * [served])

    def wait_for_more(self, served):
        goal = len(served) + CALLERS
        wait_until("more permits are given", lambda: len(served) >= goal)

    def test_a_quota_is_served_exactly(self):
        self.grant("dataset:a", quota_rows=QUOTA)
        served, endings = self.start_callers("dataset:a")

        self.assertEqual(set(endings), {("denied", "A09")})
        self.assertEqual(len(served), QUOTA)
        permits.check(self.ledger, BUREAU, "dataset:a", served)

    def test_nothing_is_served_without_its_record_while_members_are_killed_and_a_grant_is_revoked(self):
        self.grant("dataset:a", quota_rows=QUOTA)
        grant = self.grant("dataset:b")
        unlimited, revoked_endings = self.start_callers("dataset:b")
        limited, limited_endings = self.start_callers("dataset:a")

        for bureau in (BUREAU, "bozhou"):
            self.wait_for_more(unlimited)
            self.ledger.kill(bureau)
            self.ledger.start_all()
        revocation = self.ledger.revoke(grant)

        self.assertEqual(set(revoked_endings), {("denied", "A03")})
        self.assertEqual(set(limited_endings), {("denied", "A09")})
        self.assertLessEqual(len(limited), QUOTA)
        self.assertLess(max(unlimited.values()), revocation)
        permits.check(self.ledger, BUREAU, "dataset:a", limited)
        permits.check(self.ledger, BUREAU, "dataset:b", unlimited)

    def test_a_permit_that_is_not_served_frees_its_rows_and_an_attempt_cannot_be_corrected(self):
        grant = self.grant("dataset:a", quota_rows=1, purposes=["care"])
        _, unstated = self.post(planned("dataset:a"))
        _, outside = self.post(planned("dataset:a", purpose="sales"))
        self.assertEqual((unstated["flags"], outside["flags"], outside["authorisation"]), (["A08"], ["A08"], grant))
        self.assertEqual(self.post({}, f"/v1/permits/{outside['attempt']}/not-served")[0], 400)

        status, permit = self.post(planned("dataset:a", purpose="care"))
        self.assertEqual((status, permit["authorisation"]), (200, grant))
        (self.ledger.home / "receipt.txt").write_text(permit["receipt"])
        self.ledger.muniment(BUREAU, "verify", "receipt.txt", "--trust", "ledger/trust.json")
        self.assertEqual(self.post(planned("dataset:a", purpose="care"))[1]["flags"], ["A09"])

        self.assertEqual(self.post({"reason": "no data"}, f"/v1/permits/{permit['leaf']}/not-served")[0], 200)
        self.assertEqual(self.post(planned("dataset:a", purpose="care"))[0], 200)

    def test_a_newer_grant_is_cited_although_the_older_stays_in_force(self):
        older = self.grant("dataset:a")
        self.assertEqual(self.post(planned("dataset:a"))[1]["authorisation"], older)

        newer = self.ledger.grant("org:user", "dataset:a")
        wait_until("it is cited", lambda: self.post(planned("dataset:a"))[1]["authorisation"] == newer)

    def test_the_record_of_a_caller_that_hangs_up_is_corrected(self):
        self.grant("dataset:a")
        record = planned("dataset:a")
        served = {record["access_executed"]["exchange"]: self.post(record)[1]["leaf"]}
        self.ledger.lose_quorum()

        body = json.dumps(planned("dataset:a"))
        head = f"POST /v1/permits HTTP/1.1\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: {len(body)}\r\n\r\n"
        host, _, port = self.bridge.addresses["permits"].rpartition(":")
        with socket.create_connection((host, int(port)), timeout=1) as connection:
            connection.sendall((head + body).encode())
            self.assertRaises(TimeoutError, connection.recv, 1)

        self.ledger.start_all()
        wait_until("it is corrected", lambda: self.ledger.records(BUREAU, "--kind", "corrected"))
        permits.check(self.ledger, BUREAU, "dataset:a", served)

    def test_a_bridge_that_is_stopped_corrects_the_records_that_it_did_not_answer(self):
        self.grant("dataset:a")
        served, _ = self.start_callers("dataset:a")
        self.wait_for_more(served)
        self.bridge.stop()

        permits.check(self.ledger, BUREAU, "dataset:a", served)

    def test_bad_requests_write_nothing(self):
        self.grant("dataset:a")
        valid = planned("dataset:a")
        size = self.ledger.size()

        self.assertEqual(self.post(valid, token="another-token-of-16-bytes")[0], 401)
        self.assertEqual(self.post(valid, "/v1/permit")[0], 404)
        for body, named in [
            (b"{", "line 1"),
            (planned("dataset:a", row=1), "row"),
            (planned("no scheme"), "data_set"),
            (valid | {"occurred_at": {"from_ms": 1}}, "occurred_at"),
            ({"actor": valid["actor"]}, "body"),
        ]:
            status, failure = self.post(body)
            self.assertEqual(status, 400, failure)
            self.assertIn(named, failure["message"])
        self.assertEqual(self.ledger.size(), size)

        description = request(self.bridge.addresses["permits"], "GET", "/v1/openapi.json")
        self.assertIn("/v1/permits", json.loads(description.text)["paths"])
