"""What the shop's owner sees in a day. In every count, less is better."""

import collections
import contextlib
import dataclasses
import math
import time


@dataclasses.dataclass(frozen=True)
class Count:
    """It is worse than another day's if it exceeds factor * that + slack. Without slack, the story expects 0."""

    name: str
    slack: float = 0
    factor: float = 1


NEVER_RAN = Count("tasks that never ran")
WRONG_END = Count("tasks that ended the wrong way")
WRONG_ATTEMPTS = Count("tasks with other attempts than planned")
WRONG_PAYLOAD = Count("tasks with a wrong payload")
WRONG_ORDER = Count("tasks out of their group's order")
ERRORS = Count("errors and failed exits")
CUT = Count("calls cut short in the outage")
SNOOZES = Count("snoozes that no handler asked for")
# These also depend on timing, so their slack must cover a busy machine.
MAIL_ATTEMPTS = Count("attempts while the mail server is down", slack=6)
SHARE = Count("larger share of a common pool, in %", slack=20)
OWN_SHARE = Count("larger share, with slots per queue, in %", slack=math.inf)  # really a ratio of speeds
PRIORITY = Count("starts that urgent tasks waited for", slack=32)
JUMP = Count("most places that a task jumped ahead", slack=32)
HELD = Count("enqueues that took a second round trip", slack=3)
CALLS = Count("calls per task", slack=1, factor=1.5)
ENTRIES = Count("log entries per task", slack=1, factor=1.5)
LOG_LINES = Count("lines in the clients' logs per task", slack=0.3, factor=1.5)


class Tally:
    def __init__(self):
        self.counts, self.examples, self.seconds = {}, {}, {}

    def note(self, count, found):
        """Takes a number, or the set of what it counts."""
        if isinstance(found, set):
            self.examples[count], found = sorted(found)[:4], len(found)
        self.counts[count] = found

    @contextlib.contextmanager
    def timing(self, what):
        began = time.monotonic()
        yield
        self.seconds[what] = time.monotonic() - began

    def note_costs(self, shop, before):
        used = {name: value - before[name] for name, value in shop.site.counters().items()}
        self.note(SNOOZES, used["snoozes"])
        self.note(CALLS, used["calls"] / len(shop.jobs))
        self.note(ENTRIES, used["entries"] / len(shop.jobs))
        self.note(LOG_LINES, sum(program.log().count("\n") for program in shop.programs) / len(shop.jobs))

    def note_tasks(self, shop):
        jobs, starts, attempts = shop.jobs, shop.starts(), collections.defaultdict(list)
        for start in starts:
            attempts[start.id].append(start.attempt)
        self.note(NEVER_RAN, set(jobs) - set(attempts))
        self.note(WRONG_END, shop.dead_letters() ^ {job.id for job in jobs.values() if job.reject})
        self.note(WRONG_ATTEMPTS, {f"{task} {seen}" for task, seen in attempts.items()
                                   if not jobs[task].down_until and seen != list(range(1, jobs[task].fails + 2))})
        self.note(MAIL_ATTEMPTS, max(len(attempts[job.id]) for job in jobs.values() if job.down_until))
        self.note(WRONG_PAYLOAD, {start.id for start in starts
                                  if (start.job_id, start.length) != (start.id, len(jobs[start.id].text))})
        self.note(WRONG_ORDER, set(overtaken(jobs, starts)))
        errors = shop.said("error") + [words for words in shop.said("failed") if words[0] in jobs]
        self.note(ERRORS, {*map(" ".join, errors), *(f"exit code {code}" for code in shop.exit_codes if code)})


def overtaken(jobs, starts):
    """The tasks that started after a later one of their group."""
    places, furthest = {task: place for place, task in enumerate(jobs)}, collections.Counter()
    for start in starts:
        if group := jobs[start.id].group:
            if places[start.id] < furthest[group]:
                yield start.id
            furthest[group] = max(furthest[group], places[start.id])
