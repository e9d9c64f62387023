"""A ledger of three member processes, and clients whose links to them can fail."""

import collections
import contextlib
import itertools
import json
import re
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster import BUREAUS, Cluster, Json, event
from driver import Call, Driver
from relay import Relay

_CLIENTS = itertools.count()
# The libraries probe an avoided member with this method, in the background.
_PROBE = "GetStatistics"
# With the one that is refused and the one that cancels, these are 64 callers.
CROWD = 62


class Ledger(Cluster):
    """A cluster with relays and clients. The clients belong to the bureau `own`."""

    def __init__(self, home: Path, programs: Path) -> None:
        super().__init__(home, programs)
        self.own = BUREAUS[0]
        self.clients: list[Client] = []
        self._links: dict[tuple[str, ...], Relay] = {}
        self._counting = threading.Lock()
        # The outside request, and then the proposal that admitted it.
        self._outside: Json = None

    @property
    def others(self) -> list[str]:
        return [bureau for bureau in BUREAUS if bureau != self.own]

    def start(self, bureau: str, programs: Path | None = None, settings: Sequence[str] = ()) -> None:
        links = [f"{self.node(to)}={relay.address}" for (by, to), relay in self._links.items() if by == bureau]
        peers = [f"peer.addresses={','.join(links)}"] if links else []
        super().start(bureau, programs, [*peers, *settings])

    def open(self, *settings: str) -> None:
        """Starts the members, and binds a key for the own bureau's clients."""
        self.settings += settings
        self.start_all()
        self._bind_key()

    def open_with_links(self, is_leader: bool) -> None:
        """As `open`, with relays between the members. The own bureau is the leader's, or a follower's."""
        for by, to in itertools.permutations(BUREAUS, 2):
            self._links[by, to] = Relay(self.free_address(), self.addresses[to]["peer"])
        self.start_all()
        self.own = next(bureau for bureau in BUREAUS if (self.metric(bureau, "muniment_leads") == 1) == is_leader)
        self._bind_key()

    def open_with_outsider(self) -> None:
        """As `open`. A bureau without a member has a request, and the own bureau may read its records."""
        self.open()
        own = {"number": int(self.node(self.own)), "name": "Own", "region": "gbt2260:340100", "roles": ["ROLE_AUDITOR"]}
        self.approve(self.submit("hefei-admin", event("bureau_updated", own)))
        self._outside = self.request_outside()

    def admit_outsider(self) -> None:
        self._outside = self.admit_outside(self._outside)
        self._wait_applied()

    def revoke_outsider(self) -> None:
        self.approve(self.json("hefei-admin", "outside", "revoke", str(self._outside["leaf"])))
        self._wait_applied()

    def _wait_applied(self) -> None:
        """A linearizable read at each member."""
        for bureau in BUREAUS:
            self.records(bureau)

    def _bind_key(self) -> None:
        certificate = f"ledger/{self.own}/client.pem"
        self.muniment(f"{self.own}-admin", "key", "bind", "--certificate", certificate, "--out", "admission.key")

    def cut_off(self) -> None:
        """Drops the own member's peer traffic, and leaves its client port open."""
        for ends, relay in self._links.items():
            if self.own in ends:
                relay.silence()

    def heal(self) -> None:
        for relay in self._links.values():
            relay.restore()

    def kill_own(self) -> None:
        self.kill(self.own)

    def close(self) -> None:
        try:
            for client in self.clients:
                client.close()
        finally:
            self.kill_all()
            for relay in self._links.values():
                relay.close()

    def metric(self, bureau: str, name: str) -> float:
        """The sum of a metric's series."""
        return sum(map(float, re.findall(rf"^{name}\b\S* (\S+)$", self.http(bureau, "/metrics"), re.MULTILINE)))

    @contextlib.contextmanager
    def counting(self) -> Iterator[collections.Counter[str]]:
        """Counts the calls that each member answers during the block, except probes. One block runs at a time."""
        with self._counting:
            before, calls = self._answered(), collections.Counter[str]()
            yield calls
            calls.update(self._answered() - before)

    def _answered(self) -> collections.Counter[str]:
        calls = collections.Counter[str]()
        for bureau in self.members:
            for line in self.http(bureau, "/metrics").splitlines():
                if line.startswith("grpc_server_handled_total") and "LedgerService" in line and _PROBE not in line:
                    calls[bureau] += int(line.split()[-1])
        return calls

    def written(self) -> dict[str, list[int]]:
        """The leaves of each exchange ID, as the command line lists them."""
        leaves = collections.defaultdict(list)
        for row in self.records(self.own, "--kind", "access_executed"):
            leaves[row["record"]["access_executed"]["exchange"]].append(row["leaf"])
        return leaves

    def check(self, library: str) -> None:
        """Each result names its record's only leaf, no record is there twice, and no error hides a write."""
        calls = [call for client in self.clients if client.driver.library == library for call in client.calls]
        written = self.written()
        for call in calls:
            for index in range(call.records):
                leaves = written[f"{call.tag}-{index}"]
                found = f"record {index} of a {call.verb} that ended as {call.ending} is at the leaves {leaves}"
                if index < len(call.leaves):
                    assert leaves == [call.leaves[index]], f"{found}, not at {call.leaves[index]}"
                else:
                    assert len(leaves) <= (1 if call.ending == "unknown" else 0), found
            assert len(written[f"{call.tag}-cancelled"]) <= 1, "a cancelled write is in the ledger twice"
            is_in_order = call.verb == "crowd" or call.leaves == sorted(call.leaves)
            assert is_in_order, f"the records of a {call.verb} are out of order"


