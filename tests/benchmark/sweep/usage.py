"""What processes and threads have used, from Linux's accounts. One that is gone has used nothing."""

import contextlib
import ctypes
import os
import pathlib
import re
import time

_LIBC = ctypes.CDLL(None)


def folder_of(pid: int) -> pathlib.Path:
    return pathlib.Path(f"/proc/{pid}")


def _read(path: pathlib.Path) -> str:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return path.read_text()
    return ""


def seconds_of(pid: int) -> float:
    """Processor time. The process's clock is far more exact than the ticks in /proc."""
    clock = ctypes.c_int()
    with contextlib.suppress(OSError):
        if _LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) == 0:
            return time.clock_gettime(clock.value)
    return 0


def seconds_of_family(pid: int) -> float:
    """With all descendants, also those that have ended."""
    ticks_of_ended = _read(folder_of(pid) / "stat").rpartition(")")[2].split()[13:15]
    children = [int(child) for thread in threads_of(pid) for child in _read(thread / "children").split()]
    return (seconds_of(pid) + sum(map(int, ticks_of_ended)) / os.sysconf("SC_CLK_TCK")
            + sum(map(seconds_of_family, children)))


def threads_of(pid: int) -> list[pathlib.Path]:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return list((folder_of(pid) / "task").iterdir())
    return []


def seconds_of_thread(thread: pathlib.Path) -> float:
    return int(_read(thread / "schedstat").partition(" ")[0] or 0) / 1e9


def bytes_written(process_or_thread: pathlib.Path) -> int:
    found = re.search(r"wchar: (\d+)", _read(process_or_thread / "io"))
    return int(found[1]) if found else 0
