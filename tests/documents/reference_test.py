#!/usr/bin/python3
"""Checks that the generated pages in docs/reference match their sources. Needs a build."""

import difflib
import functools
import sys

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../../scripts"]

import reference
from harness import PROGRAMS, Failed, run


def is_current(page, generator):
    written = (reference.FOLDER / page).read_text(encoding="utf-8")
    wanted = reference.page_text(generator, PROGRAMS)
    if written != wanted:
        changes = difflib.unified_diff(written.splitlines(True), wanted.splitlines(True), page, "its sources", n=0)
        raise Failed(f"{''.join(changes)}docs/reference/{page} is out of date; run scripts/make-reference.py")


if __name__ == "__main__":
    sys.exit(run({f"Reference.IsCurrent/{page}": functools.partial(is_current, page, generator)
                  for page, generator in reference.generators().items()}))
