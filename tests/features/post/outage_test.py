#!/usr/bin/python3
"""`fila work --post` while its endpoint is down, overloaded, or crashed by a task (docs/clients/webhooks.md)."""

import collections
import socket
import sys
import threading

sys.path.append(f"{sys.path[0]}/../..")

from case import Case, cluster, setUpModule  # noqa: E402, F401
from endpoints import SILENCE, Step, answer, closing  # noqa: E402
from harness import PATIENCE_SECONDS, free_ports, main, wait_until  # noqa: E402

SLOW = "sending one task at a time"


class Outages(Case):
    def test_an_endpoint_that_is_down_uses_no_attempts_and_holds_no_tasks(self) -> None:
        port, tasks = free_ports(1), [self.add() for _ in range(10)]
        url = f"http://127.0.0.1:{port}/hush"
        self.assertIn("Connection refused", self.work(url, code=1))
        self.ends(self.start(url, "--wait", "300ms", count=0), 1)
        worker = self.start(url, "--parallel", "3", "--prefetch", "4", count=0)
        wait_until("it has tried", self.output)
        wait_until("all are back", lambda: cluster.call(f"queues/{self.queue}")["ready"] == "10")
        endpoint = self.serve(answer(), port=port)
        for task in tasks:
            self.result(task)
        self.assertEqual(endpoint.values("fila-attempt"), ["1"] * 10)
        worker.terminate()
        self.assertRegex(self.ends(worker, 0), r"\A.*can't reach 127.0.0.1:\d+: .*\n.*can be reached again\n\Z")

    def test_a_forwarder_with_nobody_behind_it_costs_only_the_open_requests(self) -> None:
        endpoint = self.serve(answer())
        endpoint.verify_request = lambda *_: False  # closes each connection at once
        self.fill(20, attempts=2)
        self.start(endpoint.url, "--parallel", "4", count=0)
        wait_until("it has paused", lambda: "closes new connections at once" in self.output())
        del endpoint.verify_request
        self.drained(dead=0)
        self.assertLessEqual(endpoint.values("fila-attempt").count("2"), 4)

    def drained(self, dead: int) -> None:
        wait_until("all tasks have ended", lambda: self.counts()[0] == 0)
        self.assertEqual(self.counts(), (0, dead), self.output())

    def outage(self, failure: Step) -> list[str]:
        """The first ten requests fail. Returns the attempts of the others."""
        endpoint = self.serve(*[failure] * 10, answer())
        self.fill(20, attempts=3)
        self.start(endpoint.url, "--parallel", "4", count=0)
        self.drained(dead=0)
        self.assertRegex(self.output(), f"(?s){SLOW}.*get through to [0-9.:]+ again")
        return endpoint.values("fila-attempt")[10:]

    def test_probes_that_get_502_use_no_attempts(self) -> None:
        self.assertLess(sum(int(attempt) - 1 for attempt in self.outage(answer(502))), 10)

    def test_probes_that_get_429_use_no_attempts(self) -> None:
        self.assertLess(sum(int(attempt) - 1 for attempt in self.outage(answer(429))), 10)

    def test_probes_whose_connections_break_use_attempts(self) -> None:
        self.assertEqual(sum(int(attempt) - 1 for attempt in self.outage(closing(b""))), 10)

    def test_retry_after_for_everything_slows_to_single_probes(self) -> None:
        alone, overlaps = threading.Lock(), []

        def limited(to: socket.socket) -> None:
            overlaps.append(alone.locked())
            with alone:
                self.counts()  # takes a moment, in which other requests would come
            to.sendall(answer(429, b"", "Retry-After: 3600"))

        self.fill(100, attempts=1)
        self.start(self.serve(limited).url, "--parallel", "4", count=0)
        wait_until("it has probed", lambda: len(overlaps) >= 12)
        self.assertEqual(overlaps[8:12], [False] * 4)
        self.assertIn(SLOW, self.output())

    def test_a_snoozed_task_is_not_passed_over_for_new_ones(self) -> None:
        def second_time(to: socket.socket) -> None:
            *earlier, task = endpoint.values("fila-task-id")
            to.sendall(answer() if task in earlier else answer(429, b"", "Retry-After: 1"))

        endpoint = self.serve(second_time)
        self.fill(15, attempts=1)
        self.assertIn(SLOW, self.work(endpoint.url, count=30))
        self.assertEqual(collections.Counter(endpoint.values("fila-snoozes")), {"0": 15, "1": 15})

    def test_one_customer_at_the_limit_slows_nobody(self) -> None:
        together = threading.Barrier(4, timeout=PATIENCE_SECONDS)
        endpoint = self.serve(lambda to: (together.wait(), to.sendall(answer(429, b"", "Retry-After: 3600"))))
        for _ in range(4):
            self.add(group="busy")
        self.assertNotIn(SLOW, self.work(endpoint.url, "--parallel", "4", "--snooze-group", count=4))

    def test_a_long_probe_does_not_hold_the_worker(self) -> None:
        self.fill(10, attempts=5)
        self.start(self.serve(*[answer(502)] * 6, SILENCE, answer()).url, "--parallel", "2", count=0)
        wait_until("only the silent one is left", lambda: self.counts() == (1, 0))

    def test_an_outage_that_lasts_for_wait_ends_the_worker(self) -> None:
        self.fill(50, attempts=5)
        worker = self.start(self.serve(answer(502)).url, "--wait", "1s", count=0)
        self.assertIn("the outage has lasted longer than --wait", self.ends(worker, 1))
        self.assertEqual(self.counts(), (50, 0))

    def test_count_is_of_the_tasks_that_were_sent(self) -> None:
        endpoint = self.serve(answer(502))
        self.fill(20, attempts=5)
        self.work(endpoint.url, count=8, code=1)
        self.assertEqual(len(endpoint.requests), 8)

    def test_a_rate_limit_is_announced_once(self) -> None:
        endpoint = self.serve(*([answer(429, b"", "Retry-After: 3600")] * 3 + [answer()]) * 3)
        self.fill(12, attempts=1)
        self.assertEqual(self.work(endpoint.url, count=12).count("fila: work: "), 2, self.output())

    def test_many_crashing_tasks_in_a_row_die_and_let_the_others_pass(self) -> None:
        def by_payload(to: socket.socket) -> None:
            closing(b"")(to) if endpoint.requests[-1].body == b"crash" else to.sendall(answer())

        endpoint = self.serve(by_payload)
        self.fill(6, attempts=2, payload="crash")
        cluster.fila("enqueue", "--queue", self.queue, "--count", "10", "good")
        self.start(endpoint.url, count=0)
        self.drained(dead=6)
        sent = collections.Counter(zip(endpoint.values("fila-task-id"), endpoint.values("fila-attempt")))
        self.assertEqual((len(sent), set(sent.values())), (6 * 2 + 10, {1}))


if __name__ == "__main__":
    main(jobs=6)
