#!/usr/bin/python3
"""Types the commands of docs/learn/demo.md into terminals, and waits for each piece of code in the column "see".

The suite `structure` checks that ROTEIRO has the same commands and outputs. Needs a build and Docker.
"""

import contextlib
import os
import re
import shlex
import sys

sys.path.append(f"{sys.path[0]}/..")

from clone import Terminal, project
from cluster import BUILD_SECONDS_MAX, NODES_MAX, Images
from harness import TOP, http, named, run
from harness.manual import block

DEMO = "docs/learn/demo.md"
ROWS = [[cell.strip() for cell in line.split("|")[1:-1]] for line in (TOP / DEMO).read_text().splitlines()
        if line.startswith("| ") and not line.startswith("| in ")]


def code_in(cell):
    return re.findall(r"`([^`]+)`", cell)


def no_command_needs_a_certain_shell():
    """PowerShell would also split a word at a comma, and one like -f.x at the dot."""
    assert len(ROWS) > 10
    for _, typed, _ in ROWS:
        assert re.fullmatch(r'Ctrl-C|`docker compose( [\w.][\w.:=-]*| -[\w-]+| "[\w ]+")+`[^`]*', typed), typed


def follow(row, terminals, start):
    name, typed, seen = row
    for terminal in terminals.values():
        terminal.shown.clear()
    if typed == "Ctrl-C":
        terminals.pop(name).interrupt()
        return
    terminal = terminals[name] = start(shlex.split(code_in(typed)[0]))
    if "(keeps running)" not in typed:
        code = re.search(r"exit code (\d)", seen)
        assert terminal.exit_code(seconds=BUILD_SECONDS_MAX) == (int(code[1]) if code else 0), terminal.text()
    for part in seen.split("<br>"):
        other = re.match(r"\*\*(\w):", part)
        terminal = terminals[other[1] if other else name]
        for wanted in code_in(part):
            terminal.wait_for(wanted)
        if "ACKs continue" in part:
            terminal.shown.clear()
            terminal.wait_for("ACK")


def every_step_shows_what_the_page_says():
    name = f"fila-demo-{os.getpid()}"
    with project(name, Images(name), version=2) as (cluster, top), contextlib.ExitStack() as stack:
        folder = top / block(DEMO, "Before").removeprefix("cd ").strip()
        del cluster.environment["COMPOSE_FILE"]
        for node in range(1, NODES_MAX + 1):
            cluster.environment[f"FILA_DEMO_PAGE{node}_PORT"] = str(cluster.http_port(node))
        terminals = {}
        for row in ROWS:
            print(*row[:2], flush=True)
            follow(row, terminals,
                   lambda words: stack.enter_context(Terminal(words, cwd=folder, env=cluster.environment)))
            if row is ROWS[0]:
                assert http(f"http://127.0.0.1:{cluster.http_port(1)}/v1/cluster")[0] == 200
        assert cluster.leftovers() == ""


if __name__ == "__main__":
    sys.exit(run(named("ComposeDemo", (no_command_needs_a_certain_shell, every_step_shows_what_the_page_says))))
