"""The programs through which the scenarios call the libraries: one for each, with the same protocol.

A driver reads lines of the form `TAG CONTEXTS_FILE VERB NUMBER RATE`, and runs them side by side. It keeps one client,
with default settings, for each contexts file. The verbs are:

    single    write one record
    batch     write NUMBER records in one call
    stream    write NUMBER records as a stream: RATE a second, or all at once if that is 0
    numbered  the same, and the records have the stream name TAG and sequence numbers
    crowd     NUMBER callers write one record each, at the same time as two more: one revokes leaf 2^40, which the
              ledger refuses, and one writes `TAG-cancelled` and cancels after 1 ms. If callers fail, the class is
              `unknown` if it is that for any of the NUMBER, and else the first one's. If the revocation ends otherwise
              than as DECISION_REFUSED, unknown, unavailable or certificate, the class is `other`
    permits   NUMBER callers each ask for permits until one is denied, and go on after any other failure. The accesses
              cite nothing, and have one row of `dataset:permits-RATE`. For each, in any order, the driver prints
              `TAG served EXCHANGE LEAF`, `TAG denied EXCHANGE FLAGS` with commas between the flags, or
              `TAG failed EXCHANGE CLASS`
    revoke    revoke the authorisation at leaf NUMBER
    read      read leaf NUMBER
    close     close the client

The records are accesses with the exchange IDs `TAG-0`, `TAG-1` and so on. For each record, in order, the driver prints
`TAG leaf INDEX` once it has a verified receipt. It ends with `TAG ok`, or with `TAG CLASS MESSAGE`, where the class is
`unknown`, `unavailable`, `certificate`, the reason of a refusal, or `other`.
"""

import itertools
import subprocess
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from cluster import ENVIRONMENT, PATIENCE_S

LIBRARIES = ("rust", "go", "java")
# The optimising compiler would take one of a small machine's cores for the whole run.
JVM = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED")
_SERIALS = itertools.count()


class Call:
    """One command, and what the driver has printed about it."""

    def __init__(self, tag: str, verb: str, number: int) -> None:
        self.tag = tag
        self.verb = verb
        self.records = {"single": 1, "batch": number, "stream": number, "numbered": number}.get(verb, 0)
        if verb == "crowd":
            self.records = number
        # For each word of `permits`, what follows each exchange ID.
        self.permits: dict[str, dict[str, str]] = {"served": {}, "denied": {}, "failed": {}}
        self.leaves: list[int] = []
        # Seconds from the start of the call to each leaf, and to its end.
        self.times: list[float] = []
        self.seconds = 0.0
        self.ending = self.message = ""
        self.started = time.monotonic()
        self.ended = threading.Event()

    def note(self, word: str, rest: str) -> None:
        self.seconds = time.monotonic() - self.started
        if word == "leaf":
            self.times.append(self.seconds)
            self.leaves.append(int(rest))
        elif word in self.permits:
            exchange, _, detail = rest.strip().partition(" ")
            self.permits[word][exchange] = detail
        else:
            self.ending, self.message = word, rest
            self.ended.set()

    def expect(self, *endings: str) -> Call:
        """Waits for the end, which must be one of these."""
        assert self.ended.wait(PATIENCE_S), f"{self.verb} has not ended within {PATIENCE_S} s"
        found = f"{self.verb} ended as {self.ending} after {self.seconds:.1f} s"
        assert self.ending in endings, f"{found}, not as {' or '.join(endings)}: {self.message}"
        if self.ending == "ok" and self.records:
            assert len(self.leaves) == self.records, f"{len(self.leaves)} results for {self.records} records"
        return self

    def longest_wait_s(self) -> float:
        return max(later - earlier for earlier, later in itertools.pairwise([0, *self.times]))


class Driver:
    """The process of one library's driver. `programs` has them as `rust`, `go` and `java.jar`."""

    def __init__(self, library: str, programs: Path, log: Path, wrapper: Sequence[str | Path] = ()) -> None:
        self.library = library
        self.programs = programs
        self._calls: dict[str, Call] = {}
        program: list[str | Path] = [programs / library]
        if library == "java":
            program = ["java", *JVM, "-cp", (programs / "java.jar").resolve(), "muniment.benchmark.Driver"]
        with log.open("ab") as errors:
            pipe = subprocess.PIPE
            self._process = subprocess.Popen(
                [*wrapper, *program], env=ENVIRONMENT, stdin=pipe, stdout=pipe, stderr=errors, bufsize=0
            )
        threading.Thread(target=self._listen, args=[log], daemon=True).start()

    def start(self, contexts: Path, verb: str, number: int = 0, rate: int = 0) -> Call:
        assert self._process.stdin is not None
        call = Call(f"{self.library}{next(_SERIALS)}", verb, number)
        self._calls[call.tag] = call
        self._process.stdin.write(f"{call.tag} {contexts} {verb} {number} {rate}\n".encode())
        return call

    def close(self) -> None:
        self._process.kill()
        self._process.wait()

    def _listen(self, log: Path) -> None:
        assert self._process.stdout is not None
        with open(self._process.stdout.fileno(), encoding="utf-8", closefd=False) as lines:
            for line in lines:
                tag, word, rest = line.replace("\n", " ").split(" ", 2)
                self._calls[tag].note(word, rest)
        for call in list(self._calls.values()):
            if not call.ended.is_set():
                call.note("other", f"the driver exited; see {log}")
