#!/usr/bin/env python3
"""Runs the examples of some documents against a cluster of this build, and compares.

In a ```console block a line after "$ " is a command (a trailing backslash continues it), and the lines below are its output.
"…" within a line stands for any text; a line that is "…" for any lines. Each line of a ```sh block is a command that must succeed.
A ```python block runs with the package in client/python; "# prints X" says what it prints. If its first line is a name such as
"# worker.py", it is saved as that file instead.

Blocks of one document share a shell, in a folder that stands for the clone. The README and the tutorial start their
cluster and set their paths themselves; for the others that is done.
Commands whose tool is missing are left out, and the document is then reported as skipped. Needs a build.
Nothing is left out of the README: its first command installs all that it uses.

usage: transcript_test.py [DOCUMENT…]     such as README.md; without one, all
"""

import functools
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, Failed, Skipped, local_base_port, run

GUIDES = ("tasks", "ordering", "retries", "queues", "rate-limits", "debounce", "workflows", "schedules", "history", "workers",
          "long-tasks", "cli", "recipes", "tracing")
DOCUMENTS = ("README.md", "docs/tutorial.md", *(f"docs/guide/{name}.md" for name in GUIDES), "docs/clients/python.md",
             "docs/clients/celery.md", "docs/clients/grpc.md", "docs/clients/http.md", "docs/operate/settings-in-git.md",
             "docs/reference/grpcurl.md")
OPTIONAL_TOOLS = {"docs/reference/grpcurl.md": ("grpcurl", "ghz"), "docs/clients/grpc.md": ("grpcurl",),
                  "docs/clients/http.md": ("curl",)}
START_THEIR_OWN_CLUSTER = ("README.md", "docs/tutorial.md")
SECONDS_MAX = 120  # ends a document that hangs
PORT_SHOWN = 50051
MARK = "\001"


def steps(text):
    """[command, expected lines] of the document's blocks."""
    found = []
    for language, block in re.findall(r"^```(console|python|sh)\n(.*?)^```$", text, re.M | re.S):
        if language == "python":
            file = re.match(r"# (\w+\.py)\n", block)
            command = f"cat >{file[1]}" if file else "/usr/bin/python3 -"
            found.append([f"{command} <<'END'\n{block}END", re.findall("# prints (.*)", block)])
            continue
        if language == "sh":
            found += [[f'{{ {line}\n}} >said 2>&1 || {{ echo "exit code $?"; cat said; }}', []] for line in block.splitlines()]
            continue
        continued = False
        for line in block.rstrip("\n").split("\n"):
            if continued:
                found[-1][0] += "\n" + line
            elif line.startswith("$ "):
                found.append([line[2:], []])
            else:
                found[-1][1].append(line)
            continued = line.endswith("\\")
    return found


def pattern(lines):
    """A regular expression for what a command may print."""
    parts = [r"(?:[^\n]*\n)*?" if line == "…" else
             ".*".join(re.escape(part) for part in line.split("…")) + "\n" for line in lines]
    return re.compile("".join(parts) + r"\Z")


def comparable(printed):
    """Without the notes that `fila` adds on a slow machine, and with the last newline that a task's result can lack."""
    printed = re.sub(r"^fila: waiting: .*\n", "", printed, flags=re.M)
    return printed and printed.removesuffix("\n") + "\n"


base_port = functools.cache(local_base_port)  # the documents are played one after the other


def play(found, port, folder, environment):
    """The first step that does not print what is shown, as text; None if all do."""
    shift = lambda text: re.sub(r"127\.0\.0\.1:(5005\d|808\d)\b", lambda m: f"127.0.0.1:{int(m[1]) - PORT_SHOWN + port}", text)
    script = "".join(f"printf '{MARK}'\n{shift(command)}\n" for command, _ in found) + f"printf '{MARK}end'"
    # A worker that is left in the background would keep the output open for ever.
    script = "trap 'exec 2>/dev/null; kill -9 $(jobs -p)' EXIT\n" + script
    # `timeout` ends the shell together with all that it started.
    done = subprocess.run(["timeout", "--signal=KILL", str(SECONDS_MAX), "bash", "-c", script], cwd=folder, env=environment,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    _, *printed_each, end = done.stdout.split(MARK)
    for (command, expected), printed in zip(found, printed_each):
        if not pattern([shift(line) for line in expected]).match(comparable(printed)):
            return f"$ {command}\n-- shown\n" + "\n".join(expected) + "\n-- printed\n" + printed
    if end != "end" or len(printed_each) != len(found):
        return f"the shell ended, or ran out of time, after {len(printed_each)} of {len(found)} commands:\n{end}"
    return None


def play_in_a_clone(document, found):
    """As play, with a new cluster. The folder's run-local.sh is the real one, with free ports and its data in the folder."""
    with tempfile.TemporaryDirectory(prefix="fila-transcript-") as name:
        folder, port = pathlib.Path(name), base_port()
        for linked in ("build", "client"):
            (folder / linked).symlink_to(TOP / linked)
        run_local = folder / "run-local.sh"
        command = [str(TOP / "run-local.sh"), "--no-build", "--base-port", str(port), "--data-dir", str(folder / "data")]
        run_local.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        run_local.chmod(0o755)
        environment = dict(os.environ, FILA_SERVERS=f"127.0.0.1:{port}", PYTHONPATH="", LC_ALL="C.UTF-8")
        try:
            if document not in START_THEIR_OWN_CLUSTER:
                environment["PATH"] = f"{TOP}/build/release/bin{os.pathsep}{environment['PATH']}"
                environment["PYTHONPATH"] = str(TOP / "client/python")
                subprocess.run(command + ["--detach"], stdout=subprocess.DEVNULL, check=True, timeout=SECONDS_MAX)
            return play(found, port, folder, environment)
        finally:
            subprocess.run(command + ["--stop"], stdout=subprocess.DEVNULL, check=False)


def name_of(document):
    """Transcript.RateLimits for docs/guide/rate-limits.md."""
    return "Transcript." + pathlib.Path(document).stem.title().replace("-", "")


def check(document):
    missing = [tool for tool in OPTIONAL_TOOLS.get(document, ()) if shutil.which(tool) is None]
    shown = steps((TOP / document).read_text())
    assert shown, "it shows no command"
    found = [step for step in shown if step[0].split()[0] not in missing]
    if found and (difference := play_in_a_clone(document, found)):
        raise Failed(difference)
    if missing:
        raise Skipped(f"{' and '.join(missing)} not at hand: {len(found)} of {len(shown)} commands ran")


def tutorial_builds_the_album():
    page = (TOP / "docs/tutorial.md").read_text()
    _, *functions, _ = (TOP / "examples/album/album.py").read_text().split("\n\n\n")
    assert functions
    for function in functions:
        assert function in page, f"the tutorial differs from examples/album/album.py in:\n{function}"


if __name__ == "__main__":
    # Debian's own Python has grpcio; another one on PATH may not.
    os.environ["PATH"] = os.pathsep.join(["/usr/bin", os.environ["PATH"], str(TOP / ".cache/bin")])
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
    transcripts = {name_of(document): functools.partial(check, document) for document in DOCUMENTS}
    assert len(transcripts) == len(DOCUMENTS), "two documents have the same name"
    sys.exit(run(transcripts | {"Transcript.TutorialBuildsTheAlbum": tutorial_builds_the_album},
                 patterns=[name_of(word) if word in DOCUMENTS else word for word in sys.argv[1:]]))
