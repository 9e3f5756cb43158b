"""Builds the shop's drivers with the libraries of this tree, or of a release.

Unlike the drivers of tests/behaviour, they use only what the last release has. Each has two commands:

  serve CALLERS       adds each line of stdin, a job of jobs.py. So many callers share one client.
                      Prints "added ID" or "failed ID WHY"; the stub also prints "retries ID WHY"
  work SLOTS QUEUE…   does what each job says, until SIGTERM. Prints "begins TASK_ID ATTEMPT JOB_ID LENGTH_OF_TEXT",
                      and "error WHY" for anything unexpected
"""

import collections
import functools
import pathlib
import threading

import clients
from harness import TOP, need, need_go, output_of

HERE = pathlib.Path(__file__).resolve().parent
DRIVERS = HERE / "drivers"
BUILD_SECONDS = 3600

Driver = collections.namedtuple("Driver", "command environment")


def once(function):
    """Like functools.cache, but a second thread waits for the first one's result."""
    cached, locks = functools.cache(function), collections.defaultdict(threading.Lock)

    def call(*arguments):
        with locks[arguments]:
            return cached(*arguments)
    return call


@once
def tree_of(release):
    if release == "main":
        return TOP
    programs = output_of(TOP / "tests/releases/build-release.sh", release, seconds=BUILD_SECONDS)
    return pathlib.Path(programs.strip()).parents[2]


compiled_package = once(clients.compiled_package)


def python(file, *words):
    return lambda tree, folder: Driver(["/usr/bin/python3", "-B", DRIVERS / file, *words],
                                       {"PYTHONPATH": str(compiled_package(tree, folder))})


def go(tree, folder):
    output_of(need_go(TOP / "client/go"), "build", "-o", folder / "shop", DRIVERS / "shop.go", cwd=tree / "client/go",
              seconds=BUILD_SECONDS)
    return Driver([folder / "shop"], {})


def typescript(tree, _):
    return Driver([need("node"), DRIVERS / "shop.js"], {"SHOP_PACKAGE": str(tree / "client/typescript")})


def cpp(tree, _):
    if tree == TOP:
        return Driver([TOP / "build/release/bin/shop_driver"], {})
    kept = TOP / "build/everyday" / tree.name
    output_of("cmake", "--install", tree / "build/release", "--prefix", kept / "installed")
    output_of("cmake", "-G", "Ninja", "-S", HERE, "-B", kept, f"-DCMAKE_PREFIX_PATH={kept / 'installed'}")
    output_of("ninja", "-C", kept, seconds=BUILD_SECONDS)
    return Driver([kept / "shop_driver"], {})


CLIENTS = {"celery": python("shop_celery.py"), "python": python("shop.py", "blocking"),
           "asyncio": python("shop.py", "asyncio"), "go": go, "typescript": typescript, "cpp": cpp,
           "stub": python("shop_stub.py")}


@once
def driver_of(client, release, folder):
    return CLIENTS[client](tree_of(release), folder / release)
