"""Browser tests of why tasks wait, and of workers, groups and previews. browser_test.py runs them."""

import base64
import urllib.parse

from harness import wait_until
from harness.cluster import Cluster, caller
from work_views import post

MARKUP = "<img src=x onerror=\"document.title='owned'\">/?#%"
TRACE_ID = "0123456789abcdef0123456789abcdef"


def add(cluster, queue, tasks):
    for first in range(0, len(tasks), 1000):
        results = post(cluster, f"queues/{queue}/tasks:batch", tasks=tasks[first:first + 1000])["results"]
        assert not any("error" in result for result in results), results


def take(cluster, queue, worker, **fields):
    """Leases a task as this worker, and returns the lease."""
    task, = post(cluster, f"queues/{queue}/tasks:dequeue", worker_id=worker, lease_duration="600s", **fields)["tasks"]
    return {"task_id": task["task_id"], "lease_token": task["lease_token"]}


def wait_for_lines(page, selector, *lines):
    wait_until(f"{lines} in {selector}", lambda: page.text(selector).split("\n") == list(lines))


def assert_no_markup(page):
    assert page.browser.execute_script("return document.querySelectorAll('main img').length") == 0


def calls_to(page, path):
    """How often the page has called this path."""
    urls = page.browser.execute_script("return performance.getEntriesByType('resource').map((entry) => entry.name)")
    return [urllib.parse.urlsplit(url).path for url in urls].count(path)


def a_newcomer_learns_that_a_worker_is_missing(page, _):
    with Cluster() as cluster:
        page = type(page)(page.browser, cluster)
        add(cluster, "invoices", [{"task_id": f"i{number}"} for number in range(1500)])
        page.open()
        page.wait_for("No worker takes tasks from invoices", "h1")
        page.wait_for("1,500 tasks ready", ".verdict")
        command = page.text(".verdict code")
        page.click("Queues", "nav a")
        page.wait_for("no worker", "tr[data-key=invoices] .tag")
        page.click("invoices", "main a")
        page.wait_for(command, ".why.warn")
        page.wait_for("0 workers", ".crew h2")
        page.wait_for("demand: 1,500 tasks", ".crew h2")
        page.wait_for("A worker: there is none", ".tasks")
        page.click("i0", ".why a")
        page.wait_for(command, ".task .why.warn")
        page.click("Overview", "nav a")
        cluster.shell(command.replace("--count 0", "--count 1").replace("<your command>", "true"))
        take(cluster, "invoices", "first")
        page.wait_for("Everything is all right", "h1")
        page.browser.get("about:blank")


def a_waiting_task_leads_to_the_worker_that_blocks_it(page, cluster):
    cluster.fila("queue", "create", "videos", "--max-leased", "1")
    add(cluster, "videos", [{"task_id": MARKUP}, {"task_id": "next", "traceparent": f"00-{TRACE_ID}-{'7' * 16}-01"},
                            {"task_id": "later", "delay": "3600s"}])
    held = take(cluster, "videos", MARKUP, worker_info={"host": f"host {MARKUP}", "library": f"library {MARKUP}"})
    post(cluster, "queues/videos/tasks:extend", lease_duration="600s",
         leases=[held | {"progress": {"done": 3, "total": 4, "note": MARKUP}}])
    page.open("queues/videos?state=delayed")
    page.wait_for("Its delay", ".tasks")
    page.open("queues/videos")
    wait_for_lines(page, ".blocking a", MARKUP, MARKUP)
    page.wait_for("The queue's limit", ".tasks")
    page.wait_for(f"{MARKUP} at {MARKUP}", ".tasks")
    page.wait_for("demand: 1 task", ".crew h2")
    assert_no_markup(page)
    page.click("next", ".tasks a")
    wait_for_lines(page, ".trace", TRACE_ID)
    said = cluster.call("queues/videos/tasks/next")["task"]["waits_for"][0]["text"]
    wait_until("the node's words", lambda: page.text(".reasons li:first-child").split() == said.split())
    page.click(MARKUP, ".blocking .mono a")
    page.wait_for("It is running at", ".why")
    page.click(MARKUP, ".why a")
    for text in (f"host {MARKUP}", f"library {MARKUP}", "127.0.0.1", f"3 of 4, {MARKUP}"):
        page.wait_for(text, "main")
    assert_no_markup(page)
    page.click("Workers", "nav a")
    for text in (f"host {MARKUP}", f"library {MARKUP}", f"3 of 4, {MARKUP}"):
        page.wait_for(text, ".workers table")
    assert_no_markup(page)


