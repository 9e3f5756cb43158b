#!/usr/bin/python3
"""The sandbox's program, without a browser: its faults are real, its tally is true, and it leaves nothing behind."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path += [f"{sys.path[0]}/../..", f"{sys.path[0]}/../../../client/sandbox"]

from feed import Feed
from harness import FILA, PATIENCE_SECONDS, PROGRAMS, TOP, free_ports, http, main, output_of, wait_until
from harness.sandbox import PAGE_BELOW_BASE, Sandbox
from nodes import Node

NOBODY = 65534


def state_of(pid):
    """The system's letter for a process; None if it has ended."""
    with contextlib.suppress(OSError):
        letter = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
        return None if letter == "Z" else letter


def with_variable(text):
    """The processes that have this in their environment."""
    def has_it(path):
        with contextlib.suppress(OSError):
            return text.encode() in path.read_bytes()
    return [int(path.parent.name) for path in pathlib.Path("/proc").glob("[0-9]*/environ") if has_it(path)]


def pids_of(sandbox):
    return [node["pid"] for node in sandbox.state()["nodes"]]


class Faults(unittest.TestCase):
    def test_a_freeze_returns_only_when_the_process_stands_still(self):
        node = Node(1, pathlib.Path())
        node.process = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        self.addCleanup(node.kill)
        os.sched_setscheduler(node.process.pid, os.SCHED_IDLE, os.sched_param(0))  # it takes signals late
        for _ in range(100):
            node.freeze()
            self.assertEqual(state_of(node.process.pid), "T")
            node.thaw()

    def test_signals_reach_the_processes(self):
        sandbox = self.enterContext(Sandbox())
        first, _, third = pids_of(sandbox)
        sandbox.act("freeze", node=3)
        wait_until("the process stands still", lambda: state_of(third) == "T")
        sandbox.wait_for_leader(2, 1, 2)
        sandbox.act("start", node=3)
        sandbox.act("kill", node=1)
        self.assertIsNone(state_of(first))
        sandbox.wait_for_leader(3, 2, 3)
        self.assertEqual([node["state"] for node in sandbox.state()["nodes"]], ["down", "up", "up"])
        sandbox.act("start", node=1)
        sandbox.wait_for_leader(3)
        self.assertEqual([pid in (first, third) for pid in pids_of(sandbox)], [False, False, True])

    def test_a_node_whose_links_are_cut_confirms_nothing(self):
        sandbox = self.enterContext(Sandbox("--nodes", "5"))
        sandbox.wait_for_leader(5)
        for other in 1, 2, 3, 4:
            sandbox.act("link", between=[other, 5], state="cut")
        sandbox.wait_for_leader(4, 1, 2, 3, 4)
        sandbox.wait_for_leader(0, 5)
        sandbox.act("send", count=1, node=5)
        sandbox.act("send", count=2)
        sandbox.wait_for_tally(confirmed=2, unconfirmed=1)
        sandbox.act("heal")
        sandbox.wait_for_tally(confirmed=3, waiting=3, lost=0, checked=True)

    def test_the_nodes_measure_a_slow_link(self):
        sandbox = self.enterContext(Sandbox("--", "--time_sync_interval=1s", "--heartbeat_timeout=10s"))
        sandbox.act("link", between=[1, 3], state="slow")

        def least_errors():
            sandbox.state()
            readings = [event for event in sandbox.events if event["name"] == "time_sync" and event["node_id"] == 1]
            return [float(re.search(r"error_ms=(\S+)", event["detail"])[1]) for event in readings]
        wait_until("half a round trip is 100 ms", lambda: max(least_errors(), default=0) >= 100)

    def test_the_mutex_mode_is_that_of_the_nodes(self):
        sandbox = self.enterContext(Sandbox())
        sandbox.act("mutex", mode="classic")
        sandbox.wait_for_leader(3)
        sandbox.act("send", count=1, node=1)
        sandbox.wait_for_tally(confirmed=1)
        wait_until("node 1 has asked for the section", lambda: "request_cs" in (sandbox.folder / "1.log").read_text())


