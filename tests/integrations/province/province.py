"""The course of one run. README.md describes it."""

import contextlib
import itertools
import os
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import applications
import department_stories
import honest
import issuers
import postgres
import service
import unrelated
from audit import Audit
from bureau_audit import BureauAudit
from consortium import COUNTY, DAY_S, FOUNDERS, NEWCOMER, SUPERVISOR, Consortium
from databases import Database, MariaDb
from department_audit import DepartmentAudit
from floor import Floor
from followers import Followers
from harness import wait_until
from incidents import Incidents
from misconduct import LIES, MISUSES, RIVAL
from portal import Portal
from service import Service
from stage import Scene, Stage
from traffic import Traffic
from truth import own

from cluster import directory

# Each service's language and outbox.
SERVICES = {
    "hefei": ("go", "mysql"),
    "bozhou": ("java", "mysql"),
    "wuhu": ("go", "postgresql"),
    "fuyang": ("go", "postgresql"),
    NEWCOMER: ("go", "mysql"),
    COUNTY: ("go", "postgresql"),
}
STORIES = honest.STORIES | {story.__name__: story for story in applications.STORIES + issuers.STORIES}
DEFAULT_SPILL_BYTES = 64 << 20


@dataclass
class Plan:
    seed: int
    unrelated_records: int
    licences: int
    # The honest stories that begin with each incident.
    stories: int
    # The accidents that happen again, each beside all misuses and lies.
    dishonest_rounds: int


