"""Runs the unittest modules named, and ends with the line that `cargo xtask test` counts.

`PYTHONPATH` names the folders of those modules. With `--side-by-side` first, each name that follows runs in a
process of its own, all at the same time.
"""

import re
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

# Follows the counts if a test could not run, as in `xtask/src/part.rs`.
SKIPPED = ", the rest SKIPPED: the reason is above"


def run_here(arguments: list[str]) -> tuple[int, int, int]:
    """Returns how many tests passed, failed and were skipped."""
    result = unittest.main(module=None, argv=["run.py", "--verbose", *arguments], exit=False).result
    failed = len(result.failures) + len(result.errors) + len(result.unexpectedSuccesses)
    skipped = len(result.skipped)
    return max(result.testsRun - failed - skipped, 0), failed, skipped


def run_apart(name: str) -> tuple[int, int, int]:
    """As `run_here`, in another process. Its output is printed in one piece when it ends."""
    command = [sys.executable, "-B", __file__, name]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", check=False)
    counts = re.search(rf"python: (\d+) passed, (\d+) failed({SKIPPED})?\n", done.stdout)
    print(done.stdout.replace(counts[0], "") if counts else done.stdout, end="", flush=True)
    if not counts:
        print(f"{name} exited with code {done.returncode} before it had a result", flush=True)
        return 0, 1, 0
    return int(counts[1]), max(int(counts[2]), int(done.returncode != 0)), int(bool(counts[3]))


def main() -> int:
    match sys.argv[1:]:
        case ["--side-by-side", *names] if names:
            with ThreadPoolExecutor(len(names)) as threads:
                passed, failed, skipped = map(sum, zip(*threads.map(run_apart, names), strict=True))
        case arguments:
            passed, failed, skipped = run_here(arguments)
    print(f"python: {passed} passed, {failed} failed{SKIPPED if skipped else ''}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
