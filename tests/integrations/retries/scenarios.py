"""The rows of the table in docs/reference/errors.md.

A scenario is written for one library, and played for all of them side by side on one new ledger. `yield ACTION` waits
until every library has come that far, and then runs the action once. It returns a remark for the report, if any. The
runner then checks that the ledger has each record as often as its call's ending allows.
"""

import time
from collections.abc import Callable, Generator

from cluster import BUREAUS, run, wait_until
from driver import Call, Driver
from ledger import Client, Ledger
from permit_callers import PermitCallers
from proxy import Proxy

Steps = Generator[Callable[[], object], None, str | None]
Scenario = Callable[[Ledger, Driver], Steps]

WRITES = ("single", "crowd", "batch", "stream")
VERBS = (*WRITES, "read")
# The libraries' default.
DEADLINE_S = 30
# Longer than two rounds of probes, each a pause and a time-out of 2 s.
PROBING_S = 9
QUOTA = 1000


def meet() -> None:
    """The action at which the libraries only wait for each other."""


def connected(ledger: Ledger, driver: Driver, verbs: tuple[str, ...], has_key: bool = True) -> dict[str, Client]:
    """A client for each verb, so that each meets the fault by itself. All have written through the own member."""
    clients = {verb: Client(ledger, driver, has_key=has_key) for verb in verbs}
    for client in clients.values():
        client.do("batch")
    return clients


def start(clients: dict[str, Client]) -> list[Call]:
    return [client.start(verb) for verb, client in clients.items()]


def finish(calls: list[Call], ending: str = "ok") -> None:
    for call in calls:
        call.expect(ending)


def fail_over(calls: list[Call]) -> str:
    """Waits for calls that met a fault, and says how long each waited."""
    finish(calls)
    names = ("open stream" if call.verb == "numbered" else call.verb for call in calls)
    return ", ".join(f"{name} {call.longest_wait_s():.1f} s" for name, call in zip(names, calls, strict=True))


def open_stream(ledger: Ledger, driver: Driver) -> Call:
    """A stream that has results, and goes on for some seconds."""
    stream = Client(ledger, driver).start("numbered", 120, rate=20)
    wait_until("the stream has a result", lambda: stream.leaves or stream.ending)
    return stream


def answered(ledger: Ledger, clients: dict[str, Client]) -> set[str]:
    """The members that answer the next call of each client."""
    with ledger.counting() as calls:
        finish(start(clients))
    return set(calls)


def wait_for_return(ledger: Ledger, clients: dict[str, Client]) -> None:
    wait_until("all calls go to the own member again", lambda: answered(ledger, clients) == {ledger.own})


def first_calls_after_cut(ledger: Ledger, driver: Driver, clients: dict[str, Client]) -> Steps:
    yield meet
    stream = open_stream(ledger, driver)
    yield ledger.cut_off
    return fail_over([*start(clients), stream])


def cut_off(ledger: Ledger, driver: Driver, is_leader: bool) -> Steps:
    yield lambda: ledger.open_with_links(is_leader)
    clients = connected(ledger, driver, VERBS)
    remark = yield from first_calls_after_cut(ledger, driver, clients)
    yield meet
    end = time.monotonic() + PROBING_S
    while time.monotonic() < end:
        assert ledger.own not in answered(ledger, clients), "a later call went to the member that is cut off"
        time.sleep(0.5)
    yield ledger.heal
    wait_for_return(ledger, clients)
    return remark


def own_follower_cut_off(ledger: Ledger, driver: Driver) -> Steps:
    return cut_off(ledger, driver, is_leader=False)


def own_leader_cut_off(ledger: Ledger, driver: Driver) -> Steps:
    return cut_off(ledger, driver, is_leader=True)


def own_member_killed(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, VERBS)
    yield meet
    stream = open_stream(ledger, driver)
    yield ledger.kill_own
    remark = fail_over([*start(clients), stream])
    yield ledger.start_all
    wait_for_return(ledger, clients)
    return remark


def own_member_silent(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, VERBS)
    for client in clients.values():
        client.relays[ledger.own].silence()
    remark = fail_over(start(clients))
    for client in clients.values():
        client.relays[ledger.own].restore()
    yield meet
    wait_for_return(ledger, clients)
    return remark


def lose_answers(ledger: Ledger, clients: dict[str, Client]) -> list[Call]:
    """Starts writes, and breaks the links to the own member once it has written but before its answers arrive."""
    for client in clients.values():
        client.relays[ledger.own].hold_answers(since=time.monotonic())
    calls = start(clients)

    def are_written() -> bool:
        asked, written = time.monotonic(), ledger.written()
        pairs = zip(clients.values(), calls, strict=True)
        waiting = [client for client, call in pairs if f"{call.tag}-0" not in written]
        # A stream may wait for the response headers. What came before the question cannot be a write's result.
        for client in waiting:
            client.relays[ledger.own].hold_answers(since=asked)
        return not waiting

    wait_until("the writes are in the ledger", are_written)
    for client in clients.values():
        client.relays[ledger.own].close()
    return calls


