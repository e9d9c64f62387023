"""Measures the bridge's throughput, its latency and the cost of a check, each beside a baseline."""

import argparse
import hashlib
import http.client
import json
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial

from gateways import ROUTES, Nginx, credentials
from harness import PATIENCE_S, Bridge, Ledger, lines, now_ms, run, wait_until

USER, ROUTE = "ann", ROUTES[0]
# The grant follows its catalogue entry in a new ledger.
GRANT_LEAF = 1
SOURCE = '[sources.api]\nmapping = "nginx-json"\nterminal = "gw-1"\ntoken_file = "token"\n'
WARM_UP_CALLS = 10
# Edits of the examples: a check from the member's own copy, and a server of nginx's own in the bridge's place.
WITH_LAG = {"check.listen": "check.max_lag_ms = 60000\ncheck.listen"}
CONSTANT = {
    "server 127.0.0.1:7451;": "server unix:/var/lib/nginx/constant;",
    "upstream muniment_check": "server { listen unix:/var/lib/nginx/constant; return 200; } upstream muniment_check",
}


def grant_route(ledger: Ledger) -> None:
    ledger.publish(f"http:example-{ROUTE}")
    ledger.grant(f"user:{USER}", f"http:example-{ROUTE}")


def granted_ledger(stack: ExitStack) -> Ledger:
    ledger = Ledger.temporary(stack.callback)
    grant_route(ledger)
    return ledger


def bodies(rows: int, per_body: int) -> list[bytes]:
    """A log of `nginx-json` with 20 requests per millisecond from now on, in pieces."""
    began_ms = now_ms()
    common = {"address": "192.0.2.7", "user": USER, "route": ROUTE, "purpose": "", "status": "200", "bytes": "512"}

    def row(number: int) -> dict[str, str]:
        request_id = hashlib.sha256(f"{began_ms}-{number}".encode()).hexdigest()[:32]
        at_ms = began_ms + number // 20
        check = f"decision=allow&grant={GRANT_LEAF}&from={at_ms - 10_000}&until={at_ms}"
        return {"id": request_id, "started": f"{at_ms / 1000:.3f}", "check": check} | common

    return [lines(map(row, range(first, min(first + per_body, rows)))) for first in range(0, rows, per_body)]


def seconds(call: Callable[[], object]) -> float:
    began = time.perf_counter()
    call()
    return time.perf_counter() - began


def p50_ms(times: list[float]) -> float:
    return 1000 * statistics.median(times[WARM_UP_CALLS:])


def check_written(ledger: Ledger, before: int, rows: int) -> None:
    if (written := ledger.size() - before) != rows:
        raise AssertionError(f"{rows} rows became {written} leaves")


def throughput(options: argparse.Namespace) -> str:
    with ExitStack() as stack:
        ledger = granted_ledger(stack)
        log, before = ledger.home / "access.log", ledger.size()
        log.write_bytes(b"".join(bodies(options.rows, 1000)))
        imported = options.rows / seconds(lambda: ledger.import_log(log, "nginx-json", "--terminal", "gw-1"))
        check_written(ledger, before, options.rows)
    with ExitStack() as stack, ThreadPoolExecutor(options.senders) as pool:
        ledger = granted_ledger(stack)
        bridge, sent = Bridge(stack.callback, ledger, SOURCE).start(), bodies(options.rows, 1000)
        bridged = options.rows / seconds(lambda: list(pool.map(partial(bridge.deliver, "api"), sent)))
        check_written(ledger, before, options.rows)
        return (
            f"| {options.rows:,} rows; {options.senders} senders, 1,000 rows per body | {bridged:,.0f} rows/s "
            f"| `record import`: {imported:,.0f} rows/s | {bridge.peak_rss_mib():.0f} |"
        )


def latency(options: argparse.Namespace) -> str:
    """No command times a cosigned `SubmitBatch`, so the baseline is the smaller call with one record."""
    with ExitStack() as stack:
        ledger = granted_ledger(stack)
        bridge, before = Bridge(stack.callback, ledger, SOURCE).start(), ledger.size()
        sent = bodies(100 * (WARM_UP_CALLS + options.bodies), 100)
        bridged = p50_ms([seconds(partial(bridge.deliver, "api", body)) for body in sent])
        check_written(ledger, before, 100 * len(sent))
        rss_mib = bridge.peak_rss_mib()
    load = ["bench", "--only", "cosigned-1", "--leaves", "0", "--window", str(options.window), "--output", "json"]
    baseline = json.loads(run([ledger.programs / "muniment", *load]).stdout)["loads"][0]["p50_ms"]
    return (
        f"| One sender, 100 rows per body, p50 | {bridged:.1f} ms "
        f"| one record until cosigned: {baseline:.1f} ms | {rss_mib:.0f} |"
    )


def get(connection: http.client.HTTPConnection) -> int:
    connection.request("GET", f"/{ROUTE}/1", headers=dict([credentials(USER)]))
    response = connection.getresponse()
    response.read()
    return response.status


def check(options: argparse.Namespace) -> str:
    with ExitStack() as stack:
        ledger = granted_ledger(stack)
        gateways = [Nginx(stack.callback, ledger, [USER], edits) for edits in (WITH_LAG, CONSTANT)]
        times: dict[http.client.HTTPConnection, list[float]] = {}
        for gateway in gateways:
            # Only the check is measured, and not the recording of these requests.
            gateway.shipper.kill()
            connection = stack.enter_context(closing(http.client.HTTPConnection(gateway.address, timeout=PATIENCE_S)))
            wait_until("the gateway serves", partial(lambda it: get(it) == 200, connection))
            times[connection] = []
        # The two alternate, so that other load on the machine affects both alike.
        for _ in range(WARM_UP_CALLS + options.checks):
            for connection, taken in times.items():
                began = time.perf_counter()
                if (status := get(connection)) != 200:
                    raise AssertionError(f"{status} from the gateway:\n{gateways[0].bridge.log()}")
                taken.append(time.perf_counter() - began)
        checked, constant = map(p50_ms, times.values())
        return (
            f"| Request through nginx with `max_lag_ms`, p50 | {checked:.2f} ms "
            f"| `auth_request` to a constant 200: {constant:.2f} ms | {gateways[0].bridge.peak_rss_mib():.0f} |"
        )


def main() -> None:
    measurements = {measure.__name__: measure for measure in (throughput, latency, check)}
    parser = argparse.ArgumentParser(
        "cargo xtask bench gateway",
        description=f"{__doc__} The ledgers are in TMPDIR, which should be on a disk.",
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    parser.add_argument("--only", choices=measurements, action="append", help="take only this measurement")
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows for the throughput")
    parser.add_argument("--senders", type=int, default=4, help="concurrent senders for the throughput")
    parser.add_argument("--bodies", type=int, default=300, help="bodies for the latency")
    parser.add_argument("--window", type=int, default=5, help="seconds for the latency's baseline")
    parser.add_argument("--checks", type=int, default=5000, help="requests through each nginx")
    options = parser.parse_args()
    print("| Measurement | Bridge | Baseline | Bridge's peak RSS (MiB) |\n|---|---|---|---|", flush=True)
    for name in options.only or measurements:
        print(measurements[name](options), flush=True)


if __name__ == "__main__":
    main()
