#!/usr/bin/python3
"""Sets, groups, settings and their files, debouncing, ticks, progress, wait reasons and histories on real nodes."""

import sys

sys.path.append(f"{sys.path[0]}/../..")

from changed_settings import ChangedSettings  # noqa: F401
from debounce import Debounce  # noqa: F401
from failures import Failures  # noqa: F401
from full_groups import FullGroups  # noqa: F401
from group_control import GroupControl  # noqa: F401
from harness import main
from history import Causes, History  # noqa: F401
from insight import Insight  # noqa: F401
from leftovers import Leftovers  # noqa: F401
from limits import Limits  # noqa: F401
from listings import Groups, Previews, Schedules  # noqa: F401
from outage import BrokenQueues, DownSince, Outage  # noqa: F401
from safe_defaults import SafeDefaults  # noqa: F401
from set_members import SetMembers  # noqa: F401
from sets import Sets, SetsAndFaults  # noqa: F401
from settings_files import SettingsFiles  # noqa: F401
from spellings import Spellings  # noqa: F401
from surprises import Surprises  # noqa: F401
from waiting import Waiting  # noqa: F401
from whole_answers import DeadLetters, LateAcks, Lists, Results, Waits  # noqa: F401

if __name__ == "__main__":
    main()
