#!/usr/bin/python3
"""The metrics of a real node that has more queues than get series."""

import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster

PLACES = 200


class ManyQueues(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster((1,)))

    def add(self, queue, query=""):
        self.node.call(f"queues/{queue}/tasks{query}", {"task_id": "one"})

    def until(self, series, value):
        wait_until(f"{series} is {value}", lambda: self.node.metric(1, series) == value)

    def test_unread_replies_hide_no_queue_and_are_no_old_tasks(self):
        for number in range(PLACES + 5):
            self.add(f"a{number}", "?temporary_queue=true")
        self.node.fila("queue", "create", "mail")
        self.until("fila_queues_hidden", 6)
        self.assertEqual(self.node.metric(1, 'fila_queue_workers{queue="mail"}'), 0)
        self.assertEqual(self.node.metric(1, "fila_oldest_task_age_seconds"), 0)

    def test_a_further_queue_has_the_series_of_the_alert_while_it_lacks_a_worker(self):
        for number in range(PLACES):
            self.add(f"a{number}")
        self.add("mail")
        self.until('fila_queue_workers{queue="mail"}', 0)
        self.assertEqual(self.node.metric(1, 'fila_queue_demand{queue="mail"}'), 1)
        self.assertEqual(self.node.metric(1, 'fila_queue_tasks{queue="mail",state="leased"}'), 0)
        self.node.fila("work", "--queue", "mail")
        self.until("fila_queues_hidden", 1)


if __name__ == "__main__":
    main(jobs=2)
