"""What to store with the last release, and what to check in the data of each."""

from checkpoint_checks import CheckpointChecks
from checkpoint_contents import CheckpointContents
from control_checks import ControlChecks
from history_checks import HistoryChecks
from releases import RELEASES
from workflow_checks import WorkflowChecks

LastContents = CheckpointContents
# By the first release whose data they need. Each extends the one before it.
CHECKS = {"0.2.0": WorkflowChecks, "0.3.0": ControlChecks, "0.4.0": HistoryChecks, "0.6.0": CheckpointChecks}


def checks_of(release):
    """The newest first, as base classes."""
    return [CHECKS[one["name"]] for one in RELEASES[RELEASES.index(release)::-1] if one["name"] in CHECKS]