class Client:
    """One client in a driver. It reaches each member through its own relay, unless `endpoints` are given."""

    def __init__(
        self,
        ledger: Ledger,
        driver: Driver,
        *,
        has_key: bool = True,
        is_own_last: bool = False,
        is_outside: bool = False,
        delay_s: float = 0,
        identity: Path | None = None,
        endpoints: Sequence[str] = (),
    ) -> None:
        self.driver = driver
        self.calls: list[Call] = []
        order = [*ledger.others, ledger.own] if is_own_last else [ledger.own, *ledger.others]
        self.relays = {
            bureau: Relay(ledger.free_address(), ledger.addresses[bureau]["client"], delay_s)
            for bureau in order
            if not endpoints
        }
        name, files = f"{driver.library}-{next(_CLIENTS)}", ledger.home / "ledger"
        identity = identity or files / ledger.own
        context = {
            "bureau": int(ledger.node(ledger.own)),
            "endpoints": endpoints or [relay.address for relay in self.relays.values()],
            "certificate": identity / "client.pem",
            "key": identity / "client.key",
            "trust": files / "trust.json",
            "state": ledger.home / name,
        } | ({"admission_key": ledger.home / "admission.key"} if has_key else {})
        if is_outside:
            ends = {"certificate": "pem", "key": "key", "admission_key": "admission.key"}
            context |= {"bureau": 100} | {key: ledger.home / f"outside.{end}" for key, end in ends.items()}
        lines = ['current = "client"', "[contexts.client]"]
        lines += [f"{key} = {json.dumps(value, default=str)}" for key, value in context.items()]
        for bureau in BUREAUS:
            lines += ["[[contexts.client.authorities]]", f"ca = {json.dumps(str(files / bureau / 'ca.pem'))}"]
            lines += [f'trust_domain = "{bureau}.dev.anhui.example"']
        self._contexts = ledger.home / f"{name}.toml"
        self._contexts.write_text("\n".join(lines) + "\n")
        ledger.clients.append(self)

    def start(self, verb: str, number: int = 3, rate: int = 0) -> Call:
        """Starts a call. By default, a batch or a stream has three records, and a read is of leaf 3."""
        if verb == "crowd":
            number = CROWD
        self.calls.append(self.driver.start(self._contexts, verb, number, rate))
        return self.calls[-1]

    def do(self, verb: str, number: int = 3, rate: int = 0) -> Call:
        """A call that must succeed."""
        return self.start(verb, number, rate).expect("ok")

    def close(self) -> None:
        for relay in self.relays.values():
            relay.close()
        with contextlib.suppress(BrokenPipeError):
            self.start("close")
