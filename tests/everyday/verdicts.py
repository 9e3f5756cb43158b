"""Compares two days, or one with its story."""

from harness import Failed
from tallies import CALLS, ENTRIES, JUMP, PRIORITY, SHARE, SNOOZES

# Faults that main is known to have. They are printed, and fail no test. Delete a row when you fix its fault.
EXCEPTIONS = [
    ("celery.Settings", [SHARE], "a queue with a time limit starves beside a plain one"),
    ("celery.Settings", [SNOOZES, CALLS, ENTRIES], "with a time limit, rate_limit snoozes the whole backlog"),
    ("celery.Settings", [PRIORITY, JUMP], "with a time limit, rate_limit loses priorities and order"),
]


def row(name, *cells):
    return f"  {name:42}" + "".join(f"{cell if isinstance(cell, str) else f'{round(cell, 2):g}':>10}" for cell in cells)


def judge(test, titles, tally, reference, exceptions):
    """Returns a table, or fails with it. Without a reference, it checks only the counts that must be 0."""
    lines, failed = [row("", *titles)], False
    known = {count: fault for where, counts, fault in exceptions if where == test for count in counts}
    for count, value in tally.counts.items():
        other = reference.counts[count] if reference else "" if count.slack else 0
        worse = other != "" and value > count.factor * other + count.slack
        line = row(count.name, other, value)
        if count in known:
            lines.append(f"{line}  exception{'' if worse else ', not seen this time'}: {known[count]}")
        elif worse:
            lines.append(f"{line}  WORSE {', '.join(tally.examples.get(count, ()))}")
            failed = True
        elif value or other:
            lines.append(line)
    for what, seconds in tally.seconds.items() if reference else ():
        lines.append(row(f"time for {what}", f"{reference.seconds[what]:.2f} s",
                         f"x {seconds / reference.seconds[what]:.2f}"))
    if failed:
        raise Failed("\n".join(lines))
    return "\n".join(lines)
