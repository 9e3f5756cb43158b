"""Nodes that run as an ordinary user, for tests that run as root."""

import os
import shutil
from typing import Any

from harness import FILAD, Skipped, need
from harness.cluster import Cluster

NOBODY = 65534
SHARED_GROUP = 65533  # as a pod's fsGroup


def as_nobody() -> list[str]:
    """Goes before a command."""
    if os.geteuid() != 0:
        raise Skipped("only root can act as another user")
    return [need("setpriv"), f"--reuid={NOBODY}", f"--regid={NOBODY}", f"--groups={SHARED_GROUP}"]


class UnprivilegedCluster(Cluster):
    """The test makes each node's data directory."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        prefix = as_nobody()
        super().__init__(*arguments, **options)
        self.folder.chmod(0o755)
        self._command = [*prefix, shutil.copy(FILAD, self.folder)]  # the tree can be in root's home
