#!/usr/bin/python3
"""Takes the pictures of the web page for the documents: docs/pictures/*.png, for light and dark themes.

Starts a cluster of this build, gives it work, kills its leader, and lets two nodes join. Also runs a sandbox.
Takes about four minutes. Needs chromium, chromium-driver, python3-selenium, fonts-inter and pngquant.
"""

import itertools
import os
import subprocess
import sys
import tempfile
import threading
from typing import Any

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.append(os.path.join(TOP, "tests"))
from harness import PROGRAMS, wait_until
from harness.chromium import open_browser, set_size, set_theme
from harness.cluster import Cluster
from harness.sandbox import Sandbox

WIDTH = 1200
HISTORY_SECONDS = 90
# Queue, tasks per second, and what a worker does. Some tasks fail at first, and none fails for good.
WORK = [
    ("emails", 14, "sleep 0.02"),
    ("payments", 5, '[ "$FILA_ATTEMPT" -gt 1 ] || ! grep -q 7 || { echo "bank.example: HTTP 503" >&2; exit 1; }'),
    ("thumbnails", 8, "sleep 0.05"),
]
# The other pictures of docs/guide/web-page.md: name, address, a text that the view must show, and height.
TOUR = [
    ("queues", "queues", "exports", 340),
    ("queue", "queues/exports?state=ready", "ana-stock", 1000),
    ("task", "queues/exports/tasks/march-ana", "HTTP 507", 590),
    ("failures", "failures", "HTTP 507", 400),
    ("workers", "workers", "exports-1", 400),
    ("sets", "sets", "exports-april", 260),
    ("schedules", "schedules", "reminders", 260),
    ("joining", "", "add-member 4 5", 740),
]
# Most people's systems have a font like this one. Debian's default is much wider.
FONTS = """<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "urn:fontconfig:fonts.dtd">
<fontconfig>
  <include>/etc/fonts/fonts.conf</include>
  <alias binding="strong"><family>sans</family><prefer><family>Inter</family></prefer></alias>
  <alias binding="strong"><family>sans-serif</family><prefer><family>Inter</family></prefer></alias>
  <alias binding="strong"><family>system-ui</family><prefer><family>Inter</family></prefer></alias>
</fontconfig>
"""


class Load:
    """Producers and workers, until the end of the `with` statement."""

    def __init__(self, cluster):
        self.environment = cluster.environment
        self.stop = threading.Event()
        self.processes = []

    def run(self, *arguments):
        process = subprocess.Popen([PROGRAMS / "fila", *arguments], env=self.environment, text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.processes.append(process)
        return process

    def produce(self, queue, per_second):
        producer = self.run("enqueue", "--queue", queue)
        for number in itertools.count():
            # Waves make the charts look like those of a real service.
            if self.stop.wait((1 + 0.6 * ((number // 40) % 3 - 1)) / per_second):
                break
            print(f'{{"number": {number}}}', file=producer.stdin, flush=True)

    def __enter__(self):
        for queue, per_second, command in WORK:
            self.run("work", "--queue", queue, "--count", "0", "--parallel", "4", "--id", f"{queue}-1",
                     "--exec", command)
            threading.Thread(target=self.produce, args=(queue, per_second), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for process in self.processes:
            process.terminate()
            process.wait()


def take(browser, name, height, scale=2, width=WIDTH):
    """Saves what the browser shows, in both themes."""
    set_size(browser, width, height, scale)
    for theme in ("light", "dark"):
        set_theme(browser, theme)
        # Two frames later, everything is drawn in the new colors.
        browser.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")
        path = os.path.join(TOP, f"docs/pictures/{name}-{theme}.png")
        browser.save_screenshot(path)
        subprocess.run(["pngquant", "--force", "--skip-if-larger", "--output", path, "64", path], check=False)
        print(f"{path}: {os.path.getsize(path) >> 10} KiB")


def add_trouble(cluster: Cluster, load: Load) -> None:
    """Gives every view something to show: dead letters, customers at their limit, sets and schedules."""
    cluster.shell("""set -e
        fila queue create exports --max-attempts 3 --max-leased-per-group 1
        fila set open exports-march --queue emails
        fila set open exports-april --queue emails
        seq 12 | fila enqueue --queue exports --set exports-march
        fila work --queue exports --count 12
        for customer in ana bob; do
          fila enqueue --queue exports --group $customer --set exports-march --task-id march-$customer \\
            '{"month": "March", "format": "csv"}'
        done
        fila set close exports-march
        fila work --queue exports --id exports-1 --count 6 --exec 'echo storage.example: HTTP 507 >&2; exit 1' || true
        for task in ana-orders ana-refunds ana-stock bob-orders bob-stock; do
          fila enqueue --queue exports --group ${task%-*} --set exports-april --task-id $task '{"month": "April"}'
        done
        fila schedule create daily-report --cron '30 6 * * mon-fri' --time-zone Europe/Lisbon --queue exports sales
        fila schedule create reminders --every 5s --overlap skip --queue emails remind""")
    load.run("work", "--queue", "exports", "--count", "0", "--parallel", "4", "--id", "exports-1", "--grace", "1s",
             "--exec", "echo 340/800 writing > $FILA_PROGRESS; sleep 600")


def take_sandbox(browser: Any) -> None:
    """The step of the tour in which the leader is killed."""
    def find(selector: str) -> list[Any]:
        return browser.find_elements("css selector", selector)

    with Sandbox() as sandbox:
        set_size(browser, 1280, 720)
        browser.get(sandbox.url + "/#failover")
        for move in range(2):
            wait_until("the move", lambda: find(".tour li button.main"))[0].click()
            wait_until("its result", lambda: len(find(".tour .seen")) > move)
            wait_until("some tasks", lambda: sandbox.state()["tally"]["done"] > 8 + 4 * move)
        take(browser, "sandbox", 720, width=1280)


def main():
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as fonts:
        fonts.write(FONTS)
        fonts.flush()
        os.environ["FONTCONFIG_FILE"] = fonts.name
        browser = open_browser(WIDTH, 900)
    try:
        take_sandbox(browser)
        with Cluster() as cluster, Load(cluster) as load:
            text = lambda: browser.execute_script("return document.body.innerText")
            browser.get(cluster.url(1) + "/#/protocol")
            wait_until("all events", lambda: "Node 1 follows node 3" in text())
            load.stop.wait(5)
            cluster.kill(3)
            wait_until("an election", lambda: "Node 1 follows node 2" in text())
            load.stop.wait(1)
            browser.execute_script("""
                const buttons = [...document.querySelectorAll(".controls button")];
                buttons.find((one) => one.innerText === "Last election").click();""")
            take(browser, "protocol", 840)
            cluster.start(3)
            browser.get(cluster.url(1) + "/#/")
            load.stop.wait(HISTORY_SECONDS)
            wait_until("a healthy cluster", lambda: "Everything is all right" in text())
            take(browser, "overview", 840)
            add_trouble(cluster, load)
            for name, address, shown, height in TOUR:
                if name == "joining":
                    cluster.join(4, 5)
                    load.stop.wait(55)  # the restarts have emptied the charts
                browser.get(f"{cluster.url(1)}/#/{address}")
                wait_until(f"the view shows {shown}", lambda: shown in text())
                load.stop.wait(5)  # rates need two readings
                take(browser, name, height, scale=1)
    finally:
        browser.quit()


if __name__ == "__main__":
    main()
