"""The bridge's intake: every row is written once or saved as a reject, and every other body gets 503."""

import fcntl
import gzip
import http.client
import itertools
import json
import os
import shutil
import signal
import ssl
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

from harness import (
    PATIENCE_S,
    PROVIDER,
    ROOT,
    TOKEN,
    Bridge,
    Ledger,
    lines,
    now_ms,
    request,
    run,
    wait_until,
    with_clock,
)

MIB = 1024 * 1024
MAPPING = """
name = "api"
format = "json-lines"
kind = "access_executed"
only = [{ field = "type", equals = "request" }]

[record]
occurred_at = { field = "time", unit = "ms" }
actor.system = { constant = "system:gateway" }

[body]
side = { constant = "provider" }
exchange = { field = "id", optional = true }
provider = { constant = "org:example" }
consumer = { template = "user:{user}" }
data_set = { template = "http:{route}" }
outcome = { constant = "succeeded" }
"""


def source(name="api", mapping="api.toml", envelope="none"):
    return f'[sources.{name}]\nmapping = "{mapping}"\nenvelope = "{envelope}"\ntoken_file = "token"\n'


def row(**fields):
    return {"type": "request", "id": f"r-{uuid.uuid4().hex}", "time": now_ms(), "user": "ann", "route": "a"} | fields


def rows(count):
    return [row() for _ in range(count)]


def setUpModule():
    global LEDGER
    LEDGER = Ledger.temporary(unittest.addModuleCleanup)
    LEDGER.publish("http:a")


class Case(unittest.TestCase):
    def setUp(self):
        self.ledger = LEDGER
        self.first_leaf = LEDGER.size()

    def bridge(self, sources=None, mapping=MAPPING, **intake):
        return Bridge(self.addCleanup, self.ledger, sources or source(), {"api.toml": mapping}, {"intake": intake})

    def written(self):
        return self.ledger.accesses(self.first_leaf)

    def assert_written(self, expected):
        self.assertEqual(sorted(it["exchange"] for it in self.written()), sorted(it["id"] for it in expected))

    def assert_refused(self, bridge, response, reason):
        self.assertEqual((response.status, response.headers["Retry-After"]), (503, "1"))
        self.assertGreater(bridge.metric("requests_refused_total", reason=reason), 0, response.text)

    def import_rows(self, bridge, imported):
        (bridge.home / "access.log").write_bytes(lines(imported))
        self.ledger.import_log(bridge.home / "access.log", bridge.home / "api.toml")


