#!/usr/bin/python3
"""Tests what users get besides the programs: shell completion, run-local.sh, and the reports to systemd.

usage: install_test.py     needs filad and fila in build/release/bin; skips shells that are not installed
"""

import contextlib
import functools
import os
import pty
import re
import select
import signal
import socket
import subprocess
import sys
import time

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, PROGRAMS, TOP, need, output_of, run
from harness.cluster import Cluster

PROMPT = "ready> "
# Packets to this address of RFC 5737 get no answer, or an error at once; neither may delay a shell.
NOBODY = "192.0.2.1:50051"


def check(condition, what):
    if not condition:
        raise AssertionError(what)


class Node(Cluster):
    """A single node, started as systemd would start it."""

    def __init__(self):
        super().__init__((1,))
        self.reports = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.reports.bind(f"{self.folder}/notify")
        self.reports.settimeout(PATIENCE_SECONDS)
        self.node_environment = {"NOTIFY_SOCKET": f"{self.folder}/notify"}
        self.start(1)

    def wait_for_report(self, pattern):
        """Returns all reports up to one that matches."""
        reports, until = [], time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < until:
            reports += self.reports.recv(4096).decode().split("\n")
            if any(re.fullmatch(pattern, report) for report in reports):
                return reports
        raise AssertionError(f"no report {pattern}, but {reports}")


class Terminal:
    """A shell at which somebody types."""

    def __init__(self, node, *command):
        need(command[0])
        self.seen = ""
        self.process, self.terminal = pty.fork()
        if self.process == 0:
            os.environ.update(PATH=f"{PROGRAMS}:{os.environ['PATH']}", FILA_SERVERS=node.servers, TERM="dumb", PS1=PROMPT)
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
        terminal.type(f"{cancel}fila --server {node.servers} queue stats inv\t", "invoices")
        terminal.type(f"{cancel}fila enqueue --file {TOP}/READ\t", "README.md")
    finally:
        terminal.close()


def bash_completes_on_tab(node):
    completes(node, ("bash", "--norc", "--noprofile", "-i"), "source <(fila completion bash)")


def zsh_completes_on_tab(node):
    completes(node, ("zsh", "-f", "-i"), "autoload -U compinit", "compinit -D -u", "source <(fila completion zsh)")


def fish_completes(node):
    script = "fila completion fish | source; complete -C 'fila work --queue inv'; complete -C 'fila enq'"
    found = output_of(need("fish"), "--no-config", "-c", script,
                      env=node.environment | {"PATH": f"{PROGRAMS}:{os.environ['PATH']}"})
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
    with contextlib.closing(Node()) as node:
        killed, pid_file = node.processes[1].pid, node.folder / "1.pid"
        os.kill(killed, signal.SIGKILL)
        os.waitid(os.P_PID, killed, os.WEXITED | os.WNOWAIT)
        pid_file.write_text(f"{killed}\n")
        output_of(TOP / "run-local.sh", "--data-dir", node.folder, "--stop")
        check(not pid_file.exists(), "--stop must forget the node")


def run_local_keeps_its_data_if_the_backup_is_missing(_):
    with contextlib.closing(Node()) as node:
        node.wait_for_report("READY=1")
        for flags in ["--restore", "my bakup"], ["--restore=my bakup"], ["--restore", "."]:
            # The port is in use, so that not even a faulty script leaves nodes behind.
            ran = subprocess.run([TOP / "run-local.sh", "--no-build", "--data-dir", node.folder, "--clean", "--detach",
                                  "--base-port", node.address(1).split(":")[-1], "--", *flags],
                                 capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
            check((node.folder / "1/LOCK").exists(), f"{flags} must delete nothing")
            check(ran.returncode == 2 and "can't read the backup" in ran.stderr, f"it must say why: {ran}")


def the_command_loads_large_libraries_only_where_it_cannot_contain_them(_):
    def large(program):
        return re.findall(r"lib(?:grpc\+\+|protobuf|rocksdb)\.so\S*(?= =>)", output_of("ldd", PROGRAMS / program))

    of_node = large("filad")
    contained = {"libgrpc++.so.1.51", "librocksdb.so.7.8"} <= set(of_node) and os.uname().machine == "x86_64"
    check(bool(large("fila")) != contained, f"fila loads {large('fila')}, and filad loads {of_node}")


def systemd_hears_how_the_node_is(node):
    """Last, because it stops the node."""
    node.kill(1, signal.SIGTERM)
    reports = node.wait_for_report("STOPPING=1")
    check("WATCHDOG=1" in reports, f"the node says that it works: {reports}")
    check(node.processes[1].wait(PATIENCE_SECONDS) == 0, "the node ends with exit code 0")


TESTS = (bash_completes_on_tab, zsh_completes_on_tab, fish_completes, a_shell_never_waits_for_the_cluster,
         run_local_cleans_up_after_a_killed_node, run_local_keeps_its_data_if_the_backup_is_missing,
         the_command_loads_large_libraries_only_where_it_cannot_contain_them, systemd_hears_how_the_node_is)

if __name__ == "__main__":
    with contextlib.closing(Node()) as shared:
        shared.wait_for_report("READY=1")
        shared.wait_for_report("STATUS=node 1 leads; 1 of 1 nodes reachable")
        shared.fila("enqueue", "--queue", "invoices", "hello")
        sys.exit(run({f"Install.{test.__name__}": functools.partial(test, shared) for test in TESTS}))
