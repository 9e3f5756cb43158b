#!/usr/bin/python3
"""Runs the tests of Django and FastAPI in a container of Debian 13 without a network. Needs a build and Docker.

usage: frameworks_test.py django|backport|guides [TEST…]
"""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, FILAD, TOP, Skipped, output_of, run
from harness.images import image_from

HERE = pathlib.Path(__file__).resolve().parent
SUITES = {"django": ("django_test.py", "django"), "backport": ("django_test.py", "backport"),
          "guides": ("guides_test.py", "django")}


def make_image():
    try:
        return image_from("fila-frameworks-test", "trixie", (HERE / "Dockerfile").read_text())
    except AssertionError as failure:
        if "code: 77" in str(failure):  # see the Dockerfile
            raise Skipped("apt's mirror lacks Debian unstable or experimental") from failure
        raise


def pack_programs(folder):
    """Gives filad and fila their own loader and libraries, because the container's are those of another release."""
    libpq = re.search(r"libpq\.so\.5 .*=> (\S+)", output_of("/sbin/ldconfig", "-p"))[1]  # the relay loads it later
    libraries = re.findall(r"(/\S+) \(0x", output_of("ldd", FILAD, FILA, libpq))
    for file in {libpq, *libraries}:
        shutil.copy(file, folder / "lib")
    loader = next(os.path.basename(file) for file in libraries if "/ld-" in file)
    for name, program in ("filad", FILAD), ("fila", FILA):
        shutil.copy(program, folder / "lib" / name)
        (folder / name).write_text(
            f'#!/bin/sh\nexec /node/lib/{loader} --library-path /node/lib /node/lib/{name} "$@"\n')
        (folder / name).chmod(0o755)


def run_inside(image, suite, tests):
    program, django = SUITES[suite]
    name = f"fila-frameworks-{os.getpid()}"
    with tempfile.TemporaryDirectory(prefix="fila-frameworks-") as folder, contextlib.ExitStack() as stack:
        os.mkdir(f"{folder}/lib")
        pack_programs(pathlib.Path(folder))
        stack.callback(output_of, "docker", "rm", "--force", "--volumes", name, check=False)
        return subprocess.run(
            ["docker", "run", "--init", "--network=none", f"--name={name}", f"--volume={TOP}:/src:ro",
             f"--volume={folder}:/node:ro", "--volume=/tmp", "--env=FILAD=/node/filad",
             f"--env=PYTHONPATH=/opt/{django}:/src/client/python", "--env=PYTHONPYCACHEPREFIX=/tmp/bytecode",
             image, "python3", f"/src/tests/features/frameworks/{program}", *tests],
            check=False).returncode


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in SUITES:
        sys.exit(__doc__)
    images = []
    code = run({"Frameworks.HaveAnImage": lambda: images.append(make_image())}, patterns=())
    sys.exit(code or (run_inside(images[0], sys.argv[1], sys.argv[2:]) if images else 0))
