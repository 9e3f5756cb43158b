"""The shop's queues, and the JSON of its tasks."""

import dataclasses

# What the story needs. The mail's delay is short, so that 20 attempts without backoff would not outlast a few seconds.
NEEDED = {"orders": {}, "ledger": {"ordered_groups": True}, "mail": {"retry_delay": "0.020s"}, "news": {},
          "photos": {}, "reports": {}}

# What the manual advises, far from being reached. Nobody has thought of the reports.
LIMITS = {"time_limit": "600s", "max_tasks": 100_000, "max_bytes": 1 << 30, "default_ttl": "86400s",
          "dead_letter_retention": "604800s", "keep_done": "604800s"}
ADVISED = {queue: settings | LIMITS for queue, settings in NEEDED.items()} | {"reports": {}}
ADVISED["mail"]["rate"] = {"per_second": 10_000}


@dataclasses.dataclass
class Job:
    queue: str
    id: str
    priority: int = 0
    group: str = ""  # of a next task
    timeout: int = 0  # of its enqueue, in seconds; 0 is the client's default
    ms: int = 0  # how long its handler takes
    fails: int = 0  # so many attempts fail
    down_until: float = 0  # so do all attempts before this Unix time
    reject: bool = False
    next: list["Job"] = dataclasses.field(default_factory=list)
    next_set: str = ""  # the set that its next tasks join
    text: str = "Two kilos of coffee, ground, to the usual address. " * 40
