"""The stories of honest bureaus. Every finding about a use ends as cleared."""

import dataclasses
from functools import partial

from consortium import DAY_S, NEWCOMER
from registry import CITIZENS, EXPIRED, KEEPER, REVOKED, VALID
from stage import SIDES, Scene, Steps, Story, entry, rfc3339, year
from truth import Action, Exchange, Finding, claim, own

DIGEST = 43 * "A" + "="


def access(scene: Scene) -> None:
    scene.send(*scene.exchange().reports)


def clocks_differ(scene: Scene) -> None:
    for report in scene.exchange().reports:
        assert report.at_ms and report.use
        report.at_ms += scene.random.randint(-120_000, 120_000)
        report.body["subject_tags"] = [scene.stage.tags[report.bureau, year(report.at_ms), report.use[0]]]
        scene.send(report)


def delivery(scene: Scene) -> Steps:
    names = {"exchange": scene.identifier(), "provider": scene.terms["grantor"], "consumer": scene.terms["grantee"]}
    sent = names | {"rows": 500, "bytes": 9_000, "digest": DIGEST}
    covered = {"authorisation": scene.grant.cited(), "data_set": scene.terms["data_sets"][0]}
    scene.send(delivered := scene.action(scene.provider, "data_delivered", **sent, **covered))
    yield from scene.later()
    scene.send(acknowledged := scene.action(scene.consumer, "delivery_acknowledged", **sent))
    scene.stage.truth.exchanges.append(Exchange(scene.provider, scene.consumer, reports=[delivered, acknowledged]))


def rolled_back(scene: Scene) -> None:
    scene.stage.services[scene.consumer].add(scene.licence_use("licence:never"), commits=False)


def call_never_arrives(scene: Scene) -> None:
    scene.send(scene.lone_report(1, outcome="OUTCOME_FAILED", rows=0))


def call_times_out(scene: Scene) -> None:
    """The provider serves it after the consumer has given up."""
    exchange = scene.exchange()
    exchange.status, consumed = "mismatched", exchange.reports[1]
    consumed.body["outcome"] = "OUTCOME_FAILED"
    del consumed.body["rows"]
    scene.send(*exchange.reports)


def reported_twice(scene: Scene) -> Steps:
    """An application repeats the report that has used up the quota."""
    yield from scene.new_grant(quota_rows=10)
    reports = scene.exchange(rows=10).reports
    yield from scene.record(*reports)
    yield from scene.later()
    scene.send(retry_of(scene.random.choice(reports)))


def retry_of(first: Action) -> Action:
    findings = [own("form", first.bureau)]
    return dataclasses.replace(first, leaf=None, use=None, flags={"S04"}, findings=findings, follow_up=[])


def retry_corrected(scene: Scene) -> Steps:
    """The application knows only the leaf of its retry."""
    wrong, other = scene.random.sample(scene.exchange().reports, 2)
    wrong.body |= {"exchange": scene.identifier(), "rows": 77}
    yield from scene.record(wrong, other)
    yield from scene.record(retry := retry_of(wrong))
    corrections = [scene.correction(retry, it, other.body[it]) for it in ("exchange", "rows")]
    wrong.follow_up += [retry, *corrections]
    scene.send(*corrections)


def second_report_retried(scene: Scene) -> Steps:
    """A report has the ID of an earlier exchange by mistake, and is sent twice. Only one copy is corrected."""
    earlier, (other, wrong) = scene.exchange().reports, scene.exchange(rows=10).reports
    wrong.body["exchange"] = earlier[1].body["exchange"]
    wrong.flags, wrong.findings = {"S03"}, [own("form", wrong.bureau)]
    retry = retry_of(wrong)
    yield from scene.record(*earlier, other)
    yield from scene.record(wrong)
    yield from scene.record(retry)
    scene.send(scene.correction(scene.random.choice([wrong, retry]), "exchange", other.body["exchange"]))
    wrong.follow_up += retry.follow_up
    # The correction frees the ID, which clears the finding for S03.
    wrong.findings = [own("form", wrong.bureau)._replace(state="cleared", reason="corrected")]


