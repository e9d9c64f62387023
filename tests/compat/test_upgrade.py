"""A rolling upgrade from a release to the current programs, and a join, while every bureau writes.

On demand.
"""

import json
import shutil
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import fixture
from cluster import BUREAUS, Cluster, directory, event, scratch, wait_until

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
# Records that each bureau must write in each mix of versions.
RECORDS_A_STEP = 20
# Release 0.1.0 knows neither rules version 2 nor replicas and backups.
IS_FIRST = directory("MUNIMENT_FIXTURES").name == fixture.FIRST
# The kinds of the join, of the rules' adoption, and of the backups' snapshots.
OTHER_KINDS = {"policy_adopted", "member_admitted", "member_capabilities", "rule_set_adopted"} | (
    set() if IS_FIRST else {"derived"}
)


class RollingUpgrade(unittest.TestCase):
    def write(self, bureau):
        """Submits from an outbox with the command line in `client`, again while the bureau's member is away."""
        written = self.written[bureau]
        while not self.stopping.is_set():
            name = f"{bureau}-{len(written)}"
            body = {"side": "SIDE_PROVIDER", "exchange": name, "provider": "org:a", "consumer": "org:b"}
            stream = {"id": "outbox", "sequence": len(written)}
            record = json.dumps(event("access_executed", body | {"data_set": "dataset:c"}, stream=stream))
            submit = ["record", "submit", "-", "--receipt", f"{name}.txt", "--output", "json"]
            while (
                done := self.cluster.muniment(bureau, *submit, stdin=record, code=None, programs=self.client)
            ).returncode == 5:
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

    def start_replicas(self):
        """The release's replica at the member that is upgraded first, and today's at the one that is last."""
        replicas = [self.cluster.start_replica("hefei"), self.cluster.start_replica("wuhu", programs=PROGRAMS)]
        self.cluster.wait_ready()
        return replicas

    def check_copies(self, programs):
        """Both replicas follow, and the two versions take turns to continue one backup."""
        cluster = self.cluster
        leaf = self.written["hefei"][-1][1]["leaf"]
        for replica in ("hefei-replica", "wuhu-replica"):
            cluster.muniment(replica, "record", "get", str(leaf))
        cluster.munimentd("backup", "create", "backup", *cluster.as_replica("hefei"), programs=programs)
        cluster.munimentd("backup", "verify", "backup", "--trust", "first.json", programs=PROGRAMS)

    def check_new_commands(self):
        """Today's command line, at members of the release, which lack some of the methods that it prefers."""
        commands = ["bureau list", "record get 0", "report reconcile --unproven --since 2020-01"]
        commands += ["access check --data-set dataset:c --provider hefei --consumer org:b"]
        if not IS_FIRST:
            commands += ["report reconcile --since 2020-01", "query --submitter hefei --consumer org:b"]
        for command in commands:
            self.cluster.muniment("hefei", *command.split(), programs=PROGRAMS)

    def test_no_record_is_lost_or_doubled(self):
        self.cluster = cluster = Cluster.bootstrap(scratch(self), RELEASED)
        shutil.copy(cluster.home / "ledger/trust.json", cluster.home / "first.json")
        self.addCleanup(cluster.kill_all)
        self.written = {bureau: [] for bureau in BUREAUS}
        self.client = RELEASED
        self.stopping = threading.Event()
        cluster.start_all()
        replicas = [] if IS_FIRST else self.start_replicas()
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(self.write, bureau) for bureau in BUREAUS]
            try:
                self.wait_for_writes(writers)
                self.check_new_commands()
                if not IS_FIRST:
                    # Today's checks must accept the snapshot that a member of the release offers.
                    self.check_copies(PROGRAMS)
                for bureau in BUREAUS:
                    cluster.muniment("hefei-admin", "cluster", "drain", bureau, "--wait", "60")
                    cluster.stop(bureau)
                    cluster.start(bureau, PROGRAMS)
                    cluster.wait_ready()
                    self.wait_for_writes(writers)
                    if not IS_FIRST:
                        self.check_copies(PROGRAMS if bureau == "bozhou" else RELEASED)
                if not IS_FIRST:
                    # A replica applies the rules too, so it is upgraded before they are adopted.
                    cluster.stop("hefei-replica")
                    cluster.start_replica("hefei", programs=PROGRAMS)
                    cluster.wait_ready()
                cluster.adopt_rules(3, PROGRAMS)
                self.wait_for_writes(writers)
                cluster.programs = PROGRAMS
                if IS_FIRST:
                    # Its client cannot follow an epoch by itself. Its calls under way end first.
                    self.client = PROGRAMS
                    self.wait_for_writes(writers)
                self.assertEqual(cluster.admit("fuyang"), [*BUREAUS, "fuyang"])
                self.wait_for_writes(writers)
                cluster.muniment("hefei-admin", "trust", "update")
                self.client = RELEASED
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
        cluster.munimentd("setup", "issue", "ledger/fuyang", "--replica", "127.0.0.1:7443")
        replicas.append(cluster.start_replica("fuyang"))
        cluster.wait_ready()
        for replica in replicas:
            self.check_replica(replica)
        leaves = len(cluster.records("hefei"))
        cluster.stop_all()
        for bureau in (*BUREAUS, "fuyang"):
            self.assertEqual(cluster.fsck(bureau)["leaves"], leaves)
        cluster.muniment(
            "hefei", "audit", "run", "--dir=ledger/hefei/data", "--founding=ledger/founding", programs=PROGRAMS
        )

    def check_replica(self, replica):
        """The released command line reads from a replica, and writes through it, as a service."""
        cluster = self.cluster
        cluster.programs = RELEASED
        body = {"side": "SIDE_PROVIDER", "exchange": "x", "provider": "org:a", "consumer": "org:b", "data_set": "id:c"}
        leaf = cluster.submit(replica, event("access_executed", body), "--receipt", f"{replica}.txt")["leaf"]
        cluster.muniment("hefei", "verify", f"{replica}.txt", "--trust", "first.json")
        self.assertEqual(fixture.history(cluster, replica), fixture.history(cluster, "hefei"))
        self.assertEqual(cluster.records(replica)[-1]["leaf"], leaf)

    def check_reads(self, acknowledged):
        """Lists and watches the whole ledger, the records of the upgrade and the join included."""
        for bureau in BUREAUS:
            rows = self.cluster.records(bureau)
            accesses = [(row["leaf"], row["record_digest"]) for row in rows if row["kind"] == "access_executed"]
            self.assertEqual(accesses, acknowledged)
            others = {row["kind"] for row in rows} - {"access_executed"}
            self.assertEqual(others, OTHER_KINDS)
            watch = ["record", "watch", "--count", str(len(rows)), "--output", "json"]
            watched = map(json.loads, self.cluster.muniment(bureau, *watch).stdout.splitlines())
            self.assertEqual([row["record_digest"] for row in watched], [row["record_digest"] for row in rows])


