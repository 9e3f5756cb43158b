#!/usr/bin/python3
"""Uses the nodes' web page as people do: a real browser, a real cluster."""

import contextlib
import functools
import json
import os
import shlex
import subprocess
import sys
import urllib.parse

sys.path.append(f"{sys.path[0]}/..")

import customer_views
import failure_views
import group_views
import history_views
import member_views
import protocol_views
import retry_views
import set_views
import waiting_views
import work_views
from harness import PROGRAMS, named, run, wait_until
from harness.chromium import open_browser, set_theme
from harness.cluster import Cluster, caller
from harness.nginx import nginx
from page import Page, complaints, script

MARKUP = "<img src=x onerror=\"document.title='owned'\"><b>&amp;</b>"
CONTRAST, MANY_EVENTS, PAST_LEADERS = map(script, ("contrast.js", "many_events.js", "past_leaders.js"))
FRAME_MILLISECONDS = 16


def counts_of(cluster, queue):
    stats = json.loads(cluster.fila("queue", "stats", queue, "--json"))
    return {state: int(stats.get(state, 0)) for state in ("ready", "leased", "delayed", "dead")}


def add_dead_letters(cluster, queue, reasons):
    """Adds a task for each reason, and lets its only attempt fail with it."""
    cluster.fila("queue", "create", queue, "--max-attempts", "1")
    cluster.fila("enqueue", "--queue", queue, text="".join(f"{reason}\n" for reason in reasons))
    cluster.fila("work", "--queue", queue, "--count", str(len(reasons)), "--exec", "cat >&2; exit 1", check=False)


def the_overview_agrees_with_fila_status(page, cluster):
    cluster.fila("enqueue", "--queue", "letters", text="one\ntwo\nthree\n")
    page.open()
    page.wait_for("All 3 nodes are up, and node 3 leads.")
    for member in cluster.status()["members"]:
        page.wait_for(member["address"], ".nodes")
    page.wait_for("letters", ".top")
    ready = str(counts_of(cluster, "letters")["ready"])
    wait_until(f"{ready} ready tasks", lambda: page.text(".top tbody tr").split()[1] == ready)


def a_group_of_dead_letters_is_redriven(page, cluster):
    add_dead_letters(cluster, "bills", ["no route to bank 1", "no route to bank 2", "card declined"])
    page.open("queues/bills")
    wait_until("two groups", lambda: page.text(".failures li b").split() == ["2", "1"])
    page.click("Redrive", ".failures li button")
    page.wait_for("This affects 2 tasks.", "dialog")
    assert counts_of(cluster, "bills")["dead"] == 3, "it asks before it changes something"
    page.click("Redrive", "dialog button")
    page.wait_for("2 tasks back in the queue.", "#done")
    assert counts_of(cluster, "bills") == {"ready": 2, "leased": 0, "delayed": 0, "dead": 1}
    wait_until("one group", lambda: page.text(".failures li b").split() == ["1"])


def the_shown_command_does_the_same(page, cluster):
    page.open("queues/letters")
    page.click("Pause")
    page.wait_for("fila", "dialog pre")
    command = shlex.split(page.text("dialog pre").split("\n")[0])
    page.click("Back", "dialog button")
    subprocess.run([PROGRAMS / command[0], *command[1:]], check=True, capture_output=True, timeout=20)
    page.wait_for("paused", ".tag")
    page.click("Resume")
    page.click("Resume", "dialog button")
    page.wait_for("letters works again.", "#done")
    wait_until("the dialog is gone", lambda: not page.text("dialog"))