class ExactlyOnce(Case):
    def test_a_redelivery_is_written_once_however_late_split_or_reordered(self):
        bridge, sent = self.bridge().start(), [row(time=now_ms() - at * 3_600_000) for at in range(200)]
        bridge.deliver("api", lines(sent[:150] + sent[:10]))
        bridge.deliver("api", lines(reversed(sent[100:])))
        self.assertEqual([bridge.metric("rows_total", result=it) for it in ("written", "present")], [200, 60])
        bridge.stop()
        shutil.rmtree(bridge.state)
        response = bridge.start().post("api", lines(sent[::2]))
        self.assertEqual((response.status, response.text), (200, "{}"))
        self.assert_written(sent)

    def test_concurrent_deliveries_of_a_body_that_exceeds_a_batch_are_written_once(self):
        bridge, sent = self.bridge().start(), rows(2100)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda part: bridge.deliver("api", lines(part)), [sent, sent[::-7], sent[:300]]))
        self.assert_written(sent)

    def test_identical_requests_with_different_ids_are_two_records(self):
        sent = [row(time=1_700_000_000_000) for _ in range(2)]
        self.bridge().start().deliver("api", lines(sent))
        self.assert_written(sent)

    def test_one_id_with_different_content_is_written_and_flagged(self):
        bridge, first = self.bridge().start(), row()
        for sent in 2 * [first, first | {"user": "bob"}]:
            bridge.deliver("api", lines([sent]))
        found = [(it["consumer"], "S03" in it["flags"]) for it in self.written()]
        self.assertEqual(found, [("user:ann", False), ("user:bob", True)])

    def test_a_row_without_its_id_is_counted_and_repeated(self):
        bridge, sent = self.bridge().start(), row()
        del sent["id"]
        for _ in range(2):
            bridge.deliver("api", lines([sent]))
        exchanges = {it["exchange"] for it in self.written()}
        self.assertEqual([it.startswith("import-row:") for it in exchanges], [True, True])
        self.assertEqual(bridge.metric("rows_without_id_total"), 2)

    def test_a_second_bridge_finds_the_rows_of_the_first(self):
        sent = rows(5)
        self.bridge().start().deliver("api", lines(sent[:3]))
        self.bridge().start().deliver("api", lines(sent))
        self.assert_written(sent)

    def test_two_bridges_at_once_write_each_row_once(self):
        bridges, bodies = [self.bridge().start() for _ in range(2)], [rows(20) for _ in range(10)]
        with ThreadPoolExecutor() as pool:
            for body in map(lines, bodies):
                list(pool.map(Bridge.deliver, bridges, 2 * ["api"], 2 * [body]))
        self.assert_written(itertools.chain(*bodies))
        for result in ("written", "present"):
            self.assertEqual(sum(it.metric("rows_total", result=result) for it in bridges), 200, result)

    def test_an_import_with_another_state_directory_skips_what_the_bridge_writes_meanwhile(self):
        bridge, sent, pipe = self.bridge().start(), rows(30), self.ledger.home / "pipe"
        os.mkfifo(pipe)
        with ThreadPoolExecutor() as threads:
            command = ["record", "import", pipe, "--mapping", bridge.home / "api.toml"]
            imported = threads.submit(self.ledger.json, "hefei", *command)
            # The import opens its file after it has read the ledger.
            with pipe.open("wb") as log:
                bridge.deliver("api", lines(sent[10:20]))
                log.write(lines(sent))
        self.assertEqual([imported.result()[it] for it in ("appended", "duplicates")], [20, 10])
        self.assert_written(sent)
        self.assertEqual({flag for it in self.written() for flag in it["flags"]}, {"A01"})

    def test_an_import_adds_only_what_the_shipper_lost(self):
        bridge, sent = self.bridge().start(), rows(20)
        bridge.deliver("api", lines(sent[:15]))
        size = self.ledger.size()
        self.import_rows(bridge, sent[:15])
        self.assertEqual(self.ledger.size(), size)
        self.import_rows(bridge, sent)
        self.assert_written(sent)

    def test_an_import_and_the_bridge_take_turns_with_the_same_rows(self):
        bridge, sent = self.bridge().start(), rows(200)
        bridge.deliver("api", lines(sent[:1]))
        (path,) = self.ledger.home.glob("**/hefei-reporter/**/import.lock")
        with ThreadPoolExecutor() as threads, path.open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            imported = threads.submit(self.import_rows, bridge, sent)
            delivered = threads.submit(bridge.deliver, "api", lines(sent))
            wait_until("the bridge waits", lambda: "rows wait for an import" in bridge.log())
            self.assert_written(sent[:1])
        imported.result()
        delivered.result()
        self.assert_written(sent)

    def test_imported_rows_are_not_written_again(self):
        bridge, sent = self.bridge(), rows(20)
        self.import_rows(bridge, sent[:15])
        bridge.start().deliver("api", lines(sent))
        self.assert_written(sent)

    def test_rows_of_a_former_mapping_are_not_written_again(self):
        sent = rows(4)
        self.bridge().start().deliver("api", lines(sent[:3]))
        edited = MAPPING.replace("http:", "api:") + '[former.body]\ndata_set = { template = "http:{route}" }\n'
        self.bridge(mapping=edited).start().deliver("api", lines(sent))
        self.assertEqual([it["data_set"] for it in self.written()], [*3 * ["http:a"], "api:a"])

    def test_a_row_is_not_written_again_once_a_grant_names_its_purpose(self):
        self.ledger, self.first_leaf = Ledger.temporary(self.addCleanup), 0
        self.ledger.publish("http:a")
        self.ledger.grant("user:ann", "http:a")
        mapping = MAPPING + 'purpose = { field = "purpose", free_text = "text:withheld" }\n'
        bridge, sent = self.bridge(mapping=mapping).start(), [row(purpose="疫苗") for _ in range(3)]
        bridge.deliver("api", lines(sent[:1]))
        self.import_rows(bridge, sent[1:2])
        self.ledger.grant("user:ann", "http:a", purposes=["疫苗"])
        bridge.deliver("api", lines(sent))
        self.import_rows(bridge, sent)
        self.assertEqual([it["purpose"] for it in self.written()], ["text:withheld", "text:withheld", "疫苗"])


