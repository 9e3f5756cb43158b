"""Limits on the size of C++ classes. The limit on files does not notice a class that is spread over many."""

import re
from typing import NamedTuple

from rules import sources


class Size(NamedTuple):
    methods: int
    fields: int


SIZE_MAX = Size(methods=70, fields=40)
# Every call and every entry passes through these folders, so their classes stay small enough to test by themselves.
SMALL_FOLDERS = ("server/replica/calls/", "server/replica/replication/")
SMALL_SIZE_MAX = Size(methods=30, fields=12)
# The classes that are larger, by file and name. Lower a ceiling when its class shrinks; add none.
CEILINGS = {
    ("server/replica/core/core.h", "Replica::Impl"): Size(methods=227, fields=73),
}

NOT_CODE = re.compile(r"""//.*|/\*[\s\S]*?\*/|^\#(?:.*\\\n)*.*|R"(\w*)\([\s\S]*?\)\1"|"(?:[^"\\\n]|\\.)*"
                          |(?<!\w)'(?:[^'\\\n]|\\.)+'""", re.MULTILINE | re.VERBOSE)
CLASS_HEAD = re.compile(r"\b(?:class|struct)\s+(?:\[\[\w+\]\]\s*)?(\w+(?:::\w+)*)(?:\s+final)?\s*(?::[^;{}]*)?$")
NO_METHOD = re.compile(r"^\s*,|\b(?:friend|using|static_assert)\b|=\s*(?:delete|default)\b")
FIELD = re.compile(r"(?:^[^=]*?[\s*&]|,\s*)(\w+_)\s*(?=$|[=,[])")


def replace_nested(pattern, replacement, text):
    while re.search(pattern, text):
        text = re.sub(pattern, replacement, text)
    return text


def size_of(body):
    """Inner braces must be empty.

    Overloads and constructors count as methods, unless they are deleted or defaulted. The fields are a class's own
    state and its references to others, whose names end in an underscore. Those of a plain struct don't count.
    """
    body = re.sub(r"\boperator\b[^(]*", "operator", body)
    body = replace_nested(r"\([^()]*\)", "@", body)  # so a method is a name before an @
    body = replace_nested(r"<[^<>;]*>|\b(?:[A-Z]+_[A-Z_]+|decltype|alignas)@", "", body)
    members = [member for member in re.split(r";|\{\}", body) if not NO_METHOD.search(member)]
    methods = [member for member in members if re.match(r"[^=]*\w@", member)]
    fields = [name for member in members if member not in methods for name in FIELD.findall(member)]
    return Size(len(methods), len(fields))


def classes_in(text):
    """Each class or struct as (name, size). A nested class counts by itself."""
    scopes = [""]
    for piece in re.split(r"([{}])", NOT_CODE.sub("", text)):
        if piece == "{":
            scopes.append("")
        elif piece == "}":
            body = scopes.pop()
            if head := CLASS_HEAD.search(scopes[-1].rpartition("{}")[2]):
                yield head[1], size_of(body)
            scopes[-1] += "{}"
        else:
            scopes[-1] += piece


def classes_have_one_job(tree):
    for path, _ in sources(tree, "common/", "server/", "client/"):
        for name, size in classes_in(tree[path]):
            limits = CEILINGS.get((path, name), SMALL_SIZE_MAX if path.startswith(SMALL_FOLDERS) else SIZE_MAX)
            for what, count, most in zip(Size._fields, size, limits):
                if count > most:
                    yield f"{path}: {name} declares {count} {what}, and the limit is {most}; split it by job"
