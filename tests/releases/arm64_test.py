"""An arm64 node agrees with two x86 nodes. tests/packaging/arm64_test.sh builds it, and runs this.

qemu keeps the memory ordering of x86, so these tests can't find races that only ARM processors have.
"""

import datetime
import sys
import unittest
import zoneinfo

sys.path.append(f"{sys.path[0]}/..")

from contents import FLAGS, LARGE, encoded
from harness import FILAD, PATIENCE_SECONDS, TOP, main, wait_until
from nodes import IDS, Nodes
from recorded import LastContents, checks_of
from releases import LAST
from releases_test import StoredData

EMULATED = TOP / "build/arm64/emulated"
FOLLOWER, LEADER = 1, 3
WORDS = ("zebra", "ação", "Ünï", "日本語", "🐜")  # char is signed on x86, and unsigned on ARM


class MixedNodes(Nodes):
    """`fila` and the node `arm` are arm64 programs."""

    def __init__(self, arm, folder, flags, environment):
        super().__init__(EMULATED, folder, flags, environment)
        self.arm = arm

    def start(self, node, *flags, peers=None):
        self._command = [EMULATED / "filad" if node == self.arm else FILAD]
        super().start(node, *flags, peers=peers)

    def fila(self, *arguments):
        return super().fila("--timeout", f"{PATIENCE_SECONDS}s", *arguments)  # emulation is slow


class Mixed(*checks_of(LAST), StoredData):
    """The tests of the last release's data, and more on new data."""

    release, arm = LAST, None
    test_its_backup_restores_whole = StoredData.check_backup

    def start(self, flags=(), seconds_later=60):
        self.nodes = self.enterContext(MixedNodes(self.arm, self.folder, flags, self.clock(seconds_later)))
        wait_until(f"node {LEADER} has caught up, and leads",
                   lambda: self.nodes.run("cluster", "transfer", "--to", str(LEADER)).returncode == 0)

    def tearDown(self):
        self.check_same()

    def check_same(self):
        verdict = self.nodes.fila("cluster", "verify")
        self.assertEqual(verdict.split().count("same"), len(IDS), verdict)
        self.assertEqual(self.nodes.leader(), LEADER)

    def test_new_data_is_the_same_and_its_backup_restores_with_swapped_roles(self):
        self.start(FLAGS)
        contents = LastContents(self.nodes)
        contents.fill_first_half()
        contents.fill_second_half()
        contents.add_ready_lanes()
        self.expected |= contents.expected
        self.check_same()
        backup = self.folder / "backup"
        self.nodes.fila("cluster", "snapshot", backup)
        clock = self.nodes.node_environment
        self.nodes.close()
        self.nodes.shell("rm -r 1 2 3")
        self.arm = FOLLOWER if self.arm == LEADER else LEADER
        self.clock = lambda _: clock  # time must not go back
        self.start(["--restore", backup])
        self.check_everything()

    def test_jitter_time_zones_and_any_bytes_give_the_same_state(self):
        self.start()
        self.check_jitter()
        self.check_time_zones()
        self.check_command()

    def check_jitter(self):
        self.nodes.call("CreateQueue", queue="retries", settings={
            "retry_delay": "1000s", "retry_delay_max": "9000s", "rate_per_group": {"per_second": 1 / 7, "burst": 3}})
        self.nodes.call("EnqueueBatch", queue="retries", tasks=[
            {"task_id": word, "group": word, "replace_key": word, "headers": {"word": word}} for word in WORDS])
        for _ in range(2):
            self.nodes.call("RunTasks", queue="retries", selection={"filter": {}})
            leases = [{name: task[name] for name in ("task_id", "lease_token")} for task in self.take("retries")]
            self.nodes.call("Nack", queue="retries", leases=leases, reason=" ".join(WORDS))
            due = {self.nodes.task("retries", word)["task"]["due_time"] for word in WORDS}
            self.assertEqual(len(due), len(WORDS), "each has its own jitter")

    def check_time_zones(self):
        for number, zone in enumerate(("America/New_York", "Asia/Kathmandu", "Australia/Lord_Howe")):
            self.nodes.call("CreateSchedule", schedule={"name": f"zone-{number}", "queue": "ticks",
                                                        "cron": "30 4 29 2 *", "time_zone": zone})
            tick = datetime.datetime.fromisoformat(self.nodes.schedule(f"zone-{number}")["next_time"])
            self.assertEqual(f"{tick.astimezone(zoneinfo.ZoneInfo(zone)):%m-%d %H:%M}", "02-29 04:30")

    def check_command(self):
        (self.folder / "sent").write_bytes(LARGE)
        self.nodes.shell("fila enqueue --queue bytes --task-id all --file sent")
        self.assertEqual(self.nodes.task("bytes", "all")["payload"], encoded(LARGE))
        self.nodes.shell("fila work --queue bytes --count 1 --exec cat >received")
        self.assertEqual((self.folder / "received").read_bytes(), LARGE)
        self.assertEqual(self.nodes.task_ids("retries"), set(WORDS))


class ArmLeads(Mixed, unittest.TestCase):
    arm = LEADER


class ArmFollows(Mixed, unittest.TestCase):
    arm = FOLLOWER


if __name__ == "__main__":
    main(jobs=2)
