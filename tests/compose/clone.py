"""A copy of the tree as a newcomer has it, and terminals in which to type Compose's commands."""

import contextlib
import os
import pathlib
import pty
import re
import shutil
import subprocess
import tempfile
import termios
import threading

from cluster import BUILD_SECONDS_MAX, Compose, need_engine
from harness import PROGRAMS, TOP, Skipped, output_of, wait_until


def fetched(name):
    return output_of(TOP / "scripts/fetch-packages.sh", name, seconds=BUILD_SECONDS_MAX).strip()


@contextlib.contextmanager
def project(name, images, version):
    """Yields a Compose of this major version, and the copy. Its images will get build/release's programs."""
    need_engine(whole_image=False)
    cluster = Compose(name, images)
    with tempfile.TemporaryDirectory(prefix="fila clone ") as folder:
        top = pathlib.Path(folder)
        if version == 2:
            (top / "cli-plugins").symlink_to(f"{fetched('compose')}/cli-plugins")
            cluster.command = ["docker", "compose"]
            cluster.environment |= {"DOCKER_CONFIG": folder, "DOCKER_BUILDKIT": "1"}
        elif shutil.which("docker-compose") and output_of("docker-compose", "version", "--short").startswith("1."):
            cluster.command = ["docker-compose"]
        else:
            raise Skipped("Compose 1.29 is not installed")
        output_of("cp", "-r", TOP / "docker", *TOP.glob("docker-compose*.yml"), top)
        images.write_stand_in(PROGRAMS, top, top / "docker/Dockerfile")
        cluster.environment["COMPOSE_FILE"] = str(top / "docker-compose.yml")
        try:
            yield cluster, top
        finally:
            remove_project(name)
            images.remove()


def remove_project(name):
    """Unlike `down`, this finds the containers of all profiles, and those of `run`."""
    ours = f"--filter=label=com.docker.compose.project={name}"
    for kind, listing, removal in (("container", ["-aq", ours], ["-f"]), ("volume", ["-q", ours], []),
                                   ("network", ["-q", ours], []),
                                   ("image", ["--format={{.Repository}}", f"{name}[^0-9]*"], ["--no-prune"])):
        if found := output_of("docker", kind, "ls", *listing).split():
            output_of("docker", kind, "rm", *removal, *found, check=False)


class Terminal(contextlib.AbstractContextManager):
    """Runs one command, without a shell. The options are Popen's."""

    def __init__(self, words, **options):
        self.keyboard, screen = pty.openpty()
        termios.tcsetwinsize(screen, (50, 200))
        self.process = subprocess.Popen(["env", "--default-signal", "setsid", "--ctty", *words], stdin=screen,
                                        stdout=screen, stderr=screen, **options)
        os.close(screen)
        self.shown = bytearray()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        with contextlib.suppress(OSError):  # the command has ended
            while data := os.read(self.keyboard, 1 << 16):
                self.shown += data

    def text(self):
        return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", self.shown.decode(errors="replace"))

    def wait_for(self, wanted, **patience):
        """In `wanted`, … stands for any part of a line."""
        pattern = re.compile(".*".join(map(re.escape, wanted.strip("…").split("…"))))
        with contextlib.suppress(AssertionError):
            wait_until(wanted, lambda: not self.reader.is_alive() or pattern.search(self.text()), **patience)
        assert pattern.search(self.text()), f"no {wanted!r} in:\n{self.text()[-6000:]}"

    def exit_code(self, **patience):
        wait_until(f"{self.process.args} ends", lambda: not self.reader.is_alive(), **patience)
        return self.process.wait()

    def interrupt(self):
        assert self.process.poll() is None, f"it has ended by itself:\n{self.text()[-3000:]}"
        os.write(self.keyboard, b"\x03")
        self.exit_code()

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.keyboard)
