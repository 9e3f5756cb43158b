#!/usr/bin/python3
"""Stages each way in which work isn't done on real nodes, and checks with promtool which alerts fire, and when.

The expected alerts and times are those of the table in docs/operate/alerts.md.

usage: alerts_test.py [TEST…]     needs filad, fila and libstepped_clock.so in build/release/bin, and promtool
"""

import functools
import re
import sys

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, need, run, wait_until
from stage import QUEUE, RULES, Stage
from ways import WAYS, Steps, Story, await_ticks, failing, other_work

MINUTE, HOUR = 60, 3600
PAGE = (TOP / "docs/operate/alerts.md").read_text()
ROWS = {cells[0]: cells[1:] for line in PAGE.splitlines() if "| `Fila" in line
        for cells in [[cell.strip() for cell in line.strip("|").split("|")]]}


def staged(step_seconds: int = MINUTE, nodes: int = 1, flags: tuple[str, ...] = ()) -> Stage:
    need("promtool")
    return Stage(nodes, step_seconds, flags)


def raises_only_its_alert(story: Story) -> None:
    """It comes neither much earlier nor much later than the table says, and it stays."""
    way = WAYS[story]
    alert, _, after = ROWS[way.row]
    number, unit = after.split()
    due = int(number) * {"min": MINUTE, "h": HOUR}[unit]
    latest = due + max(5 * MINUTE, due // 4 if due <= HOUR else 10 * MINUTE)
    with staged(MINUTE if due <= HOUR else 4 * MINUTE, flags=way.flags) as stage:
        stage.play(story(stage), latest + 12 * MINUTE)
        early = (2 * MINUTE, due * 3 // 4, {(way.first, way.queue)}) if way.first else (0, due * 3 // 4, set())
        stage.expect(early, (latest, latest + HOUR, {(alert.strip("`"), way.queue)}))


def the_table_has_every_story_and_every_alert_for_work() -> None:
    assert set(ROWS) == {way.row for way in WAYS.values()}, set(ROWS) ^ {way.row for way in WAYS.values()}
    listed = {(alert.strip("`"), severity) for alert, severity, _ in ROWS.values()}
    of_nodes, of_work = (set(re.findall(r"(?s)- alert: (\w+).*?severity: (\w+)", group))
                         for group in RULES.read_text().split("- name: fila-work"))
    assert listed - of_nodes == of_work, (listed - of_nodes) ^ of_work


def every_summary_says_what_to_do() -> None:
    verbs = "Add|Check|Enlarge|Find|Fix|Give|Redrive|Renew|Replace|Run|Start|Stop"
    for rule in RULES.read_text().split("- alert: ")[1:]:
        assert re.search(rf"summary: .*\. ({verbs}) ", rule), rule


def an_outage_alerts_through_a_restart_and_until_its_repair() -> None:
    with staged() as stage:
        stage.play(other_work(stage), 20 * MINUTE)
        outage = failing(stage)
        stage.play(outage, 15 * MINUTE)
        stage.stop(1)
        stage.start_all().wait_ready()
        stage.play(outage, 10 * MINUTE)
        stage.play(other_work(stage), 25 * MINUTE)
        stage.expect((0, 20 * MINUTE, set()), (30 * MINUTE, 44 * MINUTE, {("FilaTasksFail", QUEUE)}),
                     (58 * MINUTE, 70 * MINUTE, set()))


def a_restarted_node_tells_an_outage_from_a_few_bad_tasks() -> None:
    with staged() as stage:
        stage.create("--retry-delay", "1h")
        for _ in range(25):
            stage.add(100)
            stage.fail(1)
            stage.work()
        stage.stop(1)
        stage.start_all().wait_ready()
        stage.play(iter(()), 15 * MINUTE)
        stage.add(200)
        stage.fail()
        stage.stop(1)
        stage.start_all().wait_ready()
        stage.play(iter(()), 15 * MINUTE)
        stage.expect((0, 19 * MINUTE, set()), (22 * MINUTE, HOUR, {("FilaTasksFail", QUEUE)}))


def lost_nodes_raise_no_alerts_for_their_consequences() -> None:
    with staged(20, nodes=3) as stage:
        stage.wait_ready()
        wait_until("node 3 leads", lambda: stage.leader() == 3)
        stage.kill(1)
        stage.play(other_work(stage), 5 * MINUTE)
        stage.add(10)
        stage.kill(3)
        stage.play(iter(()), 20 * MINUTE)
        stage.expect((2 * MINUTE, 4 * MINUTE, {("FilaNodeDown", "")}),
                     (10 * MINUTE, HOUR, {("FilaNodeDown", ""), ("FilaNoLeader", "")}))


def copied_work(stage: Stage) -> Steps:
    """Waits for the standby in each step, because a step looks like a silent link."""
    def has_all() -> bool:
        view = stage.view(1)
        return all(node["reachable"] and node["committed_index"] == view["commit_index"] for node in view["non_voters"])

    for _ in other_work(stage):
        wait_until("the standby has all entries", has_all)
        yield


def a_standby_raises_nothing_until_it_is_down_and_then_only_its_own_alert() -> None:
    with staged(30, flags=("--standby", "2")) as stage:
        stage.join(2)
        stage.play(copied_work(stage), 35 * MINUTE)
        stage.kill(2)
        stage.play(other_work(stage), 6 * MINUTE)
        stage.expect((0, 35 * MINUTE, set()), (39 * MINUTE, HOUR, {("FilaStandbyLags", "")}))


def ordinary_use(stage: Stage) -> Steps:
    stage.add(300, "payments", delay="172800s")
    stage.create("--rate", "10/h", queue="geocode")
    stage.add(500, "geocode")
    stage.create("--time-limit", "2d", queue="films")
    stage.add(1, "films")
    film = stage.take(queue="films")
    stage.add(3, "polls", ttl="172800s")
    stage.create(queue="unused")
    stage.fila("queue", "pause", "unused")
    stage.call("queues/replies/tasks?temporary_queue=true", {"task_id": "unread"})
    stage.fila("schedule", "create", "report", "--every", "30m", "--overlap", "skip", "--queue", "reports", "x")
    stage.fila("set", "open", "invoices", "x", "--queue", "reports")
    stage.add(1, "payments", delay="172800s", set="invoices")
    stage.fila("set", "close", "invoices")
    stage.add_in_vain("PRIORITY_OUT_OF_RANGE", priority=10)
    while True:
        stage.add(100, "payments")
        stage.work(97, "payments")
        stage.fail(3, "payments")
        stage.renew(film, "films")
        stage.send("nack", stage.take(queue="polls"), "polls", snooze=True, delay="60s")
        stage.add(1, "index", replace_key="document", delay="300s", max_delay="7200s")
        await_ticks(stage)
        for queue in ("payments", "geocode", "index", "reports"):
            stage.work(queue=queue)
        yield


def a_busy_cluster_with_a_few_failures_raises_nothing() -> None:
    with staged(20, nodes=3) as stage:
        stage.wait_ready()
        stage.play(ordinary_use(stage), 35 * MINUTE)
        stage.expect()


def a_whole_day_of_that_raises_nothing() -> None:
    with staged(4 * MINUTE) as stage:
        stage.play(ordinary_use(stage), 25 * HOUR)
        stage.expect()


TESTS = (a_whole_day_of_that_raises_nothing, a_busy_cluster_with_a_few_failures_raises_nothing,
         an_outage_alerts_through_a_restart_and_until_its_repair, lost_nodes_raise_no_alerts_for_their_consequences,
         a_restarted_node_tells_an_outage_from_a_few_bad_tasks, the_table_has_every_story_and_every_alert_for_work,
         a_standby_raises_nothing_until_it_is_down_and_then_only_its_own_alert, every_summary_says_what_to_do)

if __name__ == "__main__":
    sys.exit(run({f"Alerts.{test.__name__}": test for test in TESTS}
                 | {f"Ways.{story.__name__}": functools.partial(raises_only_its_alert, story) for story in WAYS},
                 jobs=4))
