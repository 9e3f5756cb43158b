"""Browser tests of a set's members. browser_test.py runs them."""

from group_views import confirm
from harness import wait_until
from harness.cluster import Cluster, caller
from page import Page
from work_views import lease, post


def wait_for_members(page: Page, *rows: str) -> None:
    wait_until(f"the members {rows}", lambda: page.text(".members tbody").split() == " ".join(rows).split())


def a_failed_set_is_redriven_cancelled_and_accepted(page: Page, cluster: Cluster) -> None:
    post(cluster, "sets", name="import", queue="imported", task={}, require_success=True, from_outbox=True)
    post(cluster, "queues/lines/tasks:batch", tasks=[{"task_id": name, "set": "import"} for name in ("good", "bad")])
    post(cluster, "queues/lines/tasks:ack", leases=[lease(cluster, "lines")])
    post(cluster, "queues/lines/tasks:nack", leases=[lease(cluster, "lines")], reject=True)
    page.open("sets")
    page.click("1", "tr[data-key=import] a")
    wait_for_members(page, "bad dead lines")
    page.click("all", ".members button")
    wait_for_members(page, "good done lines", "bad dead lines")
    page.click("Close")
    page.wait_for("set close import --force", "dialog pre")
    confirm(page, "Close it anyway")
    page.wait_for("It requires success, but 1 member failed.", ".why")
    page.click("Redrive")
    confirm(page, "Redrive the members")
    page.wait_for("1 member redriven.", "#done")
    page.click("Cancel members")
    confirm(page, "Cancel the members")
    wait_for_members(page, "good done lines", "bad cancelled lines")
    page.click("Accept failures")
    confirm(page, "Accept the failures")
    page.wait_for("It has finished, but 1 member failed.", ".why")
    assert cluster.call("queues/imported")["ready"] == "1"


def many_members_are_read_and_cancelled_in_parts(page: Page, cluster: Cluster) -> None:
    post(cluster, "sets", name="throng", queue="imported", task={})
    for first in 0, 550:
        post(cluster, "queues/throng/tasks:batch",
             tasks=[{"task_id": f"n{number:04}", "set": "throng"} for number in range(first, first + 550)])
    page.open("sets/throng?state=pending")
    page.wait_for("n0099", ".members")
    assert "n0100" not in page.text(".members")
    page.click("Show more")
    page.wait_for("n0199", ".members")
    page.click("Cancel members")
    confirm(page, "Cancel the members")
    page.wait_for("1,100 members cancelled.", "#done")
    page.click("failed", ".members button")
    page.wait_for("cancelled", ".members tbody")
    cluster.fila("set", "delete", "throng")
    page.browser.get("about:blank")
    page.browser.get_log("browser")  # the page may have looked for the deleted set


def a_set_is_shown_without_members_that_the_token_may_not_see(page: Page, _: Cluster) -> None:
    callers = [caller(name, name, enqueue=[its], admin=[its]) for name, its in (("all", "*"), ("shop", "ours"))]
    with Cluster((1,)).guard("all", *callers) as guarded:
        guarded.fila("set", "open", "mixed", "--queue", "ours")
        guarded.fila("enqueue", "--queue", "theirs", "--set", "mixed", "--task-id", "hidden", "x")
        page = Page(page.browser, guarded)
        page.open("sets/mixed")
        page.wait_for("Token", "#notice")
        page.browser.find_element("id", "token").send_keys("shop\n")
        page.wait_for("It is open", ".why")
        page.wait_for("permission", ".members .empty")
        assert "hidden" not in page.text("main")
        page.browser.get("about:blank")
        page.browser.get_log("browser")  # it has the refusals


TESTS = (a_failed_set_is_redriven_cancelled_and_accepted, many_members_are_read_and_cancelled_in_parts,
         a_set_is_shown_without_members_that_the_token_may_not_see)