def settings_are_changed(page, cluster):
    page.open("queues/letters")
    page.click("Change settings")
    wait_until("the form", lambda: page.text("dialog label"))
    attempts, lease = (page.browser.find_element("name", name) for name in ("max_attempts", "lease_duration"))
    attempts.clear()
    attempts.send_keys("7")
    lease.send_keys("10")
    page.click("Save", "dialog button")
    assert "with its unit" in lease.get_attribute("validationMessage"), "10 of what?"
    lease.send_keys("m")
    page.wait_for("queue update letters --max-attempts 7 --lease 10m", "dialog pre")
    page.click("Save", "dialog button")
    page.wait_for("The settings of letters are saved.", "#done")
    settings = json.loads(cluster.fila("queue", "stats", "letters", "--json"))["settings"]
    assert (settings["max_attempts"], settings["lease_duration"]) == (7, "600s"), settings


def a_dialog_does_not_outlive_its_view(page, _):
    page.open("queues")
    page.click("letters", "main a")
    page.click("Pause")
    page.wait_for("Pause letters?", "dialog")
    page.browser.back()
    page.wait_for("Longest wait", "main")
    wait_until("the dialog is gone", lambda: not page.text("dialog"))


def an_unknown_address_is_reported(page, _):
    page.open("foo")
    page.wait_for("There is no such page", "h1")
    page.click("Go to the overview", "main a")
    page.wait_for("Nodes", "main")


def markup_in_a_task_is_only_text(page, cluster):
    cluster.fila("queue", "create", "strange", "--max-attempts", "1")
    cluster.fila("enqueue", "--queue", "strange", "--task-id", MARKUP, "--header", f"note={MARKUP}", "--group", MARKUP,
                 MARKUP)
    cluster.fila("work", "--queue", "strange", "--id", MARKUP, "--exec", "cat >&2; exit 1", check=False)
    page.open("queues/strange")
    page.wait_for(MARKUP, ".failures")
    page.click(MARKUP, ".tasks a")
    for place in ("h1", ".life", ".payload", "dl.mono"):
        page.wait_for(MARKUP, place)
    assert page.browser.execute_script("return document.querySelectorAll('main img, main b b').length") == 0
    assert page.browser.title != "owned"


def task_route(queue, task_id):
    return f"queues/{queue}/tasks/{urllib.parse.quote(task_id, safe='')}"


def run_shown_command(page, shell="sh"):
    page.wait_for("This affects 1 task.", "dialog")
    command = page.browser.execute_script("return document.querySelector('dialog pre').textContent")
    page.click("Back", "dialog button")
    subprocess.run([shell, "-c", command], check=True, timeout=20, stdout=subprocess.DEVNULL,
                   env=os.environ | {"PATH": f"{PROGRAMS}:{os.environ['PATH']}"})


def the_shown_command_changes_only_its_task(page, cluster):
    ids = {"sh": ["--all", "-h", "--", "it's \"a\" $HOME `b`", " a  b ", "{}", "%%", "++", "list", "..", "[a,b]"],
           "zsh": ["=ls"], "fish": ["a\\' b\\"]}
    for kept in ("a", "b"):
        cluster.fila("enqueue", "--queue", "odd", "--task-id", kept, "x")
    for shell, names in ids.items():
        for name in names:
            cluster.fila("enqueue", "--queue", "odd", f"--task-id={name}", "x")
            page.open(task_route("odd", name))
            page.click("Cancel task")
            run_shown_command(page, shell)
            page.wait_for("It was cancelled", ".why")
            assert counts_of(cluster, "odd")["ready"] == 2, name


def a_filter_lists_what_it_cancels(page, cluster):
    cluster.fila("enqueue", "--queue", "groups", "--group", "Acme+Ltd", "--header", "note=kept", "x")
    for name, value, flag in (("group", "Acme Ltd", "--group=Acme Ltd"), ("group", "--all", "--group=--all"),
                              ("header", "note=", "--header=note=")):
        cluster.fila("enqueue", "--queue", "groups", f"--task-id={name} {value}", flag, "x")
        page.open("queues/groups?" + urllib.parse.urlencode({name: value}))
        wait_until(f"only the task with {value}", lambda: page.text(".tasks tbody th") == f"{name} {value}")
        page.click("Cancel all")
        page.wait_for("Cancel the tasks", "dialog button.danger")
        run_shown_command(page)
        assert counts_of(cluster, "groups")["ready"] == 1
    for query, problem in (("header=note", "name=value"), ("older=10", "with its unit"), ("gruop=a", '"gruop"'),
                           ("group=a&group=b", "twice")):
        page.open(f"queues/groups?{query}")
        page.wait_for(problem, ".problem")
        assert "Cancel all" not in page.text("main"), query


