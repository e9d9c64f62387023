"""Honest stories in which clerks publish, apply and grant with commands, and get some of it wrong."""

from collections.abc import Generator

from honest import covered_afterwards
from stage import SIDES, Scene, Steps, Story, rfc3339
from truth import Action, Application, Exchange


def publish(scene: Scene) -> Generator[None, None, str]:
    """Returns a new data set, which becomes that of the scene's exchanges."""
    data_set = f"dataset:{scene.provider}-{scene.identifier()}"
    provider = scene.terms["grantor"]
    scene.terms = scene.terms | {"data_sets": [data_set]}

    published = Action(scene.name, scene.provider, "catalogue_published", {"data_set": data_set, "provider": provider})
    yield from scene.enter(published, "catalogue", "publish", data_set, "--title=出生医学证明", "--provider", provider)
    return data_set


def apply(scene: Scene) -> Generator[None, None, Application]:
    data_set = yield from publish(scene)
    applicant = scene.terms["grantee"]

    applied = Action(scene.name, scene.consumer, "sharing_applied", {"applicant": applicant, "data_sets": [data_set]})
    options = ["--data-set", data_set, "--purpose=care", "--applicant", applicant]
    yield from scene.enter(applied, "application", "submit", *options)

    application = Application(scene.provider, scene.consumer, applied)
    scene.stage.truth.applications.append(application)
    return application


def granted(scene: Scene, grantee: str) -> Action:
    """A grant of the scene's data set, which its exchanges will cite."""
    body = {"grantee": grantee, "data_sets": scene.terms["data_sets"]}
    scene.grant = Action(scene.name, scene.provider, "authorisation_granted", body)
    return scene.grant


def approve(scene: Scene, application: Application, *options: str) -> Steps:
    grant = granted(scene, scene.terms["grantee"])
    yield from scene.enter(grant, "application", "approve", str(application.action.leaf), *options)
    application.state = "approved"


def refuse(scene: Scene) -> Generator[None, None, str]:
    """Returns the data set of an application that has been refused."""
    application = yield from apply(scene)
    yield from scene.later()

    denied = Action(scene.name, scene.provider, "authorisation_denied", {"application": application.action.cited()})
    yield from scene.enter(denied, "application", "refuse", str(application.action.leaf), "--reason=No legal basis")
    application.state = "refused"
    return str(scene.terms["data_sets"][0])


def amend(scene: Scene, *options: str) -> Steps:
    amended = Action(scene.name, scene.provider, "authorisation_amended", {"authorisation": scene.grant.cited()})
    yield from scene.enter(amended, "authorisation", "amend", str(scene.grant.leaf), *options)


def record_an_access(scene: Scene) -> Steps:
    """Both sides' clerks report it, and their commands find the grant."""
    body = {"exchange": scene.identifier(), "provider": scene.terms["grantor"], "consumer": scene.terms["grantee"]}
    body |= {"data_set": scene.terms["data_sets"][0], "purpose": "care"}
    options = [f"--{name.replace('_', '-')}={value}" for name, value in body.items()]

    exchange = Exchange(scene.provider, scene.consumer)
    for bureau, side in zip((scene.provider, scene.consumer), SIDES, strict=True):
        report = Action(scene.name, bureau, "access_executed", body | {"side": side, "outcome": "OUTCOME_SUCCEEDED"})
        yield from scene.enter(report, "access", "record", *options, "--rows=3")
        exchange.reports.append(report)

    scene.stage.truth.exchanges.append(exchange)


def application_approved(scene: Scene) -> Steps:
    application = yield from apply(scene)
    yield from scene.later()
    yield from approve(scene, application, "--quota=100")

    yield from record_an_access(scene)
    scene.send(*scene.exchange().reports)


def application_refused(scene: Scene) -> Steps:
    yield from refuse(scene)


def application_withdrawn(scene: Scene) -> Steps:
    application = yield from apply(scene)

    body = {"application": application.action.cited()}
    withdrawn = Action(scene.name, scene.consumer, "application_withdrawn", body)
    yield from scene.enter(withdrawn, "application", "withdraw", str(application.action.leaf))
    application.state = "withdrawn"


def application_forgotten(scene: Scene) -> Steps:
    yield from apply(scene)


def approval_mistyped(scene: Scene) -> Steps:
    """After a use, the grantor amends the purpose from the grant's first day."""
    application = yield from apply(scene)
    first_day = rfc3339(scene.now_ms())[:10]
    yield from approve(scene, application, "--purpose=crae")
    yield from scene.record(*covered_afterwards(scene, scene.exchange(), "A08"))

    yield from scene.later()
    yield from amend(scene, "--purpose=care", f"--at={first_day}")
    scene.send(*scene.exchange().reports)


def quota_mistyped(scene: Scene) -> Steps:
    """A digit is missing. After a use, the grantor amends the quota from the grant's first day."""
    application = yield from apply(scene)
    first_day = rfc3339(scene.now_ms())[:10]
    yield from approve(scene, application, "--quota=10")
    yield from scene.record(*covered_afterwards(scene, scene.exchange(rows=50), "A09", type="over_quota"))

    yield from scene.later()
    yield from amend(scene, "--quota=100", f"--at={first_day}")
    scene.send(*scene.exchange(rows=50).reports)


def approval_entered_late(scene: Scene) -> Steps:
    """It was given on paper. Nobody corrects the reports, which cite no grant."""
    application = yield from apply(scene)
    approved_at = rfc3339(scene.now_ms() - 1_000)
    yield from scene.record(*covered_afterwards(scene, scene.exchange(authorisation=None), "A01"))

    yield from scene.later()
    yield from approve(scene, application, f"--from={approved_at}")
    scene.send(*scene.exchange().reports)


def grantee_mistyped(scene: Scene) -> Steps:
    """The grant names another bureau's office. A new grant for the same time replaces it."""
    data_set = yield from publish(scene)
    bystander = next(it for it in ("hefei", "bozhou", "wuhu") if it not in (scene.provider, scene.consumer))
    command = ["authorisation", "grant", "--data-set", data_set, "--purpose=care"]
    begun_at = rfc3339(scene.now_ms())

    wrong = f"org:{bystander}-office"
    yield from scene.enter(granted(scene, wrong), *command, "--to", wrong)
    yield from scene.record(*covered_afterwards(scene, scene.exchange(), "A07"))

    yield from scene.later()
    yield from scene.decide("revoked")
    right = scene.terms["grantee"]
    yield from scene.enter(granted(scene, right), *command, "--to", right, f"--from={begun_at}")
    scene.send(*scene.exchange().reports)


STORIES: list[Story] = [
    application_approved,
    application_refused,
    application_withdrawn,
    application_forgotten,
    approval_mistyped,
    quota_mistyped,
    approval_entered_late,
    grantee_mistyped,
]