class Quotas(unittest.TestCase):
    def test_only_new_rows_use_up_quotas_and_each_cites_a_grant_with_room(self):
        ledger = Ledger.temporary(self.addCleanup)
        ledger.publish("http:a")
        older, newer = (ledger.grant("user:ann", "http:a", quota_rows=quota) for quota in (4, 2))
        mapping = MAPPING + 'authorisation = { granted_to = "user:{user}" }\nrows = { constant = 1 }\n'
        bridge, sent = Bridge(self.addCleanup, ledger, source(), {"api.toml": mapping}).start(), rows(7)
        log = bridge.home / "access.log"
        bridge.deliver("api", lines(sent[:1]))
        log.write_bytes(lines(sent[:4]))
        for _ in range(2):
            ledger.import_log(log, bridge.home / "api.toml")
        bridge.deliver("api", lines(sent))
        log.write_bytes(lines(sent))
        ledger.import_log(log, bridge.home / "api.toml")
        found = [(int(it["authorisation"]["index"]), it["flags"]) for it in ledger.accesses()]
        self.assertEqual(found, [*2 * [(newer, [])], *4 * [(older, [])], (newer, ["A09"])])

        # Rows from before a grant's first quota leave all of it to the later rows of the same body.
        amended, sent = ledger.grant("user:ann", "http:a"), rows(3)
        terms = {"grantor": PROVIDER, "grantee": "user:ann", "data_sets": ["http:a"], "valid": {"from_ms": 1}}
        ledger.change("amended", amended, terms=terms | {"quota_rows": 2})
        newest = ledger.grant("user:ann", "http:a", quota_rows=1)
        bridge.deliver("api", lines(sent + rows(3)))
        found = [(int(it["authorisation"]["index"]), it["flags"]) for it in ledger.accesses(newest)]
        self.assertEqual(found, [*3 * [(amended, [])], (newest, []), *2 * [(amended, [])]])


class Outages(Case):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.ledger.start_all)

    def catch_pending(self, bridge, then=lambda: None):
        """Sends bodies until the bridge is frozen within a submission, and calls `then` before it continues.

        Returns the file `pending`, its rows, and the rows of the bodies before it.
        """
        pending, earlier = bridge.state / "pending", []
        with ThreadPoolExecutor() as pool:
            for _ in range(50):
                sent = rows(100)
                posted = pool.submit(bridge.deliver, "api", lines(sent))
                while not (pending.exists() or posted.done()):
                    time.sleep(0.0002)
                bridge.process.send_signal(signal.SIGSTOP)
                os.waitid(os.P_PID, bridge.process.pid, os.WSTOPPED)
                try:
                    content = pending.read_bytes()
                except FileNotFoundError:
                    bridge.process.send_signal(signal.SIGCONT)
                    posted.result()
                    earlier += sent
                    continue
                then()
                if bridge.process:
                    bridge.process.send_signal(signal.SIGCONT)
                    posted.result()
                return content, sent, earlier
        self.fail("the bridge never had a pending submission")

    def unwritten_pending(self, bridge):
        """A `pending` and its rows, which the ledger has never seen: all members go back to an earlier copy."""
        live, copy = self.ledger.home / "ledger", self.ledger.home / "copy"
        bridge.start().deliver("api", lines([row(type="other")]))
        self.ledger.stop_all()
        shutil.copytree(live, copy)
        self.ledger.start_all()
        content, sent, _ = self.catch_pending(bridge)
        bridge.kill()
        self.ledger.kill_all()
        shutil.rmtree(live)
        copy.rename(live)
        self.ledger.start_all()
        self.assert_written([])
        return content, sent

    def resume(self, bridge, content, age_ms=0):
        """Starts the bridge with this `pending`, whose first field is a UUIDv7, and waits until it is settled."""
        self.assertEqual(content[:2], b"\x0a\x10")
        aged = (int.from_bytes(content[2:8], "big") - age_ms).to_bytes(6, "big")
        (bridge.state / "pending").write_bytes(content[:2] + aged + content[8:])
        bridge.start()
        wait_until("the submission is settled", lambda: not (bridge.state / "pending").exists())

    def test_killing_the_bridge_without_quorum_loses_and_repeats_nothing(self):
        bridge = self.bridge().start()
        _, sent, earlier = self.catch_pending(bridge, lambda: (self.ledger.lose_quorum(), bridge.kill()))
        bridge.start()
        wait_until("the bridge resends", lambda: "resending" in bridge.log() or not (bridge.state / "pending").exists())
        bridge.kill()
        bridge.start()
        sent += rows(10)
        with ThreadPoolExecutor() as pool:
            posted = pool.submit(bridge.deliver, "api", lines(sent))
            self.ledger.start_all()
            posted.result()
        self.assert_written(earlier + sent)

    def test_an_unwritten_submission_is_resent_without_its_sender(self):
        bridge = self.bridge()
        content, sent = self.unwritten_pending(bridge)
        self.resume(bridge, content)
        self.assert_written(sent)

    def test_an_expired_submission_that_was_not_written_is_written(self):
        bridge = self.bridge()
        content, sent = self.unwritten_pending(bridge)
        self.resume(bridge, content, age_ms=600_000)
        bridge.deliver("api", lines(sent))
        self.assertIn("EXPIRED", bridge.log())
        self.assertEqual(bridge.metric("rows_total", result="present"), len(sent))
        self.assert_written(sent)

    def test_an_expired_submission_that_was_written_is_not_repeated(self):
        bridge = self.bridge().start()
        content, sent, earlier = self.catch_pending(bridge)
        bridge.kill()
        self.resume(bridge, content, age_ms=600_000)
        bridge.deliver("api", lines(sent))
        self.assertNotIn("EXPIRED", bridge.log(), "a lookup finds its rows, so it is not sent again")
        self.assertEqual(bridge.metric("rows_total", result="present"), len(sent))
        self.assert_written(earlier + sent)

    def test_a_submission_whose_rows_an_import_has_written_is_not_repeated(self):
        bridge = self.bridge()
        content, sent = self.unwritten_pending(bridge)
        self.import_rows(bridge, sent[:40])
        self.resume(bridge, content)
        self.assert_written(sent)

    def test_the_bridge_keeps_writing_after_a_bureau_joins(self):
        self.ledger, self.first_leaf = Ledger.temporary(self.addCleanup), 0
        bridge, sent = self.bridge().start(), rows(6)
        bridge.deliver("api", lines(sent[:3]))
        self.ledger.admit("fuyang")
        bridge.deliver("api", lines(sent))
        self.ledger.muniment("hefei-admin", "trust", "update")
        self.assert_written(sent)


