"""Rules, like those of rules.py, that keep the lists of suites and unlinted files true."""

import fnmatch
import re

SUITES = "tests/suites.txt"
UNLINTED = "tests/structure/unlinted.txt"
SHORT = "tests/integration/short.txt"


def entries(tree, path):
    return [line for line in tree.get(path, "").split("\n") if line and not line.startswith("#")]


def every_suite_is_listed(tree):
    """The table has every test script and test program. A suite's script can run them instead."""
    rows = entries(tree, SUITES)
    form = r"[a-z][\w.-]* +[a-z]+ +(quick|default|ci|full) +(first|waits|computes|alone) +\S+ +[^;\[\]]+"
    yield from (f"{SUITES}: not a name, an area, a run, a load, needs and a command: {row}" for row in rows
                if not re.fullmatch(form, row))
    table = "\n".join(rows)
    scripts = set(re.findall(r"[\w/]+\.(?:py|sh)\b", table))
    yield from (f"{SUITES}: there is no {script}" for script in sorted(scripts) if script.lstrip("/") not in tree)
    commands = "\n".join(row.split(maxsplit=5)[-1] for row in rows) + tree.get("tests/run-step.sh", "")
    for path, text in sorted(tree.items()):
        if re.search(r"test\.(py|sh)$", path) and text.startswith("#!") and path not in scripts:
            yield f"{path} is not in {SUITES}"
        if not re.fullmatch(r".+/.+/CMakeLists.txt", path):
            continue
        for program in re.findall(r"(?:fila_test\(NAME|add_executable\()\s*(\w+_tests)\b", text):
            if program not in commands and not any(program in tree.get(script, "") for script in scripts):
                yield f"{path}: {program} is not in {SUITES}"


def the_plain_run_needs_one_build(tree):
    """Other builds, images and Go's tools would each add minutes to a newcomer's first run."""
    for name, _, run, _, needs, *_ in map(str.split, entries(tree, SUITES)):
        if run in ("quick", "default") and not re.fullmatch(r"-|(\+?(nodes|release:[\w,]+))+", needs):
            yield f"{SUITES}: {name} needs {needs}, so it belongs to ci or full"


def areas_are_documented(tree):
    for area in sorted({row.split()[1] for row in entries(tree, SUITES)}):
        if f"\n| `{area}` |" not in tree.get("docs/internals/developing.md", ""):
            yield f"docs/internals/developing.md does not say which change needs the area {area}"


def short_tests_exist(tree):
    """GoogleTest ignores a pattern that matches nothing."""
    names = [".".join(parts) for path, text in tree.items() if path.startswith("tests/integration/")
             for parts in re.findall(r"TEST(?:_F)?\((\w+),\s+(\w+)", text)]
    yield from (f"{SHORT}: no test matches {line}" for line in entries(tree, SHORT) if not fnmatch.filter(names, line))


def unlinted_files_exist(tree):
    yield from (f"{UNLINTED}: there is no {path}; if it has moved, change its line"
                for path in entries(tree, UNLINTED) if path not in tree)
