"""Members and replicas whose licences are in an object store, beside a member that keeps them in memory.

MUNIMENT_KILLS sets the number of rounds of the kill test, and MUNIMENT_SEED its random choices.
"""

import json
import os
import random
import shutil
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import BUREAUS, SMALL_LOG, Cluster, directory, event, wait_until
from licences import ISSUER, Licences, Log, store_bytes

PROGRAMS = directory("MUNIMENT_PROGRAMS")
KILLS, SEED = int(os.environ.get("MUNIMENT_KILLS", "3")), int(os.environ.get("MUNIMENT_SEED", "1"))
# Hefei spills within most entries, and Bozhou mostly between them.
SPILL_BYTES = {"hefei": 16 * 1024, "bozhou": 128 * 1024}
IN_MEMORY = "wuhu"
# For replicas and commands.
SMALL = 64 * 1024
SPILL = f"--set=state.spill_bytes={SMALL}"


def flip_bit(file, offset, bit=0):
    """In place, so that a process which has the file open sees it."""
    with file.open("r+b") as opened:
        (byte,) = os.pread(opened.fileno(), 1, offset)
        os.pwrite(opened.fileno(), bytes([byte ^ 1 << bit]), offset)


def tables(data):
    """The files that hold a data directory's stored objects."""
    if found := list(data.glob("state/*/objects/keyspaces/1/tables/*")):
        return found
    raise AssertionError(f"{data} has no table")


def damage_tables(data):
    """Flips a bit in every block."""
    for table in tables(data):
        for offset in range(100, table.stat().st_size, 512):
            flip_bit(table, offset)


