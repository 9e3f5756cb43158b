"""New servers to compare with, on 127.0.0.1. Both sync each write. Each yields the environment of its clients."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile

from harness import free_ports, output_of, wait_until


@contextlib.contextmanager
def redis():
    port = str(free_ports(1))
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            ["redis-server", "--bind", "127.0.0.1", "--port", port, "--appendonly", "yes", "--appendfsync", "always",
             "--save", "", "--logfile", "log"], cwd=folder) as server:
        try:
            wait_until("Redis answers", lambda: "PONG" in output_of("redis-cli", "-p", port, "ping", check=False))
            yield {"REDIS_URL": f"redis://127.0.0.1:{port}"}
        finally:
            server.kill()


@contextlib.contextmanager
def river():
    port, user = free_ports(1), os.getuid() or "postgres"  # it refuses to run as root
    with tempfile.TemporaryDirectory() as folder:
        def control(*words):
            output_of(max(glob.glob("/usr/lib/postgresql/*/bin/pg_ctl")), "-D", "data", *words, cwd=folder, user=user)

        shutil.chown(folder, user)
        control("init", "-o", "--username=river --auth=trust")
        control("start", "-l", "log", "-o", f"-h 127.0.0.1 -p {port} -k {folder}")
        try:
            yield {"DATABASE_URL": f"postgres://river@127.0.0.1:{port}/postgres?pool_max_conns=32"}
        finally:
            control("stop", "-m", "immediate")
