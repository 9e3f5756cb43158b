"""The list of releases, and where their stored files are."""

import json
import pathlib
import shutil

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
RELEASES = json.loads((HERE / "releases.json").read_text())  # oldest first

NODES = "nodes.tar.xz"  # the data directories of three nodes that were killed
BACKUP = "backup.xz"  # made just before that, if the release has backups
EXPECTED = "expected.json.xz"  # what is in them
RESIZED = "resized.tar.xz"  # the data directories and a backup of a cluster whose members have changed
PROTOS = "protos.binpb.gz"  # an image for `buf breaking`


def named(name):
    """None if there is no such release."""
    return next((release for release in RELEASES if release["name"] == name), None)


def stored(release, name):
    return HERE / "data" / release["name"] / name


def has_workflows(release):
    """Whether it can store sets, limits per group, time limits, progress and suspects."""
    return release["formats"]["store"] >= 6


def has_controls(release):
    """Whether it can store snoozes, settings of groups, replace keys, nested sets, traces and temporary queues."""
    return release["formats"]["store"] >= 7


def has_history(release):
    """Whether it can store ended tasks, stack traces, revokes and exact rates."""
    return release["formats"]["store"] >= 8


def has_backoffs(release):
    """Whether a nack can ask for the queue's backoff."""
    return release["formats"]["apply"] >= 8


def can_resize(release):
    """Whether it can add and remove members."""
    return release["formats"]["apply"] >= 6


def can_introduce(release):
    """Whether it can add a member that the others' `peers` lack."""
    return release["formats"]["apply"] >= 7


def find_buf():
    """None if it is not installed."""
    return shutil.which("buf") or shutil.which("buf", path=TOP / ".cache/bin")
