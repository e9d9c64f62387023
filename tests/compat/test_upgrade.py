"""A rolling upgrade from the last release to the current programs, while every bureau writes. On demand."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import BUREAUS, Cluster, directory, event, scratch, wait_until

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
# Records that each bureau must write in each mix of versions.
RECORDS_A_STEP = 20


class RollingUpgrade(unittest.TestCase):
    def write(self, bureau):
        """Submits from an outbox with the released command line, again while the bureau's member is away."""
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

    def test_no_record_is_lost_or_doubled(self):
        self.cluster = cluster = Cluster.bootstrap(scratch(self), RELEASED)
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
            finally:
                self.stopping.set()
        for writer in writers:
            writer.result()

        cluster.programs = PROGRAMS
        written = [entry for entries in self.written.values() for entry in entries]
        acknowledged = sorted((answer["leaf"], answer["record_digest"]) for _, answer in written)
        for bureau in BUREAUS:
            self.assertEqual([(row["leaf"], row["record_digest"]) for row in cluster.records(bureau)], acknowledged)
        for name, _ in written:
            cluster.muniment("hefei", "verify", f"{name}.txt", "--trust", "ledger/trust.json")
        cluster.stop_all()
        for bureau in BUREAUS:
            self.assertEqual(cluster.fsck(bureau)["leaves"], len(written))