class Tally(unittest.TestCase):
    def test_counts_repeats_and_losses(self):
        sandbox = self.enterContext(Sandbox())
        sandbox.act("send", count=2)
        sandbox.act("dying_worker")
        wait_until("the worker is dead", lambda: not sandbox.state()["workers"])
        sandbox.wait_for_tally(confirmed=2, done=0, waiting=2, repeated=0)
        sandbox.act("worker")
        sandbox.wait_for_tally(done=2, waiting=0, repeated=1, lost=0, elsewhere=0)
        sandbox.act("stop_workers")
        wait_until("the worker has left", lambda: not sandbox.state()["workers"])
        sandbox.act("send", count=3)
        sandbox.wait_for_tally(confirmed=5, waiting=3)
        for node in 1, 2, 3:
            sandbox.act("kill", node=node)
        sandbox.wait_for_tally(checked=False, waiting=3, lost=0)
        sandbox.act("link", between=[1, 3], state="cut")
        sandbox.act("wipe")
        sandbox.wait_for_tally(confirmed=5, done=2, waiting=0, lost=3, checked=True)
        sandbox.act("send", count=1)
        sandbox.wait_for_tally(confirmed=6)
        sandbox.act("reset")
        sandbox.wait_for_tally(confirmed=1, done=0, waiting=1, repeated=0, lost=0, unconfirmed=0)

    def test_asks_the_cluster_and_not_its_own_buttons(self):
        sandbox = self.enterContext(Sandbox())
        cancelled, _, _ = sandbox.act("send", count=3)
        sandbox.wait_for_tally(confirmed=3)
        output_of(FILA, "--server", sandbox.servers, "task", "cancel", "--queue", "sandbox", "--task-id", cancelled)
        sandbox.wait_for_tally(waiting=2, elsewhere=1, lost=0)
        for node in 1, 2, 3:
            sandbox.act("kill", node=node)
            shutil.rmtree(sandbox.folder / str(node))
        sandbox.act("heal")
        sandbox.wait_for_tally(waiting=0, elsewhere=1, lost=2)

    def test_has_a_limit(self):
        sandbox = self.enterContext(Sandbox())
        for confirmed in range(100, 901, 100):
            sandbox.act("send", count=100)
            sandbox.wait_for_tally(confirmed=confirmed)
        status, text = sandbox.post([{"do": "send", "count": 1}])
        self.assertEqual((status, json.loads(text)["details"]), (429, [{"reason": "waiting"}]))
        sandbox.wait_for_tally(waiting=900, unconfirmed=0, lost=0, checked=True)


class Timeline(unittest.TestCase):
    def test_keeps_presses_and_each_change_of_the_cut_links(self):
        sandbox = self.enterContext(Sandbox())
        sandbox.act("press", button="link.cut", nodes=[1, 2])
        for between, state in ([1, 2], "cut"), ([1, 2], "cut"), ([2, 3], "slow"), ([1, 3], "cut"), ([1, 2], "slow"):
            sandbox.act("link", between=between, state=state)
        sandbox.act("heal")
        state = sandbox.state()
        self.assertEqual([(press["button"], press["nodes"]) for press in state["presses"]], [("link.cut", [1, 2])])
        self.assertEqual([cut["links"] for cut in state["cuts"]], [[[1, 2]], [[1, 2], [1, 3]], [[1, 3]], []])
        times = [one["time_ms"] for one in state["presses"] + state["cuts"]]
        self.assertEqual(times, sorted(times))

    def test_an_event_without_a_time_gets_the_clusters_and_not_this_machines(self):
        feed = Feed()
        feed._add([{"name": "election_win", "detail": "", "cluster_time": "2100-01-01T00:00:00Z"}])
        feed._add([{"name": "tasks_recovered", "detail": ""}])
        self.assertAlmostEqual(feed.after(1)[1][0]["received_ms"] / 1000, 4_102_444_800, delta=PATIENCE_SECONDS)


