"""Limited and revoked certificates beside a member of a release that knows neither. On demand."""

import unittest

from cluster import BUREAUS, Cluster, directory, event, run, scratch, wait_until

PROGRAMS, RELEASED = directory("MUNIMENT_PROGRAMS"), directory("MUNIMENT_RELEASED")
DOMAIN = "dev.anhui.example"
USED = {"licence": "licence:1", "issuer": "bureau:hefei", "relying": "bureau:hefei", "mode": "LICENCE_USE_SHOWN"}


class MixedRights(unittest.TestCase):
    """Only Wuhu runs the release, under whose rules the ledger stays."""

    def setUp(self):
        self.cluster = Cluster.bootstrap(scratch(self), RELEASED)
        self.addCleanup(self.cluster.kill_all)
        self.cluster.programs = PROGRAMS
        for bureau in BUREAUS:
            self.cluster.start(bureau, RELEASED if bureau == "wuhu" else PROGRAMS)
        self.cluster.wait_ready()
        self.cluster.submit("hefei", event("licence_used", USED))

    def issue(self, role):
        request = ["openssl", "req", "-new", "-newkey", "ed25519", "-noenc", "-keyout", f"{role}.key", "-subj", "/CN=a"]
        names = ["-addext", f"subjectAltName=URI:spiffe://hefei.{DOMAIN}/{role}/job"]
        names += ["-addext", "extendedKeyUsage=clientAuth", "-addext", "basicConstraints=CA:FALSE"]
        issuer = ["-CA", "ca.pem", "-CAkey", "ca.key", "-out", f"{role}.pem"]
        run([*request, *names, *issuer], self.cluster.home / "ledger/hefei")

    def served(self, role):
        """The members that serve a certificate of Hefei."""
        own, codes = self.cluster.home / "ledger/hefei", []
        for bureau in BUREAUS:
            options = ["--trust=ledger/trust.json", "--state=state", "--bureau=1"]
            options += [f"--ca={bureau}.{DOMAIN}=ledger/{bureau}/ca.pem"]
            options += [f"--certificate={own}/{role}.pem", f"--key={own}/{role}.key"]
            command = [PROGRAMS / "muniment", f"--config={bureau}.toml"]
            endpoint = f"--endpoint={self.cluster.addresses[bureau]['client']}"
            run([*command, "context", "set", "one", endpoint, *options], self.cluster.home)
            codes.append(run([*command, "record", "list"], self.cluster.home, code=None).returncode)
        self.assertLessEqual(set(codes), {0, 5, 6})
        return [bureau for bureau, code in zip(BUREAUS, codes, strict=True) if code == 0]

    def test_a_released_member_refuses_limited_roles_and_applies_a_revocation(self):
        for role in ("clerk", "console", "reader", "reporter", "checker", "stamper"):
            self.issue(role)
            self.assertEqual(self.served(role), ["hefei", "bozhou"], role)
        self.assertEqual(self.served("client"), list(BUREAUS))
        self.cluster.muniment("hefei-admin", "certificate", "revoke", "ledger/hefei/client.pem")
        wait_until("only the release serves it", lambda: self.served("client") == ["wuhu"])
        self.cluster.stop("wuhu")
        self.cluster.start("wuhu")
        self.cluster.wait_ready()
        self.assertEqual(self.served("client"), [])
