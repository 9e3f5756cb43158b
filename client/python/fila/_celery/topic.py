"""Which routing keys a binding of a topic exchange takes (AMQP 0-9-1, section 3.1.3.3)."""

from __future__ import annotations

from typing import List


def matches(pattern: str, key: str) -> bool:
    """Dots divide both into words. `*` stands for one word, and `#` for any number of them, even none."""
    words = _words(key)
    ends = {0}  # how many words the pattern so far can have taken
    for part in _words(pattern):
        if part == "#":
            ends = set(range(min(ends), len(words) + 1))
        else:
            ends = {end + 1 for end in ends if end < len(words) and part in ("*", words[end])}
        if not ends:
            return False
    return len(words) in ends


def _words(text: str) -> List[str]:
    """As on RabbitMQ, a word can be empty, but the empty text has none."""
    return text.split(".") if text else []
