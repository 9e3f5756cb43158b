#!/usr/bin/python3
"""`fila work --post` with nginx, gunicorn, PHP and Node, which are killed and restarted while they work.

An ack proves nothing here: a task counts as finished only if its handler has recorded that. servers.py has the jobs.
"""

import base64
import signal
import sys
import time
import uuid
from typing import Any

sys.path.append(f"{sys.path[0]}/../..")

import servers
from case import Case, cluster, setUpModule  # noqa: F401
from harness import main, wait_until
from harness.tls import Authority
from servers import Server

RESULT_BYTES_MAX = 64 * 1024
ATTEMPTS = 3
BACKLOG = 8
LONG_JOB_STEPS = 2048  # 16 MiB, which is more than the sockets can buffer
WORK_SECONDS = 0.5  # the worker checks the end of an answer of PHP's server for a share of that answer's time
OUTAGE_SECONDS = 2  # the pauses between a task's three attempts add up to 0.3 s
# Before any output, after a little, and after more than a result holds. Together they occupy the worker and the server.
HELD_STEPS = (0, 1, 20, 20)
# With HTTP/1.0, nginx's default, an answer ends when the connection does. So nginx passes a broken one on as complete.
HTTP_1_1 = "proxy_http_version 1.1;"


class Setup(Case):
    """The worker posts to `front`. The handlers run in `application`, which can be the same server."""

    application: Server
    front: Server
    scheme = "http"
    flags: tuple[str, ...] = ()

    def setUp(self) -> None:
        self.queue = uuid.uuid4().hex  # several classes have the same tests
        self.folder = cluster.folder / self.queue
        self.folder.mkdir()
        self.steps: dict[str, int] = {}  # of each task that must finish
        cluster.fila("queue", "create", self.queue, "--max-attempts", str(ATTEMPTS))
        self.application = self.enterContext(self.make_application())
        front = self.make_front()
        self.front = self.enterContext(front) if front else self.application

    def make_application(self) -> Server:
        raise NotImplementedError

    def make_front(self) -> Server | None:
        return None

    def start_worker(self) -> None:
        self.start(f"{self.scheme}://{self.front.address}/", "--parallel", str(len(HELD_STEPS)), *self.flags, count=0)

    def add_job(self, steps: int, then: str = "finish") -> str:
        task_id = self.add(f"{steps} {then}".encode(), task_id=f"{then}-{len(self.steps)}")
        self.steps[task_id] = steps
        return task_id

    def attempts(self, task_id: str, event: str) -> list[int]:
        """Those in which the handler got as far as this event."""
        return [record.attempt for record in servers.records(self.folder, event) if record.task_id == task_id]

    def hold(self, *all_steps: int) -> list[str]:
        """Adds jobs, and returns when their handlers are in the middle. They stay there until release()."""
        (self.folder / "hold").touch()
        held = []
        for steps in all_steps:  # one at a time, or a single process of PHP's server could accept two
            held.append(self.add_job(steps, "hold"))
            wait_until("the handler is held", lambda: self.attempts(held[-1], "held"))
        return held

    def release(self) -> None:
        (self.folder / "hold").unlink()

    def add_backlog(self) -> None:
        for _ in range(BACKLOG):
            self.add_job(1)

    def get_busy(self) -> list[str]:
        """Starts a worker, and lets it get to the middle of a backlog. Returns the tasks that it is working on."""
        self.start_worker()
        self.add_job(1)
        self.check_all_finish()
        held = self.hold(*HELD_STEPS)
        self.add_backlog()
        return held

    def first_attempt_is_over(self, task_id: str) -> bool:
        found = cluster.call(f"queues/{self.queue}/tasks/{task_id}")
        return bool(found["attempts"]) or found["task"]["state"] != "TASK_STATE_LEASED"

    def wait_for_end(self, task_id: str) -> dict[str, Any]:
        return cluster.call(f"queues/{self.queue}/tasks:wait", {"task_id": task_id, "wait": "60s"})

    def check_all_finish(self) -> None:
        for task_id, steps in self.steps.items():
            end, output = self.wait_for_end(task_id), self.output()
            self.assertEqual(end["end"], "TASK_END_DONE", f"{task_id}\n{output}")
            self.assertTrue(self.attempts(task_id, "finished"), f"{task_id} is done, but did not finish\n{output}")
            is_right = base64.b64decode(end["result"]) == servers.printed(steps, RESULT_BYTES_MAX)
            self.assertTrue(is_right, f"{task_id} has the wrong result\n{output}")

    def check_restart_after_kill(self, server: Server) -> None:
        held = self.get_busy()
        began = time.monotonic()
        wait_until("the jobs have worked for a while", lambda: time.monotonic() - began >= WORK_SECONDS)
        server.kill()
        wait_until("the worker has noticed", lambda: all(map(self.first_attempt_is_over, held)))
        self.release()
        server.start()
        self.check_all_finish()
        for task_id in held:
            self.assertGreater(max(self.attempts(task_id, "finished")), 1, task_id)

    def check_nothing_was_repeated(self, held: list[str]) -> None:
        self.check_all_finish()
        self.assertEqual([self.attempts(task_id, "began") for task_id in held], [[1]] * len(held), self.output())

    def check_dead_letter(self, task_id: str) -> None:
        del self.steps[task_id]
        self.assertEqual(self.wait_for_end(task_id)["end"], "TASK_END_DEAD", self.output())
        self.assertTrue(self.attempts(task_id, "began"), self.output())
        self.assertEqual(self.attempts(task_id, "finished"), [])


