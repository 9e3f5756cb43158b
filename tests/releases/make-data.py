#!/usr/bin/python3
"""usage: tests/releases/make-data.py NAME

Stores what the release NAME of releases.json leaves on disk in tests/releases/data/NAME, for releases_test.py. Builds
the release from git first. Needs buf.
"""

import json
import lzma
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

sys.path.append(f"{sys.path[0]}/..")

import releases
import resized
from contents import FLAGS, Contents
from control_contents import ControlContents
from history_contents import HistoryContents
from nodes import IDS, Nodes
from rule_contents import RuleContents
from workflow_contents import WorkflowContents


def check_journal_is_ahead(folder, ids):
    """The second half must not be in the store's tables. Only the last node may have flushed, to make the backup."""
    restarted_at = (folder / "restarted").stat().st_mtime
    for node in ids[:-1]:
        tables = list((folder / str(node) / "store").glob("*.sst"))
        assert tables and all(table.stat().st_mtime < restarted_at for table in tables), "the store was flushed again"


def archive(folder, entries, target):
    """The journal's segments are mostly zeros, so they are stored with holes."""
    with tempfile.TemporaryDirectory() as sparse:
        names = [str(entry) for entry in entries]
        subprocess.run(["cp", "-r", "--sparse=always", *names, sparse], cwd=folder, check=True)
        subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                        "--exclude=store/LOG*", "-cJf", target, *names], cwd=sparse, check=True)


def contents_of(release):
    if releases.has_backoffs(release):
        return RuleContents
    if releases.has_history(release):
        return HistoryContents
    if releases.has_controls(release):
        return ControlContents
    return WorkflowContents if releases.has_workflows(release) else Contents


def make(release, programs, folder):
    with Nodes(programs, folder, FLAGS) as nodes:
        contents = contents_of(release)(nodes, release)
        contents.fill_first_half()
        assert nodes.end(signal.SIGTERM) == [0, 0, 0]
        nodes.start_all()
        (folder / "restarted").touch()
        contents.fill_second_half()
        if release["formats"]["backup"]:
            nodes.fila("cluster", "snapshot", folder / "backup")
            releases.stored(release, releases.BACKUP).write_bytes(lzma.compress((folder / "backup").read_bytes()))
        contents.add_ready_lanes()
        nodes.end(signal.SIGKILL)
    check_journal_is_ahead(folder, IDS)
    archive(folder, IDS, releases.stored(release, releases.NODES))
    expected = {**contents.expected, "made_at": int(time.time())}
    releases.stored(release, releases.EXPECTED).write_bytes(lzma.compress(json.dumps(expected, indent=1).encode()))


def make_resized(release, programs, folder):
    resized.fill(release, programs, folder)
    check_journal_is_ahead(folder, resized.VOTERS)
    archive(folder, (*resized.IDS, "backup"), releases.stored(release, releases.RESIZED))


def main():
    build_release = releases.HERE / "build-release.sh"
    names = subprocess.run([build_release, "--names", *sys.argv[1:]], capture_output=True, text=True, check=False)
    release = releases.named(names.stdout.strip()) if len(sys.argv) == 2 else None
    if release is None:
        sys.exit(__doc__)
    built = subprocess.check_output([build_release, release["name"]], text=True)
    programs = pathlib.Path(built.strip())
    releases.stored(release, "").mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        make(release, programs, pathlib.Path(folder))
    if releases.can_resize(release):
        with tempfile.TemporaryDirectory() as folder:
            make_resized(release, programs, pathlib.Path(folder))
    buf = releases.find_buf() or sys.exit("make-data.py: buf is missing; ./run-tests.sh installs it if Go is there")
    subprocess.run([buf, "build", "--exclude-source-info", "-o", releases.stored(release, releases.PROTOS)],
                   cwd=programs.parents[2], check=True)


if __name__ == "__main__":
    main()