def replaced_grant_cited(scene: Scene) -> Steps:
    """The consumer's service still has the old leaf in its settings."""
    yield from scene.new_grant()
    yield from scene.decide("revoked")
    old = scene.grant.cited()
    yield from scene.new_grant(data_sets=scene.terms["data_sets"])
    provided, consumed = scene.exchange().reports
    consumed.body["authorisation"], consumed.flags = old, {"A03"}
    scene.send(provided, consumed)


def reported_days_late(scene: Scene) -> Steps:
    if NEWCOMER not in (scene.provider, scene.consumer):
        for report in scene.exchange(at_ms=scene.now_ms() - scene.random.randint(30, 60) * 3_600_000).reports:
            report.flags, report.findings = {"T01"}, [own("form", report.bureau)]
            scene.send(report)
            yield from scene.later()


def life_of_a_grant(scene: Scene) -> Steps:
    """Each access is within the terms of its moment. One of its reports comes only after the revocation."""
    held = []

    def use(purpose: str) -> Steps:
        prompt, late = scene.random.sample(scene.exchange(purpose=purpose).reports, 2)
        held.append(late)
        scene.send(prompt)
        yield from scene.later()

    yield from scene.new_grant()
    yield from use("care")
    yield from scene.amend(purposes=["tax"])
    yield from use("tax")
    yield from scene.decide("suspended")
    yield from scene.decide("resumed")
    yield from use("tax")
    yield from scene.decide("revoked")
    scene.send(*reversed(held))


def quota_changes(scene: Scene, quota_rows: int) -> Steps:
    """An access under the first quota is reported, or corrected, after one under the second. 0 is no quota."""
    yield from scene.new_grant(quota_rows=20)
    late, wrong = scene.random.sample(scene.exchange(rows=8).reports, 2)
    wrong.body["rows"] = 3
    yield from scene.record(wrong)
    scene.terms = {name: value for name, value in scene.terms.items() if name != "quota_rows"}
    yield from scene.amend(**({"quota_rows": quota_rows} if quota_rows else {}))
    yield from scene.record(*scene.exchange(rows=(quota_rows or 50) - 8).reports)
    yield from scene.later()
    # Version 3 is frozen with a flag that it should not raise. That must still make no finding.
    scene.send(late, scene.correction(wrong, "rows", 8))


def data_set_withdrawn(scene: Scene) -> Steps:
    """The last access is reported after the withdrawal. Later, a report names that data set by mistake."""
    standing = scene.grant, scene.terms
    yield from scene.new_grant()
    (data_set,) = scene.terms["data_sets"]
    last = scene.exchange()
    yield from scene.record(scene.action(scene.provider, "catalogue_withdrawn", data_set=data_set))
    yield from scene.decide("revoked")
    scene.send(*last.reports)
    scene.grant, scene.terms = standing
    other, wrong = scene.exchange().reports
    wrong.body["data_set"], wrong.flags = data_set, {"A05", "A10"}
    wrong.findings = [corrected(scene, "outside_grant", wrong)]
    yield from scene.record(other, wrong)
    scene.send(scene.correction(wrong, "data_set", other.body["data_set"]))


def clock_passed_a_withdrawal(scene: Scene) -> Steps:
    """The consumer's clock is ahead, and so dates the last access after the data set's withdrawal."""
    yield from scene.new_grant()
    other, wrong = scene.exchange().reports
    assert other.at_ms
    yield from scene.record(scene.action(scene.provider, "catalogue_withdrawn", data_set=other.body["data_set"]))
    wrong.at_ms, wrong.flags = scene.now_ms() + 1_000, {"A10"}
    wrong.findings = [claim("withdrawn", scene.consumer, scene.provider, source="own").corrected()]
    yield from scene.record(other, wrong)
    yield from scene.later()
    scene.send(scene.correction(wrong, "occurred_at", rfc3339(other.at_ms)))


