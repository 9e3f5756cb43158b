#!/usr/bin/python3
"""Uses the sandbox's page in a browser, at a projector's size: the tour in both languages, and each control."""

import contextlib
import functools
import re
import sys

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, run, wait_until
from harness.chromium import open_browser, set_size, set_theme
from harness.sandbox import Sandbox
from page import Page, complaints, script

STEPS = 11
# What must be there after a move, by step and move: texts in the diagram, and a text in a part of the page.
ELECTION = r"(promise|prevote|sync)\??|announce"
DRAWN = {(1, 1): [ELECTION], (2, 1): ["forward.*", r"prepare \d+.*"], (4, 2): [ELECTION], (4, 3): [ELECTION],
         (4, 4): [ELECTION, "frozen"], (7, 1): ["time reply"], (8, 2): [r".* for [135]"],
         (10, 1): ["re(quest|ply) cs"]}
SHOWN = {(3, 1): ("leased, acked", ".following"), (6, 2): ("returned, leased, acked", ".following"),
         (7, 2): ("error ms", ".details"), (9, 1): ("Node 1 keeps calls", ".story"),
         (10, 1): ("waits for the section", ".cards")}
IN_PORTUGUESE = {"frozen": "congelado", r".* for [135]": r".* para [135]", "leased, acked": "entregou, concluiu",
                 "returned, leased, acked": "devolveu, entregou, concluiu", "error ms": "erro (ms)",
                 "Node 1 keeps calls": "Nó 1 guarda chamadas", "waits for the section": "espera a seção",
                 "waits": "espera"}
SHOWN_ON_NARROW_CARDS = SHOWN | {(10, 1): ("waits", ".cards")}


def tally(page):
    return dict(zip(("confirmed", "done", "waiting", "repeated", "lost"), map(int, page.text(".tally dd").split())))


def check_looks(page):
    assert not (cut := page.browser.execute_script(script("out_of_view.js"))), f"not in view: {cut}"
    assert not (faint := page.browser.execute_script(script("contrast.js"))), faint
    assert not re.search(r"undefined|NaN|[{}]", page.text()), page.text()
    times = page.text(".story time").split("\n")
    assert all(re.fullmatch(r"\d\d:\d\d:\d\d\.\d{3}", time) for time in times), times
    if page.browser.execute_script("return document.documentElement.lang") != "en":
        assert not (english := page.browser.execute_script(script("still_english.js"), page.drawn())), english


def walk(page, sandbox, switch, theme, counter, next_step):
    def translated(texts):
        return [IN_PORTUGUESE.get(text, text) if switch else text for text in texts]

    shown = SHOWN if len(sandbox.state()["nodes"]) == 3 else SHOWN_ON_NARROW_CARDS
    set_theme(page.browser, theme)
    if switch:
        page.click(switch)
    for step in range(1, STEPS + 1):
        page.wait_for(counter.format(step, STEPS), ".tour header")
        for move, label in enumerate(page.text(".tour li button").split("\n"), 1):
            page.click(label, ".tour li button")
            if (step, move) == (STEPS, 2):
                page.click(label, "dialog button")
            wait_until(f"{label!r} is seen", lambda: len(page.text(".tour .seen button").splitlines()) == move)
            assert len(page.text(".look")) > 20
            page.wait_for_drawn(*translated(DRAWN.get((step, move), ())))
            page.wait_for(*translated(shown.get((step, move), ("",))))
            wait_until(f"{label!r} is listed", lambda: page.text(".press kbd").startswith(label))
            check_looks(page)
            counts = tally(page)
            assert counts["confirmed"] == counts["done"] + counts["waiting"] + counts["lost"], counts
            assert bool(counts["lost"]) == ((step, move) == (STEPS, 2)), (label, counts)
        if step < STEPS:
            page.click(next_step)
    assert counts["repeated"] and counts["done"] and not counts["waiting"], counts


def both_languages_have_the_same_texts(page, _):
    english, portuguese, moves = page.browser.execute_async_script(r"""
        const shape = (value) => typeof value === "string" ? [...new Set(value.match(/{\w+}/g))].sort()
            : Object.fromEntries(Object.entries(value).map(([key, part]) => [key, shape(part)]));
        Promise.all(["words_en", "words_pt", "steps"].map((name) => import(`/sandbox/${name}.js`))).then(
            ([{ENGLISH}, {PORTUGUESE}, {STEPS}]) => arguments[0]([shape(ENGLISH), shape(PORTUGUESE),
                Object.fromEntries(Object.entries(STEPS).map(([name, step]) => [name, step.moves.length]))]));""")
    assert english == portuguese
    assert moves == {name: len(step["moves"]) for name, step in english["tour"].items()}


