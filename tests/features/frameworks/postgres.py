"""A PostgreSQL server that a test can restart. It has only a socket in its folder. Needs root."""

import contextlib
import glob
import shutil
import tempfile

from harness import output_of


class Postgres(contextlib.AbstractContextManager):
    def __init__(self):
        self.folder = tempfile.mkdtemp(prefix="fila-postgres-")
        shutil.chown(self.folder, "postgres")
        self._run("initdb", "--no-sync", "--auth=trust", "--encoding=UTF8")
        self._control("start")

    def restart(self):
        self._control("restart")

    def __exit__(self, *_):
        self._control("stop")
        shutil.rmtree(self.folder)

    def _control(self, action):
        self._run("pg_ctl", action, "--mode=fast", "--timeout=120", f"--log={self.folder}/log",
                  f"--options=-F -h '' -k {self.folder}")

    def _run(self, program, *arguments):
        path, = glob.glob(f"/usr/lib/postgresql/*/bin/{program}")
        output_of(path, f"--pgdata={self.folder}/data", *arguments, user="postgres", group="postgres", cwd=self.folder)
