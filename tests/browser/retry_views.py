"""Browser tests of an outage: from the headline to the error, and on to the retry. browser_test.py runs them."""

import contextlib
import datetime
import json
import urllib.parse

from failure_views import ids_in, kill, numbered, wait_for_counts
from group_views import confirm, run_the_shown_command
from harness import wait_until
from harness.cluster import Cluster, caller
from page import Page
from waiting_views import MARKUP, add, assert_no_markup, calls_to, wait_for_lines
from work_views import lease, post

ERROR = "pay.example:443 timed out after 5000 ms"
ORDERS, RENEWALS = numbered("order", 20), numbered("renewal", 30)
NO_HEALTH = """
    const real = fetch;
    window.fetch = async (url, how) =>
        (url.pathname === "/v1/health" ? new Response("", {status: 503}) : real(url, how));"""
FILL_DISK = """
    const [done] = arguments;
    import("./data/cluster.js").then(({stateOf}) => done(stateOf(2) && Object.assign(stateOf(2), {disk_free: 1})));"""
POLLS = "return performance.getEntriesByType('resource').filter(({name}) => name.endsWith('/v1/cluster')).length"


@contextlib.contextmanager
def on(page, cluster):
    """The page of a cluster without the problems of other tests."""
    with cluster:
        yield Page(page.browser, cluster), cluster
        page.browser.get("about:blank")


def fail(cluster, queue, ids, reason=ERROR):
    """Adds these tasks, and lets them wait an hour for their retry."""
    add(cluster, queue, [{"task_id": name} for name in ids])
    tasks = post(cluster, f"queues/{queue}/tasks:dequeue", max_tasks=len(ids), lease_duration="600s")["tasks"]
    post(cluster, f"queues/{queue}/tasks:nack", delay="3600s", reason=reason,
         leases=[{name: task[name] for name in ("task_id", "lease_token")} for task in tasks])


def stage_outage(cluster, queue):
    add(cluster, queue, [{"task_id": name, "delay": "86400s"} for name in RENEWALS])
    fail(cluster, queue, ORDERS)


def assert_only_orders_run(cluster, queue):
    assert ids_in(cluster, queue, "READY") == ORDERS
    assert set(RENEWALS) <= set(ids_in(cluster, queue, "DELAYED"))


def three_clicks_retry_a_failing_queue(page, _):
    with on(page, Cluster((1,))) as (page, cluster):
        kill(cluster, "payments", 404, ["old"])
        stage_outage(cluster, "payments")
        page.open()
        page.click("Tasks are failing in payments", "h1 a")
        page.wait_for(ERROR, ".failures")
        page.click("Run all retries")
        confirm(page, "Run")
        assert_only_orders_run(cluster, "payments")
        page.click("Queues", "nav a")
        wait_until("its counts", lambda: page.text("tbody td").split()[:5] == ["20", "0", "30", "20", "1"])


def three_clicks_retry_a_cause_in_many_queues(page, _):
    with on(page, Cluster((1,))) as (page, cluster):
        queues = numbered("shop", 12)  # a row names only ten
        for queue in queues:
            stage_outage(cluster, queue)
        fail(cluster, "shop-3", ["other"], MARKUP)
        page.open()
        page.click("Tasks are failing in shop-3 and 11 more queues", "h1 a")
        page.wait_for(ERROR, ".failures")
        page.wait_for(MARKUP, ".failures")
        assert_no_markup(page)
        page.click("Run retries")
        page.wait_for("This affects 240 tasks in 12 queues.", "dialog")
        confirm(page, "Run")
        page.wait_for("240 tasks ready in 12 queues.", "#done")
        for queue in queues:
            assert_only_orders_run(cluster, queue)


def run_all_warns_of_scheduled_tasks(page, cluster):
    stage_outage(cluster, "dues")
    for route in "queues/dues?state=delayed&older=1ms", "queues/dues?state=delayed":
        page.open(route)
        page.click("Run all")
        page.wait_for("This runs 30 scheduled or snoozed tasks early, and 20 retries.", "dialog")
    page.click("Run only the retries", "dialog button")
    page.wait_for("This affects 20 tasks.", "dialog")
    confirm(page, "Run")
    assert_only_orders_run(cluster, "dues")


def the_retries_of_one_cause_are_run_or_cancelled(page, cluster):
    stage_outage(cluster, "fees")
    fail(cluster, "fees", ["other"], "card declined")
    page.open("queues/fees")
    page.click("Run retries")
    page.wait_for("This affects 20 tasks.", "dialog")
    run_the_shown_command(page, cluster)
    assert_only_orders_run(cluster, "fees")
    confirm(page, "Back")
    page.click("Show tasks", ".failures li:nth-child(2) button")
    wait_for_lines(page, ".tasks tbody th", "other")
    page.click("Cancel all")
    confirm(page, "Cancel the tasks")
    assert ids_in(cluster, "fees", "RETRYING") == ORDERS
    assert_only_orders_run(cluster, "fees")


