#!/usr/bin/python3
"""Callers behind HAProxy go through faults, with the configurations in the manual (see setups.py).

A test is named Balancer/SETUP.Story. The setups are tcp, http and kubernetes.
"""

import argparse
import concurrent.futures
import functools
import os
import pathlib
import shutil
import sys
import tempfile
import threading
import time
import traceback

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../behaviour"]

import callers
import clients
import setups
from balanced import FOLLOWER, LEADER, Balanced
from harness import PROGRAMS, Failed, Skipped, http, run, wait_until
from stage import Stage

GOAL_SECONDS = 10


class Crowd:
    """All kinds of callers, on one node. The balancer uses no other until the story says so."""

    def __init__(self, stage, nodes, own_clients, node):
        nodes.use(node)
        self.callers = callers.start_all(stage, nodes, own_clients)
        self.seconds = {}  # the longest that each took to be served
        self.be_served()
        self.seconds.clear()
        waiting = sum(caller.waits for caller in self.callers)
        wait_until(f"the callers wait at node {node}", lambda: nodes.count(node, "scur") >= waiting)
        assert [other for other in nodes.ids if nodes.count(other, "stot")] == [node]
        nodes.wait_for_leader()

    def be_served(self, meanwhile=lambda: None):
        """Serves each caller again and again while `meanwhile` runs, and once after that. A single success could be
        luck, with the next call going to the faulty node."""
        def serve(caller):
            while True:
                is_last, began = over.is_set(), time.monotonic()
                try:
                    caller.be_served()
                except AssertionError as error:
                    return f"\n  {caller.name}: {error}; failed calls: {dict(caller.failures)}"
                self.seconds[caller] = max(self.seconds.get(caller, 0), time.monotonic() - began)
                if is_last:
                    return ""
                over.wait(callers.PAUSE_SECONDS)

        over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(self.callers)) as threads:
            outcomes = threads.map(serve, self.callers)
            try:
                meanwhile()
            finally:
                over.set()
        problems = "".join(outcomes)
        assert not problems, f"not served:{problems}"

    def check_tasks(self):
        lost = {caller.name: tasks for caller in self.callers if (tasks := caller.lost_tasks())}
        assert not lost, f"confirmed tasks are lost: {lost}"

    def figures(self):
        return "".join(f"{each.name:20} {self.seconds[each]:5.1f} s{' OVER' * (self.seconds[each] > GOAL_SECONDS):5} "
                       f"{dict(each.failures) or ''}\n" for each in self.callers) + f"load {os.getloadavg()[0]:.1f}"


def all_are_served_during(fault, node, nodes, crowd_on):
    """The fault is never repaired."""
    def let_the_balancer_notice():
        nodes.use(*nodes.ids)
        nodes.wait_for_state(node, "DOWN", "NOLB")

    crowd = crowd_on(node)
    fault(nodes, node)
    crowd.be_served(meanwhile=let_the_balancer_notice)
    crowd.check_tasks()
    if fault is Balanced.cut:
        # In HTTP mode, they would also get away when their waits run out.
        stayed = [each.name for each in crowd.callers if isinstance(each, callers.Waiter) and not each.failures]
        assert not stayed, f"not sent away: {stayed}"
    return crowd.figures()


def a_rolling_restart_fails_no_http_call(order, nodes, crowd_on):
    """By the steps in docs/operate/servers.md, which don't wait for the balancer."""
    crowd = crowd_on(order[0])
    nodes.use(*nodes.ids)
    for node in order:
        nodes.witness = node % len(nodes.ids) + 1
        nodes.cluster.fila("cluster", "can-stop", "--node", node)
        nodes.cluster.stop(node)
        crowd.be_served(meanwhile=functools.partial(nodes.start, node))
        nodes.cluster.wait_ready(node)
    nodes.wait_for_leader()
    crowd.be_served()
    crowd.check_tasks()
    failed = {each.name: dict(each.failures) for each in crowd.callers if "HTTP" in each.name and each.failures}
    assert not failed, f"calls have failed: {failed}"
    return crowd.figures()


def a_node_is_reached_while_none_is_ready(nodes, _):
    """No node is ready during an election. That is too short to test, so this kills two nodes instead."""
    for node in 2, 3:
        nodes.kill(node)
        nodes.wait_for_state(node, "DOWN")
    nodes.wait_for_state(1, "NOLB")
    status, text = http(f"http://{nodes.front['http']}/v1/cluster")
    assert status == 200, text


def a_restarted_node_stays_out_until_it_is_ready(nodes, _):
    nodes.kill(FOLLOWER)
    nodes.wait_for_state(FOLLOWER, "DOWN")
    nodes.cut(FOLLOWER)
    nodes.start(FOLLOWER)
    wait_until("HAProxy has seen a 503", lambda: nodes.check_of(FOLLOWER)["check_code"] == "503")
    for _ in nodes.ids:
        status, text = http(f"http://{nodes.front['http']}/v1/queues/mail/tasks", {})
        assert status == 200, text
    assert nodes.count(FOLLOWER, "stot") == 0


def stories_for(setup):
    stories = {"RestartFromFollower": functools.partial(a_rolling_restart_fails_no_http_call, (FOLLOWER, 2, LEADER)),
               "RestartFromLeader": functools.partial(a_rolling_restart_fails_no_http_call, (LEADER, 2, FOLLOWER))}
    faults = [Balanced.kill, Balanced.cut]
    if setup is not setups.kubernetes:  # there, the liveness probe turns a freeze into a kill
        faults.append(Balanced.freeze)
        stories |= {"ANodeIsReachedWhileNoneIsReady": a_node_is_reached_while_none_is_ready,
                    "ARestartedNodeStaysOutUntilItIsReady": a_restarted_node_stays_out_until_it_is_ready}
    return stories | {f"{fault.__name__.title()}{role}": functools.partial(all_are_served_during, fault, node)
                      for fault in faults for role, node in (("Follower", FOLLOWER), ("Leader", LEADER))}


@functools.cache
def prepared(client, programs, folder):
    return clients.ALL[client](programs, folder)


def play(setup, story, options, folder):
    def crowd_on(node):
        own = {name: prepared(name, stage.programs, folder.parent)(stage) for name in options.clients}
        return Crowd(stage, nodes, own, node)

    stage = Stage(options.programs.absolute(), folder)
    try:
        with stage:
            nodes = Balanced(stage, setup)
            figures = story(nodes, crowd_on)
    except Skipped:
        raise
    except Exception:
        raise Failed(f"{traceback.format_exc(-3)}{stage.last_words()}logs are kept in {folder}") from None
    shutil.rmtree(folder)
    return options.benchmark and figures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", help="run only these, such as tcp or 'Cut*'")
    parser.add_argument("--programs", type=pathlib.Path, default=PROGRAMS,
                        help="the folder with filad, fila and behaviour_driver")
    parser.add_argument("--plain", dest="clients", action="store_const", const=(), default=clients.ALL,
                        help="leave out our own clients")
    parser.add_argument("--benchmark", action="store_true",
                        help="print the seconds until each caller is served again, and its failed calls")
    options = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-balancer-"))
    stories = {f"{setup.__name__}.{name}": (setup, story) for setup in (setups.tcp, setups.http, setups.kubernetes)
               for name, story in stories_for(setup).items()}
    code = run({f"Balancer/{name}": functools.partial(play, *stories[name], options, folder / str(number))
                for number, name in enumerate(stories)}, patterns=options.patterns)
    if code == 0:
        shutil.rmtree(folder)
    sys.exit(code)


if __name__ == "__main__":
    main()
