"""Honest stories in which a scene's provider issues licences with commands, and its consumer relies on them."""

from collections.abc import Sequence

from consortium import FIRST_YEAR
from registry import CITIZENS
from stage import Scene, Steps, Story, rfc3339
from truth import Action, LicenceUse, claim

FIRST_DAY = f"--from={FIRST_YEAR}-03-01"
# An exit code of `licence check`.
UNKNOWN = 4


class Licence:
    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.number = f"licence:{scene.identifier()}"
        self.issuer = f"org:{scene.provider}"

    def _action(self, bureau: str, kind: str) -> Action:
        return Action(self.scene.name, bureau, kind, {"licence": self.number, "issuer": self.issuer})

    def _enter(self, kind: str, verb: str, *options: str, stdin: str = "") -> Steps:
        action = self._action(self.scene.provider, kind)
        yield from self.scene.enter(
            action, "licence", verb, self.number, "--issuer", self.issuer, *options, stdin=stdin
        )

    def issue(self, holders: Sequence[str], *options: str) -> Steps:
        keys = self.scene.stage.ledger.office(self.scene.provider) / "tag-keys"
        identifiers = "".join(f"cn-id:{holder}\n" for holder in holders)
        yield from self._enter("licence_issued", "issue", "--type=food", f"--keys={keys}", *options, stdin=identifiers)

        for _ in holders[1:]:
            self.scene.stage.truth.add(self._action(self.scene.provider, "licence_issued"))

    def renew(self, *options: str) -> Steps:
        yield from self._enter("licence_changed", "renew", *options)

    def check(self, holders: Sequence[str], code: int = 0) -> Steps:
        """A clerk checks it at the counter, and records the use. `holders` are those of this moment."""
        scene = self.scene
        options = ["--record", "--system=system:counter", "--mode=shown", f"--relying={scene.terms['grantee']}"]
        command = ["licence", "check", self.number, "--issuer", self.issuer, *options]
        result = yield from scene.command(scene.consumer, *command, code=code)

        use = scene.stage.truth.add(self._action(scene.consumer, "licence_used"))
        use.leaf = result["recorded"]["leaf"]
        self._list(use, holders)

    def use(self, holders: Sequence[str]) -> Action:
        """A service's report, which is not sent yet. The service has not asked the ledger."""
        use = self.scene.licence_use(self.number, issuer=self.issuer)
        self._list(use, holders)
        return use

    def _list(self, use: Action, holders: Sequence[str]) -> None:
        self.scene.stage.truth.licence_uses += [LicenceUse(self.scene.provider, holder, use) for holder in holders]


def licence_changes_hands(scene: Scene) -> Steps:
    """A couple sell their shop. The issuer enters that only after the buyer has shown the licence."""
    licence = Licence(scene)
    buyer, *sellers = scene.random.sample(CITIZENS, 3)
    yield from licence.issue(sellers, FIRST_DAY, "--no-end")
    yield from licence.check(sellers)
    reported_late = licence.use(sellers)

    sold_ms = scene.now_ms() + 1
    while scene.now_ms() <= sold_ms:
        yield
    yield from licence.check([buyer])

    yield from scene.later()
    yield from licence.issue([buyer], "--new-term", f"--from={rfc3339(sold_ms)}", "--no-end")
    scene.send(reported_late, licence.use([buyer]))


def licence_entered_late(scene: Scene) -> Steps:
    """It is unknown at its first check."""
    licence = Licence(scene)
    holders = scene.random.sample(CITIZENS, 1)
    yield from licence.check(holders, code=UNKNOWN)

    yield from scene.later()
    yield from licence.issue(holders, FIRST_DAY, "--no-end")
    yield from licence.check(holders)


def last_day_mistyped(scene: Scene) -> Steps:
    """The licence seems to have expired, until its issuer renews it without a gap."""
    licence = Licence(scene)
    holders = scene.random.sample(CITIZENS, 1)
    yield from licence.issue(holders, FIRST_DAY, f"--until={FIRST_YEAR}-12-31")

    use = licence.use(holders)
    noticed = claim("withdrawn", scene.consumer, scene.provider, source="own")
    use.flags = {"L01"}
    use.findings = [noticed.covered(by=scene.provider)]
    use.in_inbox = [noticed.covered(by=None)]
    yield from scene.record(use)

    yield from scene.later()
    yield from licence.renew(f"--from={FIRST_YEAR + 1}-01-01", f"--until={FIRST_YEAR + 70}-12-31")
    yield from licence.check(holders)


STORIES: list[Story] = [licence_changes_hands, licence_entered_late, last_day_mistyped]
