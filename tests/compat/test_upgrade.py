"""The previous release's members beside current ones, under load: a rolling upgrade, a join, and leader changes.

On demand.
"""

import contextlib
import json
import re
import shutil
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import fixture
from cluster import BUREAUS, SMALL_LOG, Cluster, directory, event, scratch, wait_until

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
# Records that each bureau must write in each mix of versions.
RECORDS_A_STEP = 20
# The kinds of the join and of the backups' snapshots, and those of an adoption if this build has newer rules.
OTHER_KINDS = {"policy_adopted", "member_admitted", "derived"}
if fixture.NEWEST_RULES > fixture.RULES[fixture.PREVIOUS.name]:
    OTHER_KINDS |= {"member_capabilities", "rule_set_adopted"}
# The longest that members accept. A leader that stops waits 2 s for its transfer, so no election can stand in for it.
ELECTION_TIMEOUT_S = 4


class Floor(unittest.TestCase):
    def test_the_release_verifies_receipts_from_before_and_after_a_floor_s_adoption(self):
        cluster = Cluster.bootstrap(scratch(self), PROGRAMS)
        self.addCleanup(cluster.kill_all)
        cluster.start_all()

        body = {"side": "SIDE_PROVIDER", "provider": "org:a", "consumer": "org:b", "data_set": "id:c"}
        cluster.submit("hefei", event("access_executed", body | {"exchange": "old"}), "--receipt", "old.txt")
        vote = cluster.json("hefei-admin", "retention", "propose", "--years=3")
        cluster.muniment("bozhou-admin", "proposal", "approve", str(vote["leaf"]), "--yes")
        cluster.muniment("hefei", "receipt", "get", str(vote["leaf"]), "--out", "vote.txt")
        cluster.submit("hefei", event("access_executed", body | {"exchange": "new"}), "--receipt", "new.txt")

        for receipt in ("old.txt", "vote.txt", "new.txt"):
            cluster.muniment("hefei", "verify", receipt, "--trust", "ledger/trust.json", programs=RELEASED)


class UnderLoad(unittest.TestCase):
    """A new ledger of the release, to which each founder writes with the release's command line."""

    def setUp(self):
        self.cluster = Cluster.bootstrap(scratch(self), RELEASED)
        shutil.copy(self.cluster.home / "ledger/trust.json", self.cluster.home / "first.json")
        self.addCleanup(self.cluster.kill_all)
        self.written = {bureau: [] for bureau in BUREAUS}
        self.stopping = threading.Event()

    @contextlib.contextmanager
    def writing(self):
        with ThreadPoolExecutor() as pool:
            self.writers = [pool.submit(self.write, bureau) for bureau in BUREAUS]
            try:
                self.wait_for_writes()
                yield
            finally:
                self.stopping.set()
        for writer in self.writers:
            writer.result()

    def acknowledged(self):
        return sorted((it["leaf"], it["record_digest"]) for written in self.written.values() for _, it in written)

    def accesses(self, bureau):
        return [(row["leaf"], row["record_digest"]) for row in self.cluster.records(bureau, "--kind=access_executed")]

    def upgrade(self, bureau, settings=()):
        self.cluster.muniment("hefei-admin", "cluster", "drain", bureau, "--wait", "60")
        self.cluster.stop(bureau)
        self.cluster.start(bureau, PROGRAMS, settings)
        self.cluster.wait_ready()
        self.wait_for_writes()

    def check_files(self):
        """Stops the members. Their directories must be sound and equally long, and pass an audit."""
        cluster = self.cluster
        cluster.programs = PROGRAMS
        members = [name for name in cluster.members if not name.endswith("-replica")]
        leaves = len(cluster.records("hefei"))
        cluster.stop_all()
        for bureau in members:
            self.assertEqual(cluster.fsck(bureau)["leaves"], leaves)
        cluster.muniment("hefei", "audit", "run", "--dir=ledger/hefei/data", "--founding=ledger/founding")

    def write(self, bureau):
        """Submits from an outbox with the release's command line, again while the bureau's member is away."""
        written = self.written[bureau]
        while not self.stopping.is_set():
            name = f"{bureau}-{len(written)}"
            body = {"side": "SIDE_PROVIDER", "exchange": name, "provider": "org:a", "consumer": "org:b"}
            stream = {"id": "outbox", "sequence": len(written)}
            record = json.dumps(event("access_executed", body | {"data_set": "dataset:c"}, stream=stream))
            submit = ["record", "submit", "-", "--receipt", f"{name}.txt", "--output", "json"]
            while (
                done := self.cluster.muniment(bureau, *submit, stdin=record, code=None, programs=RELEASED)
            ).returncode == 5:
                if self.stopping.is_set():
                    self.fail(done.stderr)
            self.assertEqual(done.returncode, 0, done.stderr)
            written.append((name, json.loads(done.stdout)))

    def wait_for_writes(self, records=RECORDS_A_STEP):
        """Waits until each founder whose member runs has written that many more."""
        goals = {bureau: len(self.written[bureau]) + records for bureau in BUREAUS if bureau in self.cluster.members}

        def reached():
            for writer in self.writers:
                if writer.done():
                    writer.result()
            return all(len(self.written[bureau]) >= goal for bureau, goal in goals.items())

        wait_until("every bureau writes", reached)