class Tags(Case):
    MAPPING = MAPPING + 'subject_tags = { each = "people", template = "ee:{people}", optional = true }\n'

    def tag_keys(self, bridge, context="hefei"):
        year = str(time.gmtime().tm_year - 1)
        command = [*bridge.command()[:4], context, "tag", "keys", bridge.home / "keys", "--from", year]
        run(command, cwd=self.ledger.home)

    def tagging(self):
        return self.bridge(source() + 'tag_keys = "keys"\n', self.MAPPING)

    def test_adding_tags_repeats_no_row_and_loses_no_person(self):
        old, new, other, nobody = (row(people=it) for it in (["SECRET-01"], ["SECRET-01"], ["SECRET-02"], []))
        before = self.bridge().start()
        before.deliver("api", lines([old]))
        before.stop()
        bridge = self.tagging()
        self.tag_keys(bridge)
        twins = [it | {"people": ["SECRET-03"]} for it in (other, new, nobody)]
        bad = [row(people=[f"SECRET-{at}" for at in range(9)]), row(people=["SECRET 1"])]
        bridge.start().deliver("api", lines([old, new, other, nobody, twins[0]]))
        for it in [*twins[1:], *bad, old, new]:
            bridge.deliver("api", lines([it]))
        (bridge.home / "access.log").write_bytes(lines([old, new, other]))
        self.ledger.import_log(bridge.home / "access.log", bridge.home / "api.toml", "--tag-keys", bridge.home / "keys")
        self.assert_written([old, new, other, nobody])
        found = {it["exchange"]: (len(it.get("subject_tags", [])), it["flags"]) for it in self.written()}
        self.assertEqual([found[it["id"]] for it in (old, new, nobody)], [(0, ["A01"]), (1, ["A01"]), (0, ["A01"])])
        self.assertEqual(bridge.rejects("api")[0].read_bytes(), lines(twins + bad))
        self.assertRegex(bridge.log(), "(?s)other persons.*more than 8 persons")
        self.assertNotIn("SECRET", bridge.log() + json.dumps(self.written()))

    def test_a_purpose_that_repeats_the_person_is_withheld(self):
        mapping = f'refused = "text:withheld"\n{self.MAPPING}purpose = {{ field = "purpose" }}\n'
        bridge, sent = self.bridge(source() + 'tag_keys = "keys"\n', mapping), row(people=["SECRET-01"])
        self.tag_keys(bridge)
        bridge.start().deliver("api", 2 * lines([sent | {"purpose": "secret-01"}]))
        self.assertEqual([(it["purpose"], len(it["subject_tags"])) for it in self.written()], [("text:withheld", 1)])
        self.assertEqual(bridge.rejects("api", ""), [])

    def test_no_row_is_taken_while_the_keys_are_away(self):
        bridge, sent = self.tagging(), [row(people=["1"])]
        self.tag_keys(bridge)
        bridge.start().deliver("api", b"")
        (bridge.home / "keys").rename(bridge.home / "away")
        self.assert_refused(bridge, bridge.post("api", lines(sent)), "tag_keys")
        (bridge.home / "away").rename(bridge.home / "keys")
        bridge.deliver("api", lines(sent))
        self.assert_written(sent)

    def test_it_does_not_start_without_its_own_keys(self):
        foreign = self.tagging()
        self.tag_keys(foreign, "bozhou")
        for bridge, error in [(foreign, "tag keys of bureau 2"), (self.bridge(mapping=self.MAPPING), "`tag_keys`")]:
            with self.assertRaisesRegex(AssertionError, f"(?s)code 2.*{error}"):
                bridge.start()


