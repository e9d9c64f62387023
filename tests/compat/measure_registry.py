"""Measures a ledger with a large licence registry. Run it with `cargo xtask bench registry`.

  one      imports a registry into one member, then checks licences, restarts it and rebuilds its store
  three    imports into three members, then measures each program that reads the whole state
  compare  imports a registry twice into one member, with the programs in --beside and with these
  grants   one batch suspends grants of 11 MB at one member

Memory is peak anonymous memory, sampled every 50 ms. A million licences need about 1.2 GB of disk for each copy.
"""

import argparse
import contextlib
import json
import re
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from cluster import ENVIRONMENT, Cluster, Json, directory, event, run, wait_until
from licences import field, integer, store_bytes, submit

HOURS = 6 * 3600
ACCESSES = 1_000_000
CHECKS = 2_000
L02 = 1 << 21
# Field numbers of `Record.body`.
PUBLISHED, GRANTED, AMENDED, SUSPENDED = 28, 36, 38, 39
ACCESS_MAPPING = """name = "accesses"
format = "csv"
kind = "access_executed"
historic = true
[record]
occurred_at = { field = "time", unit = "ms" }
actor.system = { constant = "system:gateway" }
[body]
side = { constant = "provider" }
exchange = { field = "id" }
provider = { constant = "bureau:hefei" }
consumer = { field = "consumer" }
data_set = { constant = "dataset:a" }
outcome = { constant = "succeeded" }
"""


def number(serial: int) -> str:
    """Numbers are in no order, which is the worst case for a sorted store."""
    mixed = serial * 0x9E3779B97F4A7C15 % 2**64
    return "AH" + "".join(f"{mixed >> shift & 0xFFFF:04X}K" for shift in (48, 32, 16, 0))


def resident(serial: int) -> str:
    digits = f"340104{1950 + serial % 50}{1 + serial // 50 % 12:02}{1 + serial // 600 % 28:02}001"
    weighted = sum(int(digit) << 17 - place for place, digit in enumerate(digits))
    return digits + "10X98765432"[weighted % 11]


def write_registry(home: Path, rows: int) -> None:
    """A registry for the manual's mapping. Of 100 licences, two are revoked and one is suspended."""
    guide = (Path(__file__).parents[2] / "docs/licences.md").read_text().replace("permit-serial:", "licence:")
    (mapping,) = re.findall(r'```toml\n(name = "licence-registry".*?)```', guide, re.DOTALL)
    # A use without consent then gets L02, which shows that its licence was found.
    (home / "registry.toml").write_text(mapping.replace("[body]", "[body]\nconsent_required = { constant = 'true' }"))
    holders = [resident(serial) for serial in range(16_800)]
    with (home / "registry.csv").open("w") as file:
        file.write("number,type,holder,document,issued,expires,status,status_from,status_to,reason\n")
        for serial in range(rows):
            day = f"{1 + serial % 12:02}-{1 + serial % 28:02}"
            ends = [f"吊销,2025-{day},,", f"吊销,2025-{day},,", f"暂扣,2025-{day},2035-{day},", "有效,,,"]
            file.write(
                f"{number(serial)},trade-{serial % 40},{holders[serial % len(holders)]},doc-{serial},"
                f"{2010 + serial % 15}-{day},{2040 + serial % 10}-{day},{ends[min(serial % 100, 3)]}\n"
            )


