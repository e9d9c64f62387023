"""The options that the scenarios and the benchmarks share."""

import argparse
from pathlib import Path

from driver import LIBRARIES


def parser(description: str | None) -> argparse.ArgumentParser:
    def path(text: str) -> Path:
        return Path(text).resolve()

    options = argparse.ArgumentParser(description=description)
    options.add_argument("--programs", type=path, required=True, help="directory of munimentd and muniment")
    options.add_argument("--drivers", type=path, required=True, help="directory of rust, go and java.jar")
    options.add_argument("--library", action="append", choices=LIBRARIES, help="may be repeated; default: all")
    return options
