"""A rolling upgrade from the last release to the current programs, and a join, while every bureau writes.

On demand.
"""

import json
import shutil
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUREAUS, Cluster, directory, event, run, scratch, wait_until

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
# Records that each bureau must write in each mix of versions.
RECORDS_A_STEP = 20


class RollingUpgrade(unittest.TestCase):
    def write(self, bureau):
        """Submits from an outbox with the cluster's command line, again while the bureau's member is away."""
        written = self.written[bureau]
        while not self.stopping.is_set():
            name = f"{bureau}-{len(written)}"
            body = {"side": "SIDE_PROVIDER", "exchange": name, "provider": "org:a", "consumer": "org:b"}
            stream = {"id": "outbox", "sequence": len(written)}
            record = json.dumps(event("access_executed", body | {"data_set": "dataset:c"}, stream=stream))
            submit = ["record", "submit", "-", "--receipt", f"{name}.txt", "--output", "json"]
            while (done := self.cluster.muniment(bureau, *submit, stdin=record, code=None)).returncode == 5:
                if self.stopping.is_set():
                    self.fail(done.stderr)
            self.assertEqual(done.returncode, 0, done.stderr)
            written.append((name, json.loads(done.stdout)))

    def wait_for_writes(self, writers):
        goals = {bureau: len(written) + RECORDS_A_STEP for bureau, written in self.written.items()}

        def reached():
            for writer in writers:
                if writer.done():
                    writer.result()
            return all(len(self.written[bureau]) >= goal for bureau, goal in goals.items())

        wait_until("every bureau writes", reached)

    def adopt_rules_2(self):
        for bureau in 2 * BUREAUS:
            said = self.cluster.muniment(f"{bureau}-admin", "cluster", "upgrade", programs=PROGRAMS).stdout
        self.assertIn("rules version 2 is in force", said)

    def admit_fuyang(self):
        cluster = self.cluster
        proposal = cluster.json("hefei-admin", "member", "invite", cluster.set_up("fuyang"))
        cluster.muniment("bozhou-admin", "proposal", "approve", str(proposal["leaf"]))
        finish = ["setup", "finish", "ledger/fuyang", "--invitation", "fuyang.invitation"]
        run([PROGRAMS / "munimentd", *finish], cluster.home)
        cluster.start("fuyang")
        nodes = cluster.json("hefei-admin", "member", "list", "--wait", "90")
        self.assertEqual([node["bureau"] for node in nodes], [*BUREAUS, "fuyang"])

    def test_no_record_is_lost_or_doubled(self):
        self.cluster = cluster = Cluster.bootstrap(scratch(self), RELEASED)
        shutil.copy(cluster.home / "ledger/trust.json", cluster.home / "first.json")
        self.addCleanup(cluster.kill_all)
        self.written = {bureau: [] for bureau in BUREAUS}
        self.stopping = threading.Event()
        cluster.start_all()
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.write, bureau) for bureau in BUREAUS]
            try:
                self.wait_for_writes(writers)
                for bureau in BUREAUS:
                    cluster.muniment("hefei-admin", "cluster", "drain", bureau, "--wait", "60")
                    cluster.stop(bureau)
                    cluster.start(bureau, PROGRAMS)
                    cluster.wait_ready()
                    self.wait_for_writes(writers)
                self.adopt_rules_2()
                self.wait_for_writes(writers)
                # The released client cannot follow an epoch by itself. Its calls under way end first.
                cluster.programs = PROGRAMS
                self.wait_for_writes(writers)
                self.admit_fuyang()
                self.wait_for_writes(writers)
                cluster.muniment("hefei-admin", "trust", "update")
                cluster.programs = RELEASED
                self.wait_for_writes(writers)
            finally:
                self.stopping.set()
        for writer in writers:
            writer.result()

        written = [entry for entries in self.written.values() for entry in entries]
        acknowledged = sorted((answer["leaf"], answer["record_digest"]) for _, answer in written)
        for programs in (RELEASED, PROGRAMS):
            cluster.programs = programs
            self.check_reads(acknowledged)
            verified = (cluster.json("hefei", "verify", f"{name}.txt", "--trust", "first.json") for name, _ in written)
            # Three members need two signatures, and four need three.
            self.assertEqual({found["proven"]["cosigners_needed"] for found in verified}, {2, 3})
        found = cluster.json("hefei", "query", "--submitter", "hefei", "--data-set", "dataset:c", "--accepted")
        self.assertEqual([row["leaf"] for row in found], [answer["leaf"] for _, answer in self.written["hefei"]])
        self.check_replica()
        leaves = len(cluster.records("hefei"))
        cluster.stop_all()
        for bureau in (*BUREAUS, "fuyang"):
            self.assertEqual(cluster.fsck(bureau)["leaves"], leaves)

    def check_replica(self):
        """The released command line reads from a replica of the bureau that joined, and writes through it."""
        cluster, own = self.cluster, self.cluster.home / "ledger/fuyang"
        context = ["context", "set", "replica", "--endpoint", cluster.start_replica("fuyang"), "--bureau", "4"]
        context += ["--ca", own / "ca.pem", "--certificate", own / "client.pem", "--key", own / "client.key"]
        # The released client needs the trust file that was updated after the join.
        cluster.programs, trust = RELEASED, cluster.home / "ledger/trust.json"
        cluster.muniment("hefei", *context, "--trust", trust, "--state", own / "state/replica")
        body = {"side": "SIDE_PROVIDER", "exchange": "x", "provider": "org:a", "consumer": "org:b", "data_set": "id:c"}
        leaf = cluster.submit("replica", event("access_executed", body), "--receipt", "replica.txt")["leaf"]
        cluster.muniment("hefei", "verify", "replica.txt", "--trust", "first.json")
        digests = [[row["record_digest"] for row in cluster.records(name)] for name in ("replica", "hefei")]
        self.assertEqual(digests[0], digests[1])
        self.assertEqual(cluster.records("replica")[-1]["leaf"], leaf)

    def check_reads(self, acknowledged):
        """Lists and watches the whole ledger, the records of the upgrade and the join included."""
        for bureau in BUREAUS:
            rows = self.cluster.records(bureau)
            accesses = [(row["leaf"], row["record_digest"]) for row in rows if row["kind"] == "access_executed"]
            self.assertEqual(accesses, acknowledged)
            others = {row["kind"] for row in rows} - {"access_executed"}
            self.assertEqual(others, {"member_capabilities", "rule_set_adopted", "policy_adopted", "member_admitted"})
            watch = ["record", "watch", "--count", str(len(rows)), "--output", "json"]
            watched = map(json.loads, self.cluster.muniment(bureau, *watch).stdout.splitlines())
            self.assertEqual([row["record_digest"] for row in watched], [row["record_digest"] for row in rows])
