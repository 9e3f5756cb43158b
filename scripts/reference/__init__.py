"""Generates the pages in docs/reference.

A module of this package makes a page if it has `PAGE`, the file's name, and `render(programs)`, which returns its text.
`programs` is the folder with fila and filad. The text must not depend on the machine or the date.
"""

import importlib
import pathlib
import pkgutil
import types

TOP = pathlib.Path(__file__).resolve().parents[2]
FOLDER = TOP / "docs/reference"


def generators() -> dict[str, types.ModuleType]:
    """The module of each page, by the page's file name."""
    modules = (importlib.import_module(f"{__name__}.{found.name}") for found in pkgutil.iter_modules(__path__))
    return {module.PAGE: module for module in modules if hasattr(module, "PAGE")}


def page_text(generator: types.ModuleType, programs: pathlib.Path) -> str:
    """What the page's file must contain."""
    source = f"scripts/{generator.__name__.replace('.', '/')}.py"
    notice = f"<!-- Don't edit: scripts/make-reference.py writes this page. {source} names its sources. -->"
    return f"{notice}\n\n{generator.render(programs).strip()}\n"