def answer_lost(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    finish(lose_answers(ledger, connected(ledger, driver, WRITES)))
    unsigned = connected(ledger, driver, WRITES, has_key=False)
    calls = lose_answers(ledger, unsigned)
    for client in unsigned.values():
        client.relays[ledger.own].restore()
    finish(calls)
    return None


def answer_lost_for_good(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, WRITES)
    for client in clients.values():
        for bureau in ledger.others:
            client.relays[bureau].close()
    finish(lose_answers(ledger, clients), "unknown")
    return None


def no_key_bound(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, VERBS, has_key=False)
    reader = clients.pop("read")
    yield ledger.kill_own
    calls = start(clients)
    reader.do("read")
    assert not any(call.ending for call in calls), "a write did not wait for the own member"
    yield ledger.start_all
    finish(calls)
    return None


def no_majority(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, VERBS)
    yield lambda: ledger.kill(*ledger.others)
    for call in start(clients):
        call.expect(*(("unavailable",) if call.verb == "read" else ("unavailable", "unknown")))
    yield ledger.start_all
    finish(start(clients))
    return None


def no_member_reachable(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = {verb: Client(ledger, driver) for verb in VERBS}
    for client in clients.values():
        for relay in client.relays.values():
            relay.close()
    finish(start(clients), "unavailable")
    return None


def record_refused(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    client = Client(ledger, driver)
    access = client.do("single").leaves[0]
    yield meet
    with ledger.counting() as calls:
        client.start("revoke", access).expect("DECISION_REFUSED")
    assert calls == {ledger.own: 1}, f"the members answered {dict(calls)} calls"
    return None


def certificate_refused(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    # The same names, from other CAs.
    yield lambda: run([ledger.programs / "munimentd", "dev", "--files-only", "--data", ledger.home / "other"])
    for call in start({verb: Client(ledger, driver, identity=ledger.home / "other" / ledger.own) for verb in VERBS}):
        assert call.expect("certificate").seconds < DEADLINE_S, f"the {call.verb} was retried until its deadline"
    return None


def outside_certificate(ledger: Ledger, driver: Driver) -> Steps:
    def new_clients() -> dict[str, Client]:
        return {verb: Client(ledger, driver, is_outside=True) for verb in VERBS}

    yield ledger.open_with_outsider
    finish(start(new_clients()), "certificate")
    yield ledger.admit_outsider
    clients = new_clients()
    finish(start(clients))
    yield ledger.kill_own
    remark = fail_over(start(clients))
    yield ledger.start_all
    yield ledger.revoke_outsider
    finish(start(new_clients()), "certificate")
    return remark


def rate_limited(ledger: Ledger, driver: Driver) -> Steps:
    yield lambda: ledger.open("rate.records_per_second=20")
    client = Client(ledger, driver)

    def is_limited(verb: str) -> bool:
        before = ledger.metric(ledger.own, "muniment_rate_limited_total")
        finish([client.start(verb, 12) for _ in range(3)])
        return ledger.metric(ledger.own, "muniment_rate_limited_total") > before

    with ledger.counting() as calls:
        wait_until("batches are limited", lambda: is_limited("batch"))
        wait_until("streams are limited", lambda: is_limited("numbered"))
        client.do("crowd")
    assert set(calls) == {ledger.own}, f"the members answered {dict(calls)} calls"
    return None


def all_members_up(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = {verb: Client(ledger, driver, is_own_last=True) for verb in VERBS}
    # A client learns an endpoint's bureau when it first connects.
    for _ in BUREAUS:
        finish([client.start("batch") for client in clients.values()])
    yield meet
    for _ in range(5):
        members = answered(ledger, clients)
        assert members == {ledger.own}, f"calls went to {sorted(members)}"
    return None


def membership_changed(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    clients = connected(ledger, driver, VERBS)
    yield lambda: ledger.admit("fuyang")
    yield ledger.wait_ready
    yield ledger.kill_own
    remark = fail_over(start(clients))
    # Only the own member lists the records for the check.
    yield ledger.start_all
    return remark


def proxy_routes_by_name(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    with Proxy(ledger, driver) as proxy:
        for bureau in BUREAUS:
            client = Client(ledger, proxy.driver, endpoints=[proxy.endpoint(bureau)])
            with ledger.counting() as calls:
                for verb in ("batch", *VERBS):
                    client.do(verb)
            assert set(calls) == {bureau}, f"calls for {bureau} went to {sorted(calls)}"
    return None


def permits_fill_a_quota(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    callers = PermitCallers(ledger, driver, QUOTA)
    callers.start()
    assert len(callers.finish("A09")) == QUOTA, "the quota was not served exactly"
    assert not callers.call.permits["failed"], callers.call.permits["failed"]
    return None


def permits_under_faults(ledger: Ledger, driver: Driver) -> Steps:
    yield ledger.open
    limited, revoked = PermitCallers(ledger, driver, QUOTA), PermitCallers(ledger, driver, 100 * QUOTA)
    yield meet
    revoked.start()
    revoked.wait_for_more()
    yield meet
    limited.start()
    limited.wait_for_more()

    yield ledger.kill_own
    # The libraries remember a grant for a second, and only the own member searches.
    time.sleep(2)
    revoked.wait_for_more()
    revoked.wait_for_more()
    yield ledger.start_all
    yield lambda: ledger.kill(ledger.others[0])
    revocation = revoked.revoke()
    yield ledger.start_all

    served = limited.finish("A09")
    assert len(served) <= QUOTA, f"{len(served)} rows were served"
    assert max(revoked.finish("A03").values()) < revocation, "an access was served after the revocation"
    failed = len(limited.call.permits["failed"]) + len(revoked.call.permits["failed"])
    return f"{len(served)} of {QUOTA} rows were served, and {failed} calls failed"


# The first runs alone. Then come the slowest, so that the others run beside them.
_ALL: list[Scenario] = [
    all_members_up,
    no_majority,
    permits_under_faults,
    own_follower_cut_off,
    own_leader_cut_off,
    answer_lost_for_good,
    no_member_reachable,
    own_member_silent,
    rate_limited,
    membership_changed,
    own_member_killed,
    outside_certificate,
    proxy_routes_by_name,
    no_key_bound,
    permits_fill_a_quota,
    answer_lost,
    record_refused,
    certificate_refused,
]
SCENARIOS = {scenario.__name__.replace("_", "-"): scenario for scenario in _ALL}
