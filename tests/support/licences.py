"""Many licences in a ledger, and what its verdicts about them must be.

The command line submits one record a process and checks no licence, so this module calls the gRPC API with `curl`.
"""

import contextlib
import json
import random
import re
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import BUREAUS, ENVIRONMENT, PATIENCE_S, Cluster, wait_until

ISSUER = "org:registry"
# Field numbers of `Record.body`, and the verdict of a use of a revoked licence.
ISSUED, REVOKED, USED, ANCHOR = 56, 59, 60, 112
L01 = 1 << 20
# gRPC's DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE, and DATA_LOSS for the reason DAMAGED.
TRANSIENT = {"4", "8", "14", "15"}
# Alarms which say that members disagree.
CONFLICT = r".*(?:STATE_DIGEST_CONFLICT|CHECKPOINT_CONFLICT|TREE_DIVERGED|panicked).*"


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def field(number: int, value: int | str | bytes) -> bytes:
    """A protobuf field. A canonical message has its fields in order, and none with a default value."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    content = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(content)) + content


def values(message: bytes, number: int) -> list[Any]:
    """The values of one field of a message that has only varints and fields with a length."""
    found, at = [], 0

    def next_varint() -> int:
        nonlocal at
        byte, at = message[at], at + 1
        return byte if byte < 0x80 else byte & 0x7F | next_varint() << 7

    while at < len(message):
        tag, length = next_varint(), next_varint()
        value: int | bytes = length
        if tag & 7 == 2:
            value, at = message[at : at + length], at + length
        if tag >> 3 == number:
            found.append(value)
    return found


def integer(message: bytes, *path: int) -> int:
    """The number at a path of fields."""
    for number in path[:-1]:
        (message,) = values(message, number)
    return int(sum(values(message, path[-1])))


def call(cluster: Cluster, name: str, method: str, request: bytes) -> bytes:
    """Calls a member or replica as its bureau's service. Repeats while it is away or rebuilds its object store."""
    own = cluster.home / "ledger" / name.removesuffix("-replica")
    command = ["curl", "--silent", "--show-error", "--noproxy", "*", "--http2", "--max-time", "30"]
    command += ["--cacert", f"{own}/ca.pem", "--cert", f"{own}/client.pem", "--key", f"{own}/client.key"]
    command += ["--header", "content-type: application/grpc", "--header", "te: trailers"]
    command += ["--dump-header", "/dev/stderr", "--data-binary", "@-"]
    command += [f"https://{cluster.addresses[name]['client']}/muniment.v1.LedgerService/{method}"]
    framed, deadline = b"\0" + len(request).to_bytes(4, "big") + request, time.monotonic() + PATIENCE_S
    while True:
        done = subprocess.run(command, input=framed, env=ENVIRONMENT, capture_output=True, check=False)
        said = urllib.parse.unquote(done.stderr.decode(errors="replace"))
        status = re.search(r"^grpc-status: (\d+)", said, re.MULTILINE)
        if status and status[1] == "0":
            return done.stdout[5:]
        if (status and status[1] not in TRANSIENT) or time.monotonic() > deadline:
            raise AssertionError(f"{method} at {name}: {said}")
        time.sleep(0.1)


def submit(
    cluster: Cluster, name: str, kind: int, bodies: Sequence[bytes], now: int = 0
) -> tuple[list[tuple[int, int]], int]:
    """Appends one batch. Returns the leaves with their verdicts, and the time of acceptance."""
    now, submitter = now or int(time.time() * 1000), int(cluster.node(name.removesuffix("-replica")))
    ledger_id = bytes.fromhex(json.loads((cluster.home / "ledger/trust.json").read_text())["ledger_id"])
    envelope = field(1, 1) + field(2, ledger_id) + field(3, submitter)
    envelope += field(5, field(1, "system:compat")) + field(6, field(1, now))
    uuid = now << 80 | 7 << 76 | random.getrandbits(12) << 64 | 2 << 62 | random.getrandbits(62)
    records = (field(1, random.randbytes(16)) + field(2, envelope + field(kind, body)) for body in bodies)
    request = field(1, uuid.to_bytes(16, "big")) + b"".join(field(2, record) for record in records)
    results = values(call(cluster, name, "SubmitBatch", request), 2)
    if refused := [result for result in results if not values(result, 1)]:
        raise AssertionError(f"{name} refused {len(refused)} records: {refused[0]!r}")
    return [(integer(result, 1, 1), integer(result, 1, 3, 2)) for result in results], integer(results[-1], 1, 2)


def store_bytes(cluster: Cluster, name: str) -> float:
    """The size of a running node's object store, which is 0 if it has never spilled."""
    return float(re.findall(r"^muniment_state_store_bytes (\S+)", cluster.http(name, "/metrics"), re.MULTILINE)[0])


