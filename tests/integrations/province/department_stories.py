"""Stories in which one department grants to another in a sheet, and its service asks for permits."""

from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor

from audit import KNOWN_FIELDS
from departments import Department, Sheet, SheetGrant
from service import ask_for_permits
from stage import DONE_ALREADY, Scene, Steps, Story
from truth import Action, Exchange

# The exit code of an import that has held back a row.
CONFLICT = 2


class Sharing:
    """A new data set that a department of the scene's provider shares with one of its consumer."""

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.provider = self._department_of(scene.provider)
        self.consumer = self._department_of(scene.consumer)
        self.data_set = f"dataset:{scene.provider}-{scene.identifier()}"
        scene.terms = {"grantor": self.provider.party, "grantee": self.consumer.party, "data_sets": [self.data_set]}

    def _department_of(self, bureau: str) -> Department:
        return self.scene.random.choice([it for it in self.scene.stage.departments if it.bureau == bureau])

    def _note(self, action: Action) -> Action:
        """Both departments must be able to read it."""
        self.provider.actions.append(action)
        self.consumer.actions.append(action)
        return action

    def _note_decision(self, how: str, **body: object) -> Action:
        action = Action(self.scene.name, self.scene.provider, f"authorisation_{how}", body)
        return self._note(self.scene.stage.truth.add(action))

    def note_change(self, how: str) -> None:
        self._note_decision(how, authorisation=self.scene.grant.cited())

    def note_grant(self, quota: str) -> SheetGrant:
        self.scene.grant = self._note_decision("granted", grantee=self.consumer.party, data_sets=[self.data_set])
        self.scene.grant.leaf = int(self.row(self.provider.given())["leaf"])

        self.provider.grants.append(SheetGrant(self.scene.grant, quota))
        return self.provider.grants[-1]

    def row(self, sheet: Sheet) -> dict[str, str]:
        return sheet.row(lambda row: row["data_sets"] == self.data_set)

    def publish(self) -> None:
        sheet = self.provider.catalogue()
        sheet.rows.append({"data_set": self.data_set, "title": "居民健康档案"})
        sheet.load()

        body = {"data_set": self.data_set, "provider": self.provider.party}
        self.scene.stage.truth.add(Action(self.scene.name, self.scene.provider, "catalogue_published", body))

    def grant(self, quota: str) -> SheetGrant:
        """The clerk imports the sheet twice by mistake."""
        self.publish()

        sheet = self.provider.given()
        sheet.rows.append({"grantee": self.consumer.party, "data_sets": self.data_set, "purposes": "care"})
        sheet.rows[-1]["quota"] = quota
        sheet.load()
        sheet.load()
        return self.note_grant(quota)

    def edit(self, how: str, **cells: str) -> None:
        sheet = self.provider.given()
        self.row(sheet).update(cells)
        sheet.load()
        self.note_change(how)

    def calls(self, count: int, rows: int) -> Generator[None, None, list[Exchange]]:
        """The consumer makes so many calls at once. Its own reports are not sent yet."""
        stage = self.scene.stage
        exchanges = [self.scene.exchange(rows=rows) for _ in range(count)]
        planned = [_planned(exchange.reports[0]) for exchange in exchanges]

        service = stage.permit_drivers[self.provider.language]
        leaves = yield from self.scene.at_desk(
            lambda: ask_for_permits(service, stage.ledger.home, self.provider.context, planned)
        )

        for exchange, leaf in zip(exchanges, leaves, strict=True):
            self._note_outcome(exchange, leaf)
        return exchanges

    def _note_outcome(self, exchange: Exchange, leaf: int | None) -> None:
        provided, consumed = map(self._note, exchange.reports)
        if leaf is None:
            for report in exchange.reports:
                report.body["outcome"] = "OUTCOME_REFUSED"
                del report.body["rows"]

        provided.leaf = leaf
        provided.at_ms = None
        provided.body = {name: provided.body[name] for name in KNOWN_FIELDS[provided.kind]}
        self.scene.stage.truth.add(provided)
        consumed.at_ms = self.scene.now_ms()

    def serve(self, calls: int, rows: int, served: int) -> Steps:
        """So many of the calls must be served. The consumer reports all through its bureau's outbox."""
        exchanges = yield from self.calls(calls, rows)

        count = sum(exchange.is_served() for exchange in exchanges)
        assert count == served, f"{self.scene.name}: {count} of {calls} calls were served, not {served}"
        yield from self.scene.record(*(exchange.reports[1] for exchange in exchanges))


