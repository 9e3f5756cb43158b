#!/usr/bin/env python3
"""Tests what users get besides the programs: shell completion, run-local.sh, and the reports to systemd. Prints gtest's words.

usage: install_test.py     needs filad and fila in build/release/bin; skips shells that are not installed
"""

import contextlib
import os
import pathlib
import pty
import random
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
PROGRAMS = TOP / "build/release/bin"
PATIENCE_SECONDS = 20
PROMPT = "ready> "
# Packets to this address of RFC 5737 get no answer, or an error at once; neither may delay a shell.
NOBODY = "192.0.2.1:50051"


class Skipped(Exception):
    """Why a test can't run here."""


def check(condition, what):
    if not condition:
        raise AssertionError(what)


class Node:
    """A single node, started as systemd would start it."""

    def __init__(self, work):
        self.reports = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.reports.bind(f"{work}/notify")
        self.reports.settimeout(PATIENCE_SECONDS)
        self.address = f"127.0.0.1:{free_port()}"
        self.process = subprocess.Popen(
            [PROGRAMS / "filad", "--port", self.address.split(":")[1], "--json_port", "0", "--http_port", "0",
             "--data_dir", f"{work}/data"],
            env={"NOTIFY_SOCKET": f"{work}/notify"}, stderr=subprocess.DEVNULL)

    def wait_for_report(self, pattern):
        """Returns all reports up to one that matches."""
        reports, until = [], time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < until:
            reports += self.reports.recv(4096).decode().split("\n")
            if any(re.fullmatch(pattern, report) for report in reports):
                return reports
        raise AssertionError(f"no report {pattern}, but {reports}")

    def fila(self, *arguments):
        return subprocess.run([PROGRAMS / "fila", "--server", self.address, *arguments], capture_output=True, text=True, check=True,
                              timeout=PATIENCE_SECONDS).stdout


def free_port():
    while True:
        port = random.randrange(20000, 30000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


class Terminal:
    """A shell at which somebody types."""

    def __init__(self, node, *command):
        if not shutil.which(command[0]):
            raise Skipped(f"{command[0]} is not installed")
        self.seen = ""
        self.process, self.terminal = pty.fork()
        if self.process == 0:
            os.environ.update(PATH=f"{PROGRAMS}:{os.environ['PATH']}", FILA_SERVERS=node.address, TERM="dumb", PS1=PROMPT)
            os.execvp(command[0], command)

    def type(self, text, expected):
        """Types, and waits until the terminal shows what is expected."""
        self.seen = ""
        os.write(self.terminal, text.encode())
        until = time.monotonic() + PATIENCE_SECONDS
        while expected not in self.seen and time.monotonic() < until:
            if select.select([self.terminal], [], [], 1)[0]:
                self.seen += re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", os.read(self.terminal, 4096).decode(errors="replace"))
        check(expected in self.seen, f"after {text!r}, the terminal shows {self.seen!r}, not {expected!r}")

    def close(self):
        os.kill(self.process, signal.SIGKILL)
        os.waitpid(self.process, 0)
        os.close(self.terminal)


def completes(node, shell, *setup):
    """Presses Tab for a command, an option, a value, and the live name of a queue."""
    terminal = Terminal(node, *shell)
    try:
        for line in setup:
            terminal.type(f"{line}; echo d''one\n", "done")
        cancel = "\x15"  # Ctrl-U
        terminal.type("fila enq\t", "enqueue")
        terminal.type(f"{cancel}fila work --para\t", "--parallel")
        terminal.type(f"{cancel}fila task list --state lea\t", "leased")
        terminal.type(f"{cancel}fila work --queue inv\t", "invoices")
        terminal.type(f"{cancel}fila work --queue=inv\t", "--queue=invoices")
        terminal.type(f"{cancel}fila --server {node.address} queue stats inv\t", "invoices")
        terminal.type(f"{cancel}fila enqueue --file {TOP}/READ\t", "README.md")
    finally:
        terminal.close()


def bash_completes_on_tab(node):
    completes(node, ("bash", "--norc", "--noprofile", "-i"), "source <(fila completion bash)")


def zsh_completes_on_tab(node):
    completes(node, ("zsh", "-f", "-i"), "autoload -U compinit", "compinit -D -u", "source <(fila completion zsh)")


def fish_completes(node):
    if not shutil.which("fish"):
        raise Skipped("fish is not installed")
    script = "fila completion fish | source; complete -C 'fila work --queue inv'; complete -C 'fila enq'"
    found = subprocess.run(["fish", "--no-config", "-c", script], capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True,
                           env={**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}", "FILA_SERVERS": node.address}).stdout
    check([line.split("\t")[0] for line in found.splitlines()] == ["invoices", "enqueue"], f"fish offers {found!r}")


def a_shell_never_waits_for_the_cluster(_):
    start = time.monotonic()
    found = subprocess.run([PROGRAMS / "fila", "__complete", "--server", NOBODY, "work", "--queue", ""], capture_output=True, text=True,
                           timeout=PATIENCE_SECONDS, check=True)
    seconds = time.monotonic() - start
    check(found.stdout == "" and found.stderr == "", f"without a node there are no names, not {found}")
    check(seconds < 5, f"Tab took {seconds:.1f} s")


def run_local_cleans_up_after_a_killed_node(_):
    """A killed node stays in /proc until its parent has waited for it, which in a container may be never."""
    with tempfile.TemporaryDirectory(prefix="fila-install-") as work, Node(work).process as killed:
        killed.kill()
        os.waitid(os.P_PID, killed.pid, os.WEXITED | os.WNOWAIT)
        pid_file = pathlib.Path(work, "1.pid")
        pid_file.write_text(f"{killed.pid}\n")
        done = subprocess.run([TOP / "run-local.sh", "--data-dir", work, "--stop"], capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS, check=False)
        check(done.returncode == 0 and not pid_file.exists(), f"--stop must forget the node: {done}")


def systemd_hears_how_the_node_is(node):
    """Last, because it stops the node."""
    node.process.terminate()
    reports = node.wait_for_report("STOPPING=1")
    check("WATCHDOG=1" in reports, f"the node says that it works: {reports}")
    check(node.process.wait(PATIENCE_SECONDS) == 0, "the node ends with exit code 0")


def run(name, test, node):
    """Runs one test. Returns True if it passed or was skipped."""
    print(f"[ RUN      ] Install.{name}", flush=True)
    start, word = time.monotonic(), "       OK "
    try:
        test(node)
    except Skipped as why:
        print(why)
        word = "  SKIPPED "
    except (AssertionError, OSError, subprocess.SubprocessError) as error:
        print(error)
        word = "  FAILED  "
    print(f"[{word}] Install.{name} ({int((time.monotonic() - start) * 1000)} ms)", flush=True)
    return word != "  FAILED  "


def main():
    with tempfile.TemporaryDirectory(prefix="fila-install-") as work:
        node = Node(work)
        try:
            node.wait_for_report("READY=1")
            node.wait_for_report("STATUS=node 1 leads; 1 of 1 nodes reachable")
            node.fila("enqueue", "--queue", "invoices", "hello")
            tests = (bash_completes_on_tab, zsh_completes_on_tab, fish_completes, a_shell_never_waits_for_the_cluster,
                     run_local_cleans_up_after_a_killed_node, systemd_hears_how_the_node_is)
            results = [run(test.__name__, test, node) for test in tests]
        finally:
            node.process.kill()
            node.process.wait()
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
