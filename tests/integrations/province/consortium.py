"""The bureaus and their members, set up and governed as the operator's guide says.

`ledger/BUREAU` is a member's machine. `offices/BUREAU` has what its staff and services keep elsewhere.
"""

import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness import PATIENCE_S, Json, Ledger, event, wait_until, with_clock

FOUNDERS = ("hefei", "bozhou", "wuhu", "fuyang")
NEWCOMER = "chuzhou"
# These two have no member, and connect with outside certificates.
SUPERVISOR = "supervisor"
COUNTY = "feixi"
SHARING_ROLES = ["ROLE_PROVIDER", "ROLE_CONSUMER"]
ORIGIN = "anhui.example/ledger/province"
DAY_S = 86_400
FIRST_YEAR = 2024
# The member whose word the bureaus without one take.
TRUSTED_MEMBER = "--trusted-member=hefei.example"


class Consortium(Ledger):
    def __init__(self, home: Path, programs: Path, suite: str) -> None:
        (home / "ledger").mkdir()
        (home / "ledger/contexts.toml").touch()
        super().__init__(home, programs)
        self.suite = suite
        self.numbers: dict[str, int] = {}
        self.has_newest_rules = False
        # The programs and the further settings of each member.
        self.builds: dict[str, tuple[Path, Sequence[str]]] = {}

    @property
    def offices(self) -> list[str]:
        """The bureaus that share data, with or without a member."""
        return [*self.bureaus, COUNTY]

    def environment(self) -> Mapping[str, str]:
        return with_clock(self.offset_s)

    def start(self, bureau: str, programs: Path | None = None, settings: Sequence[str] = ()) -> None:
        """A member keeps its programs and settings until it is given others."""
        if programs:
            self.builds[bureau] = programs, settings
        programs, settings = self.builds[bureau]
        options = [self.config(bureau), *(f"--set={it}" for it in settings)]
        self.launch(bureau, [programs / "munimentd", "serve", *options])

    def machine(self, bureau: str) -> Path:
        return self.home / "ledger" / bureau

    def office(self, bureau: str) -> Path:
        return self.home / "offices" / bureau

    def config(self, bureau: str) -> str:
        return f"--config={self.machine(bureau)}/munimentd.toml"

    def found(self) -> None:
        """Starts the founders' members, which admit the supervisor and the county."""
        founders = [self._create(bureau) / "founder.toml" for bureau in FOUNDERS]
        options = ["--origin", ORIGIN, "--suite", self.suite, "--out=ledger/founding"]
        self.munimentd("founding", *options, *founders)
        for bureau in FOUNDERS:
            self._finish(bureau, "--founding=ledger/founding", *(["--first"] if bureau == FOUNDERS[0] else []))
            self.start(bureau, self.programs)
        shutil.copy(self.machine(FOUNDERS[0]) / "trust.json", self.home / "ledger")
        self.wait_ready()
        for number, bureau in enumerate(FOUNDERS, 1):
            self._open_office(bureau, number)
        for bureau in FOUNDERS:
            self._assign_names(bureau)

        self.admit_without_member(SUPERVISOR, 100, ["ROLE_SUPERVISOR"])
        self._admit_county()

    def join(self, bureau: str) -> None:
        self.approve(self.change_members("hefei-admin", "member", "invite", self._create(bureau) / "join-request"))
        self._finish(bureau, f"--invitation={bureau}.invitation")
        self.start(bureau, *self.builds["hefei"])
        self.muniment("hefei-admin", "member", "list", "--wait", str(4 * PATIENCE_S))
        self.wait_ready()
        (number,) = (it["number"] for it in self.json("hefei", "bureau", "list") if it["code"] == bureau)
        self._open_office(bureau, number)
        for context in self.numbers:
            self.muniment(context, "member", "sync")
        self._assign_names(bureau)

    def _create(self, bureau: str) -> Path:
        own = self.reserve(bureau, "client", "peer", "internal")
        options = ["--origin", ORIGIN, "--suite", self.suite, "--code", bureau, "--region=gbt2260:340000"]
        options += [f"--trust-domain={bureau}.example", "--peer-address", own["peer"]]
        self.munimentd("setup", "new", self.machine(bureau), *options, "--client-address", own["client"])
        return self.machine(bureau) / "keys"

    def _finish(self, bureau: str, *options: str) -> None:
        internal = self.addresses[bureau]["internal"]
        self.munimentd("setup", "finish", self.machine(bureau), "--internal-listen", internal, *options)
        self.bureaus.append(bureau)
        self.endpoints.append(self.addresses[bureau]["client"])

    def _open_office(self, bureau: str, number: int) -> None:
        self.numbers[bureau] = number
        office = self.office(bureau)
        office.mkdir(parents=True)
        for name in ("trust.json", "founding", "ca.pem"):
            shutil.copy(self.machine(bureau) / name, office)
        self._install(bureau, "client", bureau)
        self._install(bureau, "admin", f"{bureau}-admin")
        self.issue(bureau, "service", "--role=client", "--whole-bureau")

    def renew_certificates(self) -> None:
        """Starts the stopped members with new certificates, and has them admit new outside ones."""
        for bureau in self.bureaus:
            self.munimentd("setup", "issue", self.machine(bureau))
            self._install(bureau, "client", bureau)
            self._install(bureau, "admin", f"{bureau}-admin")
        self.start_all()

        for bureau in (SUPERVISOR, COUNTY):
            files = self.office(bureau) / "renewed"
            self._admit_certificate(bureau, files)
            options = [f"--certificate={files}.pem", f"--key={files}.key", f"--admission-key={files}.admission.key"]
            self.muniment(bureau, "context", "set", bureau, *options)

    def create_tag_keys(self, bureau: str) -> None:
        """The office has a copy, for the time in which the machine is lost."""
        keys = self.machine(bureau) / "tag-keys"
        self.muniment(bureau, "tag", "keys", keys, f"--from={FIRST_YEAR}")
        shutil.copytree(keys, self.office(bureau) / "tag-keys")

    def issue(self, bureau: str, name: str, *options: str) -> None:
        """Issues or renews a certificate, for the context `BUREAU-NAME`."""
        self.munimentd("setup", "issue", self.machine(bureau), "--client", name, *options)
        self._install(bureau, f"clients/{name}", f"{bureau}-{name}")

    def _install(self, bureau: str, certificate: str, context: str) -> None:
        office = self.office(bureau)
        pem, key = (shutil.copy(self.machine(bureau) / f"{certificate}.{end}", office) for end in ("pem", "key"))
        options = [f"--certificate={pem}", f"--key={key}", f"--trust={office}/trust.json", f"--state={office}/state"]
        options += [f"--endpoint={self.addresses[bureau]['client']}", f"--founding={office}/founding"]
        self.muniment(context, "context", "set", context, *options)

    def _assign_names(self, bureau: str) -> None:
        names = [f"org:{bureau}", *(f"{scheme}:{bureau}-*" for scheme in ("org", "http", "dataset"))]
        self.approve(self.json("hefei-admin", "party", "add", str(self.numbers[bureau]), *names))

    def admit_without_member(self, bureau: str, number: int, roles: list[str]) -> None:
        """Registers a body, and admits the certificate of its new context."""
        self.numbers[bureau] = number
        entry = {"number": number, "code": f"gov:{bureau}", "name": bureau, "region": "gbt2260:340000", "roles": roles}
        record = event("bureau_registered", entry, occurred_at={"from_ms": self.now_ms()})
        self.approve(self.submit("hefei-admin", record))

        office = self.office(bureau)
        office.mkdir()
        self._admit_certificate(bureau, office / "outside")
        self.muniment(bureau, "context", "set", bureau, f"--state={office}/state", TRUSTED_MEMBER)

    def _admit_certificate(self, bureau: str, files: Path) -> None:
        number = f"--bureau={self.numbers[bureau]}"
        request = self.json(bureau, "outside", "request", "--founding=ledger/founding", number, f"--out={files}")

        options = [number, "--fingerprint", request["fingerprint"]]
        self.approve(self.json("hefei-admin", "outside", "admit", request["request"], *options))

    def _admit_county(self) -> None:
        """Its relay has the same certificate as its staff, and calls only Hefei's member."""
        self.admit_without_member(COUNTY, 101, SHARING_ROLES)
        self._assign_names(COUNTY)
        self.machine(COUNTY).mkdir()

        service = f"{COUNTY}-service"
        office = self.office(COUNTY)
        options = ["--founding=ledger/founding", f"--trust={office}/trust.json", f"--state={office}/state"]
        options += [f"--certificate={office}/outside.pem", f"--key={office}/outside.key"]
        options += [f"--admission-key={office}/outside.admission.key"]
        self.muniment(COUNTY, "context", "set", service, *options)
        self.muniment(COUNTY, "context", "set", service, f"--endpoint={self.addresses['hefei']['client']}")

    def approve(self, proposal: Json, *options: str) -> Json:
        """Three bureaus are a majority of four, and of five."""
        for bureau in FOUNDERS[1:3]:
            self.change_members(f"{bureau}-admin", "proposal", "approve", str(proposal["leaf"]), *options)
        return proposal

    def adopt_newest_rules(self) -> None:
        def is_in_force() -> bool:
            said = [self.muniment(f"{bureau}-admin", "cluster", "upgrade", "--yes").stdout for bureau in self.bureaus]
            return "rules version 6 is in force" in said[-1]

        wait_until("the bureaus adopt the rules", is_in_force)
        self.has_newest_rules = True

    def skip_days(self, days: int) -> None:
        self.move_clocks(self.offset_s + days * DAY_S)

    def move_clocks(self, offset_s: int) -> None:
        """Restarts all members with later clocks."""
        self.stop_all()
        self.offset_s = offset_s
        self.start_all()