def a_payload_is_shown_exactly(page, cluster):
    cluster.fila("enqueue", "--queue", "exact", "--task-id", "one",
                 r'{"2":1234567890123456789,"1":[1.10,1e400, [ ]],"1":"a,  \"{\\","e":"\u00e9"}')
    page.open(task_route("exact", "one"))
    page.wait_for("123", ".payload")
    assert page.text(".payload").split("\n") == [
        "{", '  "2": 1234567890123456789,', '  "1": [', "    1.10,", "    1e400,", "    []", "  ],",
        r'  "1": "a,  \"{\\",', r'  "e": "\u00e9"', "}"], page.text(".payload")


def the_page_works_under_a_path_of_a_proxy(page, _):
    with Cluster((1,)) as alone, nginx(alone.url(1)) as proxy:
        for name in ("b", "a/../b"):
            alone.fila("enqueue", "--queue", "far", "--task-id", name, f"I am {name}")
        page.browser.get(f"{proxy}/#/protocol")
        page.wait_for("Node 1 leads", ".story")
        page.browser.get(f"{proxy}/#/{task_route('far', 'a/../b')}")
        page.wait_for("I am a/../b", ".payload")
        page.click("Cancel task")
        page.click("Cancel the task", "dialog button")
        page.wait_for("1 task cancelled.", "#done")
        page.browser.get("about:blank")


def texts_have_enough_contrast(page, _):
    page.open()
    for theme in ("light", "dark"):
        set_theme(page.browser, theme)
        for route, sign in (("", "Nodes"), ("queues", "letters"), ("queues/bills", "Why tasks are dead"),
                            ("sets", "many-000"), ("schedules", "report"), ("protocol", "What happened"),
                            ("workers", "rack-"), ("queues/shops", "Fullest groups"), ("queues/tenants", "paused"),
                            ("queues/past?state=ended", "purged"), ("failures", "Run retries")):
            page.browser.execute_script("location.hash = '#/' + arguments[0]", route)
            page.wait_for(sign, "main")
            faint = page.browser.execute_script(CONTRAST)
            assert not faint, f"{theme}, #/{route}: {faint}"
    set_theme(page.browser, "light")


def an_election_is_seen(page, cluster):
    page.open("protocol")
    page.wait_for("Node 1 follows node 3", ".story")
    cluster.kill(3)
    page.wait_for("Node 2 leads", ".story")
    page.wait_for("Node 1 follows node 2", ".story")
    page.open()
    page.wait_for("Node 3 is down", ".verdict")  # the failing queues of other tests are worse
    page.wait_for("down since ", ".nodes")
    page.wait_for("Node 2 took over", ".changes")
    page.restart(3)
    page.wait_for("node 3 leads")


def a_hundred_thousand_events_are_smooth(page, _):
    page.open("protocol")
    page.wait_for("What happened", ".story")
    measured = page.browser.execute_async_script(MANY_EVENTS)
    assert measured.get("events", 0) > 85_000 and measured["whole"] > 0.49 * measured["events"], measured
    assert measured["backwards"] == 0, f"arrows point forward: {measured}"
    assert measured["median"] < FRAME_MILLISECONDS, measured


def the_past_keeps_its_leaders(page, _):
    page.open("protocol")
    found = page.browser.execute_async_script(PAST_LEADERS)
    assert found == {"led": ["3: 20-58", "2: 58-99", "3: 100-Infinity"], "down": ["3: 50-89.5"]}, found


