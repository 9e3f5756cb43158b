"""A rule, like those of rules.py, that lets the TypeScript package be read from the bottom up."""

import fnmatch
import graphlib
import os
import re

IMPORT = re.compile(r"""\b(?:from|import)[\s(]*["'](\.[^"']*?)(?:\.js)?["']""")


def modules_imported_by(path, text):
    """The paths, without a suffix, that a file in JavaScript or TypeScript imports."""
    return [os.path.normpath(f"{path}/../{name}") for name in IMPORT.findall(text)]


def first_circle(uses, kind):
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as error:
        yield f"a circle of {kind}: " + " -> ".join(reversed(error.args[1]))


def typescript_has_no_import_circle(tree):
    """Imports of types count too. It reports one circle at a time."""
    imports = {path: [f"{module}.ts" for module in modules_imported_by(path, tree[path])]
               for path in sorted(fnmatch.filter(tree, "client/typescript/src/*.ts"))}
    yield from first_circle(imports, "imports")