class Province:
    def __init__(self, stack: contextlib.ExitStack, home: Path, plan: Plan) -> None:
        self.plan, self.began = plan, time.monotonic()
        self.ledger = Consortium(home, directory("MUNIMENT_RELEASED"), ("sha256", "blake3", "sm3")[plan.seed % 3])
        stack.callback(self.ledger.kill_all)
        # Ends everything but the members.
        self.clients = stack.enter_context(contextlib.ExitStack())
        self.released_sources = directory("MUNIMENT_RELEASED_SOURCE") / "tests/integrations/outbox"
        released_classes = os.environ["MUNIMENT_RELEASED_CLASSPATH"]
        self.drivers = service.build(self.released_sources / "driver", "Driver", released_classes, home / "released")
        self.mariadb = MariaDb(self.clients.callback, home / "mariadb", self.ledger.free_address())
        self.postgres = self.clients.enter_context(postgres.server(directory("MUNIMENT_POSTGRES_BIN")))
        self.stage = Stage(self.ledger, plan.licences, self.build("permits", "Permits"))
        self.clients.callback(self.stage.clerks.shutdown, wait=False, cancel_futures=True)
        self.followers = Followers(self.clients.callback, self.ledger)
        self.traffic = Traffic(self.stage, plan.seed)
        self.incidents = Incidents(self.traffic, self.followers)
        self.random = self.incidents.random
        self.stories = itertools.cycle(self.random.sample(list(STORIES.items()), len(STORIES)))
        self.sheet_stories = itertools.cycle(department_stories.STORIES)

    def build(self, folder: str, java_class: str) -> service.Drivers:
        """Compiles a service with the current libraries."""
        classes = os.environ["MUNIMENT_CLASSPATH"]
        return service.build(service.SOURCES / folder, java_class, classes, self.ledger.home / folder)

    def run(self) -> None:
        honest_acts = [self.found, self.enrol, self.work_honestly, self.audit_honest_work]
        for act in [*honest_acts, self.work_with_a_rival, self.audit_undecided, self.decide, self.go_to_court]:
            self.announce(act)
            act()

        truth = self.stage.truth
        found = Counter(f"{it.type} {it.state}" for action in truth.actions for it in action.findings)
        print(f"seed {self.plan.seed}: {len(truth.actions)} actions, {len(truth.exchanges)} exchanges, {dict(found)}")

        self.announce(self.delete_old_reports)
        self.delete_old_reports()

    def announce(self, step: Callable[[], object]) -> None:
        print(f"seed {self.plan.seed}, {time.monotonic() - self.began:3.0f} s: {step.__name__}", flush=True)

    def found(self) -> None:
        self.ledger.offset_s = unrelated.first_offset_s()
        self.ledger.found()
        unrelated.fill(self.ledger, self.plan.unrelated_records, self.released_sources)

    def enrol(self) -> None:
        """This is three days ago, because Go programs cannot be given a later clock."""
        self.ledger.move_clocks(-3 * DAY_S)
        for bureau in self.ledger.offices:
            self.stage.enrol(bureau)
        scene = Scene(self.stage, "first access", ("hefei", "bozhou"))
        prompt, late = scene.exchange().reports
        self.stage.submit(prompt, "--receipt=first.receipt")
        self.ledger.skip_days(3)
        for bureau in self.ledger.offices:
            self.start_service(bureau)
        late.flags, late.findings = {"T01"}, [own("form", late.bureau)]
        scene.send(late)

    def start_service(self, bureau: str) -> None:
        language, dialect = SERVICES[bureau]
        database = Database(self.mariadb if dialect == "mysql" else self.postgres, bureau, dialect)
        self.stage.services[bureau] = Service(self.clients.callback, self.ledger.home, database, language, self.drivers)

    def upgrade(self) -> None:
        spill_bytes = min(DEFAULT_SPILL_BYTES, 100 * self.plan.licences)
        self.drivers = self.build("driver", "Driver")
        self.incidents.upgrade(directory("MUNIMENT_PROGRAMS"), self.drivers, f"state.spill_bytes={spill_bytes}")
        self.followers.start()

        for department in self.stage.departments:
            department.issue_certificates()

    def start_the_gateways(self) -> None:
        self.traffic.portal = Portal(self.clients.callback, self.stage)

    def admit_a_bureau(self) -> None:
        self.ledger.join(NEWCOMER)
        self.stage.enrol(NEWCOMER)
        self.start_service(NEWCOMER)
        self.followers.start()

    def during(self, incident: Callable[[], object]) -> None:
        self.announce(incident)
        self.traffic.add(dict(itertools.islice(self.stories, self.plan.stories)))
        self.traffic.add({it.__name__: it for it in itertools.islice(self.sheet_stories, 1)}, among=FOUNDERS)

        clerks_wait = self.stage.desk if self.incidents.is_outage(incident) else contextlib.nullcontext()
        with self.traffic.flowing(), clerks_wait:
            incident()

    def work_honestly(self) -> None:
        first = [self.ledger.adopt_newest_rules, self.incidents.import_the_registry, self.start_the_gateways]
        then = [self.admit_a_bureau, *self.incidents.accidents()]
        for incidents in ([self.upgrade], first, then):
            for incident in self.random.sample(incidents, len(incidents)):
                self.during(incident)
        self.traffic.finish()

    def audit_honest_work(self) -> None:
        """The readers' clocks are two days ahead, so that a half which is missing would be claimed."""
        audit = Audit(self.stage)
        audit.records()
        self.ledger.offset_s = 2 * DAY_S
        audit.findings()
        self.audit_departments(audit)
        self.ledger.offset_s = 0
        planted = [it for action in self.stage.truth.actions for it in action.findings if it.type != "form"]
        audit.compare("the truth", [], (it for it in planted if it.state != "cleared"))
        audit.conclude()

        # The later exports must add to these.
        for bureau in self.followers.readers:
            self.followers.export(bureau)

    def audit_departments(self, audit: Audit) -> None:
        for department in self.stage.departments:
            DepartmentAudit(audit, department).check_all()

    def work_with_a_rival(self) -> None:
        portal = self.incidents.portal
        for incident in self.random.sample(self.incidents.accidents(), self.plan.dishonest_rounds):
            self.traffic.add({it.__name__: it for it in MISUSES})
            self.traffic.add({it.__name__: it for it in LIES}, provider=RIVAL)
            self.traffic.add({it.__name__: it for it in department_stories.MISUSES}, among=FOUNDERS)
            self.during(incident)
            wait_until("the gateway refuses an attempt", lambda: portal.call("hefei", purpose="marketing") == 403)
        self.traffic.finish()
        portal.check_backends()

    def audit_undecided(self) -> None:
        """Every misuse and lie is open, and none is established by itself, however long it waits."""
        audit = Audit(self.stage)
        audit.records()
        self.followers.kill()
        self.clients.close()
        self.ledger.skip_days(2)

        self.followers.catch_up()
        for bureau in self.followers.readers:
            BureauAudit(audit, self.followers, bureau).inbox()

        states = {finding.state for _, finding in audit.inbox(SUPERVISOR)}
        audit.compare("the truth's list of states", ["open", "cleared"], states)
        audit.conclude()

    def decide(self) -> None:
        for write in self.stage.paperwork:
            write()

        audit = Audit(self.stage)
        for check in (audit.records, audit.findings, audit.reports):
            check()
        self.audit_departments(audit)

        self.followers.catch_up()
        for bureau in self.followers.readers:
            BureauAudit(audit, self.followers, bureau).check_all()
        for bureau in self.ledger.offices:
            BureauAudit(audit, self.followers, bureau).citizens()
        audit.conclude()

    def go_to_court(self) -> None:
        audit = Audit(self.stage)
        audit.records()
        audit.follow_up()
        audit.export(f"org:{RIVAL}")
        self.ledger.muniment(SUPERVISOR, "checkpoint", "compare")
        self.ledger.muniment(SUPERVISOR, "audit", "run", "--checkpoint=first.receipt")
        self.ledger.stop_all()
        audit.package(f"org:{RIVAL}")
        audit.files()
        audit.conclude()

    def delete_old_reports(self) -> None:
        """Only the expired reports and their findings go. Everything else is as before, and still verifies."""
        floor = Floor(self.stage)
        floor.let_years_pass()
        floor.report_accesses()
        floor.adopt()
        floor.forget_expired_reports()

        audit = Audit(self.stage)
        audit.records()
        audit.findings()
        self.audit_departments(audit)

        # A floor makes each follower rebuild its store, without the expired reports.
        for bureau in self.followers.readers:
            self.followers.update(bureau)
            BureauAudit(audit, self.followers, bureau).inbox()

        self.ledger.muniment(SUPERVISOR, "audit", "run", "--checkpoint=first.receipt")
        self.ledger.stop_all()
        audit.files()
        audit.conclude()
