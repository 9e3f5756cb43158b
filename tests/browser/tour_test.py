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
         (4, 4): [ELECTION, "frozen"], (7, 1): ["time reply"], (8, 2): [r".* for [13]"], (10, 1): ["re(quest|ply) cs"]}
SHOWN = {(3, 1): ("leased, acked", ".following"), (6, 2): ("returned, leased, acked", ".following"),
         (7, 2): ("error ms", ".details"), (9, 1): ("Node 1 keeps calls", ".story"),
         (10, 1): ("waits for the section", ".cards")}
OUT_OF_VIEW = """
    const box = (one) => one?.getBoundingClientRect();
    const cut = (one) => box(one).bottom > (box(one.closest(".tour"))?.bottom ?? 720) || box(one).right > 1280;
    const all = [...document.querySelectorAll(".tally, .bench button, .tour button, .look")];
    return all.filter(cut).map((one) => one.innerText);"""


def tally(page):
    return dict(zip(("confirmed", "done", "waiting", "repeated", "lost"), map(int, page.text(".tally dd").split())))


def check_looks(page):
    assert not (cut := page.browser.execute_script(OUT_OF_VIEW)), f"not in view: {cut}"
    assert not (faint := page.browser.execute_script(script("contrast.js"))), faint
    assert not re.search(r"undefined|NaN|[{}]", page.text()), page.text()


def walk(page, _, switch, theme, counter, next_step):
    set_theme(page.browser, theme)
    if switch:
        page.click(switch)
    for step in range(1, STEPS + 1):
        page.wait_for(counter.format(step, STEPS), ".tour header")
        for move, label in enumerate(page.text(".tour li button").split("\n"), 1):
            page.click(label, ".tour li button")
            wait_until(f"{label!r} is seen", lambda: len(page.text(".tour .seen button").splitlines()) == move)
            assert len(page.text(".look")) > 20
            page.wait_for_drawn(*DRAWN.get((step, move), ()))
            page.wait_for(*SHOWN.get((step, move), ("",)))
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


def in_a_sandbox(test, *arguments):
    with open_browser() as browser, Sandbox() as sandbox:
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
                print(f"{browser.find_element('tag name', 'body').text[:3000]}\nsee {picture}")
            raise


TESTS = {"InEnglish": (walk, None, "light", "Tour, step {} of {}", "Next"),
         "InPortuguese": (walk, "Português", "dark", "Roteiro, passo {} de {}", "Próximo"),
         "BothLanguagesHaveTheSameTexts": (both_languages_have_the_same_texts,),
         "EachControlWorks": (each_control_works,), "ThePageNeedsNoNode": (the_page_needs_no_node,),
         "GoesOnAfterOtherButtons": (the_tour_goes_on_after_other_buttons,)}

if __name__ == "__main__":
    sys.exit(run({f"Tour.{name}": functools.partial(in_a_sandbox, *test) for name, test in TESTS.items()}))