def the_diagram_has_a_translation_for_each_text(page, _):
    reference = (TOP / "docs/reference/log.md").read_text(encoding="utf-8")
    steps = re.findall(r"`(\w+)`", re.search(r"in which a task was ([^.]+)", reference)[1])
    wrong, count = page.browser.execute_script(script("untranslated.js"), [*steps, "down", "frozen", "no leader"])
    assert not wrong and count > 150, (wrong, count)


def only_a_leader_steps_down(page, _):
    said = page.browser.execute_script("""return import("/protocol/meanings.js").then(({didOf}) =>
        [{reason: "quorum_lost"}, {leader: "3"}].map((fields) => didOf({name: "leader_stepped_down", fields})));""")
    assert said == ["stepped down", "lost the leader"], said


def the_language_switches_while_paused(page, _):
    page.click("Node 3 leads", ".story span")
    page.wait_for("Rule 9: Starting to serve", ".details")
    english = page.text(".stage, .details")
    page.click("Português")
    page.wait_for("Regra 9: Início do atendimento", ".details")
    page.wait_for_drawn("Nó 3", "lidera", ELECTION)
    check_looks(page)
    page.click("English")
    wait_until("all is English again", lambda: page.text(".stage, .details") == english)


def a_cut_is_drawn_while_it_lasted(page, sandbox):
    def send_and_follow():
        task, = sandbox.act("send", count=1)
        wait_until("the task is followed", lambda: page.click("Follow a task") or task in page.text(".following"))
        page.wait_for_drawn(f"added {task}")

    sandbox.wait_for_leader(3)
    page.click("cut")
    page.wait_for("Link 1–2 cut", ".press")
    send_and_follow()
    page.wait_for_drawn("link 1–2 cut")
    page.click("Repair all")
    page.wait_for("Repair all", ".press")
    send_and_follow()
    assert not [text for text in page.drawn() if "1–2" in text]
    page.browser.refresh()
    page.wait_for("Node 3 leads", ".story")
    page.click("cut", ".press kbd")
    page.wait_for_drawn("link 1–2 cut")


def presses_precede_their_effects_after_a_reload(page, sandbox):
    page.click("Show the election")
    page.wait_for("Show the election", ".tour .seen")
    page.click("Kill", '.card[data-key="3"] button')
    sandbox.wait_for_leader(2, 1, 2)
    page.browser.refresh()
    page.click("Português")
    newest_first = "Nó 2 lidera.*Nó 3 Matar.*Roteiro Mostrar a eleição.*Nó 3 lidera"
    wait_until(newest_first, lambda: re.search(newest_first, page.text(".story"), re.DOTALL))
    check_looks(page)


def the_wipe_can_be_cancelled(page, sandbox):
    pids = [node["pid"] for node in sandbox.state()["nodes"]]
    for key in "\n", "\ue00c":  # Enter, Escape
        page.click("Wipe all disks")
        page.wait_for("Wipe all disks?", "dialog")
        page.browser.switch_to.active_element.send_keys(key)
        wait_until("the question is gone", lambda: not page.text("dialog"))
    page.click("Send 1")
    page.wait_for("Send 1", ".press")
    assert page.text(".press kbd") == "Send 1"
    assert [node["pid"] for node in sandbox.state()["nodes"]] == pids


def a_node_without_a_url_has_no_link(page, _):
    page.wait_for("↗", ".cards")
    page.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": """
        const real = fetch;
        window.fetch = async (...request) =>
            new Response((await (await real(...request)).text()).replace(/"url": "[^"]*"/g, '"url": null'));"""})
    page.browser.refresh()
    page.wait_for("Kill", ".cards")
    assert "↗" not in page.text(".cards")


def the_page_loads_again_if_a_file_was_lost(page, _):
    for lost in "cluster.js", "sandbox.css":
        page.load_without(lost, page.browser.refresh)
        page.wait_for("Node 3", ".cards")


def each_control_works(page, sandbox):
    def press(label, where, then):
        page.click(label, f"{where} button")
        wait_until(f"{label} has its effect", lambda: then(sandbox.state()))

    third = '.card[data-key="3"]'
    press("Send 1", ".panel", lambda state: state["tally"]["confirmed"] == 1)
    press("Send 10", ".panel", lambda state: state["tally"]["confirmed"] == 11)
    press("Send", third, lambda state: state["tally"]["confirmed"] == 12)
    press("One that dies", ".panel", lambda _: any("step=leased" in event["detail"] for event in sandbox.events))
    press("Start one", ".panel", lambda state: state["tally"]["done"] == 12)
    press("Stop (1)", ".panel", lambda state: not state["workers"])
    press("Keep sending", ".panel", lambda state: state["tally"]["waiting"])
    press("Freeze", third, lambda state: state["nodes"][2]["state"] == "frozen")
    press("Thaw", third, lambda state: state["nodes"][2]["state"] == "up")
    press("Kill", third, lambda state: state["nodes"][2]["state"] == "down")
    press("Restart", third, lambda state: state["nodes"][2]["leader"] == 3)
    press("slow", ".links", lambda state: state["links"][0]["state"] == "slow")
    press("cut", ".links", lambda state: state["links"][0]["state"] == "cut")
    press("Repair all", ".panel", lambda state: state["links"][0]["state"] == "works")
    press("classic", ".panel", lambda state: state["mutex_mode"] == "classic")
    page.click("Wipe all disks")
    page.click("Wipe all disks", "dialog button")
    wait_until("the tally shows a loss", lambda: tally(page)["lost"])
    press("Reset", "#bar", lambda state: not state["tally"]["lost"])


