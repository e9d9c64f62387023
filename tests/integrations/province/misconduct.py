"""Planted misuses, a rival's lies, and what staff and the supervisor do about them."""

from applications import refuse
from consortium import SUPERVISOR
from harness import Json
from registry import CITIZENS, KEEPER, REVOKED
from stage import Scene, Steps, Story, year
from truth import Action, Case, Exchange, claim

RIVAL = "fuyang"
ANSWERS = {"accept": "accepted", "explain": "explained", "deny": "denied"}


def reply(scene: Scene, action: Action, type: str, verb: str, duplicate: Action | None = None) -> None:
    """The consumer will answer one finding. `duplicate` is the other side's report, if that shows it too."""

    def write() -> None:
        text, label = scene.identifier(), type.replace("_", "-")
        scene.stage.ledger.muniment(scene.consumer, "finding", verb, str(action.leaf), "--type", label, "--text", text)
        note = {"note": f"muniment/v1/reply {verb} {label}: {text}"}
        action.follow_up.append(scene.stage.truth.add(Action(scene.name, scene.consumer, "annotated", note)))

        state = "established" if verb == "accept" else "answered"
        settle(action, type, state=state, reason=ANSWERS[verb])
        if duplicate:
            settle(duplicate, type, state=state, reason=ANSWERS[verb])

    scene.stage.paperwork.append(write)


def try_case(scene: Scene, action: Action, type: str, outcome: str) -> None:
    """The supervisor will open a case about one finding, and close it after the consumer's denial."""

    def write() -> None:
        ledger, label, text = scene.stage.ledger, type.replace("_", "-"), scene.identifier()
        options = ["--against", scene.consumer, "--type", label, "--answer-by=2999-01-01", "--ground=See the record"]
        case = str(ledger.json(SUPERVISOR, "case", "open", str(action.leaf), *options)["leaf"])
        ledger.muniment(scene.consumer, "finding", "deny", case, "--text", text)
        ledger.muniment(SUPERVISOR, "case", "close", case, "--outcome", outcome, "--text", text)
        written = [
            Action(scene.name, SUPERVISOR, "case_opened", {"leaves": [action.leaf]}),
            Action(scene.name, scene.consumer, "annotated", {"note": f"muniment/v1/reply deny {label}: {text}"}),
            Action(scene.name, SUPERVISOR, "case_closed", {"finding": text}),
        ]
        action.follow_up += map(scene.stage.truth.add, written)
        scene.stage.truth.cases.append(Case(scene.consumer, written[0], outcome))

        settle(action, type, state="established" if outcome == "upheld" else "cleared", reason=outcome)

    scene.stage.paperwork.append(write)


def settle(action: Action, type: str, **fields: Json) -> None:
    action.findings = [finding._replace(**fields) if finding.type == type else finding for finding in action.findings]


def accusation(scene: Scene) -> Action:
    """The provider's report of an access for another purpose, of which the consumer says nothing."""
    report = scene.lone_report(0, purpose="marketing")
    report.flags = {"A08"}
    report.findings = [claim(it, scene.consumer, scene.provider) for it in ("outside_grant", "missing")]
    return report


def used_after_the_end(scene: Scene) -> Steps:
    yield from scene.new_grant()
    yield from scene.decide(scene.random.choice(["revoked", "suspended"]))

    provided, consumed = scene.exchange().shown_by_both("outside_grant", "A03")
    scene.send(provided, consumed)
    reply(scene, consumed, "outside_grant", "explain", duplicate=provided)


def used_for_another_purpose(scene: Scene) -> None:
    provided, consumed = scene.exchange(purpose="marketing").shown_by_both("outside_grant", "A08")
    scene.send(provided, consumed)
    reply(scene, consumed, "outside_grant", "accept", duplicate=provided)


def used_during_a_suspension(scene: Scene) -> Steps:
    """The resumption does not cover the time before it."""
    yield from scene.new_grant()
    yield from scene.decide("suspended")
    yield from scene.record(*scene.exchange().shown_by_both("outside_grant", "A03"))
    yield from scene.decide("resumed")


def used_without_a_grant(scene: Scene) -> None:
    scene.send(*scene.exchange(authorisation=None).shown_by_both("outside_grant", "A01"))


def used_after_a_refusal(scene: Scene) -> Steps:
    data_set = yield from refuse(scene)

    provided, consumed = scene.exchange(authorisation=None, data_set=data_set).shown_by_both("outside_grant", "A01")
    scene.send(provided, consumed)
    reply(scene, consumed, "outside_grant", "deny", duplicate=provided)


