"""Browser tests of why tasks failed: causes and stack traces. browser_test.py runs them."""

import shlex
import subprocess

from harness import PROGRAMS, wait_until
from work_views import NOTE, lease, post


def kill(cluster, queue, status, ids, **fields):
    """Adds these tasks, and makes them dead letters that got this status."""
    post(cluster, f"queues/{queue}/tasks:batch", tasks=[{"task_id": name, **fields} for name in ids])
    tasks = post(cluster, f"queues/{queue}/tasks:dequeue", max_tasks=len(ids), lease_duration="600s")["tasks"]
    post(cluster, f"queues/{queue}/tasks:nack", reject=True, reason=f"the endpoint answered {status} for {ids[0]}",
         leases=[{name: task[name] for name in ("task_id", "lease_token")} for task in tasks])


def numbered(prefix, count):
    return [f"{prefix}-{number}" for number in range(count)]


def ids_in(cluster, queue, state):
    page = cluster.call(f"queues/{queue}/tasks?filter.states=TASK_STATE_{state}&page_size=1000")
    return [listed["task"]["task_id"] for listed in page.get("tasks", [])]


def wait_for_counts(page, *counts):
    wait_until(f"causes with {counts} tasks", lambda: page.text(".failures li b").split() == list(counts))


def a_cause_cancels_only_what_its_row_showed(page, cluster):
    for status, count in ((503, 20), (404, 10), (401, 5)):
        kill(cluster, "hooks", status, numbered(status, count))
    page.open("queues/hooks")
    wait_for_counts(page, "20", "10", "5")
    page.wait_for("the endpoint answered 401 for #", ".failures li:nth-child(3)")
    page.wait_for("the endpoint answered 401 for 401-0", ".failures li:nth-child(3)")
    page.click("Cancel tasks", ".failures li:nth-child(3) button")
    page.wait_for("This affects 5 tasks.", "dialog")
    kill(cluster, "hooks", 401, numbered("late", 7))
    wait_for_counts(page, "20", "12", "10")
    page.click("Cancel the tasks", "dialog button")
    page.wait_for("5 tasks cancelled.", "#done")
    assert ids_in(cluster, "hooks", "DEAD") == numbered(503, 20) + numbered(404, 10) + numbered("late", 7)


def a_cause_keeps_the_filters_and_lists_its_tasks(page, cluster):
    for group, status, count in (("ours", 503, 2), ("theirs", 503, 3), ("ours", 404, 1)):
        kill(cluster, "calls", status, numbered(f"{group}{status}", count), group=group)
    page.open("queues/calls?group=ours")
    wait_for_counts(page, "2", "1")
    page.wait_for("answered 404 for ours404-0", ".failures")
    page.click("Show tasks", ".failures button")
    wait_until("only its tasks", lambda: page.text(".tasks tbody th").split() == numbered("ours503", 2))
    kill(cluster, "calls", 503, ["late-0"], group="ours")
    page.click("Redrive all")
    page.wait_for("This affects 2 tasks.", "dialog")
    command = shlex.split(page.text("dialog pre").split("\n")[0])
    subprocess.run([PROGRAMS / command[0], *command[1:]], check=True, capture_output=True, timeout=20)
    assert ids_in(cluster, "calls", "READY") == numbered("ours503", 2), command


def a_cause_is_redriven_over_several_pages(page, cluster):
    for part in range(11):
        kill(cluster, "floods", 404 if part == 5 else 503, numbered(part, 100))
    page.open("queues/floods")
    wait_for_counts(page, "1,000", "100")
    page.click("Redrive", ".failures button")
    page.click("Redrive", "dialog button")
    page.wait_for("1,000 tasks back in the queue.", "#done")
    assert ids_in(cluster, "floods", "DEAD") == numbered(5, 100)
    page.browser.get("about:blank")
    cluster.fila("queue", "delete", "floods", "--force")


def a_stack_trace_is_text_and_stays_open(page, cluster):
    trace = f"Traceback:\n    {NOTE}\nValueError"
    post(cluster, "queues/traces/tasks:batch", tasks=[{"task_id": "one"}])
    post(cluster, "queues/traces/tasks:nack", leases=[lease(cluster, "traces")], reason="bad", stack_trace=trace,
         reject=True)
    page.open("queues/traces/tasks/one")
    page.wait_for("Stack trace", ".life")
    assert "Traceback" not in page.text(".life"), "it starts collapsed"
    page.click("Stack trace", "summary")
    post(cluster, "queues/traces/tasks:redrive", filter={})
    page.wait_for("Ready", ".life")
    assert trace in page.text(".life"), page.text(".life")
    assert page.browser.execute_script("return document.querySelectorAll('main img').length") == 0


TESTS = (a_cause_cancels_only_what_its_row_showed, a_cause_keeps_the_filters_and_lists_its_tasks,
         a_cause_is_redriven_over_several_pages, a_stack_trace_is_text_and_stays_open)