class Log:
    """What a process logs from now on, across restarts."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.name, self.path = name, cluster.home / f"{name}.log"
        self.start = self.path.stat().st_size if self.path.exists() else 0

    def text(self) -> str:
        return self.path.read_bytes()[self.start :].decode(errors="replace")

    def wait_for(self, words: str) -> None:
        try:
            wait_until(f"{self.name} logs {words!r}", lambda: words in self.text())
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.text()[-4000:]}") from None


class Licences:
    """The licences of one issuing bureau. Every verdict that a member returns is compared with this account."""

    def __init__(self, cluster: Cluster, bureau: str, seed: int) -> None:
        self.cluster, self.bureau, self.random = cluster, bureau, random.Random(seed)
        self.valid: list[str] = []
        self.revoked: list[str] = []
        # The leaves of the uses of revoked licences.
        self.flagged: list[int] = []
        self._accepted_ms = 0
        for member in BUREAUS:
            # From here on these contexts call one member alone.
            cluster.add_context(member, member)

    def _now_ms(self) -> int:
        """Later than every acceptance, and so than every revocation."""
        return max(int(time.time() * 1000), self._accepted_ms + 1)

    def _submit(self, name: str, kind: int, bodies: Sequence[bytes]) -> list[tuple[int, int]]:
        """Appends one batch through a member or replica, and returns the leaves and their verdicts."""
        results, accepted_ms = submit(self.cluster, name, kind, bodies, self._now_ms())
        self._accepted_ms = max(self._accepted_ms, accepted_ms)
        return results

    def issue(self, count: int) -> None:
        first = len(self.valid) + len(self.revoked)
        new = [f"licence:n-{number}" for number in range(first, first + count)]
        terms = field(2, "business") + field(3, ISSUER) + field(4, 32 * b"\1") + field(5, field(1, 1))
        self._submit(self.bureau, ISSUED, [field(1, licence) + terms + field(6, 32 * b"\2") for licence in new])
        self.valid += new

    def revoke(self, count: int) -> None:
        """Revokes licences of any age, so that most must be read from a store."""
        ended = [self.valid.pop(self.random.randrange(len(self.valid))) for _ in range(count)]
        rest = field(2, ISSUER) + field(3, self._now_ms()) + field(4, "closed")
        self._submit(self.bureau, REVOKED, [field(1, licence) + rest for licence in ended])
        self.revoked += ended

    def _sample(self, count: int) -> list[tuple[bytes, int]]:
        """Uses of that many valid and that many revoked licences, with their verdicts.

        An unknown licence raises no flag either, so only the revoked ones show a loss.
        """
        rest = field(2, ISSUER) + field(3, "org:bank") + field(6, 3)
        return [
            (field(1, licence) + rest, verdict)
            for licences, verdict in ((self.revoked, L01), (self.valid, 0))
            for licence in self.random.sample(licences, min(count, len(licences)))
        ]

    def use(self, name: str, count: int = 50) -> None:
        """Records uses through a member or replica."""
        uses = self._sample(count)
        results = self._submit(name, USED, [body for body, _ in uses])
        for (body, expected), (leaf, verdict) in zip(uses, results, strict=True):
            if verdict != expected:
                raise AssertionError(f"{name} gave leaf {leaf} the verdict {verdict:#x}, not {expected:#x}: {body!r}")
        self.flagged += [leaf for leaf, verdict in results if verdict]

    def check(self, name: str, count: int = 3, stale: bool = False) -> None:
        """Has a member or replica predict verdicts."""
        for body, expected in self._sample(count):
            request = field(3, body) + field(4, field(1, self._now_ms())) + (field(6, b"") if stale else b"")
            if (verdict := integer(call(self.cluster, name, "CheckAccess", request), 2, 2)) != expected:
                raise AssertionError(f"{name} predicts the verdict {verdict:#x}, not {expected:#x}: {body!r}")

    def count(self, name: str, stale: bool = False) -> None:
        """Has a member or replica count the licences in force, for which it reads all."""
        request = field(1, int(self.cluster.node(self.bureau))) + (field(3, b"") if stale else b"")
        if (counted := integer(call(self.cluster, name, "CountHoldings", request), 2, 6)) != len(self.valid):
            raise AssertionError(f"{name} counts {counted} licences in force, not {len(self.valid)}")

    def write(self, count: int) -> None:
        """Issues that many, revokes some, and uses some."""
        self.issue(count)
        self.revoke(1 + count // 5)
        self.use(self.bureau, 1 + count // 10)

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        """Writes batches of many sizes in the background. Nothing else may use this object meanwhile."""
        stopping = threading.Event()

        def write() -> None:
            while not stopping.wait(0.02):
                self.write(self.random.choice((2, 10, 40, 120)))

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                stopping.set()
        writer.result()

    def purge_log(self) -> None:
        """Appends until the running members, which have a small log, have purged all that their logs hold now."""
        running = [bureau for bureau in BUREAUS if bureau in self.cluster.members]
        needed = [max((self.cluster.home / "ledger" / bureau / "data/raft").glob("0*.log")) for bureau in running]

        def is_purged() -> bool:
            self._submit(self.bureau, ANCHOR, 32 * [field(2, bytes(16 * 1024))])
            return not any(segment.exists() for segment in needed)

        wait_until("the members purge their logs", is_purged, patience_s=300)

    def check_flagged(self, context: str, *options: str) -> None:
        """The records that a context lists with flag L01 must be the uses of revoked licences."""
        listed = [row["leaf"] for row in self.cluster.records(context, "--flag=L01", *options)]
        if listed != self.flagged:
            raise AssertionError(f"{context} differs about flag L01 of {sorted(set(listed) ^ set(self.flagged))}")

    def check_all(self, name: str) -> None:
        """Everything that a member or replica says about the licences, whatever happened to it before."""
        self.check(name)
        self.use(name)
        self.count(name)
        self.check_flagged(name)

    def certify(self, bureau: str, programs: Path | None = None) -> None:
        """Continues the backup `backup-BUREAU`, for which that member's own dump must get a certified digest."""
        self.write(10)
        backup = f"backup-{bureau}"
        self.cluster.munimentd("backup", "create", backup, *self.cluster.as_replica(bureau), programs=programs)
        report = self.cluster.munimentd("backup", "verify", backup, "--trust=ledger/trust.json", "--json")
        if json.loads(report)["leaves"] <= self.flagged[-1]:
            raise AssertionError(f"{bureau} offers no snapshot with leaf {self.flagged[-1]}: {report}")

    def check_no_conflict(self) -> None:
        for log in self.cluster.home.glob("*.log"):
            if found := re.search(CONFLICT, log.read_text(errors="replace")):
                raise AssertionError(f"{log.name}: {found[0]}")