@unittest.skipIf(IS_FIRST, "release 0.1.0 has no queries")
class OutsideAuditor(unittest.TestCase):
    def test_one_upgraded_member_serves_it_and_the_others_agree(self):
        cluster = Cluster.bootstrap(scratch(self), RELEASED)
        self.addCleanup(cluster.kill_all)
        # The auditor's last endpoint is the only upgraded member.
        for bureau in BUREAUS:
            cluster.start(bureau, PROGRAMS if bureau == "wuhu" else RELEASED)
        cluster.wait_ready()
        cluster.programs = PROGRAMS
        admission = cluster.admit_outside(cluster.request_outside())
        wait_until("the auditor reads", lambda: not cluster.muniment("outside", "record", "list", code=None).returncode)

        hold = event("legal_hold_set", {"data_set": "dataset:c"})
        leaf = cluster.submit("outside", hold, "--receipt", "hold.txt")["leaf"]
        self.assertEqual([row["leaf"] for row in cluster.json("outside", "query", "--data-set", "dataset:c")], [leaf])
        cluster.muniment("outside", "audit", "run")
        compared = json.loads(cluster.muniment("outside", "checkpoint", "compare", "--output=json", code=6).stdout)
        self.assertEqual([row["holds"] for row in compared], [False, False, True])
        for command in (["verify", "hold.txt", "--trust", "trust.json"], ["audit", "run"]):
            cluster.muniment("outside", *command, programs=RELEASED)

        cluster.approve(cluster.json("hefei-admin", "outside", "revoke", str(admission["leaf"])))
        cluster.muniment("outside", "record", "list", code=6)
        cluster.programs = RELEASED
        body = {"side": "SIDE_PROVIDER", "exchange": "x", "provider": "org:a", "consumer": "org:b", "data_set": "id:c"}
        for bureau in BUREAUS:
            cluster.submit(bureau, event("access_executed", body))
        cluster.muniment("hefei", "checkpoint", "compare")