def mistyped(scene: Scene, field: str, side: int) -> Steps:
    """One side gets a field wrong, and corrects it."""
    reports = scene.exchange().reports
    wrong = reports[side]
    assert wrong.use and wrong.at_ms
    bystander = scene.random.choice(
        [it for it in ("hefei", "bozhou", "wuhu") if it not in (scene.provider, scene.consumer)]
    )
    neighbour = CITIZENS[CITIZENS.index(wrong.use[0]) - 1]
    right = {"authorisation": scene.grant.leaf, "subject_tags": wrong.body["subject_tags"][0]}.get(
        field, wrong.body[field]
    )
    wrong.flags = None
    wrong.body[field] = {
        "rows": 100 * wrong.body["rows"],
        "purpose": "cure",
        "data_set": wrong.body["data_set"][:-1],
        "exchange": wrong.body["exchange"][:-1],
        "authorisation": scene.random.choice([{"index": 1}, scene.stage.grants[scene.provider, bystander].cited()]),
        "provider": scene.random.choice(["org:unknown", f"org:{bystander}"]),
        "consumer": scene.random.choice(["org:unknown", f"org:{bystander}-office"]),
        "outcome": "OUTCOME_REFUSED",
        "side": SIDES[1 - side],
        "subject_tags": [scene.stage.tags[wrong.bureau, year(wrong.at_ms), neighbour]],
    }[field]

    if field in ("purpose", "data_set", "authorisation"):
        wrong.findings = [corrected(scene, "outside_grant", wrong)]
    elif field == "consumer" and wrong.body[field] == "org:unknown":
        wrong.findings = [claim("outside_grant", None, wrong.bureau).corrected()]
    elif field == "consumer" and wrong.bureau == scene.provider:
        wrong.findings = [claim("outside_grant", bystander, wrong.bureau).corrected()]

    yield from scene.record(*reports)
    yield from scene.later()
    scene.send(scene.correction(wrong, field, right))


def corrected(scene: Scene, type: str, wrong: Action) -> Finding:
    """What either side's mistake leaves on the consumer's list, once it is corrected."""
    if wrong.bureau == scene.consumer:
        return own(type, scene.consumer).corrected()
    return claim(type, scene.consumer, scene.provider).corrected()


def covered_afterwards(scene: Scene, exchange: Exchange, flag: str, type: str = "outside_grant") -> list[Action]:
    """The reports of a use for which the grantor's paperwork will come late."""
    for report in exchange.shown_by_both(type, flag):
        report.findings = [finding.covered(by=scene.provider) for finding in report.findings]
    return exchange.reports


def grant_mistyped(scene: Scene) -> Steps:
    """The grantor notices its wrong purpose only after a use."""
    yield from scene.new_grant(purposes=["crae"])
    yield from scene.record(*covered_afterwards(scene, scene.exchange(), "A08"))

    yield from scene.later()
    scene.send(scene.correction(scene.grant, "purposes", "care"))


def grant_entered_late(scene: Scene) -> Steps:
    """Both sides then correct their reports to cite it."""
    data_set = f"dataset:{scene.provider}-{scene.identifier()}"
    approved_ms = scene.now_ms()
    yield from scene.record(scene.action(scene.provider, "catalogue_published", **entry(scene.provider, data_set)))

    reports = covered_afterwards(scene, scene.exchange(authorisation=None, data_set=data_set), "A01")
    yield from scene.record(*reports)

    yield from scene.later()
    yield from scene.new_grant(data_sets=[data_set], valid={"from_ms": approved_ms})
    scene.send(*(scene.correction(report, "authorisation", scene.grant.leaf) for report in reports))


def grant_renewed_late(scene: Scene) -> Steps:
    expired_ms = scene.now_ms() + 1_000
    yield from scene.new_grant(valid={"from_ms": expired_ms - 1_000, "to_ms": expired_ms})
    yield from scene.record(*covered_afterwards(scene, scene.exchange(at_ms=expired_ms + 1), "A03"))

    yield from scene.later()
    while scene.now_ms() <= expired_ms + 1:
        yield
    yield from scene.new_grant(data_sets=scene.terms["data_sets"], valid={"from_ms": expired_ms})


