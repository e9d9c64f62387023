"""A bureau imports a registry whose numbers another bureau took before the issuer's name had an owner."""

import json
import tempfile
import time
import unittest
from pathlib import Path

from cluster import Cluster, directory, event
from licences import ISSUER
from measure_registry import number, write_registry

DIGEST = "A" * 43 + "="


class TakenNumbers(unittest.TestCase):
    def test_the_owner_issues_them_again_and_a_recovery_keeps_only_its_issue(self):
        temporary = tempfile.TemporaryDirectory(prefix="muniment-")
        self.addCleanup(temporary.cleanup)
        home = Path(temporary.name)
        cluster = Cluster.bootstrap(home, directory("MUNIMENT_PROGRAMS"))
        self.addCleanup(cluster.kill_all)
        cluster.start_all()

        # The only one of the registry's four licences that is valid.
        named = {"licence": f"licence:{number(3)}", "issuer": ISSUER}
        expired = named | {"digest": DIGEST, "valid": {"from_ms": 1, "to_ms": 2}}
        cluster.submit("wuhu", event("licence_issued", expired | {"type": "trade", "holder_tag": DIGEST}))
        cluster.submit("wuhu", event("licence_changed", expired))
        cluster.submit("wuhu", event("licence_revoked", named | {"effective_ms": int(time.time() * 1000)}))
        cluster.approve(cluster.json("hefei-admin", "party", "add", "hefei", ISSUER, "--title", "Registry"))

        write_registry(home, 4)
        mapping = home / "registry.toml"
        mapping.write_text(mapping.read_text().replace("bureau:hefei", ISSUER))
        cluster.muniment("hefei", "tag", "keys", "keys", "--from=2009")
        words = ["record", "import", "registry.csv", "--mapping=registry.toml", "--tag-keys=keys"]
        self.assertEqual([cluster.json("hefei", *words)["appended"] for _ in range(2)], [4, 0])
        used = named | {"relying": "bureau:hefei", "mode": "LICENCE_USE_SHOWN", "consent_digest": DIGEST}
        self.assertEqual(cluster.submit("hefei", event("licence_used", used))["flags"], [])

        # The two issues of one licence do not stand in for the missing issue of another.
        hidden = {"licence": "licence:hidden"}
        issue = expired | hidden | {"type": "trade", "holder_tag": DIGEST}
        cluster.submit("hefei", event("licence_issued", issue, visibility="VISIBILITY_HIDDEN", supervisor=2))
        for flagged in (hidden, {"consent_digest": ""}):
            cluster.submit("hefei", event("licence_used", used | flagged))
        exported = cluster.muniment("hefei", "evidence", "export", "package", "--kind=licence_used")
        self.assertIn("the changes of 1 licences", exported.stderr)

        cluster.stop_all()
        options = ["--founding=ledger/founding", "--new-origin=successor.example/ledger", "--out=recovered"]
        cluster.munimentd("recover", "ledger/hefei/data", *options)
        (file,) = home.glob("recovered/history-1/resubmit/*.jsonl")
        (issue,) = (json.loads(line)["licence_issued"] for line in file.read_text().splitlines())
        self.assertEqual((file.stem, issue["licence"]), ("hefei", named["licence"]))
        self.assertGreater(int(issue["valid"]["to_ms"]), time.time() * 1000)
