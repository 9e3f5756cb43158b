"""A running shop: a web server that adds tasks, a worker, and what both have printed."""

import collections
import dataclasses
import json
import os
import signal
import uuid

from harness import wait_until
from jobs import Job

CALLERS, SLOTS = 8, 4

Start = collections.namedtuple("Start", "id attempt job_id length")


class Shop:
    def __init__(self, stage, site, client, driver, queues):
        self.site, self.client = site, client
        self.jobs = {}  # by id: all that must run
        self.programs = []  # that it has started, in order
        self.exit_codes = []
        self._stage, self._driver, self._prefix = stage, driver, f"shop-{uuid.uuid4().hex[:6]}-"
        self._queues = [self.name(queue) for queue in queues]
        for name, settings in zip(self._queues, queues.values()):
            site.call("queues", {"queue": name, "settings": settings})
            self._delete_later(f"queues/{name}?force=true")
        self._web, self._worker = self._start("serve", CALLERS), None

    def name(self, word):
        """Of a queue or a set. It is unique, because the cluster may have other users."""
        return self._prefix + word

    def job(self, queue, kind, number, **fields):
        """A job that must run today."""
        job = Job(self.name(queue), f"{kind}-{number:03}", **fields)
        return self.jobs.setdefault(job.id, job)

    def open_set(self, name, follow_up):
        self.site.call("sets", {"name": name, "queue": follow_up.queue,
                                "task": {"payload_json": dataclasses.asdict(follow_up)}})
        self._delete_later(f"sets/{name}")

    def send(self, jobs):
        """Gives them to the web server."""
        self._web.send(json.dumps(dataclasses.asdict(job)) for job in jobs)

    def await_answers(self, jobs):
        ids = {job.id for job in jobs}
        self.wait("the callers have their answers", lambda: ids <= {words[0] for words in self.said("added", "failed")})

    def add(self, jobs):
        self.send(jobs)
        self.await_answers(jobs)

    def start_worker(self):
        self._worker = self._start("work", SLOTS, *self._queues)

    def stop_worker(self):
        worker, self._worker = self._worker, None
        os.kill(worker.pid, signal.SIGTERM)
        self.exit_codes.append(worker.finish())

    def close(self):
        self.stop_worker()
        self.exit_codes.append(self._web.finish())

    def wait(self, what, condition):
        def holds():
            assert all(program.running() for program in (self._web, self._worker) if program), "a program has ended"
            return condition()
        wait_until(what, holds)

    def drain(self, *queues):
        """Waits until these queues, or all, hold only dead letters. One read covers them, because tasks add others."""
        names = [self.name(queue) for queue in queues] or self._queues

        def is_done():
            found = {each["queue"]: each for each in self.site.call("queues?page_size=1000")["queues"]}
            return not any(int(found[name][state]) for name in names for state in ("ready", "leased", "delayed"))
        self.wait(f"{names} are empty", is_done)

    def said(self, *verbs):
        """The other words of each line that begins with one of these."""
        return [line.split()[1:] for program in self.programs for line in program.lines() if line.startswith(verbs)]

    def starts(self, *kinds):
        """In order, because one worker runs at a time. A set's follow-up gets a generated id, so its job's is used."""
        return [Start(task_id if task_id in self.jobs else job_id, int(attempt), job_id, int(length))
                for task_id, attempt, job_id, length in self.said("begins") if task_id.startswith(kinds or "")]

    def dead_letters(self):
        """The ids of their jobs. Celery has those in a header."""
        query = "filter.states=TASK_STATE_DEAD&with_payload=true&page_size=1000"
        dead = [each for name in self._queues for each in self.site.call(f"queues/{name}/tasks?{query}")["tasks"]]
        return {each["headers"].get("id", each["task"]["task_id"]) for each in dead}

    def _delete_later(self, path):
        if not self.site.cluster:
            self._stage.callback(self.site.call, path, method="DELETE")

    def _start(self, *words):
        servers = {"FILA_SERVERS": self.site.servers, "FILA_HTTP_SERVERS": self.site.http_servers}
        self.programs.append(self._stage.start(words[0], [*self._driver.command, *words],
                                               self._driver.environment | servers))
        return self.programs[-1]