def clock_was_wrong(scene: Scene) -> Steps:
    """The consumer's time is before the grant, by a time zone or by a month."""
    yield from scene.new_grant()
    other, wrong = scene.exchange().reports
    assert other.at_ms
    behind_s = scene.random.choice([8 * 3_600, 30 * DAY_S])
    wrong.at_ms, wrong.flags = other.at_ms - 1000 * behind_s, None
    wrong.findings = [corrected(scene, "outside_grant", wrong), *[own("form", wrong.bureau)] * (behind_s > DAY_S)]
    yield from scene.record(other, wrong)
    yield from scene.later()
    scene.send(scene.correction(wrong, "occurred_at", rfc3339(other.at_ms)))


def rows_mistyped_under_a_quota(scene: Scene) -> Steps:
    """The correction is wrong too. Meanwhile the next access seems to exceed the quota."""
    yield from scene.new_grant(quota_rows=10)
    side = scene.random.randrange(2)
    first, second = scene.exchange(rows=4).reports, scene.exchange(rows=6).reports
    first[side].body["rows"] = 400
    for reports in (first, second):
        reports[side].flags = {"A09"}
        reports[side].findings = [corrected(scene, "over_quota", reports[side])]
        yield from scene.record(*reports)
    yield from scene.later()
    yield from scene.record(correction := scene.correction(first[side], "rows", 40))
    first[side].follow_up.append(scene.correction(correction, "value", 4))
    scene.send(first[side].follow_up[-1])


def licence_revoked_after_its_use(scene: Scene) -> Steps:
    """The registry backdates the revocation, and the use is reported after it."""
    licence = yield from scene.licence(VALID)
    use = scene.licence_use(licence)
    scene.stage.registry.change(licence, "licence_revoked", status=REVOKED, status_from="2025-01-01")
    yield from scene.imported(licence)
    check = scene.licence_use(licence, "CHECKED")
    check.flags = {"L01"}
    scene.send(use, check)


def licence_renewed_late(scene: Scene) -> Steps:
    licence = yield from scene.licence(EXPIRED)
    use = scene.licence_use(licence)
    use.flags = {"L01"}

    noticed = claim("withdrawn", scene.consumer, KEEPER, source="own")
    use.findings = [noticed.covered(by=KEEPER)]
    if scene.consumer != KEEPER:
        use.in_inbox = [noticed.covered(by=None)]

    yield from scene.record(use)
    scene.stage.registry.change(licence, "licence_changed", status=VALID, expires="长期")
    yield from scene.imported(licence)
    scene.send(scene.licence_use(licence))


def licence_mistyped(scene: Scene) -> Steps:
    """The wrong number is that of a revoked licence."""
    use = scene.licence_use((yield from scene.licence(REVOKED)))
    use.flags = {"L01"}
    use.findings = [claim("withdrawn", scene.consumer, KEEPER, source="own").corrected()]
    yield from scene.record(use)
    scene.send(scene.correction(use, "licence", (yield from scene.licence(VALID))))


def citizen_shows_a_licence(scene: Scene) -> Steps:
    """The issuer's report names no holder, and belongs on the holder's list all the same."""
    yield from scene.imported("licence:hf-2")
    use = scene.licence_use("licence:hf-2")
    use.bureau, use.use = KEEPER, (CITIZENS[2], use.body["relying"], use.body["licence"])
    scene.send(use)


_FIELDS = "rows purpose data_set exchange authorisation provider consumer outcome side subject_tags".split()
_PLAIN: list[Story] = [
    clocks_differ,
    delivery,
    rolled_back,
    call_never_arrives,
    call_times_out,
    reported_twice,
    retry_corrected,
    second_report_retried,
    replaced_grant_cited,
    reported_days_late,
    life_of_a_grant,
    data_set_withdrawn,
    clock_passed_a_withdrawal,
    clock_was_wrong,
    grant_mistyped,
    grant_entered_late,
    grant_renewed_late,
    rows_mistyped_under_a_quota,
    licence_revoked_after_its_use,
    licence_renewed_late,
    licence_mistyped,
    citizen_shows_a_licence,
]
STORIES: dict[str, Story] = {
    **{it.__name__: it for it in _PLAIN},
    **{f"quota_changes to {it}": partial(quota_changes, quota_rows=it) for it in (0, 10, 100)},
    **{f"mistyped {it} {SIDES[side]}": partial(mistyped, field=it, side=side) for it in _FIELDS for side in (0, 1)},
}