class EveryServer:
    def test_a_job_that_prints_much_runs_to_its_end(self: Setup) -> None:
        task_id = self.add_job(LONG_JOB_STEPS)
        self.start_worker()
        self.check_nothing_was_repeated([task_id])

    def test_killing_the_application_loses_no_task(self: Setup) -> None:
        self.check_restart_after_kill(self.application)


class EveryProxy(EveryServer):
    """A proxy accepts connections while the application is down."""

    def test_killing_the_proxy_loses_no_task(self: Setup) -> None:
        self.check_restart_after_kill(self.front)

    def test_an_outage_leaves_no_dead_letters(self: Setup) -> None:
        def has_lasted() -> bool:
            times = [answer.time for answer in servers.answers(self.folder) if answer.status == 502]
            return bool(times) and times[-1] - times[0] >= OUTAGE_SECONDS

        self.get_busy()
        self.application.kill()
        self.release()
        wait_until("the worker still tries, or has given up on a task",
                   lambda: has_lasted() or cluster.call(f"queues/{self.queue}")["dead"] != "0")
        self.application.start()
        self.check_all_finish()

    def test_only_the_task_that_crashes_the_application_is_a_dead_letter(self: Setup) -> None:
        self.enterContext(self.application.supervised())
        self.start_worker()
        bystanders = self.hold(*HELD_STEPS[:-1])
        culprit = self.add_job(0, "crash")
        self.add_backlog()
        wait_until("the application has crashed", lambda: all(map(self.first_attempt_is_over, [culprit, *bystanders])))
        self.release()
        self.check_dead_letter(culprit)
        self.check_all_finish()


class Gunicorn(EveryServer, Setup):
    def make_application(self) -> Server:
        return servers.gunicorn(self.folder)

    def test_a_graceful_restart_lets_the_handlers_finish(self) -> None:
        held = self.get_busy()
        self.application.send_signal(signal.SIGTERM)
        wait_until("gunicorn stops", lambda: "Handling signal: term" in self.application.log.read_text())
        self.release()
        wait_until("gunicorn has ended", self.application.has_ended)
        self.application.restart()
        self.check_nothing_was_repeated(held)


class NginxAndGunicorn(EveryProxy, Setup):
    def make_application(self) -> Server:
        return servers.gunicorn(self.folder)

    def make_front(self) -> Server:
        return servers.nginx(self.folder, servers.proxy_to(self.application) + HTTP_1_1)

    def test_a_reload_lets_the_handlers_finish(self) -> None:
        held = self.get_busy()
        self.front.send_signal(signal.SIGHUP)
        wait_until("nginx retires its worker", lambda: "gracefully shutting down" in self.front.log.read_text())
        self.release()
        self.check_nothing_was_repeated(held)

    def test_an_exception_after_much_output_fails_the_task(self) -> None:
        task_id = self.add_job(20, "throw")
        self.start_worker()
        self.check_dead_letter(task_id)


class Php(EveryServer, Setup):
    def make_application(self) -> Server:
        return servers.php(self.folder)


class NginxAndPhpFpm(EveryServer, Setup):
    """To the worker, an outage or a crash here looks as it does with gunicorn behind nginx."""

    def make_application(self) -> Server:
        return servers.php_fpm(self.folder)

    def make_front(self) -> Server:
        return servers.nginx(self.folder, servers.fastcgi_to(self.application))


class Node(EveryServer, Setup):
    def make_application(self) -> Server:
        return servers.node(self.folder)


class ForwarderAndNode(EveryProxy, Setup):
    def make_application(self) -> Server:
        return servers.node(self.folder)

    def make_front(self) -> Server:
        return servers.forwarder(self.folder, self.application)


class NodeWithHttp2(EveryServer, Setup):
    scheme = "https"

    def make_application(self) -> Server:
        authority = Authority(self.folder / "authority")
        self.flags = ("--post-ca", str(authority.folder / "ca.pem"))
        return servers.node(self.folder, *authority.issue())


class Gzip(Setup):
    def make_application(self) -> Server:
        return servers.node(self.folder)

    def make_front(self) -> Server:
        return servers.compressing_nginx(self.folder, servers.proxy_to(self.application) + HTTP_1_1)

    def test_the_result_is_the_plain_content(self) -> None:
        tasks = [self.add_job(steps) for steps in (1, 20)]
        self.start_worker()
        self.check_nothing_was_repeated(tasks)
        wait_until("nginx has logged both answers", lambda: len(servers.answers(self.folder)) == len(tasks))
        self.assertEqual([answer.encoding for answer in servers.answers(self.folder)], ["gzip"] * len(tasks))


if __name__ == "__main__":
    main(jobs=12)
