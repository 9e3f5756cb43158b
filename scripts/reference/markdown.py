"""Small pieces of Markdown. Each function returns text without a final newline."""

import re
from typing import Iterable, Sequence


def escape(text: str) -> str:
    """Keeps plain text from being read as HTML or emphasis. Spans in backticks stay as they are."""
    return re.sub(r"(`[^`]*`)|[<*]", lambda found: found[1] or f"\\{found[0]}", text)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Cells are Markdown, and may contain line breaks and bars."""
    def line(cells: Sequence[str]) -> str:
        return "| " + " | ".join(" ".join(cell.split()).replace("|", "\\|") for cell in cells) + " |"

    return "\n".join([line(header), "|---" * len(header) + "|", *map(line, rows)])


def link_to(heading: str) -> str:
    """A link to a heading of the same page."""
    anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
    return f"[{heading}](#{anchor})"


def blocks(*parts: str) -> str:
    """Joins headings, paragraphs and tables, and leaves out the empty ones."""
    return "\n\n".join(part.strip("\n") for part in parts if part)
