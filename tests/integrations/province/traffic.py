"""Plays stories, plain accesses and calls through the gateways, while an incident goes on."""

import contextlib
import itertools
import random
import threading
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from central import ROUTES
from harness import PATIENCE_S, wait_until
from honest import access
from portal import Portal
from stage import Scene, Stage, Steps, Story

PAUSE_S = 0.2


class Traffic:
    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.seed = stage, seed
        self.portal: Portal | None = None
        self._waiting: list[Steps] = []
        self._playing: list[Steps] = []
        self._accesses = itertools.count()

    def add(self, stories: Mapping[str, Story], provider: str | None = None, among: Sequence[str] = ()) -> None:
        """Stories begin one after another, during the next incidents."""
        for name, story in stories.items():
            self._waiting.append(self._cast(f"{name}, round {self.stage.round}", story, provider, among))

    def _cast(self, name: str, story: Story, provider: str | None = None, among: Sequence[str] = ()) -> Steps:
        name = f"{name}, seed {self.seed}"
        bureaus = among or list(self.stage.services)
        pairs = [it for it in itertools.permutations(bureaus, 2) if provider in (None, it[0])]
        scene = Scene(self.stage, name, random.Random(f"cast {name}").choice(pairs))

        def steps() -> Steps:
            yield from story(scene) or []

        return steps()

    def _step(self, begun: int) -> None:
        self._playing, self._waiting = self._playing + self._waiting[:begun], self._waiting[begun:]
        while self.stage.awaited:
            self.stage.services[self.stage.awaited.pop()].poll()
        self._playing = [it for it in self._playing if next(it, "ended") is None]

    def _play(self, stopping: threading.Event) -> None:
        while not stopping.wait(PAUSE_S):
            self._playing.append(self._cast(f"access {next(self._accesses)}", access))
            self._step(1 + len(self._waiting) // 10)

    def _call(self, stopping: threading.Event) -> None:
        choices = random.Random(f"calls {self.stage.round} {self.seed}")
        while not stopping.wait(PAUSE_S / 2):
            if self.portal:
                self.portal.call(choices.choice(list(ROUTES)), choices.choice(["1", "2", "slow", "chunked", "error"]))

    @contextlib.contextmanager
    def flowing(self) -> Iterator[None]:
        stopping = threading.Event()
        with ThreadPoolExecutor() as threads:
            tasks = [threads.submit(it, stopping) for it in (self._play, self._call)]
            try:
                yield
            finally:
                stopping.set()
                for task in tasks:
                    task.result()
        self.stage.round += 1

    def finish(self) -> None:
        """Plays all stories to their end, and waits for the relays."""
        begun_in = self.stage.round

        def has_ended() -> bool:
            self.stage.round += 1
            self._step(len(self._waiting))
            if self.stage.registry.outdated and not self.stage.awaited:
                self.stage.registry.load()
            return not self._playing and all(it.poll() for it in self.stage.services.values())

        try:
            wait_until("all stories end", has_ended, 5 * PATIENCE_S)
        except AssertionError as error:
            unsent = {bureau: len(it.unsent) for bureau, it in self.stage.services.items()}
            raise AssertionError(f"{error}\nunsent rows: {unsent}") from None
        # Stories are seeded with their round, which must not depend on timing.
        self.stage.round = begun_in + 1
