"""The Python package's page, from the signatures, docstrings and comments in client/python/fila.

It parses the files instead of importing them: attributes are described by comments, and some modules need packages that
may not be installed. A public name without a description is an error.
"""

import ast
import pathlib
import re
import textwrap
from typing import Iterator, Optional, Union

from . import TOP
from .markdown import blocks, escape, link_to, table

PAGE = "python.md"
PACKAGE = TOP / "client/python/fila"
INTRODUCTION = """
# Python reference

Every public class and function of the package. Start with the [guide](../clients/python.md). `import fila` gives
you the names of the first row; import the other modules yourself.
`fila.v1` has the [messages of the API](api.md).
"""
ALIASES = {"Seconds": "tasks", "Label": "tasks", "Servers": "_settings", "File": "_settings", "Handler": "_worker",
           "Edit": "hooks", "AnySet": "sets"}
WITHOUT_MEMBERS = {"fila.celery.Transport"}  # only kombu calls them
COLUMNS = 110
OTHER_NAME = re.compile(r"(?<=^As )fila(\.\w+)+")
CODE = re.compile(r"(`[^`]*`)|[$@]\w+(\.\w+)*")

Function = Union[ast.FunctionDef, ast.AsyncFunctionDef]
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


class Module:
    """One file of the package."""

    def __init__(self, name: str) -> None:
        self.text = (PACKAGE / f"{name}.py").read_text(encoding="utf-8")
        self.tree = ast.parse(self.text)
        self.definitions = {node.name: node for node in self.tree.body if isinstance(node, (ast.ClassDef, *FUNCTIONS))}
        self.values = {ast.unparse(node.targets[0]): node.value for node in self.tree.body
                       if isinstance(node, ast.Assign)}
        self.origins = {alias.name: node.module.removeprefix("fila.").replace(".", "/") for node in self.tree.body
                        if isinstance(node, ast.ImportFrom) and node.module for alias in node.names}

    def code(self, node: Optional[ast.expr]) -> str:
        """A type or a default, with the value in place of a constant's name."""
        if isinstance(node, ast.Name) and node.id.isupper():
            home = self if node.id in self.values else Module(self.origins[node.id])
            return home.code(home.values[node.id])
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "_Unset":
            return self.code(node.args[0])
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "field":
            given = {keyword.arg: self.code(keyword.value) for keyword in node.keywords}
            return f"{given['default_factory']}()" if "default_factory" in given else given.get("default", "")
        return re.sub(r"\b_\w+\.", "", ast.unparse(node)).replace("'", '"') if node else ""

    def comment(self, node: ast.stmt) -> str:
        """The comment beside a statement, or else the one above it."""
        *above, line = self.text.splitlines()[:node.lineno]
        lines: list[str] = []
        while above[-1].lstrip().startswith("#"):
            lines.insert(0, above.pop().lstrip("# "))
        return line.partition("  # ")[2] or " ".join(lines)


def docstring(node: Union[ast.Module, ast.ClassDef, Function]) -> str:
    """Python's own cleaning would unindent an example that no text follows."""
    text = ast.get_docstring(node, clean=False) or ""
    return text.replace("\n" + " " * node.body[0].col_offset, "\n").strip()


def described(name: str, text: str) -> str:
    """A docstring or comment as Markdown. Indented paragraphs are code, and lines like "name: meaning" are a list."""
    if not text:
        raise ValueError(f"{name} is public, so it needs a docstring or, if it is an attribute, a comment")
    parts = []
    for part in text.split("\n\n"):
        if part.startswith("    "):
            parts.append(f"```python\n{textwrap.dedent(part)}\n```")
            continue
        if parts and re.match(r"\w+: ", part):
            part = re.sub(r"^(\w+): ", r"- `\1`: ", part, flags=re.MULTILINE)
        part = OTHER_NAME.sub(lambda other: link_to(f"`{other[0]}`"), part)
        parts.append(escape(CODE.sub(lambda code: code[1] or f"`{code[0]}`", part)))
    return blocks(*parts).replace("\n```\n\n```python\n", "\n\n")


def signature(module: Module, name: str, function: Function) -> str:
    def parameter(argument: ast.arg, default: Optional[ast.expr] = None) -> str:
        return f"{argument.arg}: {module.code(argument.annotation)}" + (f" = {module.code(default)}" if default else "")

    given = function.args
    positional = [argument for argument in given.posonlyargs + given.args if argument.arg not in ("self", "cls")]
    required = len(positional) - len(given.defaults)
    parts = [*map(parameter, positional[:required]), *map(parameter, positional[required:], given.defaults)]
    if given.vararg or given.kwonlyargs:
        parts.append(f"*{parameter(given.vararg) if given.vararg else ''}")
    parts += map(parameter, given.kwonlyargs, given.kw_defaults)
    if given.kwarg:
        parts.append(f"**{parameter(given.kwarg)}")
    start = f"async {name}(" if isinstance(function, ast.AsyncFunctionDef) else f"{name}("
    end = ")" if function.name == "__init__" else f") -> {module.code(function.returns)}"
    text = start + ", ".join(parts) + end
    if len(text) > COLUMNS:
        text = "\n".join([start, *(f"    {part}," for part in parts), end])
    return f"```python\n{text}\n```"


