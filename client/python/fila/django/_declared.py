"""Finds the task that a payload names. It returns no other function, and imports only a module that declares it."""

from __future__ import annotations

import ast
import contextlib
import importlib
import importlib.machinery
import importlib.util
import pathlib
import re
import sys
from typing import Any, Dict, List, Optional

from django.apps import apps

from fila.django._api import base

_PATH = re.compile(r"\w+(\.\w+)+")
_IMPORTS_TASKS = re.compile(rb"\bdjango[._]tasks\b|from django import .*\btasks\b")

known: Dict[str, Any] = {}  # by module_path, as first seen by a backend


def find(path: str) -> Optional[Any]:
    """Raises what the import raises. A module that has failed halfway has declared tasks that must not run."""
    if not _PATH.fullmatch(path):
        return known.get(path)
    module, _, name = path.rpartition(".")
    if path not in known and module not in sys.modules and not _declares(module, name):
        return None
    try:
        loaded = importlib.import_module(module)  # waits if another thread is importing it
        if sys.modules.get(module) is not loaded:
            raise ImportError(f"the import of {module} has failed in another thread")
    except BaseException:
        for each in [each for each in list(known) if each.rpartition(".")[0] == module]:
            known.pop(each, None)
        raise
    task = known.get(path) or vars(loaded).get(name)  # perhaps declared for another backend
    return task if isinstance(task, base.Task) else None


def _declares(module: str, name: str) -> bool:
    """Whether the module's source passes that function to Django's `task`, or to one like `mail_task`."""
    with contextlib.suppress(ImportError, KeyError, OSError, SyntaxError, ValueError):
        source = _source_of(module)
        if not _IMPORTS_TASKS.search(source) and apps.get_containing_app_config(module) is None:
            return False
        nodes = list(ast.walk(ast.parse(source)))
        aliases = [node.asname for node in nodes if isinstance(node, ast.alias) and node.name == "task" and node.asname]
        declarer = re.compile(rf"(\w+\.)*({'|'.join([r'(?:[a-z_]*_)?task', *aliases])})\b")
        return any(declarer.match(ast.unparse(each)) for node in nodes for each in _applied_to(name, node))
    return False


def _applied_to(name: str, node: ast.AST) -> List[ast.expr]:
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and node.name == name:
        return node.decorator_list
    return [node.func] if isinstance(node, ast.Call) and list(map(ast.unparse, node.args)) == [name] else []


def _source_of(module: str) -> bytes:
    """Unlike importlib's find_spec(), it imports none of the packages around the module."""
    top, *parts = module.split(".")
    spec = importlib.util.find_spec(top)
    for part in parts:
        spec = spec and importlib.machinery.PathFinder.find_spec(part, list(spec.submodule_search_locations or ()))
    return pathlib.Path(spec.origin).read_bytes() if spec and spec.origin and spec.has_location else b""