class Rejects(Case):
    def test_bad_rows_are_saved_unchanged_and_can_be_corrected_and_imported(self):
        bridge, good, late = self.bridge().start(), rows(3), row(time="SECRET")
        bad = lines([late]) + b'{"SECRET\n'
        bridge.deliver("api", lines(good[:1]) + bad + lines([*good[1:], row(type="other")]))
        self.assert_written(good)
        (saved,) = bridge.rejects("api")
        self.assertEqual((saved.read_bytes(), saved.stat().st_mode & 0o777), (bad, 0o600))
        counts = [bridge.metric("rows_total", result=it) for it in ("written", "rejected", "skipped")]
        self.assertEqual((counts, bridge.metric("rejects_bytes")), ([3, 2, 1], len(bad)))
        saved.write_text(saved.read_text().splitlines()[0].replace('"SECRET"', str(now_ms())))
        self.ledger.import_log(saved, bridge.home / "api.toml")
        self.assert_written([*good, late])

    def test_the_log_gives_reasons_and_never_quotes_a_row(self):
        bridge = self.bridge().start()
        bad = [row(time="SECRET"), row(user="SECRET-13812345678"), row(user=300 * "SECRET"), row(id=50 * "SECRET")]
        for body in [*(lines([it]) for it in bad), b'{"SECRET\n', b'"SECRET"\n', b"SECRET\xff\n"]:
            bridge.deliver("api", body)
        bridge.post("api", lines(bad), token=3 * "SECRET")
        bridge.post("SECRET", lines(bad))
        self.assertIn("rejected", bridge.log())
        self.assertNotRegex(bridge.log() + bridge.probe("/metrics").text, f"SECRET|13812345678|{TOKEN}")

    def test_a_body_that_cannot_be_split_gets_one_file(self):
        bridge = self.bridge(source(envelope="kubernetes")).start()
        bodies = [b'{"items": [{"a": 1}, {"a"', gzip.compress(lines(rows(9)))[:-20]]
        for body in 2 * bodies:
            bridge.deliver("api", body)
        self.assertCountEqual([it.read_bytes() for it in bridge.rejects("api", ".body")], bodies)
        self.assertEqual({it.stat().st_mode & 0o777 for it in bridge.rejects("api", ".body")}, {0o600})

    def test_full_rejects_block_only_bodies_with_bad_rows(self):
        bridge, good = self.bridge().start(), rows(2)
        full, mixed = bridge.state / "rejects/api/old.log", lines(good[:1]) + b"bad\n"
        with full.open("wb") as sparse:
            sparse.truncate(1024 * MIB)
        self.assert_refused(bridge, bridge.post("api", mixed), "rejects")
        bridge.deliver("api", lines(good[1:]))
        full.unlink()
        bridge.deliver("api", mixed)
        self.assertEqual([it.read_bytes() for it in bridge.rejects("api")], [b"bad\n"])
        self.assert_written(good)

    def test_a_full_disk_gives_503_until_the_bad_rows_are_saved(self):
        bridge, good = self.bridge().start(), rows(1)
        days = [datetime.now(UTC).date() + timedelta(days) for days in (0, 1)]
        full = [bridge.state / f"rejects/api/{day}.log" for day in days]
        for file in full:
            file.symlink_to("/dev/full")
        response = bridge.post("api", lines(good) + b"bad\n")
        self.assert_refused(bridge, response, "rejects")
        self.assertIn("No space left on device", response.text)
        for file in full:
            file.unlink()
        bridge.deliver("api", lines(good) + b"bad\n")
        self.assertEqual([it.read_bytes() for it in bridge.rejects("api")], [b"bad\n"])
        self.assert_written(good)

    def test_rows_wait_until_the_bureau_has_a_grant_to_cite(self):
        cited = MAPPING + 'authorisation = { granted_to = "user:{user}", optional = true }\n'
        bridge, sent = self.bridge(mapping=cited).start(), rows(2)
        self.assert_refused(bridge, bridge.post("api", lines(sent)), "no_grants")
        self.ledger.grant("user:bob", "http:a")
        bridge.deliver("api", lines(sent))
        self.assert_written(sent)

    def test_an_unwritable_state_directory_gives_503(self):
        bridge, sent = self.bridge().start(), rows(2)
        (bridge.state / "pending").mkdir()
        self.assert_refused(bridge, bridge.post("api", lines(sent)), "state")
        self.assert_written([])
        (bridge.state / "pending").rmdir()
        (bridge.state / "rejects/api").rmdir()
        (bridge.state / "rejects/api").touch()
        self.assert_refused(bridge, bridge.post("api", lines(sent) + b"bad\n"), "rejects")