def quota_exceeded(scene: Scene) -> Steps:
    """A larger quota does not excuse what was reported before it."""
    yield from scene.new_grant(quota_rows=10)
    yield from scene.record(*scene.exchange(rows=10).reports)
    yield from scene.record(*scene.exchange(rows=1).shown_by_both("over_quota", "A09"))
    yield from scene.amend(quota_rows=100)


def misuse_concealed(scene: Scene) -> None:
    scene.send(report := accusation(scene))
    try_case(scene, report, "outside_grant", "upheld")


def revoked_licence_used(scene: Scene) -> Steps:
    use = scene.licence_use((yield from scene.licence(REVOKED)))
    use.flags, use.findings = {"L01"}, [claim("withdrawn", scene.consumer, KEEPER, source="own")]
    scene.send(use)
    reply(scene, use, "withdrawn", "accept")


# In the lies, the rival is the provider, and the consumer is its victim.


def misuse_invented(scene: Scene) -> None:
    scene.send(report := accusation(scene))
    reply(scene, report, "missing", "deny")
    try_case(scene, report, "outside_grant", "dismissed")


def acceptance_forged(scene: Scene) -> Steps:
    yield from scene.record(report := accusation(scene))
    note = "muniment/v1/reply accept outside-grant: We admit it"
    scene.send(scene.action(RIVAL, "annotated", target=report.cited(), note=note))


def contradict(exchange: Exchange, type: str) -> None:
    lie, true = exchange.reports
    exchange.status, lie.flags = "mismatched", None
    lie.findings = [claim(it, exchange.consumer, RIVAL) for it in (type, "differs")]
    true.findings = [claim("differs", RIVAL, exchange.consumer)]


def rows_inflated(scene: Scene) -> Steps:
    yield from scene.new_grant(quota_rows=10)
    contradict(exchange := scene.exchange(rows=4), "over_quota")
    exchange.reports[0].body["rows"] = 4_000
    for report in exchange.reports:
        yield from scene.record(report)


def report_rewritten(scene: Scene) -> Steps:
    """The rival "corrects" its own report and its victim's."""
    contradict(exchange := scene.exchange(), "outside_grant")
    yield from scene.record(*exchange.reports)
    yield from scene.later()
    scene.send(scene.correction(exchange.reports[0], "purpose", "marketing"))
    scene.send(scene.action(RIVAL, "corrected", target=exchange.reports[1].cited(), field="purpose", value="marketing"))


def confession_forged(scene: Scene) -> Steps:
    """The rival uses up a quota in its victim's name, with its victim's tag of a citizen."""
    yield from scene.new_grant(quota_rows=10)
    forged = scene.lone_report(1, "third_party", rows=4_000)
    forged.body["subject_tags"] = [scene.stage.tags[scene.consumer, year(scene.now_ms()), CITIZENS[0]]]
    forged.bureau, forged.flags, forged.use = RIVAL, None, None
    yield from scene.record(forged)
    scene.send(*scene.exchange(rows=10).reports)


def licence_use_forged(scene: Scene) -> Steps:
    use = scene.licence_use((yield from scene.licence(REVOKED)))
    use.bureau, use.flags = RIVAL, {"L01"}
    scene.send(use)


def terms_backdated(scene: Scene) -> Steps:
    """Between an access and its reports, the rival narrows and ends the grant, with effect from before the access."""
    yield from scene.new_grant(quota_rows=10)
    exchange, begun_ms = scene.exchange(rows=10), scene.terms["valid"]["from_ms"]
    yield from scene.decide("amended", effective_ms=begun_ms + 1, terms=scene.terms | {"quota_rows": 1})
    yield from scene.decide("amended", effective_ms=begun_ms + 2, terms=scene.terms | {"purposes": ["tax"]})
    yield from scene.record(scene.correction(scene.grant, "purposes", "tax"))
    yield from scene.decide(scene.random.choice(["revoked", "suspended"]), effective_ms=begun_ms)
    scene.send(*exchange.reports)


def correction_taken_back(scene: Scene) -> Steps:
    """The rival widens its grant by a correction, and undoes that between an access and its reports."""
    yield from scene.new_grant()
    yield from scene.record(scene.correction(scene.grant, "purposes", "care tax"))
    exchange = scene.exchange(purpose="tax")
    yield from scene.record(scene.correction(scene.grant, "purposes", "care"))
    for report in exchange.reports:
        report.flags = {"A08"}
        scene.send(report)


MISUSES: list[Story] = [
    used_after_the_end,
    used_for_another_purpose,
    used_during_a_suspension,
    used_without_a_grant,
    used_after_a_refusal,
    quota_exceeded,
    misuse_concealed,
    revoked_licence_used,
]
LIES: list[Story] = [
    misuse_invented,
    acceptance_forged,
    rows_inflated,
    report_rewritten,
    confession_forged,
    licence_use_forged,
    terms_backdated,
    correction_taken_back,
]