def the_tour_goes_on_after_other_buttons(page, sandbox):
    def move(label):
        page.click(label, ".tour li button")
        page.wait_for(label, ".tour .seen")

    page.click("Next")
    move("Send a task to node 1")
    page.click("Kill", '.card[data-key="3"] button')
    sandbox.wait_for_leader(2, 1, 2)
    move("Freeze the followers, and send one")
    assert [node["state"] for node in sandbox.state()["nodes"]] == ["frozen", "frozen", "up"]
    page.click("Next")
    page.click("Next")
    move("Keep sending, with a worker")
    move("Kill the leader")
    page.wait_for("stand still", ".controls")
    page.click("Restart", ".card button")
    page.wait_for("Pause", ".controls")
    page.wait_for("Node 3 takes over", ".story")
    sandbox.wait_for_leader(3)
    move("Restart it")


def the_page_needs_no_node(page, sandbox):
    page.click("Send 10")
    page.wait_for("Node 3 leads", ".story")
    wait_until("ten receipts", lambda: tally(page)["confirmed"] == 10)
    for node in 1, 2, 3:
        page.click("Kill", f'.card[data-key="{node}"] button')
        page.wait_for("Restart", f'.card[data-key="{node}"]')
    page.browser.refresh()
    page.wait_for("No leader to check against.", "#bar")
    page.wait_for("Node 3 leads", ".story")
    page.click("Repair all")
    page.wait_for("Checked against the cluster.", "#bar")
    assert tally(page) == {"confirmed": 10, "done": 0, "waiting": 10, "repeated": 0, "lost": 0}
    sandbox.process.terminate()
    page.wait_for("The sandbox does not answer.", "#done")


def in_a_sandbox(test, *arguments, nodes=3):
    with open_browser() as browser, Sandbox("--nodes", str(nodes)) as sandbox:
        set_size(browser, 1280, 720)
        browser.get(sandbox.url)
        page = Page(browser, None)
        try:
            page.wait_for("Node 3", ".cards")
            test(page, sandbox, *arguments)
            assert not (found := complaints(browser)), f"in the browser's console: {found}"
        except Exception:
            picture = TOP / f"build/test-logs/tour-{sandbox.port}.png"
            with contextlib.suppress(Exception):
                browser.save_screenshot(str(picture))
                print(*(entry["message"] for entry in browser.get_log("browser")[:10]), sep="\n")
                print(f"{browser.find_element('tag name', 'body').text[:3000]}\nsee {picture}")
            raise


TESTS = {"InEnglish": (walk, None, "light", "Tour, step {} of {}", "Next"),
         "InPortuguese": (walk, "Português", "dark", "Roteiro, passo {} de {}", "Próximo"),
         "BothLanguagesHaveTheSameTexts": (both_languages_have_the_same_texts,),
         "TheDiagramHasATranslationForEachText": (the_diagram_has_a_translation_for_each_text,),
         "OnlyALeaderStepsDown": (only_a_leader_steps_down,),
         "TheLanguageSwitchesWhilePaused": (the_language_switches_while_paused,),
         "ACutIsDrawnWhileItLasted": (a_cut_is_drawn_while_it_lasted,),
         "PressesPrecedeTheirEffectsAfterAReload": (presses_precede_their_effects_after_a_reload,),
         "TheWipeCanBeCancelled": (the_wipe_can_be_cancelled,),
         "ANodeWithoutAUrlHasNoLink": (a_node_without_a_url_has_no_link,),
         "ThePageLoadsAgainIfAFileWasLost": (the_page_loads_again_if_a_file_was_lost,),
         "EachControlWorks": (each_control_works,), "ThePageNeedsNoNode": (the_page_needs_no_node,),
         "GoesOnAfterOtherButtons": (the_tour_goes_on_after_other_buttons,)}

if __name__ == "__main__":
    sys.exit(run({f"Tour.{name}": functools.partial(in_a_sandbox, *test) for name, test in TESTS.items()} | {
        f"Tour.FiveNodes{name}": functools.partial(in_a_sandbox, *TESTS[name], nodes=5)
        for name in ("InEnglish", "InPortuguese")}))
