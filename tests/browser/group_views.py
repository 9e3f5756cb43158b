"""Browser tests of rates, held groups, snoozes, replaced tasks and nested sets. browser_test.py runs them."""

from harness import wait_until
from waiting_views import MARKUP, add, assert_no_markup, take, wait_for_lines
from work_views import post


def fill(page, **texts):
    wait_until("the form", lambda: page.text("dialog label"))
    for name, text in texts.items():
        field = page.browser.find_element("name", name)
        field.send_keys("\b" * len(field.get_property("value")), text)


def confirm(page, verb):
    page.click(verb, "dialog button")
    wait_until("the dialog is gone", lambda: not page.text("dialog"))


def run_the_shown_command(page, cluster):
    page.wait_for("fila", "dialog pre")
    cluster.shell(page.text("dialog pre").split("\n")[0])


def a_group_is_limited_paused_and_reset(page, cluster):
    def own():
        return cluster.call("queues/pushes/groups")["groups"][0].get("settings")

    add(cluster, "pushes", [{"group": ".."}])
    page.open("queues/pushes")
    page.click("Change settings")
    fill(page, rate_per_group="2.5")
    page.wait_for("--rate-per-group 2.5", "dialog pre")
    confirm(page, "Save")
    assert cluster.call("queues/pushes")["settings"]["rate_per_group"]["per_second"] == 2.5
    page.click("..", ".groups a")
    page.click("Change limits")
    fill(page, burst="7")
    page.click("Save", "dialog button")
    page.wait_for("A burst needs a rate.", "dialog")
    fill(page, rate="0.5", max_leased="0")
    run_the_shown_command(page, cluster)
    assert own() == {"rate": {"per_second": 0.5, "burst": 7, "default_burst": False}, "max_leased": 0}, own()
    fill(page, burst="8")
    confirm(page, "Save")
    page.wait_for("1 task; own rate: 30 per minute, in bursts of up to 8; own limit: none", ".restricted")
    page.click("Pause", ".restricted button")
    confirm(page, "Pause")
    wait_for_lines(page, ".restricted .tag", "paused")
    page.click("Change limits")
    fill(page, rate="", max_leased="")
    page.wait_for("group reset --queue pushes --group=.. --rate --max-leased", "dialog pre")
    confirm(page, "Save")
    assert own() == {"paused": True}, own()
    page.click("Resume", ".restricted button")
    confirm(page, "Resume")
    wait_until("no group is restricted", lambda: not page.text(".restricted"))
    assert own() is None, own()


def low_rates_are_edited_without_damage(page, cluster):
    def shown_command():
        page.wait_for("fila", "dialog pre")
        return page.text("dialog pre").split("\n")[0]

    cluster.fila("queue", "create", "rare", "--rate", "1/month")
    cluster.fila("group", "update", "rare", "ana", "--rate", "2/week")
    page.open("queues/rare")
    page.wait_for("1 per 30 days", ".settings")
    page.click("Change settings")
    fill(page, rate_per_group="6/h")
    assert shown_command().endswith("update rare --rate-per-group 6/h"), shown_command()
    confirm(page, "Save")
    page.wait_for("6 per hour", ".settings")
    page.click("Change limits")
    fill(page, burst="3")
    assert shown_command().endswith("--rate '2 per week' --burst 3"), shown_command()
    fill(page, burst="", rate="3000 per minute")
    confirm(page, "Save")
    page.wait_for("own rate: 50 per second, in bursts of up to 5", ".restricted")
    page.click("Change limits")
    fill(page, rate="1/day")
    confirm(page, "Save")
    wait_for_lines(page, ".restricted li small", "0 tasks; own rate: 1 per day")
    cluster.fila("group", "update", "rare", "ana", "--rate", "50", "--burst", "5")  # chosen, though it is the default
    page.open("queues/rare?group=ana")
    page.wait_for("own rate: 50 per second", ".restricted")
    page.click("Change limits")
    fill(page, rate="60")
    assert shown_command().endswith("--rate 60 --burst 5"), shown_command()


def a_ttl_reaches_waiting_tasks_on_request(page, cluster):
    def expires():
        return bool(cluster.call("queues/stale/tasks/a")["task"].get("expire_time"))

    add(cluster, "stale", [{"task_id": "a"}])
    page.open("queues/stale")
    page.click("Change settings")
    fill(page, default_ttl="2d")
    confirm(page, "Save")
    page.wait_for("keep their expiry", "#done")
    page.wait_for("2 d", ".settings")
    assert not expires()
    page.click("Change settings")
    fill(page)
    page.browser.find_element("name", "existing").send_keys("get")
    page.wait_for("--ttl 2d --dead-retention 0 --existing", "dialog pre")
    confirm(page, "Save")
    wait_until("the task has the ttl", expires)


def a_paused_group_is_found_among_many(page, cluster):
    add(cluster, "tenants", [{"group": str(number)} for number in range(1001)])
    cluster.fila("group", "pause", "tenants", "without tasks")
    page.open("queues/tenants")
    wait_for_lines(page, ".restricted a, .restricted .tag", "without tasks", "paused")


def a_snooze_is_shown_and_ended(page, cluster):
    add(cluster, "hooks", [{"task_id": name, "group": MARKUP} for name in ("first", "second")])
    post(cluster, "queues/hooks/tasks:nack", leases=[take(cluster, "hooks", "caller")], snooze=True, whole_group=True,
         delay="3600s", reason=MARKUP)
    page.open("queues/hooks/tasks/first")
    page.wait_for("Snoozed once", ".life")
    page.wait_for(MARKUP, ".life")
    assert "failed" not in page.text("main")
    assert_no_markup(page)
    page.click("hooks", ".back a")
    page.wait_for("Its group's snooze", ".tasks")
    page.wait_for("snoozed for", ".restricted")
    assert_no_markup(page)
    page.click("Resume", ".restricted button")
    confirm(page, "Resume")
    assert take(cluster, "hooks", "caller")["task_id"] == "second"


def the_list_blames_no_worker_for_a_held_group(page, cluster):
    add(cluster, "a-paused", [{"group": "ana"}] * 50)
    cluster.fila("group", "pause", "a-paused", "ana")
    page.open("queues")
    page.wait_for("held back", "tr[data-key=a-paused] .tag")


def a_replaced_task_leads_to_its_successor(page, cluster):
    add(cluster, "drafts", [{"task_id": name, "replace_key": f"key {MARKUP}"} for name in ("old", MARKUP)])
    page.open("queues/drafts/tasks/old")
    page.wait_for("Replaced", ".life")
    page.click(MARKUP, ".why a")
    page.wait_for("Ready", ".life")
    page.wait_for(f"key {MARKUP}", ".settings")
    assert_no_markup(page)


def a_set_leads_to_its_parent(page, cluster):
    cluster.fila("set", "open", "year", "--queue", "sums", "--require-success")
    cluster.fila("set", "open", "may", "--queue", "sums", "--parent", "year")
    page.open("sets/may")
    page.wait_for("success of all members", ".settings")
    page.click("Delete")
    page.wait_for("a failed member of year", "dialog")
    confirm(page, "Back")
    page.click("year", ".settings a")
    page.click("may", ".members a")
    page.wait_for("Parent set", ".settings")
    page.wait_for("may", "h1")


TESTS = (a_group_is_limited_paused_and_reset, a_paused_group_is_found_among_many, a_snooze_is_shown_and_ended,
         the_list_blames_no_worker_for_a_held_group, a_replaced_task_leads_to_its_successor,
         a_set_leads_to_its_parent, low_rates_are_edited_without_damage, a_ttl_reaches_waiting_tasks_on_request)
