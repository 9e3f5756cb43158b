"""Which rows the arguments name."""

import fnmatch

from .measures import Row
from .rows import LIBRARIES, PLAIN, ROWS
from .targets import GUARDS, TARGETS

LISTS = {
    "targets": [row for target in TARGETS for row in target.rows],
    "guards": [row for target in GUARDS for row in target.rows],
    # The tables of docs/operate/performance.md:
    "common": [*(f"{via}.{row}" for via in LIBRARIES for row in ("call.1", "wake-up", "work", "work.next")),
               "http.add.1", "http.add.64", "http.add.batch", "http.work.batch"],
    "clients": [*(f"{via}.{row}" for via in LIBRARIES for row in ("add.1", "add.16", "work.1", "work", "work.10ms")),
                *(f"{via}.add.256" for via in LIBRARIES if via != "py")],
}


def _names_for(word: str) -> list[str]:
    names = [row.name for row in ROWS]
    found = LISTS.get(word) or fnmatch.filter(names, word) or fnmatch.filter(names, f"{word}.*")
    if not found:
        raise ValueError(f"no row is named {word}; --list shows them")
    return found


def chosen(words: list[str]) -> list[Row]:
    """In the order of the table, and always with the plain rows, to which the others are compared."""
    names = {name for word in words or ["*"] for name in _names_for(word)}
    return [row for row in ROWS if row.name in names or row in PLAIN]
