#!/usr/bin/python3
"""usage: tests/releases/make-data.py

Records the last release of releases.json, which it first builds from git. What its nodes leave on disk goes into
tests/releases/data/NAME. Its protos, routes, metrics and settings go into tests/releases/programs/NAME.
Needs buf, and the target shifted_clock of build/release.
"""

import json
import lzma
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.append(f"{sys.path[0]}/..")

import releases
import resized
from contents import FLAGS
from harness import PROGRAMS, output_of
from harness.cluster import Cluster
from nodes import IDS, Nodes, shifted_clock
from recorded import LastContents
from releases import LAST, LAST_PROGRAMS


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


def restart(nodes, *flags):
    assert nodes.end(signal.SIGTERM) == [0, 0, 0]
    usual, nodes.flags = nodes.flags, (*nodes.flags, *flags)
    nodes.start_all()
    nodes.flags = usual


def record_data(programs, folder, target):
    with Nodes(programs, folder, FLAGS, shifted_clock(PROGRAMS, 0)) as nodes:
        contents = LastContents(nodes)
        contents.fill_first_half()
        restart(nodes, "--min_free_disk", "1024TiB")
        contents.fill_low_disk()
        restart(nodes)
        (folder / "restarted").touch()
        contents.fill_second_half()
        nodes.fila("cluster", "snapshot", folder / "backup")
        contents.add_ready_lanes()
        nodes.end(signal.SIGKILL)
        expected = {**contents.expected, "made_at": int(time.time()) + nodes.clocks_moved()}
    check_journal_is_ahead(folder, IDS)
    archive(folder, IDS, target / releases.NODES)
    (target / releases.BACKUP).write_bytes(lzma.compress((folder / "backup").read_bytes()))
    (target / releases.EXPECTED).write_bytes(lzma.compress(json.dumps(expected, indent=1).encode()))


def record_resized(programs, folder, target):
    resized.fill(programs, folder)
    check_journal_is_ahead(folder, resized.VOTERS)
    archive(folder, (*resized.IDS, "backup"), target / releases.RESIZED)


def record_names(programs, buf):
    output_of(buf, "build", "--exclude-source-info", "-o", releases.LAST_PROTOS, cwd=programs.parents[2])
    with Cluster(programs=programs) as cluster:
        cluster.wait_ready()
        paths = cluster.call("openapi.json")["paths"]
        metrics = re.findall(r"(?m)^# TYPE (.*)", cluster.get(1, "/metrics"))
        settings = re.findall(r"(?m)^(\w+ = .*?) +#", output_of(programs / "filad", "--print-config", env={}))
    routes = [f"{method} {path}" for path in paths for method in paths[path]]
    for name, lines in ("routes.txt", routes), ("metrics.txt", metrics), ("settings.toml", settings):
        (LAST_PROGRAMS / name).write_text("".join(f"{line}\n" for line in sorted(lines)))


def main():
    data = releases.stored(LAST, "")
    if sys.argv[1:]:
        sys.exit(__doc__)
    if data.exists():
        sys.exit(f"make-data.py: {LAST['name']} is already recorded in {data}; list the new release in releases.json")
    if not LAST_PROGRAMS.is_dir():
        sys.exit(f"make-data.py: first move the programs of the release before it to {LAST_PROGRAMS}")
    buf = releases.find_buf() or sys.exit("make-data.py: buf is missing; ./run-tests.sh installs it if Go is there")
    programs = pathlib.Path(subprocess.check_output([releases.HERE / "build-release.sh", "last"], text=True).strip())
    record_names(programs, buf)
    with tempfile.TemporaryDirectory() as target:  # so that a failure leaves no half of the data
        for record in record_data, record_resized:
            with tempfile.TemporaryDirectory() as folder:
                record(programs, pathlib.Path(folder), pathlib.Path(target))
        shutil.copytree(target, data)
        data.chmod(0o755)


if __name__ == "__main__":
    main()