class Bodies(Case):
    def test_lines_an_object_a_list_and_gzip(self):
        bridge, sent = self.bridge().start(), rows(9)
        bridge.deliver("api", lines(sent[:2]).rstrip(), {"Content-Type": "application/x-www-form-urlencoded"})
        bridge.deliver("api?tag=gateway", json.dumps(sent[2], indent=2).encode())
        bridge.deliver("api", json.dumps(sent[3:5]).encode())
        bridge.deliver("api", lines(sent[5:7]).replace(b"\n", b"\r\n"))
        bridge.deliver("api", b"".join(gzip.compress(lines([it])) for it in sent[7:]), {"Content-Encoding": "gzip"})
        bridge.deliver("api", b"")
        self.assert_written(sent)
        self.assertEqual(bridge.rejects("api", ""), [])

    def test_joined_wrapped_and_cut_off_objects(self):
        bridge, sent = self.bridge().start(), rows(7)
        bridge.deliver("api", "".join(map(json.dumps, sent[:2])).encode())
        wrapped = [{"date": 1, "time": "now", "log": json.dumps(it) + "\n"} for it in sent[2:5]]
        bridge.deliver("api", lines(wrapped[:1]))
        bridge.deliver("api", json.dumps(wrapped[1:]).encode())
        self.assertEqual(bridge.rejects("api", ""), [])
        bridge.deliver("api", json.dumps(sent[5:]).encode()[:-9])
        self.assert_written(sent[:6])
        self.assertEqual(bridge.rejects("api")[0].read_text().strip(), json.dumps(sent[6])[:-8].strip())

    def test_kubernetes(self):
        audit = {
            "level": "Metadata",
            "auditID": str(uuid.uuid4()),
            "requestURI": "/api/v1/namespaces/default/secrets",
            "verb": "list",
            "user": {"username": "operator", "groups": ["system:authenticated"]},
            "sourceIPs": ["192.0.2.7"],
            "objectRef": {"resource": "secrets", "namespace": "default", "apiVersion": "v1"},
            "requestReceivedTimestamp": "2024-12-03T09:30:00.123456Z",
        }
        items = [
            audit | {"stage": "RequestReceived"},
            audit | {"stage": "ResponseComplete", "responseStatus": {"metadata": {}, "code": 200}},
        ]
        body = {"kind": "EventList", "apiVersion": "audit.k8s.io/v1", "metadata": {}, "items": items}
        bridge = self.bridge(source(mapping="kubernetes-audit", envelope="kubernetes")).start()
        for _ in range(2):
            bridge.deliver("api?timeout=30s", lines([body]), {"Content-Type": "application/json"})
        # A shipper sends the lines of the audit log.
        bridge.deliver("api", lines([*items, items[1] | {"auditID": str(uuid.uuid4())}]))
        found = [(it["consumer"], it["data_set"], it["matter"]) for it in self.written()]
        self.assertEqual(found, 2 * [("k8s:operator", "k8s:list/core/secrets", "default/")])

    def test_otlp_json(self):
        bridge, sent = self.bridge(source(envelope="otlp-json")).start(), rows(2)
        attributes = [{"key": "log.file.name", "value": {"stringValue": "access.log"}}]
        common = {"observedTimeUnixNano": "1733218200000000000", "attributes": attributes, "traceId": ""}
        parsed = [
            {"key": name, "value": {"intValue" if name == "time" else "stringValue": str(value)}}
            for name, value in sent[1].items()
        ]
        bodies = [{"stringValue": json.dumps(sent[0])}, {"kvlistValue": {"values": parsed}}, {"bytesValue": "AA=="}]
        scope = {"scope": {}, "logRecords": [common | {"body": body} for body in bodies]}
        resources = [{"scopeLogs": None}, {"resource": {}, "scopeLogs": [{"logRecords": None}, scope]}]
        export = gzip.compress(lines([{"resourceLogs": resources}]))
        response = bridge.deliver("api", export, {"Content-Type": "application/json", "Content-Encoding": "gzip"})
        self.assertEqual(json.loads(response.text)["partialSuccess"]["rejectedLogRecords"], "1")
        self.assert_written(sent)
        self.assertIn("bytesValue", bridge.rejects("api")[0].read_text())
        self.assertEqual(bridge.deliver("api", b'{"resourceLogs": null}').text, "{}")
        protobuf = bridge.post("api", b"\x0a\x02\x12\x00", {"Content-Type": "application/x-protobuf"})
        self.assert_refused(bridge, protobuf, "encoding")

    def test_cloudevents_are_the_same_in_every_mode(self):
        bridge = self.bridge(source(mapping="cloudevents", envelope="cloudevents")).start()
        common = {"specversion": "1.0", "source": "clinic", "type": "org.example.read", "time": "2024-12-03T09:30:00Z"}
        heads, data = [common | {"id": f"e-{uuid.uuid4().hex}"} for _ in range(3)], {"consumer": "org:insurer"}
        events = [head | {"data": data} for head in heads]
        bridge.deliver("api", json.dumps(events[0]).encode(), {"Content-Type": "application/cloudevents+json"})
        binary = {f"ce-{name}": value for name, value in heads[1].items()}
        bridge.deliver("api", json.dumps(data).encode(), binary | {"Content-Type": "application/json"})
        self.assertEqual(len(self.written()), 2)
        bridge.deliver("api", json.dumps(events).encode(), {"Content-Type": "application/cloudevents-batch+json"})
        self.assertEqual([it["consumer"] for it in self.written()], 3 * ["org:insurer"])

    def test_zstd_is_refused(self):
        bridge = self.bridge().start()
        for headers in ({"Content-Encoding": "zstd"}, {}):
            self.assert_refused(
                bridge, bridge.post("api", b"\x28\xb5\x2f\xfd\x20\x00\x01\x00\x00", headers), "encoding"
            )

    def test_oversized_bodies_are_refused_within_bounded_memory(self):
        bridge = self.bridge().start()
        bridge.deliver("api", lines(rows(1)))
        before, bomb = bridge.peak_rss_mib(), 1024 * gzip.compress(MIB * b"\n")
        self.assert_refused(bridge, bridge.post("api", bomb), "too_large")
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual({it.status for it in pool.map(lambda _: bridge.post("api", bomb), range(8))}, {503})
        for body, length in [(None, {"Content-Length": str(33 * MIB)}), (itertools.repeat(MIB * b"\n", 33), {})]:
            connection = http.client.HTTPConnection(bridge.addresses["intake"], timeout=PATIENCE_S)
            self.addCleanup(connection.close)
            connection.request("POST", "/v1/rows/api", body, {"Authorization": f"Bearer {TOKEN}", **length})
            response = connection.getresponse()
            self.assertEqual(response.status, 503)
            self.assertIn(b"over 32 MiB", response.read())
        # Twice the 64 MiB of waiting bodies, because buffers grow by doubling.
        self.assertLess(bridge.peak_rss_mib() - before, 128)
        bridge.deliver("api", lines(rows(1)))


