#!/usr/bin/python3
"""Nodes whose disks are low or full. All but the class Limit need root, to mount small disks."""

import contextlib
import errno
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, need, output_of, wait_until
from harness.cluster import Cluster, Refused
from unprivileged import NOBODY, UnprivilegedCluster, as_nobody

import fila

MIB = 1 << 20
PAGE = os.urandom(500_000)
HAS_OWN_MOUNTS = "FILA_TEST_HAS_OWN_MOUNTS"


class Space(unittest.TestCase):
    def start(self, ids, *flags, mebibytes=800):
        if os.geteuid() != 0:
            self.skipTest("only root can mount a small disk")
        self.cluster = Cluster(ids, flags)
        self.addCleanup(self.cluster.close)
        for node in ids:
            self.disk(node).mkdir()
            output_of("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "disk", self.disk(node))
            self.addCleanup(output_of, "umount", "--lazy", self.disk(node))
        self.cluster.start_all().wait_ready()
        return self.cluster

    def disk(self, node):
        return self.cluster.folder / str(node)

    def free(self, node):
        return shutil.disk_usage(self.disk(node)).free // MIB

    def leave(self, node, mebibytes):
        """Resizes the disk so that this much is free, as if another program had used the rest."""
        def resize():
            size = shutil.disk_usage(self.disk(node)).used + mebibytes * MIB
            output_of("mount", "-o", f"remount,size={size}", self.disk(node), check=False)
            return self.free(node) == mebibytes
        wait_until("the disk has its new size", resize)

    def work(self, queue, handler, concurrency=4):
        client = self.enterContext(fila.Client(self.cluster.servers))
        thread = threading.Thread(target=client.run, args=[fila.worker(queue, concurrency=concurrency)(handler)])
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(client.stop)

    def count(self, queue, *states):
        stats = self.cluster.call(f"queues/{queue}")
        return sum(int(stats[state]) for state in states or ("ready", "leased", "delayed", "dead"))

    def refusals(self):
        return sum(self.cluster.metric(node, 'fila_rejections_total{reason="DISK_LOW"}') for node in self.cluster.ids)

    def asked_for(self, words):
        def find():
            return re.search(rf"{words}: free about (\d+) MiB", " ".join(self.cluster.fila("status").split()))
        return int(wait_until("status names the space", find)[1])


class Limit(Space):
    def restart_low(self):
        c = self.cluster
        c.stop(1)
        c.start(1, "--min_free_disk", "1000TiB")
        wait_until("the disk is low", lambda: c.view(1)["members"][0]["condition"] == "disk low")

    def test_refuses_reruns_and_runs_of_schedules_and_shows_sizes(self):
        c = self.cluster = self.enterContext(Cluster((1,)))
        c.client.configure_queue("mail", keep_done=3600)
        c.client.set_schedule("nightly", "mail", "x", every=86400)
        for name in "done", "waiting":
            c.client.enqueue("mail", b"x" * 2048, id=name)
        self.restart_low()
        c.fila("work", "--queue", "mail")
        for path, body in ("queues/mail/tasks:rerun", {"task_id": "done"}), ("schedules/nightly:run", {}):
            with self.assertRaisesRegex(Refused, "DISK_LOW"):
                c.call(path, body, "POST")
        self.assertRegex(c.fila("queue", "list"), r"bytes +history\nmail .* 2\.0KiB +2\.\dKiB\n")
        self.assertEqual(c.metric(1, 'fila_queue_bytes{queue="mail"}'), 2048)
        self.assertGreater(c.metric(1, 'fila_queue_history_bytes{queue="mail"}'), 2048)

    def test_a_refused_worker_pauses_between_its_tries_and_keeps_its_work(self):
        c = self.cluster = self.enterContext(Cluster((1,)))
        c.client.enqueue("fetch", "url")
        c.client.enqueue_many("parse", [PAGE] * 3)
        self.restart_low()
        runs = []
        self.work("fetch", lambda task: runs.append(time.monotonic()) or fila.Done(then=[("parse", PAGE[:5000])]))
        wait_until("it has tried again", lambda: self.refusals() >= 2)
        self.assertGreater(time.monotonic() - runs[0], 1)
        c.stop(1)
        c.start_all()
        wait_until("it is done", lambda: self.count("fetch") == 0)
        self.assertEqual((len(runs), self.count("parse")), (1, 4))

    def test_repeats_stay_out_of_the_log_until_the_next_stage_works(self):
        c = self.cluster = self.enterContext(Cluster((1,)))
        c.client.enqueue_many("default", ["url"] * 8)
        c.client.enqueue_many("parse", [PAGE] * 3)
        self.restart_low()
        self.work("default", lambda task: fila.Done(then=[("parse", PAGE)]), 8)
        wait_until("each has tried three times", lambda: self.refusals() >= 24)
        logged = sum(path.read_bytes().count(PAGE[:32]) for path in self.disk(1).glob("journal/*.seg"))
        self.work("parse", lambda task: None)
        wait_until("all are done", lambda: self.count("default") == 0)
        self.assertIn(logged, range(3 + 8, 3 + 16))


class SmallDisks(Space):
    def test_a_pipeline_waits_for_its_second_stage_and_runs_nothing_twice(self):
        c, runs = self.start((1, 2, 3)), []
        c.client.configure_queue("fetch", max_attempts=1)
        c.client.enqueue_many("fetch", ["url"] * 600)
        self.work("fetch", lambda task: runs.append(task.id) or fila.Done(None, then=[("parse", PAGE)]), 16)
        wait_until("completions are refused", self.refusals)
        self.assertGreater(min(map(self.free, c.ids)), 256)
        self.work("parse", lambda task: "ok")
        for left in 400, 200, 0:
            wait_until("the first stage goes on", lambda: self.count("fetch") <= left)
        self.assertEqual(len(runs), 600)

    def test_large_results_wait_for_room(self):
        c, runs = self.start((1,)), []
        receipts = c.client.enqueue_many("render", ["x"] * 4000)
        self.work("render", lambda task: runs.append(task.id) or PAGE[:60_000])
        wait_until("deliveries stop", lambda: "Disk space was low" in c.fila("queue", "stats", "render"))
        self.assertGreater(self.free(1), 256)
        self.leave(1, 2000)
        wait_until("all are done", lambda: self.count("render") == 0)
        self.assertEqual(len(runs), len(receipts))

    def test_a_backlog_drains_through_a_pipeline_into_a_history(self):
        c = self.start((1,))
        c.client.configure_queue("second", keep_done=3600)
        c.client.enqueue_many("first", [PAGE[:5000]] * 1000)
        self.leave(1, 400)
        wait_until("the disk is low", lambda: "disk low" in c.fila("status"))
        self.work("first", lambda task: fila.Done("ok", then=[("second", task.payload)]))
        self.work("second", lambda task: "x" * 400)
        wait_until("all are done", lambda: self.count("second", "kept") == 1000)

    def test_a_pipeline_that_enlarges_its_tasks_drains_once_the_disk_is_only_low(self):
        c = self.start((1,))
        c.client.enqueue_many("first", [PAGE[:50_000]] * 300)
        self.leave(1, 100)
        wait_until("the disk is low", lambda: "disk low" in c.fila("status"))
        with self.assertLogs("fila") as logs:
            self.work("first", lambda task: fila.Done(then=[("second", PAGE[:52_000])]))
            self.work("second", lambda task: None)
            wait_until("a call has given up", lambda: "waits until" in "".join(logs.output))
            before = self.refusals()
            wait_until("more have", lambda: self.refusals() > before + 300)
        self.assertEqual(sum("waits until its next tasks" in line for line in logs.output), 1)
        self.leave(1, 400)
        wait_until("all are done", lambda: self.count("first") == 0)

    def test_the_reserve_counts_as_free_and_exceeds_a_segment(self):
        c, reserve = self.start((1,), mebibytes=1500), self.disk(1) / "store/RESERVE"
        c.client.enqueue_many("pages", [PAGE] * 160)
        wait_until("it has its reserve", lambda: reserve.exists() and reserve.stat().st_size >= (64 + 8) * MIB)
        self.leave(1, 200)
        wait_until("the disk is low", lambda: "disk low" in c.fila("status"))
        wait_until("it has room", lambda: self.leave(1, 500) or "disk low" not in c.fila("status"))

    def fill(self, ids):
        c = self.start(ids, "--min_free_disk", "64MiB", mebibytes=1000)
        c.client.enqueue_many("pages", [PAGE] * 400)
        for node in ids:
            wait_until("it has a reserve", (self.disk(node) / "store/RESERVE").exists)
            wait_until("its journal is short", lambda: len(list(self.disk(node).glob("journal/*.seg"))) <= 2)
        c.client.enqueue_many("mail", [PAGE] * 10)
        for node in ids:
            self.leave(node, 0)
        return c

    def purge(self):
        self.cluster.fila("queue", "purge", "pages")

    def expect_space(self):
        for node in self.cluster.ids:
            wait_until("space returns", lambda: self.cluster.check_running() or self.free(node) > 150)
        self.cluster.client.enqueue("mail", "x")
        self.assertEqual(self.count("mail"), 11)

    def test_a_purge_frees_disks_that_something_else_has_filled(self):
        self.fill((1, 2, 3))
        self.purge()
        self.expect_space()

    def test_a_node_starts_on_a_full_disk(self):
        c = self.fill((1,))
        c.kill(1)
        c.start_all()
        self.purge()
        self.expect_space()

    def test_without_its_reserve_a_node_says_how_much_it_needs(self):
        c = self.fill((1,))
        (self.disk(1) / "store/RESERVE").rename(self.disk(1) / "taken")
        self.purge()
        self.leave(1, self.asked_for("node 1 lacks disk space to write its store and give space back"))
        self.expect_space()
        wait_until("the warning ends", lambda: "lacks" not in c.fila("status"))

    def test_status_names_a_node_without_room_to_catch_up(self):
        c = self.start((1, 2, 3), "--min_free_disk", "64MiB", "--journal_retain", "64MiB")
        c.stop(1)
        c.client.enqueue_many("pages", [PAGE] * 400)
        for node in 2, 3:
            wait_until("the log is cut", lambda: not (self.disk(node) / "journal/0000000002.seg").exists())
        self.leave(1, 150)
        c.start(1)
        more = self.asked_for("node 1: lacks disk space to catch up")
        size = shutil.disk_usage(self.disk(1)).total + more * MIB
        output_of("mount", "-o", f"remount,size={size}", self.disk(1))
        wait_until("it catches up", lambda: c.metric(1, 'fila_queue_bytes{queue="pages"}') == 400 * len(PAGE))
        wait_until("the condition ends", lambda: "lacks" not in c.fila("status"))


class RealFileSystems(Space):
    """One node on a sparse image. It is not root, unless a test says so."""

    def start_on(self, kind: str, *options: str, gibibytes: int = 1, cluster: type = UnprivilegedCluster) -> Cluster:
        """Returns when the node has 100 MB to purge, and its reserve."""
        if HAS_OWN_MOUNTS not in os.environ:
            self.skipTest("only root can mount an image")
        mkfs = need(f"mkfs.{kind}")
        output_of("sh", "-c", f"modprobe {kind}", check=False)
        if kind not in pathlib.Path("/proc/filesystems").read_text().split():
            self.skipTest(f"this kernel has no {kind}")
        c = self.cluster = cluster((1,), ("--min_free_disk", "64MiB"))
        self.addCleanup(c.close)
        self.image, self.reserve = c.folder / "image", self.disk(1) / "store/RESERVE"
        output_of("truncate", "--size", f"{gibibytes}G", self.image)
        output_of(mkfs, "-q", *options, self.image)
        self.disk(1).mkdir()
        output_of("mount", "-o", "loop", self.image, self.disk(1))
        self.addCleanup(output_of, "umount", "--lazy", self.disk(1))
        os.chown(self.disk(1), NOBODY, NOBODY)
        c.start_all().client.enqueue_many("pages", [PAGE] * 200)
        c.client.enqueue_many("mail", [PAGE] * 10)
        wait_until("it has its reserve", lambda: self.held() >= 80)
        wait_until("its journal is short", lambda: len(list(self.disk(1).glob("journal/*.seg"))) <= 2)
        return c

    def held(self) -> int:
        """The reserve's real size in MiB."""
        with contextlib.suppress(FileNotFoundError):
            return self.reserve.stat().st_blocks * 512 // MIB
        return 0

    def fill(self, *as_user: str) -> None:
        """By default as root. Most of it stays a hole in the image."""
        other = self.disk(1) / "other"
        output_of(*as_user, "fallocate", "--length", f"{self.free(1) - 16}M", other)
        for _ in range(3):  # a sync can bring space back
            if not as_user:
                self.take_share_of_root()
            wrote = subprocess.run([*as_user, "dd", "if=/dev/zero", f"of={other}", "bs=64k", "oflag=append",
                                    "conv=notrunc"], capture_output=True, text=True, check=False)
            self.assertIn(os.strerror(errno.ENOSPC), wrote.stderr)
            output_of("sync", "--file-system", other)
        self.assertLess(self.free(1), 8)

    def take_share_of_root(self) -> None:
        disk = os.statvfs(self.disk(1))
        if (rest := disk.f_bfree * disk.f_frsize // MIB - 32) > 0:
            output_of("fallocate", "--offset", (self.disk(1) / "other").stat().st_size, "--length", f"{rest}M",
                      self.disk(1) / "other", check=False)

    def starts_and_purges(self) -> None:
        c = self.cluster.start_all()
        c.fila("queue", "purge", "pages")
        wait_until("space returns", lambda: c.check_running() or self.stored() < 20)
        self.assertEqual(self.count("mail"), 10)

    def stored(self) -> int:
        sizes = output_of("find", self.disk(1) / "store", "-ignore_readdir_race", "-name", "*.sst", "-printf", "%s ")
        return sum(map(int, sizes.split())) // MIB

    def refusal(self) -> str:
        self.cluster.start(1)
        self.assertEqual(self.cluster.processes[1].wait(PATIENCE_SECONDS), 1)
        return self.cluster.log(1).splitlines()[-1]

    def survives(self, kind: str, *options: str) -> None:
        self.start_on(kind, *options).kill(1)
        self.fill()
        self.starts_and_purges()
        self.assertNotIn("disk_reserve_at_risk", self.cluster.log(1))

    def test_xfs(self) -> None:
        self.survives("xfs")

    def test_btrfs(self) -> None:
        self.survives("btrfs")

    def test_ext4_without_a_share_for_root(self) -> None:
        self.survives("ext4", "-m", "0")

    def test_ext4_with_a_share_that_the_reserve_exceeds(self) -> None:
        self.survives("ext4", "-m", "1")

    def test_ext4_that_an_ordinary_user_has_filled(self) -> None:
        self.start_on("ext4", gibibytes=4).stop(1)
        self.fill(*as_nobody())
        self.starts_and_purges()

    def test_ext4_with_a_node_that_is_root(self) -> None:
        self.start_on("ext4", gibibytes=4, cluster=Cluster).stop(1)
        self.fill()
        self.starts_and_purges()

    def test_ext4_that_root_has_filled_keeps_the_reserve_and_says_how_much_to_free(self) -> None:
        c = self.start_on("ext4", gibibytes=4)
        self.assertEqual(len(re.findall("WARNING disk_reserve_at_risk .*tune2fs -m 0", c.log(1))), 1)
        c.stop(1)
        self.fill()
        for _ in range(3):
            asked = int(re.findall(r"blocks for root.* free (\d+) MiB", self.refusal())[0])
        self.assertEqual(self.held(), 79)
        self.assertIn(asked, range(205, 220))
        os.truncate(self.disk(1) / "other", (self.disk(1) / "other").stat().st_size - asked * MIB)
        self.starts_and_purges()

    def test_ext4_that_root_has_filled_works_after_tune2fs(self) -> None:
        self.start_on("ext4", gibibytes=4).stop(1)
        self.fill()
        self.assertIn("tune2fs -m 0", self.refusal())
        output_of("umount", self.disk(1))
        output_of("tune2fs", "-m", "0", self.image)
        output_of("mount", "-o", "loop", self.image, self.disk(1))
        self.starts_and_purges()

    def test_ext4_that_root_fills_under_a_running_node_shows_in_the_status(self) -> None:
        c = self.start_on("ext4", gibibytes=4)
        self.fill()
        c.fila("queue", "purge", "pages")
        asked = self.asked_for("node 1 lacks disk space to write its store and give space back")
        self.assertGreater(asked, 204)
        os.truncate(self.disk(1) / "other", (self.disk(1) / "other").stat().st_size - asked * MIB)
        wait_until("space returns", lambda: c.check_running() or self.stored() < 20)

    def test_a_file_system_without_fallocate_gets_a_reserve_too(self) -> None:
        self.start_on("ext3")
        self.assertEqual(self.reserve.stat().st_size, 80 * MIB)

    def test_a_sparse_reserve_does_not_count_as_free_and_is_filled(self) -> None:
        c = self.start_on("xfs")
        c.stop(1)
        output_of("fallocate", "--punch-hole", "--length", "80M", self.reserve)
        output_of("fallocate", "--length", f"{self.free(1) - 48}M", self.disk(1) / "other")
        c.start_all()
        wait_until("the disk is low", lambda: "disk low" in c.fila("status"))
        (self.disk(1) / "other").unlink()
        wait_until("the reserve is whole", lambda: self.held() >= 80)


def enter_own_mounts() -> None:
    """Starts this program again, if it may, so that no mount outlives it."""
    if HAS_OWN_MOUNTS not in os.environ and os.geteuid() == 0 and output_of("unshare", "--mount", "echo", check=False):
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, *sys.argv], os.environ | {HAS_OWN_MOUNTS: "yes"})


if __name__ == "__main__":
    enter_own_mounts()
    main(jobs=2)
