"""A rule, like those of rules.py, that lets the TypeScript package be read from the bottom up."""

import fnmatch
import graphlib
import os
import re

IMPORT = re.compile(r"""\b(?:from|import)[\s(]*["'](\.[^"']*?)(?:\.js)?["']""")


def typescript_has_no_import_circle(tree):
    """Imports of types count too. It reports one circle at a time."""
    imports = {path: [os.path.normpath(f"{path}/../{name}.ts") for name in IMPORT.findall(tree[path])]
               for path in sorted(fnmatch.filter(tree, "client/typescript/src/*.ts"))}
    try:
        graphlib.TopologicalSorter(imports).prepare()
    except graphlib.CycleError as error:
        yield "a circle of imports: " + " -> ".join(reversed(error.args[1]))
