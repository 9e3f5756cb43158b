"""The list of releases, and where their stored files are."""

import json
import pathlib
import shutil

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
RELEASES = json.loads((HERE / "releases.json").read_text())  # oldest first
LAST = RELEASES[-1]

NODES = "nodes.tar.xz"  # the data directories of three nodes that were killed
BACKUP = "backup.xz"  # made just before that, if the release has backups
EXPECTED = "expected.json.xz"  # what is in them
RESIZED = "resized.tar.xz"  # the data directories and a backup of a cluster whose members have changed

LAST_PROGRAMS = HERE / "programs" / LAST["name"]
LAST_PROTOS = LAST_PROGRAMS / "protos.binpb.gz"  # an image, for `buf breaking` and as stubs


def stored(release, name):
    return HERE / "data" / release["name"] / name


def can_resize(release):
    """Whether it can add and remove members."""
    return release["formats"]["apply"] >= 6


def find_buf():
    """None if it is not installed."""
    return shutil.which("buf") or shutil.which("buf", path=TOP / ".cache/bin")
