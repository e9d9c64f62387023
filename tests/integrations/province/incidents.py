"""What goes wrong, or is changed, while the bureaus work. Each incident ends with everything running again."""

import os
import random
import shutil
import signal
from collections.abc import Callable
from pathlib import Path

from central import ROUTES
from consortium import FOUNDERS
from followers import Followers
from harness import ENVIRONMENT, PATIENCE_S, ROOT, run, wait_until
from portal import Portal
from registry import KEEPER
from service import Drivers
from traffic import Traffic

from licences import store_bytes


class Incidents:
    def __init__(self, traffic: Traffic, followers: Followers) -> None:
        self.followers = followers
        self.traffic, self.stage, self.ledger = traffic, traffic.stage, traffic.stage.ledger
        self.random = random.Random(f"incidents {traffic.seed}")

    @property
    def portal(self) -> Portal:
        assert self.traffic.portal
        return self.traffic.portal

    def accidents(self) -> list[Callable[[], None]]:
        """Those that can happen at any time, once the gateways run."""
        return [
            self.kill_the_leader,
            self.lose_the_quorum,
            self.freeze_a_member,
            self.kill_relays_and_bridges,
            self.kill_the_followers,
            self.rotate_logs_without_a_shipper,
            self.restore_a_database,
            self.revoke_certificates,
            self.restore_a_disk,
            self.lose_a_machine,
        ]

    def is_outage(self, incident: Callable[[], object]) -> bool:
        """Whether it stops a member."""
        kills = [self.import_the_registry, self.kill_the_leader, self.lose_the_quorum, self.lose_a_machine]
        return incident in [*kills, self.freeze_a_member, self.restore_a_disk]

    def _let_work_go_on(self, actions: int = 30) -> None:
        count = len(self.stage.truth.actions) + actions
        wait_until("the bureaus act", lambda: len(self.stage.truth.actions) >= count)

    def upgrade(self, programs: Path, drivers: Drivers, *settings: str) -> None:
        """One member at a time, with a crash while the versions are mixed. The clients follow."""
        for done, bureau in enumerate(self.random.sample(FOUNDERS, len(FOUNDERS))):
            self._let_work_go_on(10)
            self.ledger.muniment(f"{bureau}-admin", "cluster", "drain", bureau, f"--wait={PATIENCE_S}")
            self.ledger.stop(bureau)
            self.ledger.start(bureau, programs, settings)
            self.ledger.wait_ready()
            if done == 1:
                self.kill_the_leader()

        self.ledger.programs = programs
        for service in self.stage.services.values():
            service.upgrade(drivers)

    def import_the_registry(self) -> None:
        """The first import is killed once it has written something, together with a member."""
        command = ["--config=ledger/moved.toml", f"--context={KEEPER}", *self.stage.registry.export()]
        self.ledger.launch("import", [self.ledger.programs / "muniment", *command])
        wait_until(
            "the import writes",
            lambda: self.ledger.json(KEEPER, "record", "list", "--kind=licence_issued", "--limit=1"),
        )
        self.ledger.kill("import", self.random.choice(self.ledger.bureaus))
        self.ledger.start_all()
        self.stage.registry.load()
        wait_until("the licences leave memory", lambda: all(store_bytes(self.ledger, it) for it in self.ledger.bureaus))

    def kill_the_leader(self) -> None:
        self.ledger.kill(self.ledger.leader())
        self.ledger.leader()
        self._let_work_go_on()
        self.ledger.start_all()

    def lose_the_quorum(self) -> None:
        self.ledger.kill(*self.random.sample(self.ledger.bureaus, self.random.randint(3, len(self.ledger.bureaus))))
        self._let_work_go_on()
        self.ledger.start_all()

    def freeze_a_member(self) -> None:
        """The leader wakes up with old writes in its sockets, and a grant has been replaced meanwhile."""
        frozen = self.ledger.leader()
        self.ledger.members[frozen].send_signal(signal.SIGSTOP)
        self.ledger.leader([it for it in self.ledger.bureaus if it != frozen])
        self.portal.replace_grant(next(it for it in self.random.sample(list(ROUTES), 2) if it != frozen))
        self._let_work_go_on()
        self.ledger.members[frozen].send_signal(signal.SIGCONT)
        self.ledger.wait_ready()

    def kill_relays_and_bridges(self) -> None:
        """While a bridge is down, the grant of the rows that wait for it is replaced."""
        for service in self.stage.services.values():
            service.kill("relay")
            service.start_relay()
        for gateway in (self.portal.own, self.portal.central):
            gateway.bridge.kill()
            self._let_work_go_on(10)
            self.portal.replace_grant(self.random.choice(list(ROUTES)))
            gateway.bridge.start()

    def kill_the_followers(self) -> None:
        self.followers.kill()
        self._let_work_go_on()
        self.followers.start()

    def rotate_logs_without_a_shipper(self) -> None:
        """The nightly import adds the lost rows, while the shipper sends those in its buffer."""
        self.portal.central.bridge.kill()
        self.portal.central.shipper.kill()
        self.portal.central.bridge.start()
        self._let_work_go_on()
        self.portal.rotate_logs()
        self.portal.central.shipper.start()
        self.portal.import_rotated_logs()

    def restore_a_database(self) -> None:
        """The backup has rows as waiting that have been sent since."""
        service = self.random.choice([it for it in self.stage.services.values() if it.database.dialect == "mysql"])
        service.kill("relay")
        wait_until("rows wait", lambda: not service.poll() and len(service.unsent) >= 3)
        with service.lock:
            backup, unsent = service.database.dump(), dict(service.unsent)
            service.start_relay()
            wait_until("the relay sends them", service.poll)
            service.database.execute(backup)
            service.unsent = unsent

    def revoke_certificates(self) -> None:
        """A relay and the central gateway lose their certificates before they get new ones."""
        bureau = self.random.choice(list(ROUTES))
        for name in ("service", "gateway"):
            self.ledger.muniment(f"{bureau}-admin", "certificate", "revoke", f"offices/{bureau}/{name}.pem")
        listing = (f"{bureau}-service", "record", "list", "--limit=1")
        wait_until("the members refuse it", lambda: self.ledger.muniment(*listing, code=None).returncode == 6)
        self._let_work_go_on()
        for name in ("service", "gateway"):
            self.ledger.issue(bureau, name)
        self.portal.central.install_certificate(bureau, "clients/gateway")
        self.stage.services[bureau].kill("relay")
        self.stage.services[bureau].start_relay()

    def restore_a_disk(self) -> None:
        """An operator starts the leader from a volume snapshot, which lacks what it has acknowledged since."""
        bureau = self.ledger.leader()
        member = self.ledger.members[bureau]
        data = self.ledger.machine(bureau) / "data"

        member.send_signal(signal.SIGSTOP)
        os.waitpid(member.pid, os.WUNTRACED)
        snapshot = shutil.copytree(data, self.ledger.home / "snapshot")
        member.send_signal(signal.SIGCONT)

        self.ledger.wait_ready()
        self._let_work_go_on()

        self.ledger.kill(bureau)
        shutil.rmtree(data)
        shutil.move(snapshot, data)
        self.ledger.start_all()

    def lose_a_machine(self) -> None:
        """Only the off-site repositories and one password are left, and they lack the last records."""
        ledger, bureau = self.ledger, self.random.choice(self.ledger.bureaus)
        machine, vault, backup = ledger.machine(bureau), ledger.home / f"vault-{bureau}", ledger.home / "backup"
        ledger.munimentd("setup", "issue", machine, "--backup")
        # The members run in their bureaus' directories, so only a copy without the data can be deployed.
        office = ledger.home / "office-copy"
        shutil.copytree(machine, office, ignore=shutil.ignore_patterns("data", "state"))
        config = office / "munimentd.toml"
        config.write_text(config.read_text().replace(str(machine), str(office)))
        ledger.munimentd("setup", "deploy", office, "--to=systemd", f"--backups={vault}")
        shutil.copy(office / "deploy.toml", machine)
        shutil.copytree(office / "restic", machine / "restic", dirs_exist_ok=True)
        shutil.rmtree(office)

        ledger.munimentd("setup", "save", machine)
        password = shutil.copy(machine / "restic/keys.password", ledger.office(bureau))
        ledger.munimentd("backup", "create", backup, f"--config={machine}/backup/munimentd.toml")
        restic = ENVIRONMENT | {"RESTIC_CACHE_DIR": f"{ledger.home}/restic", "RESTIC_REPOSITORY": f"{vault}/ledger"}
        restic |= {"RESTIC_PASSWORD_FILE": f"{machine}/restic/ledger.password"}
        run(["sh", ROOT / "deploy/jobs/muniment-offsite.sh", backup], environment=restic)

        ledger.kill(bureau)
        shutil.rmtree(machine)
        shutil.rmtree(backup)
        keys = [f"--repo={vault}/keys", f"--password-file={password}"]
        run(["restic", *keys, "restore", "latest", "--target", machine], environment=restic)
        run(["restic", "restore", "latest", "--target", backup], environment=restic)
        ledger.munimentd("backup", "restore", backup, ledger.config(bureau))
        shutil.rmtree(backup)
        ledger.start_all()
