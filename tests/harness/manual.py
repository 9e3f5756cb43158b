"""For tests that follow a procedure of the manual: its commands, and a producer that works meanwhile."""

import contextlib
import re
import subprocess
import threading

from .basics import TOP, wait_until


def section(document, heading):
    return re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)", (TOP / document).read_text(), re.M | re.S)[1]


def block(document, heading, language=""):
    """The first code block in this language below a heading."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```", section(document, heading), re.M | re.S)
    return next(code for kind, code in blocks if kind == language)


def steps(document, heading, start=r"(sudo|filad?|journalctl) "):
    """For each numbered step below a heading, its pieces of code that start like this."""
    return [[code for code in re.findall(r"`([^`]+)`", re.sub(r"\n +", " ", step)) if re.match(start, code)]
            for step in re.findall(r"^\d+\..*(?:\n   .*)*", section(document, heading), re.M)]


def commands(document, heading):
    """The commands in the numbered steps below a heading, in their order."""
    return sum(steps(document, heading), [])


class Producer(contextlib.AbstractContextManager):
    """Adds one task after the other with `command`, which is `fila` and its options, until the end of a `with`."""

    def __init__(self, command, queue, name="task", pause_seconds=0.05):
        self.command, self.queue, self.name, self.pause_seconds = command, queue, name, pause_seconds
        self.confirmed, self.errors = [], []
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while not self.over.wait(self.pause_seconds):
            task = f"{self.name}-{len(self.confirmed) + len(self.errors)}"
            done = subprocess.run([*self.command, "enqueue", "--queue", self.queue, "--task-id", task, task],
                                  capture_output=True, text=True, check=False)
            if done.returncode == 0:
                self.confirmed.append(task)
            else:
                self.errors.append(done.stderr)

    def wait_for_more(self):
        """The first of two may have begun before now."""
        wanted = len(self.confirmed) + 2
        wait_until(f"more tasks are confirmed; errors: {self.errors[-1:]}", lambda: len(self.confirmed) >= wanted)

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()
