#!/usr/bin/python3
"""Python as people write it, against a real cluster: decorators, event loops, forks and gevent. Needs a build.

tests/behaviour has what all clients share. Each test here runs one function of programs.py in a process of its own.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest
import unittest.mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, output_of, wait_until
from harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
CLUSTER = Cluster(handover_seconds=None)


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


def members_of(group):
    """The live processes that have inherited this mark, even in other sessions."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if f"FILA_TEST={group}\0".encode() in (process / "environ").read_bytes():
                found.append(int(process.name))
    return found


class Programs(unittest.TestCase):
    def run_program(self, name, python=sys.executable, path=HERE.parent):
        """Returns its log. It must succeed, and leave no process behind."""
        mark, log = f"{os.getpid()}-{name}", CLUSTER.folder / f"{name}.log"
        self.addCleanup(lambda: [os.kill(process, signal.SIGKILL) for process in members_of(mark)])
        environment = {**os.environ, "FILA_SERVERS": CLUSTER.servers, "PYTHONPATH": str(path), "FILA_TEST": mark}
        with log.open("w") as file:
            done = subprocess.run([python, "-B", HERE / "programs.py", name], env=environment, stdout=file, stderr=file,
                                  timeout=PATIENCE_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, log.read_text())
        wait_until("its children have ended", lambda: not members_of(mark))
        return log.read_text()

    def test_can_decorate_handlers_in_any_way(self):
        self.assertNotIn("never awaited", self.run_program("decorators"))

    def test_can_use_one_client_on_many_event_loops(self):
        self.assertNotIn("Traceback", self.run_program("event_loops"))

    def test_can_fork_after_they_have_used_a_client(self):
        self.run_program("forks")

    def test_keep_no_channel_to_a_node_that_is_down(self):
        self.run_program("node_is_down")

    def test_can_fork_pools_in_handlers(self):
        self.run_program("pool_in_handler")

    def test_can_fork_with_grpcio_as_debian_13_builds_it(self):
        with unittest.mock.patch.dict(os.environ, GRPC_EXPERIMENTS="posix_event_engine_enable_polling"):
            self.run_program("pool_in_handler")

    def test_can_use_pools_of_fresh_processes_in_handlers(self):
        self.assertNotIn("Traceback", self.run_program("fresh_pools_in_handler"))

    def test_start_their_helper_without_a_fork_and_without_their_descriptors(self):
        self.run_program("greenlets_and_helpers")

    def test_can_use_gevent(self):
        self.assertNotIn("Traceback", self.run_program("greenlets"))
        self.assertNotIn("Traceback", self.run_program("greenlets_and_real_threads"))

    def test_can_not_run_two_handlers_for_one_queue(self):
        log = self.run_program("rivals")
        self.assertRegex(log, r"queue rivals has two handlers, \S*first and \S*second")
        self.assertEqual(log.count("two handlers"), 3, "a warning for the partial, and then the errors")

    def test_learn_why_a_task_that_holds_the_gil_loses_its_lease(self):
        self.assertRegex(self.run_program("holds_the_gil"), r"can get their tasks.*GIL.*longer lease")

    def test_go_on_beside_handlers_that_ignore_a_cancel(self):
        self.assertEqual(self.run_program("stubborn_handlers").count("goes on without its lease"), 2)

    def test_give_back_their_reserve_when_tasks_turn_slow(self):
        self.run_program("fast_then_slow")

    def test_let_no_task_time_out_in_their_reserve(self):
        self.run_program("reserve_with_time_limits")

    def test_can_install_the_package_from_a_git_url(self):
        clone, python = CLUSTER.folder / "repository", CLUSTER.folder / "venv/bin/python"
        shutil.copytree(HERE.parent, clone / "client/python", ignore=shutil.ignore_patterns("build", "*.egg-info"))
        shutil.copy(HERE.parents[2] / ".gitignore", clone)
        git = ("git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@example.com")
        for command in ((*git, "init"), (*git, "add", "."), (*git, "commit", "--no-gpg-sign", "-m", "The package"),
                        (sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", python.parents[1]),
                        (python, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--no-deps",
                         "--no-compile", f"git+file://{clone}#subdirectory=client/python")):
            output_of(*command)
        self.assertIn(str(python.parents[1]), self.run_program("installed", python, path=""))


if __name__ == "__main__":
    main()