def many_workers_are_searched_and_sorted(page, cluster):
    add(cluster, "crowd", [{}] * 111)
    for number in (*range(110), 107):
        take(cluster, "crowd", f"w-{number:03}", worker_info={"host": f"rack-{number // 3}."})
    page.open("workers?queue=crowd")
    page.wait_for("110 workers, 110 with tasks", ".summary")
    assert "w-109" not in page.text("main")
    page.click("Show more")
    page.wait_for("w-109", "main")
    page.click("Tasks", "thead button")
    wait_for_lines(page, "tbody tr:first-child th", "w-107")
    page.browser.find_element("css selector", "main input").send_keys("RACK-35.")
    wait_for_lines(page, "tbody th", "w-107", "w-105", "w-106")
    page.wait_for("3 of 110 workers", ".summary")


def a_node_that_does_not_answer_is_named(page, cluster):
    page.open("workers")
    cluster.kill(2)
    page.wait_for("Node 2 did not answer", ".caution")
    page.restart(2)
    wait_until("the workers, without a warning", lambda: page.text("tbody") and not page.text(".caution"))


def a_list_shows_the_start_of_each_payload(page, cluster):
    payloads = (MARKUP.encode(), "ä".encode() * 101, b"\xff" * 1500, b"\x00\x01", b"")
    add(cluster, "mixed", [{"payload": base64.b64encode(payload).decode()} for payload in payloads])
    page.open("queues/mixed")
    wait_for_lines(page, ".tasks td:nth-child(4)", MARKUP, "ä" * 100 + "…", "1.5 kB, binary", "2 B, binary", "empty")
    assert_no_markup(page)


def a_group_leads_to_its_tasks(page, cluster):
    # A node looks at 1,000 tasks per call, and the small group begins behind those.
    add(cluster, "shops", [{"group": "large"}] * 1100 + [{"group": "a small"}]
        + [{"task_id": name, "group": MARKUP, "delay": "3600s"} for name in ("x", "y")])
    page.open("queues/shops")
    wait_for_lines(page, ".groups tbody th", "large", MARKUP, "a small")
    assert page.text(".groups tbody tr:first-child td").split() == ["1,100", "1,100", "0", "0", "0"]
    page.click(MARKUP, ".groups a")
    wait_for_lines(page, ".tasks tbody th", "x", "y")
    assert_no_markup(page)
    page.click("ready", ".states button")
    page.wait_for("No task matches.", "main")
    add(cluster, "shops", [{"group": "new"}])
    page.click("Count again")
    page.wait_for("4 groups", ".groups h2")


def a_monitor_sees_no_errors(page, _):
    callers = caller("all", "all", enqueue=["*"], dequeue=["*"], admin=["*"]), caller("eyes", "eyes", monitor=True)
    with Cluster((1,)).guard("all", *callers) as guarded:
        add(guarded, "mail", [{"task_id": name, "group": "secret", "payload_text": "secret"} for name in "ab"])
        take(guarded, "mail", "postman")
        page = type(page)(page.browser, guarded)
        page.open("queues/mail")
        page.wait_for("Token", "#notice")
        page.browser.find_element("id", "token").send_keys("eyes\n")
        page.wait_for("you need the permission admin", "main")
        page.wait_for("postman", ".crew")
        page.wait_for("Why the oldest ready task", ".why")
        assert not page.text(".problem, .actions") and "secret" not in page.text("main")
        wait_until("another refresh", lambda: calls_to(page, "/v1/queues/mail") > 1)
        page.click("postman", "main a")
        page.wait_for("1 task", ".settings")
        assert (calls_to(page, "/v1/queues/mail/tasks"), calls_to(page, "/v1/queues/mail/groups")) == (1, 0)
        for route, sign in (("queues/mail/tasks/b", "you need the permission admin"), ("workers", "postman"),
                            ("sets", "No set"), ("schedules", "No schedule"), ("", "Everything is all right")):
            page.browser.execute_script("location.hash = '#/' + arguments[0]", route)
            page.wait_for(sign, "main")
            assert not page.text(".problem"), route
        page.browser.get("about:blank")
        page.browser.get_log("browser")  # the page learns from a refusal what the token lacks


TESTS = (a_newcomer_learns_that_a_worker_is_missing, a_waiting_task_leads_to_the_worker_that_blocks_it,
         many_workers_are_searched_and_sorted, a_node_that_does_not_answer_is_named,
         a_list_shows_the_start_of_each_payload, a_group_leads_to_its_tasks, a_monitor_sees_no_errors)
