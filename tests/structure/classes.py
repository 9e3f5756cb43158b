"""A limit on the size of C++ classes. The limit on files does not notice a class that is spread over many."""

import re

from rules import sources

METHODS_MAX = 70
# The classes that are larger, by file and name. Lower a ceiling when its class shrinks; add none.
CEILINGS = {
    ("server/replica/calls/client_calls.h", "ClientCalls"): 101,
    ("server/replica/core/core.h", "Replica::Impl"): 234,
}

NOT_CODE = re.compile(r"""//.*|/\*[\s\S]*?\*/|^\#(?:.*\\\n)*.*|R"(\w*)\([\s\S]*?\)\1"|"(?:[^"\\\n]|\\.)*"
                          |(?<!\w)'(?:[^'\\\n]|\\.)+'""", re.MULTILINE | re.VERBOSE)
CLASS_HEAD = re.compile(r"\b(?:class|struct)\s+(?:\[\[\w+\]\]\s*)?(\w+(?:::\w+)*)(?:\s+final)?\s*(?::[^;{}]*)?$")
NO_METHOD = re.compile(r"^\s*,|\b(?:friend|using|static_assert)\b|=\s*(?:delete|default)\b")


def replace_nested(pattern, replacement, text):
    while re.search(pattern, text):
        text = re.sub(pattern, replacement, text)
    return text


def count_methods(body):
    """Overloads and constructors count, unless they are deleted or defaulted. Inner braces must be empty."""
    body = re.sub(r"\boperator\b[^(]*", "operator", body)
    body = replace_nested(r"\([^()]*\)", "@", body)  # so a method is a name before an @
    body = replace_nested(r"<[^<>;]*>|\b(?:[A-Z]+_[A-Z_]+|decltype|alignas)@", "", body)
    members = re.split(r";|\{\}", body)
    return sum(1 for member in members if re.match(r"[^=]*\w@", member) and not NO_METHOD.search(member))


def classes_in(text):
    """Each class or struct as (name, number of methods). A nested class counts by itself."""
    scopes = [""]
    for piece in re.split(r"([{}])", NOT_CODE.sub("", text)):
        if piece == "{":
            scopes.append("")
        elif piece == "}":
            body = scopes.pop()
            if head := CLASS_HEAD.search(scopes[-1].rpartition("{}")[2]):
                yield head[1], count_methods(body)
            scopes[-1] += "{}"
        else:
            scopes[-1] += piece


def classes_have_one_job(tree):
    for path, _ in sources(tree, "common/", "server/", "client/"):
        for name, methods in classes_in(tree[path]):
            most = CEILINGS.get((path, name), METHODS_MAX)
            if methods > most:
                yield f"{path}: {name} declares {methods} methods, and the limit is {most}; split it by job"
