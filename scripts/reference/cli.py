"""The page of the `fila` command, from its --help. Those texts are in client/cli."""

import pathlib
import re

from .help_text import Help, Option, help_of
from .markdown import blocks, escape, link_to, table

PAGE = "cli.md"
INTRODUCTION = """
# Reference of the `fila` command

Every command and option, as `--help` prints them. The [guide](../guide/cli.md) explains the output, the exit codes,
and how to write [durations, sizes, rates and times](../guide/cli.md#values).

In a usage line, arguments in brackets are optional. If an option has the name of an argument, give either one:
`fila queue stats mail` is the same as `fila queue stats --queue mail`. An option with `...` can be repeated.
"""


def prose(text: str) -> str:
    """Shows options and environment variables as code."""
    return escape(re.sub(r"--\w[\w-]*|\$?\bFILA_[\w<>]+", r"`\g<0>`", text))


def row(option: Option) -> list[str]:
    meaning, default = option.meaning, "required" if option.required else ""
    if found := re.fullmatch(r"(.*) \[([^][]*)\]", meaning):
        meaning, default = found.groups()
    notes = [f"needs {other}" for other in option.needs if other not in meaning]
    if option.excludes:
        notes.append(f"not with {' or '.join(option.excludes)}")
    written = f"{option.name} {option.value}".strip()
    return [f"`{written}`", "`default`" if default == "default" else prose(default),
            prose("; ".join([meaning, *notes]))]


def options(command: Help) -> str:
    return table(["option", "default", "meaning"], map(row, command.options)) if command.options else ""


def subcommands(fila: pathlib.Path, parent: Help, *words: str) -> tuple[str, str]:
    """A table of the commands below `fila WORDS`, and their sections."""
    rows, sections = [], []
    for name in parent.commands:
        command, title = help_of(fila, *words, name), f"`{' '.join(['fila', *words, name])}`"
        rows.append([link_to(title), prose(command.purpose)])
        sections += [f"{'#' * (2 + len(words))} {title}", prose(f"{command.purpose[0].upper()}{command.purpose[1:]}."),
                     "" if command.commands else f"```\n{command.usage}\n```", options(command),
                     *subcommands(fila, command, *words, name)]
    return table(["command", "use it to"], rows) if rows else "", blocks(*sections)


def render(programs: pathlib.Path) -> str:
    top = help_of(programs / "fila")
    contents, sections = subcommands(programs / "fila", top)
    return blocks(INTRODUCTION, contents, "## Options of all commands", options(top), sections)
