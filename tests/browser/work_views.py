"""Browser tests of sets, schedules, progress and rates. browser_test.py runs them."""

import json

from harness import wait_until
from harness.cluster import Cluster, caller

NOTE = "<img src=x onerror=\"document.title='owned'\"> & more"


def post(cluster, path, **body):
    return cluster.call(path, body, node=1, repeat=())


def lease(cluster, queue):
    task, = post(cluster, f"queues/{queue}/tasks:dequeue", lease_duration="600s")["tasks"]
    return {"task_id": task["task_id"], "lease_token": task["lease_token"]}


def wait_for_row(page, name, *words):
    wait_until(f"{words} in the row of {name}", lambda: page.text(f"tr[data-key='{name}']").split()[1:] == list(words))


def a_set_is_followed_to_its_end(page, cluster):
    post(cluster, "sets", name="album", queue="zips", task={})
    post(cluster, "queues/photos/tasks:batch", tasks=[{"task_id": name, "set": "album"} for name in "abc"])
    post(cluster, "queues/photos/tasks:ack", leases=[lease(cluster, "photos")])
    post(cluster, "queues/photos/tasks:nack", leases=[lease(cluster, "photos")], reject=True)
    last = lease(cluster, "photos")
    post(cluster, "queues/photos/tasks:extend", lease_duration="600s",
         leases=[last | {"progress": {"done": 3, "total": 4, "note": NOTE}}])
    page.open("sets")
    wait_for_row(page, "album", "open", "2", "of", "3", "1", "1", "1", "zips")
    page.open("queues/photos?state=leased")
    page.wait_for(f"3 of 4, {NOTE}", ".tasks")
    page.click("c", ".tasks a")
    page.wait_for(f"3 of 4, {NOTE}", ".life")
    assert page.browser.execute_script("return document.querySelector('.progress .done').style.width") == "75%"
    page.click("album", "main a")
    page.click("Close")
    page.wait_for("set close album", "dialog pre")
    page.click("Close the set", "dialog button")
    page.wait_for("waits for 1 member", ".why")
    post(cluster, "queues/photos/tasks:ack", leases=[last])
    page.wait_for("It has finished, but 1 member failed.", ".why")
    page.browser.execute_script("document.querySelector('main a[href*=tasks]').click()")
    page.wait_for("fila-set-done", "dl.mono")


def a_failed_attempt_shows_its_last_progress(page, cluster):
    post(cluster, "queues/films/tasks:batch", tasks=[{"task_id": "one"}])
    held = lease(cluster, "films")
    post(cluster, "queues/films/tasks:extend", lease_duration="600s",
         leases=[held | {"progress": {"done": 3, "total": 10, "note": "cutting"}}])
    post(cluster, "queues/films/tasks:nack", leases=[held], reject=True)
    page.open("queues/films/tasks/one")
    wait_until("the progress", lambda: "last progress: 3 of 10, cutting" in " ".join(page.text(".life").split()))
    assert page.browser.execute_script("return document.querySelector('.life .done').style.width") == "30%"


def many_sets_are_read_in_parts(page, cluster):
    for number in range(110):
        post(cluster, "sets", name=f"many-{number:03}", task={})
    page.open("sets")
    page.wait_for("The first 100 by name", ".summary")
    assert "many-109" not in page.text("main")
    page.click("Show more")
    page.wait_for("many-109", "main")
    page.browser.find_element("css selector", "main input").send_keys("many-105\n")
    page.click("Delete")
    page.click("Delete the set", "dialog button")
    page.wait_for("many-105 is deleted.", "#done")
    wait_until("the set is gone", lambda: "many-105" not in cluster.fila("set", "list"))
    page.wait_for("The first 100 by name", ".summary")
    page.browser.get("about:blank")
    page.browser.get_log("browser")  # a refresh during the delete can have got a 404


def a_schedule_shows_its_skipped_ticks_and_is_paused(page, cluster):
    cluster.fila("schedule", "create", "report", "--every", "1s", "--queue", "reports", "--overlap", "skip", "x")
    page.open("schedules")
    wait_until("a skipped tick", lambda: page.text("tbody td:nth-child(7)") not in ("", "0"))
    page.click("Pause")
    page.click("Pause", "dialog button")
    page.wait_for("paused", ".tag")
    listed = json.loads(cluster.fila("schedule", "list", "--json"))
    assert listed["paused"], listed
    wait_until("its counts", lambda: page.text("tbody .number").split() == ["1", str(listed["skipped"])])
    page.wait_for("every 1 s", "tbody")


def a_queue_has_rates_and_a_limit_per_group(page, cluster):
    def added_shows():
        post(cluster, "queues/busy/tasks:batch", tasks=[{}])
        return page.text("tr[data-key=busy] td:nth-child(8)").endswith("/s")
    page.open("queues")
    wait_until("a rate", added_shows)
    assert page.text("tr[data-key=busy] td:nth-child(9)") == "–", "no task has ended"
    rates = page.browser.execute_async_script("""
        import("./data/rates.js").then(({ratesOf}) => {
          let rates;
          arguments[0]([[100, 10], [120, 14], [5, 5], [9, 1], [9, 7]].map(([added, ready], i) => {
            rates = ratesOf({added: String(added), ready: String(ready)}, rates, 2000 * i);
            return [rates.added, rates.ended];
          }));
        });""")
    assert rates == [[0, 0], [10, 8], [0, 0], [2, 4], [0, 0]], f"a start, a step, a restart, a step, a redrive: {rates}"
    page.click("busy", "main a")
    page.click("Change settings")
    wait_until("the form", lambda: page.text("dialog label"))
    page.browser.find_element("name", "max_leased_per_group").send_keys("3")
    page.wait_for("queue update busy --max-leased-per-group 3", "dialog pre")
    page.click("Save", "dialog button")
    page.wait_for("The settings of busy are saved.", "#done")
    assert json.loads(cluster.fila("queue", "stats", "busy", "--json"))["settings"]["max_leased_per_group"] == 3


def a_token_shows_only_its_sets(page, _):
    callers = [caller(name, name, enqueue=[its], admin=[its]) for name, its in (("all", "*"), ("shop", "ours"))]
    with Cluster((1,)).guard("all", *callers) as guarded:
        for name in ("ours", "theirs"):
            guarded.fila("set", "open", name, "x", "--queue", name)
        page = type(page)(page.browser, guarded)
        page.open("sets")
        page.wait_for("Token", "#notice")
        page.browser.find_element("id", "token").send_keys("shop\n")
        wait_until("one set", lambda: page.text("tbody th") == "ours")
        page.browser.get("about:blank")
        page.browser.get_log("browser")  # it has the refusals to show this token the whole cluster


TESTS = (a_set_is_followed_to_its_end, a_failed_attempt_shows_its_last_progress, many_sets_are_read_in_parts,
         a_schedule_shows_its_skipped_ticks_and_is_paused, a_queue_has_rates_and_a_limit_per_group,
         a_token_shows_only_its_sets)