def _planned(report: Action) -> dict[str, object]:
    """The service knows neither the grant nor the outcome."""
    body = {name: value for name, value in report.body.items() if name not in ("authorisation", "outcome")}
    return {"actor": {"system": "system:service"}, report.kind: body}


def callers_share_a_quota(scene: Scene) -> Steps:
    """Three of five calls fit. The clerk then raises the quota."""
    sharing = Sharing(scene)
    grant = yield from scene.at_desk(lambda: sharing.grant(quota="10"))
    yield from sharing.serve(calls=5, rows=3, served=3)

    yield from scene.later()
    yield from scene.at_desk(lambda: sharing.edit("amended", quota="20"))
    grant.quota = "20"
    yield from sharing.serve(calls=4, rows=3, served=3)


def clerks_grant_at_once(scene: Scene) -> Steps:
    """Two clerks enter the same paper. There is one grant, and so one quota."""
    sharing = Sharing(scene)
    provider = sharing.provider
    command = ["authorisation", "grant", "--to", sharing.consumer.party, "--data-set", sharing.data_set]
    command += ["--purpose=care", "--quota=4"]

    def collide() -> None:
        sharing.publish()
        with ThreadPoolExecutor() as clerks:
            contexts = (provider.context, provider.colleague)
            done = list(clerks.map(lambda it: provider.ledger.muniment(it, *command, code=None), contexts))

        assert sorted(it.returncode for it in done) == [0, DONE_ALREADY], done
        sharing.note_grant(quota="4")

    yield from scene.at_desk(collide)
    yield from sharing.serve(calls=2, rows=3, served=1)


def stale_sheet_meets_a_suspension(scene: Scene) -> Steps:
    """One clerk suspends a grant, while the other edits a list in which it is still in force."""
    sharing = Sharing(scene)
    provider = sharing.provider
    grant = yield from scene.at_desk(lambda: sharing.grant(quota="10"))
    stale = yield from scene.at_desk(provider.given)

    suspend = ["authorisation", "suspend", str(scene.grant.leaf), "--reason=Under review"]
    yield from scene.at_desk(lambda: provider.ledger.muniment(provider.colleague, *suspend))
    sharing.note_change("suspended")
    grant.state = "suspended"

    yield from scene.later()
    sharing.row(stale)["quota"] = "1000"
    yield from scene.at_desk(lambda: stale.load(code=CONFLICT))


def called_after_a_revocation(scene: Scene) -> Steps:
    """The permit stops the misuse, which stays an attempt."""
    sharing = Sharing(scene)
    grant = yield from scene.at_desk(lambda: sharing.grant(quota=""))
    yield from sharing.serve(calls=1, rows=3, served=1)

    yield from scene.at_desk(lambda: sharing.edit("revoked", state="revoked", reason="项目结束"))
    grant.state = "revoked"

    (exchange,) = yield from sharing.calls(count=1, rows=3)
    assert not exchange.is_served(), f"{scene.name}: a call was served under a revoked grant"
    _, consumed = exchange.shown_by_both("attempt", "A03")
    scene.send(consumed)


STORIES: list[Story] = [callers_share_a_quota, clerks_grant_at_once, stale_sheet_meets_a_suspension]
MISUSES: list[Story] = [called_after_a_revocation]