class MixedCluster(UnderLoad):
    """One member differs in version from the other two. No member is downgraded."""

    SETTINGS = (*SMALL_LOG, f"election_timeout_ms={ELECTION_TIMEOUT_S * 1000}")

    def programs_of(self, bureau):
        return PROGRAMS if bureau in self.upgraded else RELEASED

    def start(self, bureau):
        self.cluster.start(bureau, self.programs_of(bureau), self.SETTINGS)

    def elect(self, bureau):
        """Makes a member the leader, by leaving it the only one with all entries."""
        if (leader := self.cluster.leader()) != bureau:
            (third,) = set(BUREAUS) - {leader, bureau}
            self.cluster.stop(third)
            self.wait_for_writes(2)
            self.cluster.stop(leader, signal.SIGKILL)
            self.start(third)
            config = f"--config=ledger/{third}/munimentd.toml"
            self.cluster.munimentd("confirm-disk", config, programs=self.programs_of(third))
            self.cluster.leader([bureau])
            self.start(leader)
            self.cluster.wait_ready()
        self.wait_for_writes()
        self.assertEqual(self.cluster.leader(), bureau)

    def transfer(self, leader):
        """The leader is stopped, and catches up from its successor's log."""
        self.cluster.stop(leader)
        self.assertNotIn("no other member took over", (self.cluster.home / f"{leader}.log").read_text())
        self.cluster.leader(patience_s=1)
        self.wait_for_writes()
        self.rejoin(leader, snapshots=0)

    def crash(self, leader):
        """The leader is killed, and is away until its successor's log no longer reaches back to it."""
        self.cluster.stop(leader, signal.SIGKILL)
        self.wait_for_writes()
        fixture.purge_log(self.cluster)
        self.rejoin(leader, snapshots=1)

    def rejoin(self, bureau, snapshots):
        log = self.cluster.home / f"{bureau}.log"
        start = log.stat().st_size
        self.start(bureau)
        self.cluster.wait_ready()
        self.wait_for_writes()
        # No metric counts installed snapshots.
        installed = re.findall(rb"fetched and verified", log.read_bytes()[start:])
        self.assertEqual(min(len(installed), 1), snapshots, log.read_text()[-4000:])

    def test_leadership_passes_both_ways_and_members_catch_up_across_versions(self):
        cluster, self.upgraded = self.cluster, set()
        cluster.start_all(self.SETTINGS)
        with self.writing():
            # First a current leader has followers of the release, and then the reverse.
            for upgraded, leader in (("hefei", "hefei"), ("bozhou", "wuhu")):
                self.upgraded.add(upgraded)
                self.upgrade(upgraded, self.SETTINGS)
                for depose in (self.transfer, self.crash):
                    self.elect(leader)
                    depose(leader)
        for bureau in BUREAUS:
            # This context reads from one member alone.
            cluster.add_context(bureau, bureau)
            self.assertEqual(self.accesses(bureau), self.acknowledged(), bureau)
        cluster.muniment("hefei-admin", "checkpoint", "compare")
        self.check_files()


