#!/usr/bin/python3
"""Follows the recipe in docs/guide/recipes.md that moves a Celery backlog, with a real Redis, node and worker."""

import re
import subprocess
import sys
import unittest
from typing import Any

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, free_ports, main, need, output_of, wait_until
from harness.cluster import Cluster

from celery import Celery

PAGE = (TOP / "docs/guide/recipes.md").read_text()
TASKS = """
@app.task(bind=True, name="note")
def note(self, text):
    if text == "retried":
        raise self.retry(countdown=3600)
    with open("notes", "a") as file:
        print(text, file=file)
"""


class Move(unittest.TestCase):
    def setUp(self) -> None:
        server, self.port = need("redis-server"), str(free_ports(1))
        self.cluster = self.enterContext(Cluster((1,), environment={"PYTHONPATH": str(TOP / "client/python")}))
        self.start(server, "--bind", "127.0.0.1", "--port", self.port, "--save", "")
        wait_until("Redis answers", lambda: "PONG" in output_of("redis-cli", "-p", self.port, "ping", check=False))
        (self.cluster.folder / "notes").touch()

    def start(self, *command: str) -> None:
        process = self.enterContext(subprocess.Popen(command, cwd=self.cluster.folder, env=self.cluster.environment,
                                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)

    def old_app(self, **options: object) -> Any:
        """Also saves the recipe's files, as the owner of that application would."""
        files = dict(re.findall(r"^```python\n# (\w+\.py)\n(.*?)^```", PAGE, re.M | re.S))
        shop = re.sub(r'fila://[^"]*', f"fila://{self.cluster.servers}", files["shop.py"])
        (self.cluster.folder / "shop.py").write_text(shop + TASKS)
        (self.cluster.folder / "move.py").write_text(files["move.py"].replace("OPTIONS = {}", f"OPTIONS = {options}"))
        return self.enterContext(Celery(broker=f"redis://127.0.0.1:{self.port}/0", broker_transport_options=options,
                                        set_as_current=False))

    def move(self) -> list[str]:
        command, = re.findall(r"^python3 (move\.py .*)", PAGE, re.M)
        return self.cluster.shell(f"{sys.executable} {command.replace('6379', self.port)}").splitlines()

    def work(self) -> list[str]:
        """Returns what the tasks have noted, once the queue `celery` has none to run."""
        self.start(sys.executable, "-m", "celery", "-A", "shop", "worker", "--pool=solo", "--prefetch-multiplier=1",
                   "--without-mingle", "--queues=celery")
        wait_until("the worker is done", lambda: not (queue := self.cluster.client.get_queue("celery")).ready
                   and not queue.leased and "end" in self.notes())
        return self.notes()

    def notes(self) -> list[str]:
        return (self.cluster.folder / "notes").read_text().split()

    def test_what_was_urgent_stays_urgent_in_the_backlog_and_in_the_code(self) -> None:
        old = self.old_app(priority_steps=list(range(10)), sep=":", global_keyprefix="shop-")
        for text, priority in ("end", 9), ("old-5", 5), ("old-plain", None), ("old-1", 1), ("old-0", 0):
            old.send_task("note", [text], priority=priority)
        self.assertEqual(self.move(), ["celery: moved 5", "mail: moved 0"])
        self.cluster.shell(f"""{sys.executable} -c 'from shop import note
note.apply_async(["new-7"], priority=7)
note.apply_async(["retried"], priority=2)
note.delay("new-plain")'""")
        self.assertEqual(self.work(), ["old-plain", "old-0", "new-plain", "old-1", "old-5", "new-7", "end"])
        self.assertEqual([task["priority"] for task in self.cluster.json("task", "list", "--queue", "celery")], [9 - 2])

    def test_tasks_keep_their_queues_and_times_and_none_is_lost(self) -> None:
        old = self.old_app()
        old.send_task("note", ["held"])
        with old.connection_for_read() as killed_worker:
            killed_worker.default_channel.basic_get("celery")
            killed_worker.default_channel.qos.restore_at_shutdown = False
        large = old.send_task("note", ["x" * (2 << 20)])
        old.send_task("note", ["later"], countdown=3600)
        old.send_task("note", ["expired"], expires=0.001)
        old.send_task("note", ["fresh"], expires=3600)
        old.send_task("note", ["routed"], queue="mail")
        old.send_task("note", ["end"], compression="zlib")
        for counts in ["celery: moved 5", "mail: moved 1"], ["celery: moved 0", "mail: moved 0"]:
            refusal, *printed = self.move()
            self.assertRegex(refusal, f"{large.id} stays in Redis: .*payload")
            self.assertEqual(printed, counts)
        self.assertEqual(self.work(), ["held", "fresh", "end"])
        client = self.cluster.client
        self.assertEqual((client.get_queue("celery").delayed, client.get_queue("mail").ready), (1, 1))


if __name__ == "__main__":
    main(jobs=2)
