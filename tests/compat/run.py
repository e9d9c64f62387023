"""Runs the unittest modules named, and ends with the line that `cargo xtask test` counts."""

import sys
import unittest


def main() -> int:
    result = unittest.main(module=None, argv=["run.py", "--verbose", *sys.argv[1:]], exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"python: {max(result.testsRun - failed, 0)} passed, {failed} failed")
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