class Guards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = cls.enterClassContext(Sandbox())
        cls.pids = pids_of(cls.sandbox)

    def tearDown(self):
        self.assertEqual(pids_of(self.sandbox), self.pids, "nothing was done")

    def test_other_sites_are_refused(self):
        port = self.sandbox.port
        rebound = {"Host": f"evil.example:{port}", "Origin": f"http://evil.example:{port}"}
        strangers = ({"Origin": "http://evil.example"}, {"Origin": "null"}, {"Origin": f"http://127.0.0.1:{port + 1}"},
                     {"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}, rebound,
                     {"Host": "localhost.evil.example"})
        for headers in *strangers, {"Content-Type": "text/plain"}:
            self.assertEqual(self.sandbox.post([{"do": "kill", "node": 1}], **headers)[0], 403, headers)
        for headers in strangers:
            self.assertEqual(http(f"{self.sandbox.url}/sandbox/state", headers=headers)[0], 403, headers)
        self.assertEqual(http(self.sandbox.url + "/", headers=rebound)[0], 403)
        tunnel = {"Host": "localhost:9000", "Origin": "http://localhost:9000", "Sec-Fetch-Site": "same-origin"}
        self.assertEqual(self.sandbox.post([], **tunnel)[0], 200)

    def test_a_list_with_a_wrong_action_is_refused_whole(self):
        kill = {"do": "kill", "node": 1}
        for wrong, says in (({"do": "kill", "node": self.pids[0]}, "node must be one of: 1, 2, 3"),
                            ({"do": "kill", "node": True}, "node must"), ({"do": "kill"}, "node must"),
                            ({"do": ["kill"]}, "do must"), ({"do": "send", "count": 0}, "1 to 100"), ("kill", "a list"),
                            ({"do": "link", "between": [1, 1], "state": "cut"}, "between must"),
                            ({"do": "press", "button": "x" * 41, "nodes": []}, "button must"),
                            ({"do": "press", "button": "node.kill", "nodes": [4]}, "nodes must"),
                            ({"do": "mutex", "mode": "--restore=x"}, "mode must")):
            status, text = self.sandbox.post([kill, wrong])
            self.assertEqual(status, 400, wrong)
            self.assertIn(says, text)
        for body, status in ("{", 400), ("[" * 5000, 400), (json.dumps(kill), 400), (" " * 9000, 413):
            self.assertEqual(self.sandbox.post(body)[0], status)

    def test_only_the_page_is_served(self):
        for path in "/sandbox/../web.py", "/sandbox/web.py", "/v1/cluster", "/../../run-local.sh":
            self.assertEqual(http(self.sandbox.url + path)[0], 404, path)

    def test_everything_listens_on_loopback(self):
        ours = {*self.pids, self.sandbox.process.pid}
        addresses = [line.split()[3] for line in output_of("ss", "-Hltnp").splitlines()
                     if ours & set(map(int, re.findall(r"pid=(\d+)", line)))]
        self.assertIn(f"127.0.0.1:{self.sandbox.port}", addresses)
        self.assertEqual([one for one in addresses if not re.match(r"(\[::ffff:)?127\.0\.0\.1\b", one)], [])


class Life(unittest.TestCase):
    def test_ends_whichever_thread_takes_the_signal(self):
        with Sandbox() as sandbox:
            second_thread = os.listdir(f"/proc/{sandbox.process.pid}/task")[1]
            os.kill(int(second_thread), signal.SIGTERM)  # Linux prefers the thread that is named
            self.assertEqual(sandbox.process.wait(PATIENCE_SECONDS), 0)

    def test_nothing_outlives_it(self):
        ends = {"ENTER": lambda process: print(file=process.stdin, flush=True)} | {
            number.name: lambda process, number=number: process.send_signal(number)
            for number in (signal.SIGINT, signal.SIGHUP, signal.SIGKILL)}
        for how, end in ends.items():
            with self.subTest(how), tempfile.TemporaryDirectory() as temporary:
                environment = os.environ | {"TMPDIR": temporary, "MARK": temporary, "FILA_PORT": "no number"}
                with Sandbox(env=environment) as sandbox:
                    sandbox.act("worker")
                    sandbox.act("send", count=10)
                    wait_until("the worker works", lambda: sandbox.state()["tally"]["done"])
                    sandbox.act("freeze", node=1)
                    self.assertGreaterEqual(len(with_variable(f"MARK={temporary}")), 6)
                    end(sandbox.process)
                    self.assertEqual(sandbox.process.wait(PATIENCE_SECONDS), -9 if how == "SIGKILL" else 0)
                    wait_until("all processes have ended", lambda: not with_variable(f"MARK={temporary}"))
                    self.assertEqual(os.listdir(temporary), [])

    def test_it_needs_neither_root_nor_a_folder_of_its_own(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="with space ")))
        output_of("cp", "-r", "--parents", "client/sandbox", "run-local.sh", "scripts/packages.sh", top, cwd=TOP)
        (top / "bin").mkdir()
        for program in "fila", "filad":
            shutil.copy(PROGRAMS / program, top / "bin")
        output_of("chmod", "-R", "a+rX", top)
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.getuid() == 0 else {}
        with Sandbox(top=top, cwd=top, env={"PATH": "/usr/bin:/bin"}, **user) as sandbox:
            sandbox.act("link", between=[1, 3], state="cut")
            sandbox.act("freeze", node=2)
            sandbox.wait_for_leader(0, 1, 3)
            sandbox.act("heal")
            sandbox.act("worker")
            sandbox.act("send", count=1)
            sandbox.wait_for_tally(done=1)

    def test_mistakes_get_a_clear_error(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", free_ports(1)))).getsockname()[1]
        free = ["--base-port", str(free_ports(1) + PAGE_BELOW_BASE)]
        for arguments, says in ((["--nodes", "1"], "3 or 5 nodes"), (["--detach"], "takes no --detach"),
                                (["--clean"], "takes no --clean"), (["--data-dir=x"], "takes no --data-dir"),
                                (["--base-port", str(taken + PAGE_BELOW_BASE)], f"port {taken} is in use"),
                                ([*free, "--", "--heartbeat_timeout=soon"], "heartbeat_timeout")):
            done = subprocess.run([TOP / "run-local.sh", "--sandbox", "--no-build", *arguments], input="\n",
                                  capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
            self.assertIn(says, done.stderr)
            self.assertNotIn("Traceback", done.stderr)
            self.assertNotEqual(done.returncode, 0)


if __name__ == "__main__":
    main(jobs=3)