def a_redrive_everywhere_keeps_to_what_was_shown(page, _):
    callers = caller("all", "all", enqueue=["*"], dequeue=["*"], admin=["*"]), caller("us", "us", admin=["a", "b", "c"])
    with on(page, Cluster((1,)).guard("all", *callers)) as (page, cluster):
        kill(cluster, "a", 503, ["early-0"])
        page.open()
        page.wait_for("Token", "#notice")
        page.browser.find_element("id", "token").send_keys("us\n")
        page.wait_for("you need the permission monitor", ".verdict")
        assert "all right" not in page.text()
        start = datetime.datetime.now(datetime.timezone.utc).isoformat()
        for queue, count in ("a", 4), ("theirs", 1), ("b", 3), ("c", 2):
            kill(cluster, queue, 503, numbered("night", count))
        page.open("failures?" + urllib.parse.urlencode({"from": start}))
        wait_for_counts(page, "9")
        kill(cluster, "a", 503, ["late-0"])
        page.click("Redrive")
        page.wait_for("This affects 9 tasks in 3 queues.", "dialog")
        cluster.fila("queue", "delete", "b", "--force")
        page.click("Redrive", "dialog button")
        page.wait_for("6 tasks redriven in 2 queues. It failed in 1 queue. b: ", "dialog .bad")
        assert [ids_in(cluster, queue, "DEAD") for queue in ("a", "c", "theirs")] == [
            ["early-0", "late-0"], [], ["night-0"]]
        run_the_shown_command(page, cluster)  # with the token for all queues
        assert [ids_in(cluster, queue, "DEAD") for queue in ("a", "theirs")] == [["early-0", "late-0"], []]
        confirm(page, "Back")
        wait_for_counts(page, "1")
        page.click("Any time")
        wait_for_counts(page, "2")
    page.browser.get_log("browser")  # it has the refusals


def a_partial_count_says_so_and_reaches_all_tasks(page, _):
    with on(page, Cluster((1,))) as (page, cluster):
        fail(cluster, "b", ["behind newer tasks"])
        for queue, reason in ("a", ERROR), ("b", "card declined"):
            for part in range(11):
                fail(cluster, queue, numbered(part, 100), reason)
        page.open("sets")
        page.browser.execute_script("""
            const real = fetch;
            window.fetch = (url, how) => real(url.pathname === "/v1/failures" ? `${url}&max_tasks=1` : url, how);""")
        page.click("Failures", "nav a")
        page.wait_for("Only a part was counted. There are more failed tasks in a, b.", ".caution")
        page.click("Run retries", "li:has(a[href*='/a?']) button")
        page.wait_for("in 1 queue, and any that were not counted", "dialog")
        confirm(page, "Run")
        page.wait_for("1,101 tasks ready in 2 queues.", "#done")


def a_span_is_chosen_or_refused(page, cluster):
    fail(cluster, "spans", ["one"], "out of ink")
    page.browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Tokyo"})
    page.open("failures?to=2020-01-01T00:00Z")
    page.wait_for("No retries or dead letters", ".summary")
    field = page.browser.find_element("name", "to")
    assert field.get_property("value") == "2020-01-01T09:00"
    page.browser.execute_script("arguments[0].value = '2090-01-01T10:30'", field)
    page.click("Show")
    page.wait_for("out of ink", ".failures")
    assert page.browser.current_url.endswith("#/failures?to=2090-01-01T01:30Z"), page.browser.current_url
    page.browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": ""})
    for query, problem in (("span=12", "with its unit"), ("from=night 1", "Write a time"), ("queue=a", "either"),
                           ("from=2021-01-01T00:00Z&to=2020-01-01T00:00Z", "must be before")):
        page.browser.execute_script("location.hash = '#/failures?' + arguments[0]", query)
        page.wait_for(problem, ".problem")
        assert not page.text(".failures"), query


def a_task_is_found_by_its_id(page, cluster):
    def find(text):
        page.browser.find_element("name", "find").send_keys(f"{text}\n")

    ids = (".", "-", "x/../y", " x  y ", "x:run", f"lost {MARKUP}", "pasted")
    add(cluster, "lost", [{"task_id": name, "payload_text": f"I am {name}!"} for name in (*ids, "twin")])
    fail(cluster, "found", ["twin"])
    page.open("sets")
    for name in ids:
        find(name.replace("pasted", " pasted "))
        page.wait_for(f"I am {name}!", ".payload")
    find("twin")
    wait_for_lines(page, "tbody :is(th, td:nth-child(2))", "found", "retrying", "lost", "ready")
    find(f"no {MARKUP}")
    page.wait_for("No task with this id was found", "main")
    assert_no_markup(page)