class Callers(Case):
    def test_a_wrong_token_or_source_writes_nothing(self):
        bridge, body = self.bridge(source() + source("other").replace('"token"', '"other"')), lines(rows(1))
        (bridge.home / "other").write_text(TOKEN[::-1])
        bridge.start()
        for token in ("", TOKEN[:-1], TOKEN + "x", TOKEN[::-1]):
            self.assert_refused(bridge, bridge.post("api", body, token=token), "token")
        self.assert_refused(bridge, request(bridge.addresses["intake"], "POST", "/v1/rows/api", body), "token")
        self.assert_refused(bridge, bridge.post("unknown", body), "unknown_source")
        self.assert_written([])

    def test_tokens_rotate_without_a_restart(self):
        bridge, new = self.bridge().start(), TOKEN[::-1]

        def statuses():
            return [bridge.post("api", b"", token=token).status for token in (TOKEN, new)]

        for tokens, expected in [([TOKEN], [200, 503]), ([TOKEN, new], [200, 200]), ([new], [503, 200])]:
            (bridge.home / "token").write_text("\n".join(tokens))
            wait_until(f"the statuses are {expected}", lambda expected=expected: statuses() == expected)

    def test_tls_certificates_rotate_without_a_restart(self):
        bridge, sent = self.bridge(certificate="tls.pem", key="tls.key"), rows(2)

        def issue():
            key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "tls.key"]
            names = ["-subj", "/CN=bridge", "-addext", "subjectAltName=IP:127.0.0.1"]
            run(["openssl", "req", "-x509", *key, *names, "-out", "tls.pem"], bridge.home)
            return ssl.create_default_context(cafile=bridge.home / "tls.pem")

        def is_taken(sent, trust):
            try:
                return bridge.post("api", lines([sent]), tls=trust).status == 200
            except OSError, http.client.HTTPException:
                return False

        old = issue()
        bridge.start()
        wait_until("the first certificate works", lambda: is_taken(sent[0], old))
        new = issue()
        wait_until("the second certificate works", lambda: is_taken(sent[1], new))
        self.assertEqual([is_taken(row(), old), is_taken(row(), None)], [False, False])
        self.assert_written(sent)

    def test_the_bridge_is_not_ready_while_a_certificate_has_expired(self):
        bridge = self.bridge(certificate="tls.pem", key="tls.key")

        def issue(offset_s):
            key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "tls.key"]
            request = ["openssl", "req", "-x509", *key, "-subj", "/CN=bridge", "-days", "1", "-out", "tls.pem"]
            run(request, bridge.home, environment=with_clock(offset_s))

        issue(-2 * 86_400)
        response = bridge.start().probe("/readyz")
        self.assertEqual((response.status, response.text), (503, "the intake certificate has expired: renew it\n"))
        self.assertEqual(bridge.probe("/livez").status, 200)
        expiries = [
            bridge.metric("certificate_expiry_timestamp_seconds", certificate=it) for it in ("intake", "client")
        ]
        self.assertEqual([it > time.time() for it in expiries], [False, True])
        issue(0)
        self.assertEqual(bridge.probe("/readyz").status, 200)


