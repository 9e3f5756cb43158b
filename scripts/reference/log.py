"""The page of log events. Their names come from the sources in server/ and common/, and the text from log.toml."""

import pathlib
import re
import tomllib

from . import TOP
from .markdown import blocks, link_to, table

PAGE = "log.md"
TEXT = "scripts/reference/log.toml"
STRING = r'"(?:[^"\\\n]|\\.)*"'
# The ways in which a statement that logs an event, or chooses its name, can begin.
FORMS = (r"[DPV]?LOG(?:_[A-Z_]+)?\(", r"(?<!void )(?<!::)(?:Trace|Announce|LoseLeader)\(", r"(?<!void )LogRefusal\(",
         r"log_\.Write\(", r"happened_\.push_back\(", r"char\* admission =")
STATEMENT = re.compile(rf'\b(?:{"|".join(FORMS)})(?:{STRING}|[^";])*')
# Such a statement has no name if it passes on an event that was made elsewhere.
PASSES_ON = re.compile(r"<< line\b|std::move\((?:text|event|coming_)\)|\b(?:one|event)\.text\b|StrCat\(event,")
# So that a new way can't hide an event, every other string that begins with `event key=` counts as one too.
LINE = re.compile(r'"([a-z][a-z0-9_]*) [a-z_]+=')


def names_in(statement: str) -> list[str]:
    """The first word of each string before the first field. There are several if a condition chooses the name."""
    names = []
    for string in re.findall(STRING, statement):
        names += re.findall(r'^"([a-z][a-z0-9_]*)[ "]', string)
        if "=" in string:
            break
    return names


def events_in_source(top: pathlib.Path) -> set[str]:
    events: set[str] = set()
    for path in [*top.glob("server/**/*"), *top.glob("common/**/*")]:
        if path.suffix not in (".cc", ".h"):
            continue
        source = re.sub(r"// .*", "", path.read_text(encoding="utf-8"))
        events.update(LINE.findall(source))
        for statement in STATEMENT.findall(source):
            names = names_in(statement)
            if not names and not PASSES_ON.search(statement):
                raise ValueError(f"{path.relative_to(top)} names no event in `{statement}`; log `event key=value`")
            events.update(names)
    return events


def render(programs: pathlib.Path, top: pathlib.Path = TOP) -> str:
    text = tomllib.loads((top / TEXT).read_text(encoding="utf-8"))
    sections, logged = text["section"], events_in_source(top)
    explained = {name for section in sections for name, event in section["events"].items() if event.get("means")}
    if missing := sorted(logged - explained):
        raise ValueError(f"{TEXT} does not explain {', '.join(missing)}")
    if gone := sorted(explained - logged):
        raise ValueError(f"the server no longer logs {', '.join(gone)}; update {TEXT}")

    parts = [text["introduction"], "\n".join(f"- {link_to(section['title'])}" for section in sections)]
    for section in sections:
        rows = [(f"`{name}`", event["means"], event.get("do", "")) for name, event in sorted(section["events"].items())]
        columns = 3 if any(advice for _, _, advice in rows) else 2
        parts += [f"## {section['title']}", section.get("text", ""),
                  table(("event", "meaning", "what to do")[:columns], (row[:columns] for row in rows)),
                  section.get("after", "")]
    return blocks(*parts)
