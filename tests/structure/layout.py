"""Rules, like those of rules.py, that let the folders show the architecture."""

import ast
import collections
import os
import re

from circles import first_circle, modules_imported_by

FOLDER_FILES_MAX = 40
# Go's package and the TypeScript one are flat, as their users import them.
NESTED = ("server/", "client/python/fila/", "tests/simulation/")
SOURCES = (".h", ".cc", ".py", ".js", ".css")
PYTHON = "client/python/"


def nested_sources(tree):
    return sorted(path for path in tree if path.startswith(NESTED) and path.endswith(SOURCES))


def folders_stay_small(tree):
    for folder, files in collections.Counter(map(os.path.dirname, nested_sources(tree))).items():
        if files > FOLDER_FILES_MAX:
            yield f"{folder}: {files} source files, and the limit is {FOLDER_FILES_MAX}; give it subfolders by job"


def python_imports(path, text):
    """The paths, without a suffix, of the modules that a file may import; also inside functions."""
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            yield from (PYTHON + name.name.replace(".", "/") for name in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = os.path.normpath(path + "/.." * node.level) if node.level else PYTHON
            module = os.path.normpath(f"{base}/{(node.module or '').replace('.', '/')}")
            yield from (module, *(f"{module}/{name.name}" for name in node.names))


def files_used_by(path, text):
    if path.endswith(".py"):
        return [f"{module}.py" for module in python_imports(path, text)]
    if path.endswith(".js"):
        return [f"{module}.js" for module in modules_imported_by(path, text)]
    return re.findall(r'^#include "([^"]+)"', text, re.MULTILINE)


def part_of(path):
    """Its folder. But a public Python module keeps its place whatever it imports, so it counts by itself."""
    folder = os.path.dirname(path)
    return path if folder == PYTHON + "fila" else folder


def includes_point_one_way(tree):
    """No folder uses one that uses it, even through others. It reports one circle at a time."""
    uses = collections.defaultdict(set)
    for path in nested_sources(tree):
        parts = {part_of(used) for used in files_used_by(path, tree[path]) if used in tree}
        uses[part_of(path)] |= parts - {part_of(path)}
    yield from first_circle({part: sorted(used) for part, used in uses.items()}, "folders")
