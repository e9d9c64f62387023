"""Plays a scenario for several libraries side by side."""

import traceback
import unittest
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from driver import Driver
from ledger import Ledger
from scenarios import Scenario, Steps


@dataclass
class Result:
    # `ok`, `FAILED` or `SKIPPED`.
    verdict: str
    remark: str


def play(scenario: Scenario, ledger: Ledger, drivers: Sequence[Driver]) -> dict[str, Result]:
    """Returns each library's result, and closes the ledger. A library that fails leaves the others to go on."""
    playing = {driver.library: scenario(ledger, driver) for driver in drivers}
    results: dict[str, Result] = {}
    try:
        with ThreadPoolExecutor(len(drivers)) as threads:
            while playing:
                steps = dict(zip(playing, threads.map(_step, playing.values()), strict=True))
                results |= {library: step for library, step in steps.items() if isinstance(step, Result)}
                playing = {library: rest for library, rest in playing.items() if library not in results}
                if actions := [step for step in steps.values() if not isinstance(step, Result)]:
                    actions[0]()
        for library in [library for library, result in results.items() if result.verdict == "ok"]:
            try:
                ledger.check(library)
            except AssertionError as error:
                results[library] = _failed(error)
    except Exception as error:
        results = {driver.library: _failed(error) for driver in drivers}
    finally:
        ledger.close()
    return results


def _step(steps: Steps) -> Callable[[], object] | Result:
    try:
        return next(steps)
    except StopIteration as end:
        return Result("ok", end.value or "")
    except unittest.SkipTest as reason:
        return Result("SKIPPED", str(reason))
    except Exception as error:
        return _failed(error)


def _failed(error: Exception) -> Result:
    frames = traceback.extract_tb(error.__traceback__)
    places = " > ".join(f"{frame.name}:{frame.lineno}" for frame in frames[1:])
    return Result("FAILED", f"{error!r}\n    at {places}")