def a_schedule_shows_how_its_last_run_ended(page, cluster):
    cluster.fila("schedule", "create", "tax", "--every", "1s", "--queue", "taxes", "--overlap", "skip", "x")
    page.open("schedules")
    page.wait_for("waiting", "[data-key=tax] .last-run")
    cluster.fila("schedule", "pause", "tax")
    post(cluster, "queues/taxes/tasks:nack", leases=[lease(cluster, "taxes")], reject=True, reason=MARKUP)
    page.wait_for(MARKUP, "[data-key=tax] .last-run")
    page.click("dead letter", ".last-run a")
    page.wait_for(MARKUP, ".life")


def the_charts_reach_back_a_day(page, cluster):
    def failed():
        return sum(minute["failed_attempts"] for minute in json.loads(cluster.get(1, "/web/day"))["minutes"])

    fail(cluster, "days", ["one"])
    wait_until("the node has sampled a failure", failed)
    page.open()
    page.wait_for("peak", ".charts")
    assert calls_to(page, "/web/day") == 0, "it is read only on request"
    page.browser.execute_script("""
        const minutes = Array.from({length: 1441}, (_, i) => ({
          time: new Date(Date.now() - (1440 - i) * 60000), enqueued: 1, acked: 1, tasks: 1, oldest_age: 0,
          failed: i === 203 ? 77777 : 0, failed_attempts: i === 203 ? 388885 : 0}));
        const real = fetch;
        window.fetch = async (url, how) => (url.pathname === "/web/day" ? Response.json({minutes}) : real(url, how));
        """)
    page.click("24 hours")
    page.wait_for("peak 77,777/s", ".charts")
    page.click("3 hours")
    assert "77,777" not in page.text(".charts")
    page.click("Failures", "nav a")
    page.wait_for("388,885 failed attempts in this span.", "main")
    page.click("12 hours")
    page.wait_for(" 0 failed attempts in this span.", "main")
    page.click("7 days")
    page.wait_for("but only reach back to", "main")


def an_open_tab_does_not_repeat_what_is_refused(page, _):
    callers = caller("all", "all", admin=["*"]), caller("us", "us", admin=["a"])
    with on(page, Cluster((1,)).guard("all", *callers)) as (page, cluster):
        page.open()
        page.wait_for("Token", "#notice")
        page.browser.find_element("id", "token").send_keys("us\n")
        page.wait_for("you need the permission monitor", ".verdict")

        def refusals_after_polls():
            page.browser.execute_script("performance.clearResourceTimings()")
            wait_until("the page polls", lambda: page.browser.execute_script(POLLS) >= 3)
            return cluster.metric(1, 'fila_rejections_total{reason="PERMISSION_DENIED"}')
        assert refusals_after_polls() == refusals_after_polls() > 0
    page.browser.get_log("browser")  # it has the refusals


def failing_nodes_show_without_a_judgement(page, _):
    with on(page, Cluster()) as (page, cluster):
        page.open()
        page.browser.execute_script(NO_HEALTH)
        page.wait_for("health is not known", "h1")
        assert "all right" not in page.text()
        cluster.kill(2)
        page.wait_for("Node 2 is down", "h1")
        cluster.kill(3)
        page.wait_for("No node leads", "h1")


def another_nodes_full_disk_reaches_the_headline(page, _):
    with on(page, Cluster()) as (page, _):
        page.open()
        page.wait_for("Everything is all right", "h1")
        wait_until("the page knows node 2", lambda: page.browser.execute_async_script(FILL_DISK))
        page.wait_for("The disk of node 2 is almost full", "h1")


TESTS = (three_clicks_retry_a_failing_queue, three_clicks_retry_a_cause_in_many_queues,
         run_all_warns_of_scheduled_tasks, the_retries_of_one_cause_are_run_or_cancelled,
         a_redrive_everywhere_keeps_to_what_was_shown, a_partial_count_says_so_and_reaches_all_tasks,
         a_span_is_chosen_or_refused, a_task_is_found_by_its_id, a_schedule_shows_how_its_last_run_ended,
         the_charts_reach_back_a_day, an_open_tab_does_not_repeat_what_is_refused,
         failing_nodes_show_without_a_judgement, another_nodes_full_disk_reaches_the_headline)
