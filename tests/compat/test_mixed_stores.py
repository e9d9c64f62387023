"""Members that spill beside members of a release that has no object store. On demand."""

import unittest

import fixture
from cluster import BUREAUS, Cluster, directory, scratch
from licences import Licences, Log, store_bytes

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
SPILL = "state.spill_bytes=32768"


class MixedStores(unittest.TestCase):
    """Wuhu issues the licences. Hefei is current from the start, and Bozhou runs the release."""

    def setUp(self):
        self.cluster = Cluster.bootstrap(scratch(self), RELEASED)
        self.addCleanup(self.cluster.kill_all)
        self.cluster.settings = list(fixture.SMALL_LOG)
        self.programs = {"hefei": PROGRAMS, "bozhou": RELEASED, "wuhu": RELEASED}
        self.start(*BUREAUS)
        self.licences = Licences(self.cluster, "wuhu", seed=1)
        self.addCleanup(self.licences.check_no_conflict)
        for _ in range(4):
            self.licences.write(250)

    def start(self, *bureaus):
        for bureau in bureaus:
            # The release refuses the key.
            self.cluster.start(bureau, self.programs[bureau], [SPILL] if self.programs[bureau] == PROGRAMS else [])
        self.cluster.wait_ready()

    def switch(self, bureau, programs):
        """Changes a member's version during writes."""
        with self.licences.writing():
            self.cluster.stop(bureau)
            self.programs[bureau] = programs
            self.start(bureau)
        self.licences.write(250)
        self.check(bureau)

    def check(self, bureau):
        self.licences.check_all(bureau)
        if self.programs[bureau] == PROGRAMS:
            self.assertGreater(store_bytes(self.cluster, bureau), 0)

    def install(self, bureau):
        """Keeps a member away until it needs a snapshot of the other two."""
        self.cluster.kill(bureau)
        log = Log(self.cluster, bureau)
        self.licences.write(250)
        self.licences.purge_log()
        self.start(bureau)
        log.wait_for("fetched and verified")
        self.check(bureau)

    def check_files(self):
        for bureau in BUREAUS:
            self.check(bureau)
        self.cluster.stop_all()
        for bureau, programs in self.programs.items():
            self.cluster.programs = programs
            self.cluster.fsck(bureau)
            self.cluster.muniment(bureau, "audit", "run", f"--dir=ledger/{bureau}/data", "--founding=ledger/founding")

    def test_both_versions_certify_together_and_install_each_other_s_snapshots(self):
        # Without Bozhou, a digest needs the signatures of both versions.
        self.cluster.stop("bozhou")
        self.licences.certify("hefei", RELEASED)
        self.licences.certify("wuhu", PROGRAMS)
        self.start("bozhou")

        # Each time, the two members that stay have the other version.
        self.install("hefei")
        self.switch("wuhu", PROGRAMS)
        self.install("bozhou")
        self.check_files()

    def test_a_member_that_has_spilled_is_downgraded_and_upgraded_again(self):
        # The release replays the whole log the first time, and from a full dump of the current program the second.
        for _ in range(2):
            self.check("hefei")
            self.switch("hefei", RELEASED)
            # The store that it finds lacks what the release has applied.
            self.switch("hefei", PROGRAMS)
            self.licences.certify("hefei")
            self.licences.write(250)
        # Now the release also writes a full dump that is newer than the store.
        self.switch("hefei", RELEASED)
        self.licences.certify("hefei")
        self.switch("hefei", PROGRAMS)
        self.licences.certify("hefei")
        self.check_files()
