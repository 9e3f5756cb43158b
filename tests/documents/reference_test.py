#!/usr/bin/python3
"""Checks that the generated pages in docs/reference match their sources. Needs a build."""

import difflib
import functools
import pathlib
import shutil
import sys
import tempfile

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../../scripts"]

import reference
from harness import PROGRAMS, TOP, Failed, run
from reference import api, errors, log

ERRORS = "server/frontend/shared/requests/errors.cc"
METHODS = "server/frontend/shared/access/methods.cc"
ELECTION = "server/replica/core/election.cc"
# Changes that a generator must refuse: the generator, a file, its old and new text, and a part of the complaint.
GAPS = {
    "ANewReason": (errors, ERRORS, '"QUEUE_FULL"', '"QUEUE_CROWDED"', "no advice for QUEUE_CROWDED"),
    "AReasonInANewForm": (errors, ERRORS, "namespace {", 'auto kOdd = Make("ODD");', "no advice for ODD"),
    "AReasonWithoutACode": (errors, ERRORS, '"QUEUE_FULL"', 'Make("QUEUE_FULL")', "no code for QUEUE_FULL"),
    "AdviceWithoutAReason": (errors, ERRORS, '"QUEUE_FULL"', '"OVERLOADED"', "no longer has QUEUE_FULL"),
    "ACallWithoutAComment": (api, "protos/fila/v1/queue.proto", "  rpc Ack(", "\n  rpc Ack(", "Ack has no comment"),
    "ACallWithoutARule": (api, METHODS, "fila.v1.QueueService.Ack", "", "QueueService.Ack"),
    "ANewEvent": (log, "server/filad/main.cc", "namespace {", 'LOG(INFO) << "odd";', "does not explain odd"),
    "ANewEventOfTheProtocol": (log, ELECTION, '"leader_timeout"', '"odd"', "does not explain odd"),
    "AnEventInANewForm": (log, "common/base/invariant.cc", "namespace {", 'Say("odd key=1");', "does not explain odd"),
    "ALineWithoutAnEvent": (log, ELECTION, '"election_start higher="', "kName", "names no event"),
    "TextWithoutAnEvent": (log, ELECTION, '"leader_timeout"', '"election_start"', "no longer logs leader_timeout"),
}


def is_current(page, generator):
    written = (reference.FOLDER / page).read_text(encoding="utf-8")
    wanted = reference.page_text(generator, PROGRAMS)
    if written != wanted:
        changes = difflib.unified_diff(written.splitlines(True), wanted.splitlines(True), page, "its sources", n=0)
        raise Failed(f"{''.join(changes)}docs/reference/{page} is out of date; run scripts/make-reference.py")


def refuses(generator, path, old, new, complaint):
    with tempfile.TemporaryDirectory(prefix="fila-reference-") as name:
        top = pathlib.Path(name)
        for folder in ("common", "protos", "server", "scripts/reference"):
            shutil.copytree(TOP / folder, top / folder, ignore=shutil.ignore_patterns("__pycache__"))
        (top / path).write_text((TOP / path).read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
        try:
            generator.render(PROGRAMS, top)
        except ValueError as error:
            assert complaint in str(error), error
        else:
            raise Failed(f"{generator.PAGE} was generated although {path} had {new!r} for {old!r}")


if __name__ == "__main__":
    tests = {f"Reference.IsCurrent/{page}": functools.partial(is_current, page, generator)
             for page, generator in reference.generators().items()}
    tests |= {f"Reference.Refuses{name}": functools.partial(refuses, *gap) for name, gap in GAPS.items()}
    sys.exit(run(tests))
