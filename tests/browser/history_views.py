"""Browser tests of a queue's history. browser_test.py runs them."""

import base64

from harness import wait_until
from work_views import lease, post


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def finish(cluster, queue, task_id, payload="", **fields):
    """Adds a task as soon as its id is free, and lets the worker "ana" do it."""
    def leased():
        cluster.fila("enqueue", "--queue", queue, "--task-id", task_id, payload,
                     *(f"--{name}={value}" for name, value in fields.items()), check=False)
        return post(cluster, f"queues/{queue}/tasks:dequeue", worker_id="ana", lease_duration="600s").get("tasks")
    task, = wait_until(f"the task {task_id}", leased)
    post(cluster, f"queues/{queue}/tasks:ack",
         leases=[{"task_id": task_id, "lease_token": task["lease_token"], "result": encoded(f"did {payload}")}])


def wait_for_ids(page, *ids):
    wait_until(f"the tasks {ids}", lambda: page.text(".tasks tbody th").split() == list(ids))


def fill(page, name, text):
    field = page.browser.find_element("css selector", f".filters [name={name}]")
    field.clear()
    field.send_keys(f"{text}\n")


def leave(page):
    page.browser.get("about:blank")
    page.browser.get_log("browser")  # it has the 404 of a task that is gone


def a_history_is_switched_on(page, cluster):
    cluster.fila("queue", "create", "plain")
    page.open("queues/plain/tasks/never")
    page.wait_for("--keep-done", "main")
    page.open("queues/plain?state=done")
    page.wait_for("This queue keeps no history", "main")
    page.click("Change settings")
    wait_until("the form", lambda: page.text("dialog label"))
    for name, text in (("keep_done", "7d"), ("keep_done_bytes", "5000000")):
        page.browser.find_element("name", name).clear()
        page.browser.find_element("name", name).send_keys(text)
    page.wait_for("queue update plain --keep-done 7d --keep-done-bytes 5000000", "dialog pre")
    page.click("Save", "dialog button")
    page.wait_for("5.0 MB", ".settings")
    finish(cluster, "plain", "one", "x")
    wait_for_ids(page, "one")
    page.wait_for("The history has 1 task, ", "main")
    page.click("Delete")
    page.wait_for("its history of 1 task", "dialog")
    page.open("queues/plain/tasks/never")
    page.wait_for("may have ended before its history begins", "main")
    leave(page)


def the_history_is_listed_and_filtered(page, cluster):
    cluster.fila("queue", "create", "past", "--keep-done", "1h")
    finish(cluster, "past", "a", "first", group="acme", header="kind=mail")
    finish(cluster, "past", "b", "second", group="other")
    cluster.fila("enqueue", "--queue", "past", "--task-id", "c", "--group", "acme", "third")
    page.open("queues/past")
    page.click("Purge")
    page.wait_for("history as cancelled", "dialog")
    page.click("Cancel all tasks", "dialog button")
    page.wait_for("1 task cancelled.", "#done")
    page.browser.find_element("css selector", ".tabs button:last-child").click()
    wait_for_ids(page, "c", "b", "a")
    for task, words in ((1, ("purged", "third")), (3, ("done", "ana", "first", "acme"))):
        for word in words:
            page.wait_for(word, f".tasks tbody tr:nth-child({task})")
    page.click("cancelled", ".states button")
    wait_for_ids(page, "c")
    page.click("done", ".states button")
    wait_for_ids(page, "b", "a")
    for name, text, found in (("group", "acme", "a"), ("id", "b", "b"), ("header", "kind=mail", "a")):
        fill(page, name, text)
        wait_for_ids(page, found)
        fill(page, name, "")
        wait_for_ids(page, "b", "a")
    page.open("queues/past?state=ended&within=1ms")
    page.wait_for("No task matches.", "main")
    page.browser.find_element("css selector", "[name=within] [value='1h']").click()
    wait_for_ids(page, "c", "b", "a")


def the_history_is_searched_past_empty_pages(page, cluster):
    cluster.fila("queue", "create", "long", "--keep-done", "1h")
    finish(cluster, "long", "needle", "x", header="kind=rare")
    cluster.fila("enqueue", "--queue", "long", text="hay\n" * 1100)
    cluster.fila("task", "cancel", "--queue", "long", "--all")
    page.open("queues/long?state=ended&header=kind%3Drare")
    wait_for_ids(page, "needle")
    fill(page, "header", "")
    page.click("Show more")
    wait_until("more tasks", lambda: len(page.text(".tasks tbody th").split()) == 75)


def one_of_two_kept_tasks_with_an_id_is_run_again_and_erased(page, cluster):
    cluster.fila("queue", "create", "twice", "--keep-done", "1h", "--dedup-window", "1s")
    finish(cluster, "twice", "same", "older", header="kind=mail")
    finish(cluster, "twice", "same", "newer")
    page.open("queues/twice?state=done")
    wait_for_ids(page, "same", "same")
    page.click("same", ".tasks tbody tr:nth-child(2) a")
    page.wait_for("older\ndid older", ".payload")
    page.wait_for("ana", ".life")
    page.wait_for("mail", "dl.mono")
    older = page.browser.current_url
    page.click("Run again")
    page.wait_for("--new-id", "dialog pre")
    copy = page.text("dialog pre").split("--new-id ")[1].split()[0]
    # As if the first answer had been lost.
    post(cluster, "queues/twice/tasks:rerun", task_id="same", history_number=1, new_task_id=copy)
    page.click("Run again", "dialog button")
    page.click(copy, "main a")
    page.wait_for("Ready", ".life")
    assert (page.text(".payload"), page.text(".actions")) == ("older", "Cancel task\nFollow")
    assert lease(cluster, "twice")["task_id"] == copy and not int(cluster.call("queues/twice").get("ready", 0))
    page.browser.get(older)
    page.click("Erase")
    page.click("Erase the task", "dialog button.danger")
    wait_for_ids(page, "same")
    page.wait_for("newer", ".tasks")
    page.browser.get(older)
    page.wait_for("not in the history", "main")
    leave(page)


TESTS = (a_history_is_switched_on, the_history_is_listed_and_filtered, the_history_is_searched_past_empty_pages,
         one_of_two_kept_tasks_with_an_id_is_run_again_and_erased)
