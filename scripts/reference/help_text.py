"""Reads what `fila` and `filad` print for --help, for the reference and the man pages."""

import dataclasses
import pathlib
import re
import subprocess


@dataclasses.dataclass
class Option:
    """An option, or a positional argument if its name has no dashes."""

    name: str
    value: str  # such as "DURATION", "dead|drop" or "FILE ..."; empty for a switch
    meaning: str  # may end with the default in brackets
    required: bool
    needs: list[str]
    excludes: list[str]


@dataclasses.dataclass
class Help:
    purpose: str
    usage: str
    options: list[Option]  # without --help, and without positional arguments that can also be given as an option
    commands: list[str]
    footer: list[str]


def option_of(declaration: str, meaning: str) -> Option:
    def named_after(word: str) -> list[str]:
        found = re.search(rf"{word}:((?: -\S+)+)", declaration)
        return sorted(found[1].split()) if found else []  # CLI11 orders them by their addresses in memory

    name, _, value = re.sub(r" (REQUIRED|(Excludes|Needs): .*)", "", declaration).partition(" ")
    value = re.sub(r"\w+:{(.*)}", lambda words: words[1].replace(",", "|"), value).split(":FLOAT")[0]
    if default := re.match(r"TEXT(?:=| \[)([^\s\]]+)\]?", value):  # the form depends on CLI11's version
        value, meaning = "TEXT" + value[default.end():], f"{meaning} [{default[1]}]"
    return Option(name, " ".join(value.split()), meaning, " REQUIRED" in declaration, named_after("Needs"),
                  named_after("Excludes"))


def help_of(program: pathlib.Path, *command: str) -> Help:
    # Without the user's own variables, which change the defaults shown.
    text = subprocess.check_output([str(program), *command, "--help"], encoding="utf-8", env={"LANG": "C.UTF-8"})
    purpose, usage, rest = re.split(r"^Usage: (.*)", text, maxsplit=1, flags=re.MULTILINE)
    column = len(re.findall(r"^  \S*--help +", rest, re.MULTILINE)[0])
    options, commands, footer, heading = [], [], [], ""
    for line, below in re.findall(r"^(.+)((?:\n   .*)*)", rest, re.MULTILINE):
        if re.fullmatch(r"[A-Z]\w+:", line):
            heading = line
        elif not line.startswith(" "):
            footer.append(line)
        elif heading == "Subcommands:":
            commands.append(line.split()[0])
        else:
            declaration, meaning = (line, below) if below else (line[:column], line[column:])
            options.append(option_of(declaration.strip(), " ".join(meaning.split())))
    names = {option.name for option in options}
    options = [option for option in options if option.name != "-h,--help" and f"--{option.name}" not in names]
    return Help(" ".join(purpose.split()), usage.replace(str(program), program.name), options, commands, footer)