def methods_of(module: Module, kind: ast.ClassDef) -> dict[str, Function]:
    """With those of private base classes, which get no section of their own."""
    methods = {}
    for name in map(ast.unparse, kind.bases):
        if name.startswith("_"):
            home = module if name in module.definitions else Module(module.origins[name])
            if isinstance(base := home.definitions[name], ast.ClassDef):
                methods.update(methods_of(home, base))
    return methods | {node.name: node for node in kind.body if isinstance(node, FUNCTIONS)}


def is_property(method: Function) -> bool:
    return "property" in map(ast.unparse, method.decorator_list)


def attribute_tables(module: Module, name: str, kind: ast.ClassDef) -> Iterator[str]:
    """The fields of a dataclass, then the other attributes and the properties."""
    fields, others = [], []
    is_dataclass = any("dataclass" in ast.unparse(decorator) for decorator in kind.decorator_list)
    for node in kind.body:
        if isinstance(node, ast.AnnAssign) and not (field := ast.unparse(node.target)).startswith("_"):
            meaning, default = described(f"{name}.{field}", module.comment(node)), module.code(node.value)
            typed = f"`{field}: {module.code(node.annotation)}`"
            if is_dataclass:
                fields.append([typed, f"`{default}`" if default else "required", meaning])
            else:
                others.append([typed, meaning])
    for method in methods_of(module, kind).values():
        if method.name == "__init__":  # what it sets without a comment is just one of its arguments
            others += [[f"`{found[1]}`", escape(module.comment(node))] for node in method.body
                       if (found := re.match(r"self\.([a-z]\w*)[: ]", ast.unparse(node))) and module.comment(node)]
        elif is_property(method) and not method.name.startswith("_"):
            others.append([f"`{method.name}: {module.code(method.returns)}`",
                           described(f"{name}.{method.name}", docstring(method))])
    if fields:
        yield table(["argument and attribute", "default", "meaning"], fields)
    if others:
        yield table(["attribute", "meaning"], others)


def function_section(module: Module, name: str, function: Function, level: int) -> str:
    return blocks(f"{'#' * level} `{name}`", signature(module, function.name, function),
                  described(name, docstring(function)))


def section(module: Module, name: str) -> str:
    node = module.definitions[name.rpartition(".")[2]]
    if not isinstance(node, ast.ClassDef):
        return function_section(module, name, node, level=3)
    parts = [f"### `{name}`", described(name, docstring(node))]
    if name in WITHOUT_MEMBERS:
        return blocks(*parts)
    bases = [f"`{base}`" for base in map(ast.unparse, node.bases)
             if not (base.startswith("_") or module.origins.get(base, "").startswith("_"))]
    if bases:
        parts.append(f"A subclass of {' and '.join(bases)}.")
    methods = methods_of(module, node)
    if constructor := methods.get("__init__"):
        text = docstring(constructor)
        parts += [signature(module, node.name, constructor), described(name, text) if text else ""]
    parts += attribute_tables(module, name, node)
    for method in methods.values():
        overrides = "`Hook`" in bases and not docstring(method)  # then Hook describes it
        if not (method.name.startswith("_") or is_property(method) or overrides):
            parts.append(function_section(module, f"{name}.{method.name}", method, level=4))
    return blocks(*parts)


def public_names() -> Iterator[tuple[str, str, dict[str, Module]]]:
    """For each module that users import: its name, its description, and the file of each of its public names."""
    top = Module("__init__")
    exported = ast.literal_eval(top.values["__all__"])
    homes = sorted({top.origins[name] for name in exported},
                   key=lambda home: (home != "client", home == "errors", home))
    yield "fila", "", {name: home for home in map(Module, homes) for name in home.definitions if name in exported}
    for stem in sorted({path.stem for path in PACKAGE.glob("[a-z]*.py")} - set(homes)):
        module = Module(stem)
        yield (f"fila.{stem}", described(stem, docstring(module.tree)),
               {name: module for name in module.definitions if not name.startswith("_")})
    package, backend = Module("django/__init__"), Module("django/backend")
    yield ("fila.django", described("django", docstring(package.tree)),
           dict.fromkeys(ast.literal_eval(package.values["__all__"]), backend))


def render(programs: pathlib.Path) -> str:
    contents, sections = [], []
    for title, description, names in public_names():
        # A class and a function can differ only in case, and the second heading's anchor then gets a number.
        links, seen = [], set()
        for name in names:
            anchor = f"{title}{name}".replace(".", "").lower()
            links.append(f"[`{name}`](#{anchor}{'-1' if anchor in seen else ''})")
            seen.add(anchor)
        contents.append([link_to(f"`{title}`"), ", ".join(sorted(links))])
        sections += [f"## `{title}`", description, *(section(home, f"{title}.{name}") for name, home in names.items())]
    aliases = [[f"`{name}`", f"`{home.code(home.values[name])}`"]
               for name, home in zip(ALIASES, map(Module, ALIASES.values()))]
    return blocks(INTRODUCTION, table(["module", "names"], contents), "The signatures use these names for types:",
                  table(["name", "type"], aliases), *sections)
