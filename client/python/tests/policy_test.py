#!/usr/bin/python3
"""Python's worker against the tables that all languages share."""

import sys
import unittest

sys.path.extend([f"{sys.path[0]}/..", f"{sys.path[0]}/../../../tests"])

from harness import TOP, main

from fila import errors
from fila._net import _node_ranking
from fila._work import _policy, _settlement
from fila._work._group_speeds import GroupSpeeds
from fila._work._slow_group import SlowGroup
from fila.rpc import error_details_pb2, status_pb2
from fila.v1 import cluster_pb2, queue_pb2


def rows(table, kind=str):
    lines = (TOP / f"tests/support/policy/{table}.txt").read_text().splitlines()
    return [[*map(kind, line.split())] for line in lines if not line.startswith("#")]


def answer_of(text):
    cluster, node, leader, voters, index, aside = text.split("/")
    return cluster_pb2.GetClusterStatusResponse(
        cluster_id=cluster, node_id=int(node), leader_id=int(leader), configuration_index=int(index),
        members=[{"node_id": int(each)} for each in voters], set_aside=aside == "1", restored=cluster.startswith("r"))


def speeds_after(slots, events):
    groups = GroupSpeeds(int(slots))
    for group, kind, *digits in events:
        if kind == "=":
            groups.ended(group, int("".join(digits)) / 1000)
        elif kind == "*":
            for _ in range(int("".join(digits))):
                groups.began(group)
                groups.ended(group, 0.001)
        else:
            {"+": groups.began, "?": groups.held_back, "!": groups.kept_waiting}[kind](group)
    return groups


class Policy(unittest.TestCase):
    def test_of_prefetching(self):
        for flag, limit, prefetch, wait in rows("waits"):
            task = queue_pb2.LeasedTask(no_reserve=flag == "no_reserve", last_attempt=flag == "last_attempt",
                                        time_limit={"seconds": int(limit)} if int(limit) else None)
            self.assertEqual(_policy.wait_seconds(_policy.patience(task), int(prefetch)), int(wait) / 1000, task)
        for patience, slots, microseconds, tasks in rows("short_reserves", int):
            self.assertEqual(_policy.prefetch_within(patience / 1000, 1000, slots, microseconds / 1e6 or None), tasks)
        for row in rows("dequeues", int):
            self.assertEqual([*_policy.tasks_wanted(*row[:3])], row[3:], row)

    def test_of_slow_groups(self) -> None:
        for slots, prefetch, start, *events in rows("group_speeds"):
            groups = speeds_after(slots, events)
            self.assertEqual(groups.allows_prefetch(), prefetch == "yes", events)
            self.assertEqual(groups.allows_start("a"), start == "yes", events)
        for slots, trickles, backlog, *events in rows("group_backlogs"):
            groups = speeds_after(slots, events)
            self.assertEqual((groups.trickles("a"), groups.with_backlog() or "-"), (trickles == "yes", backlog), events)

    def test_of_the_group_that_makes_dequeues_wait(self) -> None:
        for slots, expected, *events in rows("slow_group_spans"):
            slow_group, now = SlowGroup(int(slots)), 0.0
            for group, kind, *digits in events:
                seconds = int("".join(digits) or 0) / 1000
                if kind == ".":
                    now += seconds
                if kind in "+*":
                    slow_group.began(group, now)
                if kind in "=*":
                    slow_group.ended(group, seconds, now)
            self.assertEqual(slow_group.at(now) or "-", expected, events)

    def test_of_settlement(self):
        for code, reason, *steps in rows("refusals"):
            status = status_pb2.Status(code=int(code))
            if reason != "-":
                status.details.add().Pack(error_details_pb2.ErrorInfo(domain="fila", reason=reason))
            if reason == "QUEUE_FULL":
                status.details.add().Pack(error_details_pb2.RetryInfo())
            error = errors.failure_of(status).error
            self.assertEqual([_policy.after_refusal(error, stopping) for stopping in (False, True)], steps, reason)
        for grace_left, seconds in rows("stops", float):
            self.assertEqual(_policy.stop_patience(grace_left), seconds)
        for seconds, in rows("tidy_ups", float):
            self.assertEqual(_policy.TIDY_UP_SECONDS, seconds)
        for attempt, least in rows("retries", int):
            self.assertTrue(least <= 1000 * _settlement.retry_delay(attempt) <= least * 1.25, attempt)

    def test_of_choosing_a_node(self):
        for row in rows("nodes"):
            one, other = answer_of(row[0]), answer_of(row[2])
            self.assertEqual((_node_ranking.outranks(one, other), _node_ranking.outranks(other, one)),
                             (row[1] == ">", False), row)


if __name__ == "__main__":
    main()