class ObjectStore(unittest.TestCase):
    """The tests share one ledger, and pass in any order."""

    @classmethod
    def setUpClass(cls):
        home = tempfile.TemporaryDirectory(prefix="muniment-")
        cls.addClassCleanup(home.cleanup)
        cls.home = Path(home.name)
        cls.cluster = Cluster.bootstrap(cls.home, PROGRAMS)
        cls.addClassCleanup(cls.cluster.kill_all)
        cls.cluster.settings = list(SMALL_LOG)
        cls.start_members()
        cls.cluster.approve(cls.cluster.json("hefei-admin", "party", "add", IN_MEMORY, ISSUER))
        cls.licences = Licences(cls.cluster, IN_MEMORY, SEED)
        for _ in range(8):
            cls.licences.write(250)

    @classmethod
    def start_members(cls):
        for bureau in set(SPILL_BYTES) - set(cls.cluster.members):
            cls.cluster.start(bureau, settings=[f"state.spill_bytes={SPILL_BYTES[bureau]}"])
        cls.cluster.start_all()

    def setUp(self):
        self.start_members()
        self.addCleanup(lambda: self.cluster.kill(*(set(self.cluster.members) - set(BUREAUS))))
        self.addCleanup(self.licences.check_no_conflict)

    def data(self, bureau):
        return self.home / "ledger" / bureau / "data"

    def check_spilled(self, name):
        self.licences.check_all(name)
        wait_until(f"{name} has a store", lambda: store_bytes(self.cluster, name) > 0)

    def wait_for_one_store(self, bureau):
        state = self.data(bureau) / "state"
        wait_until(f"{bureau} removes the store that it replaced", lambda: len(list(state.iterdir())) == 1, 30)

    def start_replica(self, data):
        replica = self.cluster.start_replica("hefei", f"--set=data={data}", SPILL)
        self.cluster.wait_ready()
        return replica

    def flip_any_bit(self, bureau, chance):
        """Each kind of file is as likely as another, and so are a file's header and its rest."""
        kinds = {}
        for file in sorted((self.data(bureau) / "state").rglob("*")):
            if file.is_file() and file.stat().st_size:
                kind = file.parent.name if file.parent.name in ("tables", "dumps") else file.name.strip("0123456789")
                kinds.setdefault(kind, []).append(file)
        if not kinds:
            return "no file"
        file = chance.choice(kinds[chance.choice(sorted(kinds))])
        size = file.stat().st_size
        offset, bit = chance.randrange(chance.choice((size, size, min(size, 64)))), chance.randrange(8)
        flip_bit(file, offset, bit)
        return f"bit {bit} of byte {offset} in {file.relative_to(self.home)}"

    def test_kills_during_writes_and_flipped_bits_change_no_verdict(self):
        chance = random.Random(SEED)
        for number in range(KILLS):
            victims = chance.choice((["hefei"], ["bozhou"], ["hefei"], ["bozhou"], ["hefei", "bozhou"]))
            logs, flipped = [Log(self.cluster, victim) for victim in victims], "nothing"
            try:
                with self.licences.writing():
                    time.sleep(chance.uniform(0.05, 0.8))
                    self.cluster.kill(*victims)
                    if number % 3:
                        flipped = self.flip_any_bit(victims[0], chance)
                    self.start_members()
                for victim in victims:
                    self.licences.use(victim)
                    self.licences.count(victim)
                self.licences.check_no_conflict()
            except AssertionError as error:
                said = "".join(log.text()[-4000:] for log in logs)
                self.fail(f"seed {SEED}, round {number}: killed {victims}, flipped {flipped}: {error}\n{said}")
        for bureau in SPILL_BYTES:
            self.check_spilled(bureau)
            self.licences.certify(bureau)

    def test_a_restart_keeps_the_store_and_its_old_tables_are_deleted_in_time(self):
        state = self.data("hefei") / "state"
        self.check_spilled("hefei")
        self.cluster.stop("hefei")
        store, log = max(state.iterdir(), key=lambda it: int(it.name)), Log(self.cluster, "hefei")
        self.start_members()
        self.check_spilled("hefei")
        self.assertEqual(list(state.iterdir()), [store])
        self.assertNotIn("building a new one", log.text())

        first = tables(self.data("hefei"))
        for _ in range(40):
            self.licences.write(100)
            self.licences.check("hefei", 1)
            if not all(table.exists() for table in first):
                return
        self.fail(f"after 4,000 more licences, none of its first {len(first)} tables is deleted")

    def test_a_deleted_store_is_built_again_from_a_full_dump_and_the_log(self):
        self.licences.certify("bozhou")
        self.licences.write(100)
        self.cluster.kill("bozhou")
        log = Log(self.cluster, "bozhou")
        shutil.rmtree(self.data("bozhou") / "state")
        self.licences.write(100)
        self.start_members()
        self.check_spilled("bozhou")
        self.assertNotIn("fetching a snapshot", log.text())

    def test_a_running_member_rebuilds_a_damaged_store(self):
        cluster, licences = self.cluster, self.licences
        # Empties the caches.
        cluster.stop_all()
        self.start_members()
        # At Hefei a read meets the damage, and at Bozhou an entry does.
        for bureau, meet in (("hefei", licences.check), ("bozhou", licences.use)):
            log = Log(cluster, bureau)
            damage_tables(self.data(bureau))
            meet(bureau)
            log.wait_for("STATE_STORE_REBUILT")
        for bureau in SPILL_BYTES:
            self.check_spilled(bureau)
            cluster.add_context(bureau, bureau, "admin")
            (member,) = cluster.json(f"{bureau}-admin", "cluster", "status")
            self.assertRegex(" ".join(member["status"]["node"]["alarms"]), "STATE_STORE_FAILED.*STATE_STORE_REBUILT")
        licences.certify("hefei")
        for bureau in SPILL_BYTES:
            self.wait_for_one_store(bureau)

    def test_a_member_installs_a_snapshot_into_a_store(self):
        # Its snapshot comes from a store or from memory, whichever leads.
        self.cluster.kill("hefei")
        log = Log(self.cluster, "hefei")
        self.licences.write(200)
        self.licences.purge_log()
        self.licences.write(50)
        self.start_members()
        log.wait_for("fetched and verified")
        self.check_spilled("hefei")
        self.wait_for_one_store("hefei")
        self.cluster.kill("hefei")
        self.start_members()
        self.check_spilled("hefei")
        self.licences.certify("hefei")

    def test_a_replica_spills_restarts_and_replaces_a_lost_store(self):
        cluster, data = self.cluster, self.home / "replica"
        replica = self.start_replica(data)
        self.check_spilled(replica)
        for stop in (cluster.stop, cluster.kill):
            self.licences.write(200)
            self.licences.check(replica)
            stop(replica)
            self.licences.write(20)
            self.check_spilled(self.start_replica(data))
            # Only a kill can fall between a spill and its partial dump, after which the replica fetches again.
            if stop == cluster.stop:
                self.assertEqual(list(data.glob("damaged/*")), [])
        cluster.kill(replica)
        shutil.rmtree(data / "state")
        self.check_spilled(self.start_replica(data))

    def test_a_backup_is_restored_into_a_store(self):
        cluster = self.cluster
        self.licences.certify("bozhou")
        self.licences.write(50)
        restore = ["backup", "restore", "backup-bozhou", SPILL]
        cluster.munimentd(*restore, "--replica", *cluster.as_replica("hefei"), "--set=data=restored")
        self.check_spilled(self.start_replica("restored"))

        cluster.kill("bozhou")
        shutil.rmtree(self.data("bozhou"))
        cluster.munimentd(*restore, "--config=ledger/bozhou/munimentd.toml")
        self.start_members()
        self.check_spilled("bozhou")
        self.licences.certify("bozhou")

    def test_members_count_the_same_holdings(self):
        cluster = self.cluster
        cluster.approve(cluster.json("hefei-admin", "party", "remove", IN_MEMORY, ISSUER))
        self.addCleanup(lambda: cluster.approve(cluster.json("hefei-admin", "party", "add", IN_MEMORY, ISSUER)))

        leaf = cluster.json("wuhu-admin", "party", "add", "bozhou", ISSUER, "--title", "Registry")["leaf"]
        for bureau in BUREAUS:
            (moved,) = cluster.json(bureau, "proposal", "show", str(leaf))["party_list"]["changes_hands"]
            self.assertEqual((moved["from"], moved["to"], moved["licences"]), (3, 2, len(self.licences.valid)), bureau)
            self.licences.count(bureau)
            self.assertEqual(store_bytes(cluster, bureau) > 0, bureau in SPILL_BYTES, bureau)

    def audit(self, context, *options):
        """Audits with a store in a work directory, which must be empty afterwards."""
        work = self.home / "work"
        work.mkdir(exist_ok=True)
        os.utime(work, (0, 0))
        report = self.cluster.json(context, "audit", "run", *options, f"--work-dir={work}", f"--spill-bytes={SMALL}")
        self.assertEqual((report["outcome"], report["verdicts"]), ("no deviation", report["leaves"]))
        self.assertGreater(report["leaves"], self.licences.flagged[-1])
        self.assertNotEqual(work.stat().st_mtime, 0, "the work directory was not used")
        self.assertEqual(list(work.iterdir()), [])

    def test_an_auditor_recomputes_the_verdicts_over_the_network(self):
        auditor = {"number": 1, "name": "Hefei", "region": "gbt2260:340100", "roles": ["ROLE_AUDITOR"]}
        proposal = self.cluster.submit("wuhu-admin", event("bureau_updated", auditor))
        self.cluster.approve(proposal)
        self.audit("hefei")

    def recover(self, source):
        """Returns the decisions in force, by their file."""
        out = self.home / f"recovered-{source.replace('/', '-')}"
        options = ["--founding=ledger/founding", "--new-origin=successor.example/ledger", f"--out={out}"]
        options += [] if IN_MEMORY in source else [f"--spill-bytes={SMALL}"]
        self.cluster.munimentd("recover", source, *options)
        return {str(file.relative_to(out)): file.read_text().splitlines() for file in out.glob("history-*/*/*.jsonl")}

    def test_stopped_nodes_are_checked_audited_and_recovered(self):
        cluster, licences = self.cluster, self.licences
        replica = self.start_replica("survivor")
        licences.certify("hefei")
        # The members and the replica get further than the backup, but by no decision.
        for name in (replica, *SPILL_BYTES):
            self.check_spilled(name)
        # Each has applied the last record before it stops.
        for name in (replica, *BUREAUS):
            licences.check_flagged(name)
        cluster.stop_all()

        for data in ("survivor", *(f"ledger/{bureau}/data" for bureau in SPILL_BYTES)):
            self.assertEqual(json.loads(cluster.munimentd("fsck", "--json", data))["findings"], [], data)
        self.audit("hefei", "--dir=ledger/hefei/data", "--founding=ledger/founding")

        shutil.copytree(self.data("bozhou"), self.home / "damaged")
        damage_tables(self.home / "damaged")
        sources = [f"ledger/{IN_MEMORY}/data", "ledger/hefei/data", "survivor", "backup-hefei", "damaged"]
        with ThreadPoolExecutor(2) as pool:
            expected, *others = pool.map(self.recover, sources)
        decisions = map(json.loads, expected[f"history-1/resubmit/{IN_MEMORY}.jsonl"])
        self.assertEqual(sorted(it["licence_issued"]["licence"] for it in decisions), sorted(licences.valid))
        for source, found in zip(sources[1:], others, strict=True):
            self.assertTrue(found == expected, f"{source} gives other decisions")

        # An archive needs no store: it has a full dump.
        shutil.rmtree(self.home / "recovered-survivor/history-1/data/state", ignore_errors=True)
        for out in ("recovered-damaged", "recovered-survivor"):
            archive = ["--offline", f"--set=data={out}/history-1/data", f"--set=founding={out}/roster"]
            cluster.start_replica("hefei", SPILL, *archive)
            wait_until("the archive is served", lambda: cluster.responds(replica, "/livez"))
            licences.check(replica, stale=True)
            licences.count(replica, stale=True)
            licences.check_flagged(replica, "--stale")
            self.assertGreater(store_bytes(cluster, replica), 0)
            cluster.kill(replica)
