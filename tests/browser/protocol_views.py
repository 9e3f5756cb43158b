"""The diagram explains itself, and the overview tells the truth about outages. For browser_test.py."""

import json
import re
import signal
import urllib.parse

from harness import wait_until
from harness.cluster import Cluster
from page import Page, script


def indexes(page):
    """Prepared and committed, on each node's card."""
    return [tuple(map(int, re.findall(r"\d+", line))) for line in page.text(".indexes").split("\n")]


def a_task_is_followed(page, _):
    task = 'a "b" c'
    with Cluster(flags=["--heartbeat_timeout=60s"]) as cluster:
        page = Page(page.browser, cluster)
        wait_until("node 3 leads", lambda: cluster.leader() == 3)
        page.open("protocol")
        wait_until("each node reports its log", lambda: len(page.text(".log small").split()) >= 3)
        page.click("Follow a task")
        page.wait_for("Waiting for a task", ".following")
        index = int(cluster.call("queues/trail/tasks", {"task_id": task}, node=1)["receipt"]["index"])
        page.wait_for("in trail: added", ".following")
        other = cluster.call("queues/other/tasks", {"task_id": task})["receipt"]["index"]
        cluster.fila("work", "--queue", "trail")
        page.wait_for("in trail: added, leased, acked", ".following")
        page.wait_for_drawn("forward", f"prepare {index}", f"committed {index}", "forward reply", "acked a 'b' c")
        assert f"prepare {other}" not in page.drawn()
        page.wait_for("holds the section", ".card.leads")

        # The cards go back with the picture.
        page.click("Pause")
        body = page.browser.find_element("tag name", "body")
        wait_until("a moment before the commit",
                   lambda: indexes(page)[2][1] < index or body.send_keys("\ue012"))  # the left arrow key
        page.click("Go live")

        for follower in 1, 2:
            cluster.kill(follower, signal.SIGSTOP)
        assert cluster.run("--direct", "--server", cluster.address(3), "--timeout=1s", "enqueue", "x").returncode
        wait_until("an entry that only the leader has", lambda: page.text(".card.leads .log .prepared"))
        page.browser.get("about:blank")


def a_waiting_task_links_to_its_messages(page, cluster):
    cluster.fila("enqueue", "--queue", "linked", "--task-id", "a&b", "x")
    page.open(f"queues/linked/tasks/{urllib.parse.quote('a&b')}")
    page.click("Follow")
    page.wait_for("Following a&b in linked: waiting for its next step", ".following")


def one_click_finds_the_last_election(page, _):
    with Cluster(flags=["--time_sync_interval=50ms"]) as cluster:
        page = Page(page.browser, cluster)
        wait_until("node 3 leads", lambda: cluster.leader() == 3)
        page.open("protocol")
        wait_until("each node reports its log", lambda: len(page.text(".log small").split()) >= 3)
        cluster.kill(3)
        page.wait_for("Node 1 follows node 2", ".story")
        for _ in range(20):
            cluster.fila("enqueue", "--task-id", "last", "x")
        wait_until("the election is out of sight", lambda: "promise" not in page.drawn())
        assert "time reply" not in page.drawn()
        page.click("Last election")
        page.wait_for_drawn(r"promise\?", "promise", "announce")
        page.click("Clock")
        page.click("Go live")
        page.wait_for_drawn("time reply")
        page.browser.get("about:blank")


def arrows_that_cross_keep_their_labels(page, _):
    page.open("protocol")
    found = page.browser.execute_async_script(script("crossing_arrows.js"))
    assert found == [], found


def an_election_outlasts_restarts_and_heartbeats(page, _):
    page.open("protocol")
    found = page.browser.execute_async_script(script("long_history.js"))
    assert found == {"backwards": 0, "arrows": 2, "forgets": True, "epoch": "2.2"}, found


def the_overview_shows_the_outages_of_the_cluster(page, _):
    def outages(node):
        return json.loads(cluster.get(node, "/web/state"))["outages"]

    def shown():
        return [float(seconds) for seconds in re.findall(r"([\d.]+) s without a leader", page.text(".changes"))]

    with Cluster(flags=["--heartbeat_timeout=3s", "--preempt=false"]) as cluster:
        page = Page(page.browser, cluster)
        leader = cluster.leader()
        watcher, other = set(cluster.ids) - {leader}
        cluster.wait_ready()
        cluster.kill(leader, signal.SIGSTOP)
        wait_until("another node leads", lambda: cluster.view(watcher).get("leader_id") in (watcher, other))
        cluster.wait_ready(watcher, other)
        real = min(outages(node)[0]["seconds"] for node in (watcher, other))
        assert real >= 3, "it began when the leader fell silent"
        # The old leader stays away for longer than the cluster had no leader.
        wait_until("the nodes have taken two more samples", lambda before=len(samples(cluster, watcher)):
                   len(samples(cluster, watcher)) > before + 1)
        cluster.kill(leader, signal.SIGCONT)
        wait_until("it reports a long one", lambda: any((one["seconds"] or 0) > real + 4 for one in outages(leader)))
        page.open(node=leader)
        wait_until(f"one outage of {real} s", lambda: len(shown()) == 1 and abs(shown()[0] - real) <= 0.5)
        page.browser.get("about:blank")


def samples(cluster, node):
    return json.loads(cluster.get(node, "/web/state"))["samples"]


def a_node_that_was_cut_off_is_no_outage(page, _):
    def state(*outages):
        return {"time": "2026-01-01T00:10:00Z", "outages_since": "2026-01-01T00:00:00Z",
                "outages": [{"start": f"2026-01-01T00:{start}Z", "seconds": seconds, "leader_id": leader}
                            for start, seconds, leader in outages]}

    def merged(*states):
        found = page.browser.execute_async_script(
            'import("/data/outages.js").then(({mergeOutages}) => arguments[1](mergeOutages(arguments[0], false)))',
            states)
        return [(outage["start"][14:19], outage["seconds"]) for outage in found]

    page.open()
    alone = state(("01:00", 60, 2))
    assert merged(alone, state()) == []
    assert merged(alone, state(("01:30", 0.5, 2))) == [("01:30", 0.5)]
    assert merged(alone, state() | {"outages_since": "2026-01-01T00:01:59Z"}) == [("01:00", 60)], "it was down"
    assert merged(alone, {"outages": []}) == [("01:00", 60)], "a node that never had a leader can't tell"
    thawed = state(("01:05.020", 0, 2), ("01:00", 5, 3))
    assert merged(thawed, state(("01:00", 5.5, 2))) == [("01:00", 5.02)], "its old leader did not take over"
    assert merged(state(("01:00", None, 0)), state(("05:00", None, 0))) == [("05:00", None)]


TESTS = (a_task_is_followed, a_waiting_task_links_to_its_messages, one_click_finds_the_last_election,
         arrows_that_cross_keep_their_labels, an_election_outlasts_restarts_and_heartbeats,
         the_overview_shows_the_outages_of_the_cluster, a_node_that_was_cut_off_is_no_outage)