def proc(pid: int, file: str, name: str) -> int:
    """A number from `/proc`, or 0 if the process has ended."""
    with contextlib.suppress(OSError, IndexError):
        return int(re.findall(rf"^{name}:\s*(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)[0])
    return 0


def gigabytes(path: Path) -> str:
    return f"{sum(file.stat().st_blocks for file in path.rglob('*') if file.is_file()) * 512 / 1e9:.2f} GB"


class Bench:
    """A ledger, and the memory of every process that is started for it."""

    def __init__(self, stack: contextlib.ExitStack, members: int, programs: Path | None = None) -> None:
        built = directory("MUNIMENT_PROGRAMS")
        programs = programs or built
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=built)))
        run([programs / "munimentd", "dev", "--files-only", f"--nodes={members}", "--data=ledger"], self.home)
        self.cluster = Cluster(self.home, programs)
        stack.callback(self.cluster.kill_all)
        self.cluster.start_all()
        self.client = ["muniment", "--config=ledger/moved.toml", "--context=hefei"]

    def metric(self, name: str, member: str = "hefei") -> int:
        return int(float(re.findall(rf"^muniment_{name} (\S+)", self.cluster.http(member, "/metrics"), re.M)[0]))

    def written(self) -> int:
        return proc(self.cluster.members["hefei"].pid, "io", "write_bytes")

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Prints the time of a step, and each process's peak memory in it."""
        peaks, began, ended = dict[str, int](), time.monotonic(), threading.Event()

        def sample() -> None:
            while not ended.wait(0.05):
                for name, process in self.cluster.members.copy().items():
                    peaks[name] = max(peaks.get(name, 0), proc(process.pid, "status", "RssAnon") // 1024)

        threading.Thread(target=sample).start()
        try:
            yield
        finally:
            ended.set()
        print(f"{name}: {time.monotonic() - began:.1f} s; MiB: {peaks}")

    def command(self, name: str, words: Sequence[str], meanwhile: Callable[[], object] = int) -> str:
        """Runs a program that must succeed as a step, and returns its output."""
        with self.step(name), tempfile.TemporaryFile("w+") as output:
            command = [str(self.cluster.programs / words[0]), *words[1:]]
            process = subprocess.Popen(command, cwd=self.home, env=ENVIRONMENT, stdout=output)
            self.cluster.members["command"] = process
            wait_until(name, lambda: (meanwhile(), process.poll())[1] is not None, HOURS)
            del self.cluster.members["command"]
            output.seek(0)
            if process.returncode != 0:
                raise AssertionError(f"{name}: exit code {process.returncode}: {output.read()}")
            return output.read()

    def load(self, name: str, meanwhile: Callable[[], object] = int) -> Json:
        self.cluster.muniment("hefei", "tag", "keys", "tag-keys", "--from=2009")
        words = [*self.client, "record", "import", "registry.csv", "--mapping=registry.toml", "--tag-keys=tag-keys"]
        return json.loads(self.command(name, [*words, "--output=json"], meanwhile))

    def trickle(self, name: str) -> None:
        """Prints the bytes that are written for one record a second, over two periods of the dump's timer."""
        began, written = time.monotonic(), self.written()
        for second in range(120):
            used = {"licence": "licence:none", "issuer": "bureau:hefei", "relying": "bureau:hefei"}
            self.cluster.submit("hefei", event("licence_used", used | {"mode": "LICENCE_USE_SHOWN"}))
            time.sleep(max(0, began + second + 1 - time.monotonic()))
        print(f"one record a second, {name}: {(self.written() - written) / 2**21:.1f} MiB written a minute")

    def check(self, name: str, rows: int) -> None:
        """Times `CheckAccess` for licences from all over the first `rows`, on one connection."""
        own, calls = self.home / "ledger/hefei", []
        url = f"https://{self.cluster.addresses['hefei']['client']}/muniment.v1.LedgerService/CheckAccess"
        for check in range(CHECKS):
            used = field(1, f"licence:{number(check * rows // CHECKS)}") + field(2, "bureau:hefei")
            request = field(3, used + field(3, "bureau:hefei") + field(6, 3))
            (self.home / f"check-{check}").write_bytes(b"\0" + len(request).to_bytes(4, "big") + request)
            options = {"url": url, "noproxy": "*", "header": "content-type: application/grpc"}
            options |= {"cacert": f"{own}/ca.pem", "cert": f"{own}/client.pem", "key": f"{own}/client.key"}
            options |= {"data-binary": f"@check-{check}", "output": f"reply-{check}", "write-out": "%{time_total} "}
            calls.append("".join(f'{name} = "{value}"\n' for name, value in options.items()))
        times = sorted(
            map(float, run(["curl", "--silent", "--config", "-"], self.home, "next\n".join(calls)).stdout.split())
        )
        if not all(integer(reply.read_bytes()[5:], 2, 2) & L02 for reply in self.home.glob("reply-*")):
            raise AssertionError("a licence was not found")
        median, high = (1e3 * times[CHECKS * percent // 100] for percent in (50, 99))
        print(f"checking {name}: median {median:.2f} ms, p99 {high:.2f} ms")

    def wait_for(self, name: str, size: int) -> None:
        """Waits until a node is ready with a tree of this size."""
        wait_until(
            name, lambda: self.cluster.responds(name, "/readyz") and self.metric("tree_size", name) >= size, HOURS
        )

    def restart(self, name: str, member: str, without: str = "") -> None:
        size = self.metric("tree_size")
        if member in self.cluster.members:
            self.cluster.kill(member)
        if without:
            shutil.rmtree(self.home / "ledger" / member / without, ignore_errors=True)
        with self.step(name):
            self.cluster.start(member)
            self.wait_for(member, size)

    def print_disk(self) -> None:
        parts = ("state", "ledger/world", "raft", "lookup", "")
        print("disk:", {part or "all": gigabytes(self.home / "ledger/hefei/data" / part) for part in parts})


def one(stack: contextlib.ExitStack, rows: int) -> None:
    with contextlib.ExitStack() as first:
        bench = Bench(first, 1)
        bench.trickle("empty")
        (bench.home / "accesses.toml").write_text(ACCESS_MAPPING)
        lines = (f"x{row},{1_735_689_600_000 + row},org:c{row % 50}\n" for row in range(ACCESSES))
        (bench.home / "accesses.csv").write_text("id,time,consumer\n" + "".join(lines))
        bench.command(
            f"{ACCESSES} accesses", [*bench.client, "record", "import", "accesses.csv", "--mapping=accesses.toml"]
        )
    bench = Bench(stack, 1)
    write_registry(bench.home, rows)
    marks = [(time.monotonic(), bench.written(), bench.metric("tree_size"))]

    def print_tenth() -> None:
        now = (time.monotonic(), bench.written(), bench.metric("tree_size"))
        if len(marks) <= 10 and now[2] >= len(marks) * rows // 10:
            seconds, written, records = (new - old for new, old in zip(now, marks[-1], strict=True))
            print(
                f"tenth {len(marks)}: {records / seconds:.0f} records/s, {written / records:.0f} bytes written for each"
            )
            marks.append(now)

    print("appended:", bench.load(f"{rows} licences", print_tenth)["appended"])
    bench.restart("restart after kill -9", "hefei")
    bench.check("licences just after the restart", rows)
    bench.check("other licences", rows - CHECKS)
    bench.check("one licence, which is cached", 1)
    print("records written:", bench.load("second run")["records"])
    bench.print_disk()
    # A full dump that the kill interrupted is written again at the next record.
    bench.trickle("just after the restart")
    bench.trickle("loaded")
    bench.restart("rebuilding a deleted store", "hefei", "data/state")


def three(stack: contextlib.ExitStack, rows: int) -> None:
    bench = Bench(stack, 3)
    cluster, copying = bench.cluster, bench.cluster.as_replica("hefei")
    write_registry(bench.home, rows)
    # The others then purge what the third member lacks.
    cluster.stop_all()
    cluster.settings = ["disk.log_keep_bytes=67108864"]
    cluster.start_all()
    cluster.stop("wuhu")
    print("appended:", bench.load(f"{rows} licences")["appended"])
    bench.command("backup", ["munimentd", "backup", "create", "backup", *copying])
    bench.restart("catching up", "wuhu")
    print("by snapshot:", "fetched and verified" in (bench.home / "wuhu.log").read_text())
    with bench.step("replica"):
        bench.wait_for(cluster.start_replica("hefei"), rows)
    bench.print_disk()
    cluster.stop_all()
    restore = ["munimentd", "backup", "restore", "backup", "--replica", *copying, "--set=data=restored"]
    bench.command("restore", restore)
    bench.command("fsck", ["munimentd", "fsck", "ledger/hefei/data"])
    source = ["ledger/hefei/data", "--founding=ledger/founding"]
    bench.command("audit run", [*bench.client, "audit", "run", "--work-dir=.", "--dir", *source])
    bench.command("recover", ["munimentd", "recover", *source, "--new-origin=new.example/ledger", "--out=recovered"])


def load_rate(programs: Path, rows: int) -> float:
    """Licences a second in a first import."""
    print(programs)
    with contextlib.ExitStack() as stack:
        bench = Bench(stack, 1, programs)
        write_registry(bench.home, rows)

        began = time.monotonic()
        appended: int = bench.load(f"{rows} licences")["appended"]
        rate = appended / (time.monotonic() - began)

        print(f"{rate:.0f} licences/s")
        print("records written:", bench.load("second run")["records"])
    return rate


def compare(beside: Path, rows: int) -> None:
    theirs = load_rate(beside.resolve(), rows)
    ours = load_rate(directory("MUNIMENT_PROGRAMS"), rows)
    print(f"{ours / theirs:.0%} of the other programs' rate")


def grants(stack: contextlib.ExitStack, count: int) -> None:
    bench = Bench(stack, 1)
    terms = field(2, "bureau:hefei") + field(3, "org:bank")
    data_sets = [f"dataset:{name}".ljust(250, "x") for name in "abcdefgh"]
    entry = field(2, "bureau:hefei") + field(3, "Large") + field(5, 2) + field(9, 1)
    submit(bench.cluster, "hefei", PUBLISHED, [field(1, name) + entry for name in data_sets])
    terms += b"".join(field(5, name) for name in data_sets)
    terms += b"".join(field(at, f"{item:02}".ljust(64, "x")) for at in (6, 7) for item in range(64))
    terms += field(8, 256 * "x") + field(9, field(1, 1))
    with bench.step(f"{count} grants with 998 amendments each"):
        leaves = [leaf for _ in range(count) for leaf, _ in submit(bench.cluster, "hefei", GRANTED, [terms])[0]]
        for leaf in leaves:
            for size in (*11 * [90], 8):
                submit(
                    bench.cluster,
                    "hefei",
                    AMENDED,
                    size * [field(1, field(1, leaf)) + field(3, terms)],
                )
    print(f"object store: {store_bytes(bench.cluster, 'hefei') / 1e6:.0f} MB")
    with bench.step("one batch suspends them"):
        size = bench.metric("tree_size")
        # Applying it takes longer than a call waits, and perhaps longer than its retries.
        with contextlib.suppress(AssertionError):
            submit(bench.cluster, "hefei", SUSPENDED, [field(1, field(1, leaf)) for leaf in leaves])
        bench.wait_for("hefei", size + count)


def main() -> None:
    parts = {"one": (one, 20_000_000), "three": (three, 3_000_000), "grants": (grants, 300)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=[*parts, "compare"])
    parser.add_argument("count", type=int, nargs="?", help="licences or grants (default: 20, 3 and 3 million; 300)")
    parser.add_argument("--beside", type=Path, metavar="DIR", help="for `compare`: another commit's optimised programs")
    arguments = parser.parse_args()

    if arguments.part == "compare":
        compare(arguments.beside or parser.error("`compare` needs --beside"), arguments.count or 3_000_000)
        return

    measure, count = parts[arguments.part]
    with contextlib.ExitStack() as stack:
        measure(stack, arguments.count or count)


if __name__ == "__main__":
    main()