def the_page_survives_its_node(page, cluster):
    page.open("queues", node=1)
    page.wait_for("letters", "main")
    cluster.kill(1)
    page.wait_for("because node 1 does not answer", "#notice")
    cluster.fila("enqueue", "--queue", "afterwards", "hello")
    page.wait_for("afterwards", "main")
    page.restart(1)
    wait_until("the notice is gone", lambda: not page.text("#notice"))


def a_token_is_asked_for(page, _):
    with Cluster((1,)).guard("secret", caller("ops", "secret", admin=["*"])) as guarded:
        page = Page(page.browser, guarded)
        page.open()
        page.wait_for("This cluster asks for a token", "h1")
        page.browser.find_element("id", "token").send_keys("secret\n")
        page.wait_for("Everything is all right", "h1")


def a_token_goes_in_plain_text_only_if_the_reader_agrees(page, _):
    with Cluster((1,)).guard("secret", caller("ops", "secret", admin=["*"])) as guarded, nginx(guarded.url(1)) as proxy:
        page.browser.get(proxy.replace("127.0.0.1", "far.localhost") + "/")  # another host, as far as the page knows
        page.wait_for("Send it in plain text", "#notice")
        page.browser.execute_script("sessionStorage['fila-token'] = 'secret'")
        page.browser.refresh()
        page.wait_for("This cluster asks for a token", "h1")
        page.browser.find_element("id", "token").send_keys("secret")
        assert not page.browser.execute_script("return document.querySelector('form.token').checkValidity()")
        page.browser.find_element("id", "insecure").click()
        page.click("Use it")
        page.wait_for("Everything is all right", "h1")
        page.browser.get("about:blank")


def a_token_stays_in_its_tunnel(page, _):
    page.open()
    called = page.browser.execute_async_script("""
        import("./data/api.js").then(({learnUrls, useToken, way}) => {
          const urls = ["http://far.localhost:1", "http://127.0.0.2:1", "https://far.localhost:1"];
          useToken("secret");
          learnUrls({node_id: 1, nodes: urls.map((url, place) => ({node_id: 7 + place, url}))});
          sessionStorage.removeItem("fila-token");
          arguments[0](urls.filter((url) => way.urls.includes(url)));
        });""")
    page.browser.get("about:blank")
    assert called == ["http://127.0.0.2:1", "https://far.localhost:1"], called


TESTS = (the_overview_agrees_with_fila_status, a_group_of_dead_letters_is_redriven, the_shown_command_does_the_same,
         settings_are_changed, a_dialog_does_not_outlive_its_view, an_unknown_address_is_reported,
         markup_in_a_task_is_only_text, the_shown_command_changes_only_its_task, a_filter_lists_what_it_cancels,
         a_payload_is_shown_exactly, the_page_works_under_a_path_of_a_proxy, *work_views.TESTS,
         *waiting_views.TESTS, *group_views.TESTS, *failure_views.TESTS, *history_views.TESTS, *retry_views.TESTS,
         *customer_views.TESTS, *set_views.TESTS, texts_have_enough_contrast, a_hundred_thousand_events_are_smooth,
         the_past_keeps_its_leaders, a_token_is_asked_for, a_token_goes_in_plain_text_only_if_the_reader_agrees,
         a_token_stays_in_its_tunnel, *member_views.TESTS, *protocol_views.TESTS,
         an_election_is_seen, the_page_survives_its_node)


def on_the_page(shared_page, test):
    """Also checks the browser's console. A failure leaves a picture."""
    page = shared_page()
    try:
        test(page, page.cluster)
        found = complaints(page.browser)
        assert not found, f"in the browser's console: {found}"
    except Exception:
        page.cluster.keep, picture = True, page.cluster.folder / f"{test.func.__name__}.png"
        page.browser.save_screenshot(str(picture))
        print(f"{page.browser.find_element('tag name', 'body').text[:2000]}\nsee {picture}")
        raise


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        shared = functools.cache(lambda: Page(stack.enter_context(open_browser()), stack.enter_context(Cluster())))
        sys.exit(run({name: functools.partial(on_the_page, shared, test)
                      for name, test in named("Browser", TESTS).items()}))