class RollingUpgrade(UnderLoad):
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
        """Today's command line, at members of the release."""
        commands = ["bureau list", "record get 0", "report reconcile --unproven --since 2020-01"]
        commands += ["report reconcile --since 2020-01", "query --submitter hefei --consumer org:b"]
        for command in commands:
            self.cluster.muniment("hefei", *command.split(), programs=PROGRAMS)

        uncited = "access check --data-set dataset:c --provider hefei --consumer org:b --authorisation none"
        self.cluster.muniment("hefei", *uncited.split(), code=7, programs=PROGRAMS)

        check = ["licence", "check", "licence:invented", "--issuer", "hefei", "--output", "json"]
        checked = self.cluster.muniment("hefei", *check, code=4, programs=PROGRAMS)
        self.assertEqual(json.loads(checked.stdout)["status"], "unknown")

    def test_no_record_is_lost_or_doubled(self):
        cluster = self.cluster
        cluster.start_all()
        replicas = self.start_replicas()
        with self.writing():
            self.check_new_commands()
            # Today's checks must accept the snapshot that a member of the release offers.
            self.check_copies(PROGRAMS)
            for bureau in BUREAUS:
                self.upgrade(bureau)
                self.check_copies(PROGRAMS if bureau == "bozhou" else RELEASED)

            # A replica applies the rules too, so it is upgraded before they are adopted.
            cluster.stop("hefei-replica")
            cluster.start_replica("hefei", programs=PROGRAMS)
            cluster.wait_ready()
            cluster.adopt_rules(fixture.NEWEST_RULES, PROGRAMS)
            self.wait_for_writes()
            # Each then replays a log that has the adoption.
            for bureau in BUREAUS:
                cluster.stop(bureau, signal.SIGKILL)
                cluster.start(bureau, PROGRAMS)
                cluster.wait_ready()
                self.wait_for_writes()
            cluster.programs = PROGRAMS
            self.assertEqual(cluster.admit("fuyang"), [*BUREAUS, "fuyang"])
            self.wait_for_writes()
            cluster.muniment("hefei-admin", "trust", "update")
            self.wait_for_writes()

        written = [entry for entries in self.written.values() for entry in entries]
        for programs in (RELEASED, PROGRAMS):
            cluster.programs = programs
            self.check_reads(self.acknowledged())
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
        self.check_files()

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


class OutsideAuditor(unittest.TestCase):
    def test_one_upgraded_member_serves_it_and_the_others_agree(self):
        cluster = Cluster.bootstrap(scratch(self), RELEASED)
        self.addCleanup(cluster.kill_all)
        # The auditor's last endpoint is the only upgraded member.
        for bureau in BUREAUS:
            cluster.start(bureau, PROGRAMS if bureau == "wuhu" else RELEASED)
        cluster.wait_ready()
        admission = cluster.admit_outside(cluster.request_outside())
        wait_until("the auditor reads", lambda: not cluster.muniment("outside", "record", "list", code=None).returncode)

        hold = event("legal_hold_set", {"data_set": "dataset:c"})
        leaf = cluster.submit("outside", hold, "--receipt", "hold.txt")["leaf"]
        cluster.programs = PROGRAMS

        # A search and an audit need a trusted member.
        cluster.muniment("outside", "context", "set", "outside", "--trusted-member=wuhu.dev.anhui.example")
        self.assertEqual([row["leaf"] for row in cluster.json("outside", "query", "--data-set", "dataset:c")], [leaf])

        cluster.muniment("outside", "audit", "run")
        compared = cluster.muniment("outside", "checkpoint", "compare", "--output=json")
        self.assertEqual([row["holds"] for row in json.loads(compared.stdout)], [True] * 3)

        for command in (["verify", "hold.txt", "--trust", "trust.json"], ["audit", "run"]):
            cluster.muniment("outside", *command, programs=RELEASED)

        cluster.programs = RELEASED
        cluster.approve(cluster.json("hefei-admin", "outside", "revoke", str(admission["leaf"])))
        cluster.programs = PROGRAMS
        wait_until("it is refused", lambda: cluster.muniment("outside", "record", "list", code=None).returncode == 6)
        cluster.programs = RELEASED
        body = {"side": "SIDE_PROVIDER", "exchange": "x", "provider": "org:a", "consumer": "org:b", "data_set": "id:c"}
        for bureau in BUREAUS:
            cluster.submit(bureau, event("access_executed", body))
        cluster.muniment("hefei", "checkpoint", "compare")
