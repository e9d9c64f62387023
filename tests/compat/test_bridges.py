"""The current bridge on the configurations, mappings and state that each release stored."""

import shutil

from bridge import Bridge

import fixture
import interface
from cluster import wait_until


def stored_accesses(release):
    """The records that the release's mapping makes of a sample. Since 0.4.0, it skips the failed login."""
    return 3 if release in fixture.SINCE_0_4 else 4


class Bridges(fixture.SharedLedger):
    """Each test has a bridge to itself. `nginx` and `traefik` have the configurations of `examples/gateway`."""

    @classmethod
    def before_start(cls):
        # An intake with tags needs this year's key.
        cls.cluster.muniment("hefei", "tag", "keys", "tag-keys")

    def start(self, name):
        bridge = Bridge(self.cluster, name)
        (file,) = bridge.home.glob("state/rejects/api/*")
        self.reject = file, file.read_bytes()
        bridge.start()
        self.addCleanup(lambda: bridge.process in self.cluster.members and bridge.stop())
        return bridge

    def redeliver(self, bridge, has_current_mappings):
        """Delivers what the release was sent. The ledger has it all."""
        for log in bridge.logs() + bridge.logs("pending"):
            bridge.deliver(log)
        released, found = self.answers["bridges"][bridge.name]["redelivered"], bridge.rows()
        # The current mappings skip the failed login in each gateway's sample, which 0.3.0 recorded.
        samples = [log for log in bridge.logs() + bridge.logs("pending") if log.stem in ("api", "apisix", "kong")]
        logins = len(samples) if has_current_mappings and self.release not in fixture.SINCE_0_4 else 0
        expected = {"written": 0, "present": released["present"] - logins, "skipped": released["skipped"] + logins}
        self.assertEqual(found, released | expected)

    def check(self, bridge, size):
        """The bridge writes nothing beyond `size` for old rows, and treats new requests as the release did."""
        released = self.answers["bridges"][bridge.name]
        self.redeliver(bridge, has_current_mappings=bridge.name == "every-key")
        for exchange in released["responses"]:
            # A check is undecided if this machine is slow.
            fixture.assert_eventually_none(
                lambda it=exchange: list(interface.differences(it["response"], bridge.request(*it["request"])))
            )
        self.assertEqual(self.size(), size)
        self.assertEqual(set(released["metrics"]) - set(bridge.metrics()), set())
        self.assertEqual(list(interface.differences(released["new records"], bridge.new_records())), [])
        file, content = self.reject
        self.assertTrue(file.read_bytes().startswith(content), "the stored rejects are kept")

    def check_current_mapping(self, bridge, mapping):
        """An operator loses the state, and takes the current mapping."""
        size = self.size()
        bridge.stop()
        shutil.rmtree(bridge.home / "state")
        (bridge.home / "api.toml").write_text(self.cluster.muniment("hefei", "mapping", "show", mapping).stdout)
        bridge.start()
        self.redeliver(bridge, has_current_mappings=True)
        self.assertEqual(self.size(), size)

    def test_nginx_whose_pending_batch_never_reached_the_ledger(self):
        size = self.size()
        bridge = self.start("nginx")
        wait_until("the pending batch is written without a delivery", lambda: self.size() > size)
        self.check(bridge, size + stored_accesses(self.release))
        self.check_current_mapping(bridge, "nginx-json")

    def test_traefik_whose_pending_batch_is_in_the_ledger(self):
        size = self.size()
        bridge = self.start("traefik")
        self.check(bridge, size)
        self.check_current_mapping(bridge, "traefik")

    def test_every_other_key_and_envelope_with_built_in_mappings(self):
        size = self.size()
        self.check(self.start("every-key"), size)


class NightlyImports(fixture.SharedLedger):
    def test_an_import_finds_the_rows_that_a_bridge_of_the_release_wrote(self):
        fixture.allow_imports(self.cluster, self.release)

        for name, mapping in (("nginx", "nginx-json"), ("traefik", "traefik")):
            bridge = Bridge(self.cluster, name)
            log = ["record", "import", *bridge.logs(), "--terminal", "gw-1", "--complete"]

            for used, accesses in [(bridge.home / "api.toml", stored_accesses(self.release)), (mapping, 3)]:
                counts = self.cluster.json("hefei", *log, "--mapping", used)
                self.assertEqual((counts["appended"], counts["duplicates"]), (0, accesses), used)


globals().update(fixture.for_each(fixture.SINCE_0_3, NightlyImports))
globals().update(fixture.for_each(fixture.SINCE_0_3, Bridges))
