"""Browser tests of one customer: a group's failures, counts and share. browser_test.py runs them."""

import urllib.parse

from failure_views import ids_in, kill, numbered, wait_for_counts
from group_views import confirm, fill, run_the_shown_command
from harness import wait_until
from harness.cluster import Cluster
from retry_views import on
from waiting_views import MARKUP, add, assert_no_markup, take, wait_for_lines
from work_views import post

NAME = f"-a&b=c '$(x)' {MARKUP}"


def chosen_group(page):
    return urllib.parse.parse_qs(page.browser.current_url.partition("?")[2]).get("group")


def a_failing_group_is_named_and_redriven_alone(page, _):
    with on(page, Cluster((1,))) as (page, cluster):
        for queue in "mail", "push":
            kill(cluster, queue, 503, numbered("ours", 30 if queue == "mail" else 2), group=NAME)
            kill(cluster, queue, 503, numbered("theirs", 3), group="other")
        page.open()
        page.wait_for(f'mail (group "{NAME}")', ".verdict h1")
        page.click("This group in all queues")
        wait_for_lines(page, ".customer tbody th a", "mail", "push")
        assert page.text(".customer tbody td a").split() == ["30", "2"]
        page.click("3 hours")
        assert chosen_group(page) == [NAME]
        assert_no_markup(page)
        page.click("Why its tasks failed")
        wait_for_counts(page, "32")
        page.click("Show all groups")
        wait_for_counts(page, "38")
        page.click(NAME, ".of-groups a")
        wait_for_counts(page, "32")
        page.click("1 hour")
        wait_until("the span has changed", lambda: "span=1h" in page.browser.current_url)
        assert chosen_group(page) == [NAME]
        assert_no_markup(page)
        page.click("Redrive", ".failures button")
        page.wait_for("This affects 32 tasks in 2 queues.", "dialog")
        confirm(page, "Redrive")
        assert ids_in(cluster, "mail", "DEAD") == ids_in(cluster, "push", "DEAD") == numbered("theirs", 3)


def the_shown_command_keeps_to_the_group(page, cluster):
    kill(cluster, "invoices", 418, ["ours"], group=NAME)
    kill(cluster, "invoices", 418, ["theirs"], group="other")
    page.open("failures?group=a&group=b")
    page.wait_for('The address has "group" twice.')
    page.open("failures")
    page.wait_for("answered 418", ".failures")
    page.browser.find_element("name", "group").send_keys(NAME, "\n")
    wait_for_counts(page, "1")
    page.click("Redrive", ".failures button")
    run_the_shown_command(page, cluster)
    assert ids_in(cluster, "invoices", "DEAD") == ["theirs"]


def a_groups_row_leads_to_its_failed_tasks(page, cluster):
    kill(cluster, "exports", 500, ["dead-0", "dead-1"], group="ana")
    kill(cluster, "exports", 500, ["dead-2"], group="bob")
    add(cluster, "exports", [{"task_id": "again", "group": "ana"}])
    post(cluster, "queues/exports/tasks:nack", leases=[take(cluster, "exports", "caller")], delay="3600s")
    page.open("queues/exports")
    page.wait_for("groups ana\xa0(2), bob\xa0(1)", ".of-groups")
    page.click("1", ".groups tr[data-key=ana] td a")
    wait_for_lines(page, ".tasks tbody th", "again")
    page.click("2 dead letters", ".group-controls a")
    wait_for_lines(page, ".tasks tbody th", "dead-0", "dead-1")


def a_group_gets_a_weight_and_a_size(page, cluster):
    def own():
        return cluster.call("queues/shares/groups")["groups"][0].get("settings")

    add(cluster, "shares", [{"group": "ana"}])
    page.open("queues/shares?group=ana")
    page.click("Change settings")
    fill(page, max_tasks_per_group="500")
    page.wait_for("--max-tasks-per-group 500", "dialog pre")
    confirm(page, "Save")
    assert cluster.call("queues/shares")["settings"]["max_tasks_per_group"] == "500"
    page.click("Change limits")
    for wrong in "0", "101":
        fill(page, weight=wrong)
        assert "1 to 100" in page.browser.find_element("name", "weight").get_property("validationMessage")
    fill(page, weight="3", max_tasks="0")
    run_the_shown_command(page, cluster)
    assert own() == {"weight": 3, "max_tasks": "0"}, own()
    fill(page, max_tasks="9")
    confirm(page, "Save")
    page.wait_for("own size: at most 9 tasks; weight: 3", ".restricted")
    page.click("Change limits")
    fill(page, weight="", max_tasks="")
    page.wait_for("group reset --queue shares --group ana --max-tasks --weight", "dialog pre")
    confirm(page, "Save")
    assert own() is None, own()


TESTS = (a_failing_group_is_named_and_redriven_alone, the_shown_command_keeps_to_the_group,
         a_groups_row_leads_to_its_failed_tasks, a_group_gets_a_weight_and_a_size)
