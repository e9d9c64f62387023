"""What stories are played with.

A story is a generator that acts through the bureaus' services, and yields whenever it must wait.
"""

import json
import random
import threading
import time
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from consortium import DAY_S, Consortium
from departments import of_the_founders
from harness import Json
from registry import CITIZENS, ISSUER, Registry
from service import Drivers, Service
from truth import Action, Exchange, Truth

Steps = Iterator[None]
SIDES = ("SIDE_PROVIDER", "SIDE_CONSUMER")
# An exit code.
DONE_ALREADY = 7


def year(at_ms: int) -> int:
    return time.gmtime(at_ms // 1000).tm_year


def rfc3339(at_ms: int) -> str:
    return datetime.fromtimestamp(at_ms / 1000, UTC).isoformat(timespec="milliseconds")


class Stage:
    """What all stories share."""

    def __init__(self, ledger: Consortium, licences: int, permit_drivers: Drivers) -> None:
        self.ledger, self.truth = ledger, Truth()
        self.departments = of_the_founders(ledger)
        self.permit_drivers = permit_drivers
        self.registry = Registry(ledger, self.truth, licences)
        self.services: dict[str, Service] = {}
        # A grant for each provider and consumer, which never changes.
        self.grants: dict[tuple[str, str], Action] = {}
        # By bureau, year and person.
        self.tags: dict[tuple[str, int, str], str] = {}
        # Counts the incidents.
        self.round = 0
        # The bureaus for whose leaves a story waits.
        self.awaited: set[str] = set()
        # What staff do at the command line, once the services have finished.
        self.paperwork: list[Callable[[], object]] = []
        # Runs the stories' commands, one at a time.
        self.clerks = ThreadPoolExecutor(max_workers=1)
        # Held during a command and during an outage, in which a command could end with an unknown outcome.
        self.desk = threading.Lock()

    def submit(self, action: Action, *options: str) -> Action:
        """Records an action at the command line."""
        action.leaf = self.ledger.submit(action.bureau, action.record(), *options)["leaf"]
        return self.truth.add(action)

    def enrol(self, bureau: str) -> None:
        """Publishes a bureau's data set, and exchanges grants with the bureaus that have enrolled before."""
        self.ledger.create_tag_keys(bureau)
        now, others = self.ledger.now_ms(), sorted({it for it, _, _ in self.tags})
        self.submit(Action("enrol", bureau, "catalogue_published", entry(bureau, f"dataset:{bureau}-residents"), now))
        for pair in [it for other in others for it in ((bureau, other), (other, bureau))]:
            granted = terms(*pair, now - 1000 * DAY_S)
            self.grants[pair] = self.submit(Action("enrol", pair[0], "authorisation_granted", granted, now))
        for its_year in range(year(now) - 1, year(now) + 2):
            command = ["tag", f"--keys=ledger/{bureau}/tag-keys", f"--at={its_year}-06"]
            tags = self.ledger.muniment(bureau, *command, stdin="".join(f"cn-id:{it}\n" for it in CITIZENS)).stdout
            self.tags |= {(bureau, its_year, it): tag for it, tag in zip(CITIZENS, tags.split(), strict=True)}


def entry(bureau: str, data_set: str) -> Json:
    shared = {"title": "Residents", "share_class": "SHARE_CLASS_CONDITIONAL", "version": 1}
    return {"data_set": data_set, "provider": f"org:{bureau}", **shared}


def terms(provider: str, consumer: str, from_ms: int) -> Json:
    names = {"grantor": f"org:{provider}", "grantee": f"org:{consumer}-office", "purposes": ["care"]}
    return names | {"data_sets": [f"dataset:{provider}-residents"], "valid": {"from_ms": from_ms}}


class Scene:
    """One playing of a story, between two bureaus. Its choices depend on its name alone, not on timing."""

    def __init__(self, stage: Stage, name: str, pair: tuple[str, str]) -> None:
        self.stage, self.name, self.random = stage, name, random.Random(name)
        self.provider, self.consumer = pair
        # The grant that its exchanges cite.
        self.grant = stage.grants[pair]
        self.terms = self.grant.body

    def now_ms(self) -> int:
        return self.stage.ledger.now_ms()

    def identifier(self) -> str:
        """Without digits, so that it cannot look like a person's number."""
        return "".join(self.random.choices("ghijklmnopqrstuvwxyz", k=16))

    def action(self, bureau: str, kind: str, **body: Json) -> Action:
        return Action(self.name, bureau, kind, body, self.now_ms())

    def send(self, *actions: Action) -> None:
        for action in actions:
            self.stage.services[action.bureau].add(self.stage.truth.add(action))

    def record(self, *actions: Action) -> Steps:
        """Sends actions, and waits until they are in the ledger."""
        self.send(*actions)
        while unsent := {it.bureau for it in actions if it.leaf is None}:
            self.stage.awaited |= unsent
            yield

    def at_desk[T](self, work: Callable[[], T]) -> Generator[None, None, T]:
        """Has a clerk do some work, once the newest rules are in force, and returns its result."""
        while not self.stage.ledger.has_newest_rules:
            yield

        def run() -> T:
            with self.stage.desk:
                return work()

        running = self.stage.clerks.submit(run)
        while not running.done():
            yield

        return running.result()

    def command(self, bureau: str, *arguments: str, stdin: str = "", code: int = 0) -> Generator[None, None, Json]:
        """Has a clerk run a command, and returns its output."""
        ledger = self.stage.ledger

        def run() -> str:
            # A colleague may give the same grantee another grant at that moment. The clerk then decides again.
            while True:
                done = ledger.muniment(bureau, *arguments, "--output=json", stdin=stdin, code=None)
                if done.returncode == code or "came first" not in done.stderr:
                    break

            assert done.returncode == code, f"{arguments}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
            return done.stdout

        output = yield from self.at_desk(run)
        return json.loads(output or "null")

    def enter(self, action: Action, *arguments: str, stdin: str = "") -> Steps:
        """Records an action with a command. Half the time, the clerk then repeats it by mistake."""
        written = yield from self.command(action.bureau, *arguments, stdin=stdin)
        action.leaf = written["leaf"]
        self.stage.truth.add(action)

        if self.random.randrange(2):
            yield from self.command(action.bureau, *arguments, stdin=stdin, code=DONE_ALREADY)

    def later(self) -> Steps:
        """Half the time, waits for the next incident."""
        until = self.stage.round + self.random.randrange(2)
        while self.stage.round < until:
            yield

    def exchange(self, at_ms: int = 0, **fields: Json) -> Exchange:
        """An access, with the provider's and the consumer's report. Neither is sent yet."""
        body = {"exchange": self.identifier(), "authorisation": self.grant.cited(), "purpose": "care"}
        body |= {"provider": self.terms["grantor"], "consumer": self.terms["grantee"], "outcome": "OUTCOME_SUCCEEDED"}
        body |= {"data_set": self.terms["data_sets"][0], "rows": self.random.randint(1, 9), **fields}
        body = {name: value for name, value in body.items() if value}
        # A decision that follows at once must not be of the same millisecond.
        at_ms, person = at_ms or self.now_ms() - 1, self.random.choice(CITIZENS)
        exchange = Exchange(self.provider, self.consumer)
        for bureau, side in zip((self.provider, self.consumer), SIDES, strict=True):
            own = body | {"side": side, "subject_tags": [self.stage.tags[bureau, year(at_ms), person]]}
            use = person, body["consumer"], body["data_set"]
            exchange.reports.append(Action(self.name, bureau, "access_executed", own, at_ms, use=use))
        self.stage.truth.exchanges.append(exchange)
        return exchange

    def lone_report(self, side: int, status: str = "one_sided", **fields: Json) -> Action:
        exchange = self.exchange(**fields)
        exchange.status, exchange.reports = status, [exchange.reports[side]]
        return exchange.reports[0]

    def new_grant(self, **fields: Json) -> Steps:
        """Without `data_sets`, it is for a new data set, so that no other story's grant covers its uses."""
        if "data_sets" not in fields:
            fields["data_sets"] = [data_set := f"dataset:{self.provider}-{self.identifier()}"]
            self.send(self.action(self.provider, "catalogue_published", **entry(self.provider, data_set)))
        self.terms = terms(self.provider, self.consumer, self.now_ms()) | fields
        self.grant = self.action(self.provider, "authorisation_granted", **self.terms)
        yield from self.record(self.grant)

    def decide(self, how: str, **fields: Json) -> Steps:
        """Records `authorisation_HOW`."""
        body = {"authorisation": self.grant.cited(), "effective_ms": self.now_ms()} | fields
        yield from self.record(self.action(self.provider, f"authorisation_{how}", **body))

    def amend(self, **fields: Json) -> Steps:
        self.terms = self.terms | fields
        yield from self.decide("amended", terms=self.terms)

    def correction(self, wrong: Action, field: str, value: object) -> Action:
        wrong.follow_up.append(
            self.action(wrong.bureau, "corrected", target=wrong.cited(), field=field, value=f"{value}")
        )
        return wrong.follow_up[-1]

    def licence(self, status: str) -> Generator[None, None, str]:
        """A licence that only this story uses, once it is in the ledger."""
        unused = self.stage.registry.unused[status]
        licence = unused.pop(self.random.randrange(len(unused)))
        yield from self.imported(licence)
        return licence

    def imported(self, licence: str) -> Steps:
        while licence in self.stage.registry.outdated:
            yield

    def licence_use(self, licence: str, mode: str = "SHOWN", issuer: str = ISSUER) -> Action:
        names = {"licence": licence, "issuer": issuer, "relying": f"org:{self.consumer}-office"}
        return self.action(self.consumer, "licence_used", **names, matter=self.identifier(), mode=f"LICENCE_USE_{mode}")


Story = Callable[[Scene], Steps | None]