class Start(Case):
    def refusal(self, bridge):
        return run(bridge.command(), self.ledger.home, code=2).stderr

    def test_a_configuration_that_would_record_wrongly_is_refused(self):
        without_ids = MAPPING.replace('exchange = { field = "id", optional = true }', "")
        for bridge, expected in [
            (self.bridge(mapping=without_ids), r"\$request_id.*file offset"),
            (self.bridge(mapping=MAPPING.replace("json-lines", "csv")), "CSV"),
            (self.bridge(source(mapping=ROOT / "mappings/nhs-catalogue.toml")), "access_executed or data_delivered"),
            (self.bridge(source(mapping="missing.toml")), "missing.toml"),
            (self.bridge(source(envelope="syslog")), "unknown variant"),
            (self.bridge(source().replace('token_file = "token"', "")), "token_file"),
            (self.bridge(source().replace('"token"', '"api.toml"')), "one or two tokens"),
            (self.bridge(certificate="tls.pem"), "set both"),
            (self.bridge(listen="0.0.0.0:0"), "plain text"),
        ]:
            with self.subTest(expected):
                self.assertRegex(self.refusal(bridge), expected)

    def test_a_second_bridge_cannot_use_the_state_directory(self):
        first, second = self.bridge().start(), self.bridge()
        second.state.symlink_to(first.state)
        self.assertIn("another bridge", self.refusal(second))
        first.kill()
        second.start()


class SlowKeyCheck(Case):
    """A ledger without a quorum stands for one that takes long to read."""

    def test_only_rows_with_withheld_ids_wait_for_the_right_key(self):
        self.ledger = Ledger.temporary(self.addCleanup)
        self.first_leaf = 0
        bridge = self.bridge()
        withheld = row(id="withheld:imitated")
        self.import_rows(bridge, [withheld])

        # A new machine has neither the key nor the state.
        key = self.ledger.home / "ledger/hefei/import.key"
        earlier_key = key.rename(bridge.home / "earlier.key")
        shutil.rmtree(self.ledger.home / "ledger/state/hefei-reporter")
        self.ledger.lose_quorum()
        bridge.start()
        wait_until("the bridge makes its own key", key.exists)
        self.ledger.start_all()

        bridge.deliver("api", lines([row()]))
        self.assertIn("not yet confirmed", bridge.post("api", lines([withheld])).text)
        wait_until("the check fails", lambda: "does not match" in bridge.log())
        self.assert_refused(bridge, bridge.post("api", lines([withheld])), "ledger")
        bridge.deliver("api", lines([row()]))

        bridge.stop()
        earlier_key.replace(key)
        bridge.start().deliver("api", lines([withheld]))
        self.assertEqual(len(self.written()), 3)
