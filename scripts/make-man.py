#!/usr/bin/env python3
"""Writes the man pages of fila and filad, from their --help and from docs/guide/cli.md and docs/operate/servers.md.

usage: scripts/make-man.py PROGRAMS DIRECTORY     PROGRAMS has fila and filad; needs pandoc
"""

import os
import pathlib
import re
import subprocess
import sys

from reference.help_text import help_of

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
DOCUMENTS = "/usr/share/doc/fila/docs"


def plain(text):
    """Text that Markdown leaves as it is."""
    return re.sub(r"([^\w\s])", r"\\\1", text)


def options(command):
    """A list of its options. Names are bold, and the kind of their value is not."""
    return "\n".join(f"**{plain(option.name)}** {plain(option.value)}\n:   {plain(option.meaning)}\n"
                     for option in command.options)


def linked(link, source):
    """What a man page says in place of a link in the document `source`: its text, and its path from DOCUMENTS."""
    text, target = link[1], link[2]
    if "://" not in target:
        page = target.partition("#")[0]
        if not page:
            return text
        target = os.path.relpath(os.path.join(os.path.dirname(source), page), "docs")
    return f"{text} ({plain(target)})"


def listed(table):
    """A table as a list of definitions. With more than two columns, each cell gets its column's heading."""
    headings, _, *rows = ([cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
                          for line in table[0].splitlines())
    items = [f"*{headings[0]}:*\n"] if headings[0] else []
    for term, *cells in rows:
        if len(cells) > 1:
            cells = [f"{heading}: {cell}" if heading else cell for heading, cell in zip(headings[1:], cells) if cell]
        items.append(f"{term}\n:   {'; '.join(cells)}\n")
    return "\n".join(items)


def document(path, first="DESCRIPTION"):
    """A document for a man page, from its section `first` on. Tables become lists, and `code` is bold."""
    with open(os.path.join(TOP, path), encoding="utf-8") as file:
        text = re.sub(r"\A# .*", "## DESCRIPTION", file.read())
    text = text[text.index(f"## {first}\n"):].replace(f"## {first}\n", "## DESCRIPTION\n", 1)
    parts = re.split(r"(^```.*?^```$)", text, flags=re.MULTILINE | re.DOTALL)
    for i in range(0, len(parts), 2):
        part = re.sub(r"^## ", "# ", parts[i], flags=re.MULTILINE)
        part = re.sub(r"\[([^\]]*)\]\(([^)]*)\)", lambda link: linked(link, path), part)
        part = re.sub(r"(^\|.*\|\n)+", listed, part, flags=re.MULTILINE)
        parts[i] = re.sub(r"`([^`]+)`", lambda code: f"**{plain(code[1])}**", part)
    return "".join(parts)


def write(directory, name, section, purpose, parts):
    """Writes the page NAME.SECTION."""
    version = subprocess.run([os.path.join(PROGRAMS, "filad"), "--version"], capture_output=True, text=True,
                             check=True).stdout.split()[-1]
    text = f"# NAME\n\n{name} - {plain(purpose)}\n\n" + "\n\n".join(parts) + "\n"
    text = re.sub(r"^(#+ .*)", lambda heading: heading[1].upper() if heading[1].startswith("# ") else heading[1], text,
                  flags=re.MULTILINE)
    subprocess.run(["pandoc", "--standalone", "--from=markdown-smart", "--to=man", "--metadata", f"title={name}",
                    "--metadata", f"section={section}", "--metadata", f"footer=Fila {version}", "--metadata", "hyphenate=false",
                    "--output", os.path.join(directory, f"{name}.{section}")], input=text, text=True, check=True)


def command_page(directory, command):
    """The page of `fila COMMAND`, with all commands of a group."""
    group = help_of(PROGRAMS / "fila", command)
    parts = [f"# SYNOPSIS\n\n**{plain(group.usage)}**"]
    for name in group.commands:
        inner = help_of(PROGRAMS / "fila", command, name)
        parts.append(f"# fila {command} {name}\n\n{plain(inner.purpose)}\n\n**{plain(inner.usage)}**\n\n"
                     + options(inner))
    if own := options(group):
        parts.append(f"# OPTIONS\n\n{own}")
    parts += ["# SEE ALSO\n\n**fila**(1), which has the options of all commands"]
    write(directory, f"fila-{command}", 1, group.purpose, parts)


def main():
    directory = sys.argv[2]
    os.makedirs(directory, exist_ok=True)
    fila, filad = help_of(PROGRAMS / "fila"), help_of(PROGRAMS / "filad")
    pages = ", ".join(f"**fila-{command}**(1)" for command in fila.commands)
    write(directory, "fila", 1, fila.purpose[0].lower() + fila.purpose[1:].rstrip("."),
          [f"# SYNOPSIS\n\n**{plain(fila.usage)}**", document("docs/guide/cli.md"), f"# OPTIONS\n\n{options(fila)}",
           f"# SEE ALSO\n\n{pages}, **filad**(8); the documents named here are in {plain(DOCUMENTS)}"])
    for command in fila.commands:
        command_page(directory, command)
    write(directory, "filad", 8, "a node of Fila, the replicated task queue",
          [f"# SYNOPSIS\n\n**{plain(filad.usage)}**", document("docs/operate/servers.md", "The service"),
           f"# OPTIONS\n\n{options(filad)}", "\n\n".join(plain(line) for line in filad.footer),
           f"# SEE ALSO\n\n**fila**(1), **systemctl**(1); the documents named here are in {plain(DOCUMENTS)}"])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    PROGRAMS = pathlib.Path(sys.argv[1]).absolute()
    main()
