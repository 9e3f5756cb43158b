"""Shortens the texts of errors, so that texts that differ only in their ids keep the same words.

Nodes group failures by those words (server/queue/views/cause.cc). So every id or address has the same weight when words
are chosen. If the result is still too long, the longest of them become "#". Go's reason.go does the same.
"""

from __future__ import annotations

import re
from itertools import accumulate
from typing import List, NamedTuple, Sequence

ID_WEIGHT = 5  # no status is longer, so none is replaced
READ_CHARACTERS = 4096  # from each end of a text

_GAP = "..."
_ID = r"[A-Za-z_-]*\d[\w-]*"
_PIECE = re.compile(rf"""
    [A-Z][A-Z-]{{0,4}}\d{{3,5}}\b                                   # a code, such as ORA-00001
  | (?:[a-z]\w*\.)+[A-Z]+[a-z]\w*                                   # a class with its module
  | (?P<varies> (?:\w+:/|\B)/[^\s"'`<>]*[^\s"'`<>.:!?,;)\]]         # a URL or a path
              | [\w.+-]{{1,64}}@[\w.-]*\w                           # a mail address
              | [a-z\d_-]+(?:[./][a-z\d_-]+)*\.[a-z\d]+\b(?::\d+)?  # a host or a file
              | {_ID}(?:,\ {_ID})*)
  | [\w-]{{1,40}} | .""", re.ASCII | re.DOTALL | re.VERBOSE)
_SIGN = re.compile(r"[0-9]+|[/@.]")  # each piece that varies has one


class _Piece(NamedTuple):
    text: str
    varies: bool = False

    @property
    def weight(self) -> int:
        return ID_WEIGHT if self.varies else len(self.text.encode())


def pattern_of(text: str) -> str:
    return "".join("#" if piece.varies else piece.text for piece in _pieces(text))


def shortened(texts: Sequence[str], most: int) -> List[str]:
    """To so many bytes in all. The longest ones lose their middle."""
    if sum(map(_weight_at_most, texts)) <= most:
        return [text.encode(errors="replace").decode() for text in texts]
    parts, room = list(map(_pieces, texts)), most
    for done, part in enumerate(sorted(parts, key=_weight)):
        part[:] = _ends(part, room // (len(parts) - done))
        room -= _weight(part)
    excess = sum(len(piece.text.encode()) for part in parts for piece in part) - most
    ids = [(len(piece.text.encode()), at, part) for part in parts for at, piece in enumerate(part) if piece.varies]
    for size, at, part in sorted(ids, reverse=True):
        if excess > 0:
            part[at], excess = _Piece("#"), excess - size + 1
    return ["".join(piece.text for piece in part) for part in parts]


def _weight_at_most(text: str) -> int:
    """Much faster than finding the pieces."""
    return len(text.encode(errors="replace")) + (ID_WEIGHT - 1) * len(_SIGN.findall(text, 0, READ_CHARACTERS))


def _pieces(text: str) -> List[_Piece]:
    if len(text) > 2 * READ_CHARACTERS:
        text = text[:READ_CHARACTERS] + text[-READ_CHARACTERS:]
    text = text.encode(errors="replace").decode()
    return [_Piece(found[0], bool(found["varies"])) for found in _PIECE.finditer(text)]


def _weight(pieces: List[_Piece]) -> int:
    return sum(piece.weight for piece in pieces)


def _ends(pieces: List[_Piece], room: int) -> List[_Piece]:
    if _weight(pieces) <= room:
        return pieces
    end = _first(pieces[::-1], room // 2)
    while end and not end[-1].text.isspace():
        end.pop()
    return [*_first(pieces, room - len(_GAP) - _weight(end)), _Piece(_GAP), *reversed(end)]


def _first(pieces: List[_Piece], room: int) -> List[_Piece]:
    return [piece for piece, total in zip(pieces, accumulate(each.weight for each in pieces)) if total <= room]
