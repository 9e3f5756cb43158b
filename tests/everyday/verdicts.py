"""Compares two days, or one with its story."""

from harness import Failed


def row(name, *cells):
    return f"  {name:42}" + "".join(f"{cell if isinstance(cell, str) else f'{round(cell, 2):g}':>10}" for cell in cells)


def judge(test, titles, tally, reference):
    """Returns a table, or fails with it. Without a reference, it checks only the counts that must be 0."""
    lines, failed = [row("", *titles)], False
    for count, value in tally.counts.items():
        other = reference.counts[count] if reference else "" if count.slack else 0
        worse = other != "" and value > count.factor * other + count.slack
        line = row(count.name, other, value)
        if worse:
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
