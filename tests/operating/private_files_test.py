#!/usr/bin/python3
"""Data, logs and saved tasks are for their owner alone. This runs with a umask that protects nothing."""

import os
import pathlib
import shutil
import stat
import struct
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, free_ports, main, output_of, wait_until
from harness.cluster import Cluster, own_environment
from harness.sandbox import Sandbox
from unprivileged import SHARED_GROUP, UnprivilegedCluster, as_nobody


def mode(path: pathlib.Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def open_to_others(top: pathlib.Path) -> list[str]:
    """Includes `top` itself, as an empty name."""
    found = output_of("find", top, "-ignore_readdir_race", "!", "-type", "l", "-perm", "/077", "-printf", "%P\n")
    return sorted(found.splitlines())


class Data(unittest.TestCase):
    def stopped_with_open_data(self, cluster: Cluster) -> pathlib.Path:
        """Returns the data directory, which has a task."""
        self.enterContext(cluster).fila("enqueue", "secret")
        cluster.stop(1)
        output_of("chmod", "-R", "go+rX", cluster.folder / "1", cluster.folder / "1.log")
        return cluster.folder / "1"

    def restart(self, cluster: Cluster) -> None:
        self.assertIn("secret", cluster.start_all().fila("task", "list", "--payload"))

    def test_of_a_new_node_and_a_restored_one_is_private(self) -> None:
        first = self.enterContext(Cluster((1,)))
        first.fila("enqueue", "secret")
        first.fila("cluster", "snapshot", first.folder / "backup")
        restored = self.enterContext(Cluster((1,), ("--restore", first.folder / "backup")))
        self.restart(restored)
        for cluster in first, restored:
            cluster.stop(1)
            self.assertTrue(list(cluster.folder.glob("1/store/*.sst")))
            self.assertEqual(open_to_others(cluster.folder), [])

    def test_of_an_older_node_is_closed_with_its_leftovers(self) -> None:
        cluster = Cluster((1,))
        data = self.stopped_with_open_data(cluster)
        (data / "lost+found").mkdir(0o700)
        (data / "store/LOG.old").touch()
        self.restart(cluster)
        self.assertEqual(open_to_others(cluster.folder), [])
        self.assertNotIn("data_not_private", cluster.log(1))

    def test_leaves_other_things_and_their_folder_alone(self) -> None:
        cluster = Cluster((1,))
        data = self.stopped_with_open_data(cluster)
        (data / "public_html").mkdir()
        (data / "public_html/index.html").touch()
        self.restart(cluster)
        self.assertEqual(open_to_others(data), ["", "public_html", "public_html/index.html"])

    def test_is_not_followed_through_links(self) -> None:
        cluster = Cluster((1,))
        data, outside = self.stopped_with_open_data(cluster), cluster.folder / "outside"
        outside.mkdir()
        (outside / "notes").touch()
        (data / "store/notes").symlink_to(outside / "notes")
        (data / "journal").rename(outside / "journal")
        (data / "journal").symlink_to(outside / "journal")
        before = open_to_others(outside)
        self.restart(cluster)
        self.assertEqual((open_to_others(outside), open_to_others(data)), (before, []))
        self.assertRegex(cluster.log(1), "data_not_private .*/1/(journal|store/notes) is a link")

    def test_is_closed_if_its_own_name_is_a_link(self) -> None:
        cluster = Cluster((1,))
        data = self.stopped_with_open_data(cluster)
        data.symlink_to(data.rename(cluster.folder / "disk"))
        self.restart(cluster)
        self.assertEqual(open_to_others(cluster.folder / "disk"), [])

    def test_of_another_node_stays_as_it_is(self) -> None:
        cluster = Cluster((1,))
        data = self.stopped_with_open_data(cluster)
        before = open_to_others(data)
        cluster.set_ids(2)
        data = data.rename(cluster.folder / "2")
        cluster.start(2)
        self.assertEqual((cluster.processes[2].wait(PATIENCE_SECONDS), open_to_others(data)), (2, before))

    def on_a_volume_of_root(self) -> tuple[Cluster, pathlib.Path]:
        """Also opens the files to the volume's group, as Kubernetes does."""
        cluster = UnprivilegedCluster((1,))
        (cluster.folder / "1").mkdir()
        os.chown(cluster.folder / "1", 0, SHARED_GROUP)
        (cluster.folder / "1").chmod(0o2775)
        data = self.stopped_with_open_data(cluster)
        output_of("chmod", "-R", "g+rwXs", data)
        return cluster, data

    def test_is_closed_inside_a_volume_that_the_node_does_not_own(self) -> None:
        cluster, data = self.on_a_volume_of_root()
        self.restart(cluster)
        self.assertEqual((open_to_others(data), mode(data)), ([""], 0o2775))
        self.assertNotIn("data_not_private", cluster.log(1))

    def test_that_cannot_be_closed_gets_a_warning(self) -> None:
        cluster, data = self.on_a_volume_of_root()
        output_of("chown", "-R", "0", data / "journal")
        self.restart(cluster)
        self.assertRegex(cluster.log(1), r"WARNING data_not_private .*/1/journal/\d+\.seg is open to other users")
        self.assertEqual(open_to_others(data / "store"), [])

    def test_has_a_log_that_can_be_shared_with_a_group(self) -> None:
        cluster = Cluster((1,))
        self.stopped_with_open_data(cluster)
        share_with_group(cluster.folder / "1.log")
        self.restart(cluster)
        self.assertEqual(mode(cluster.folder / "1.log"), 0o640)


def share_with_group(path: pathlib.Path) -> None:
    if os.geteuid() != 0:
        raise unittest.SkipTest("only root can give a file to any group")
    os.chown(path, -1, SHARED_GROUP)
    path.chmod(0o640)


class SavedTasks(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster((1,)))
        self.saved = self.cluster.folder / "saved"
        self.cluster.shell("fila enqueue --task-id done secret && fila work --exec cat && "
                           "fila enqueue --task-id dead secret && ! fila work --exec 'echo secret >&2; exit 65' && "
                           "fila enqueue --count 3 secret && fila schedule create daily --cron @yearly secret")

    def mode_after(self, command: str) -> int:
        self.saved.unlink(missing_ok=True)
        self.cluster.shell(f"fila {command} >saved")
        return mode(self.saved)

    def test_are_private_in_the_file_of_a_redirect(self) -> None:
        for command in ("task list --json --payload", "task list", "dlq list", "task get dead", "task find dead",
                        "task status done", "task wait done", "enqueue --task-id done --wait secret", "work",
                        "work --json", "schedule list --json", "cluster snapshot -", "cluster snapshot /dev/stdout"):
            with self.subTest(command):
                self.assertEqual(self.mode_after(command), 0o600)
                self.assertIn(b"secret", self.saved.read_bytes())
        self.cluster.stop(1)
        self.assertEqual(self.mode_after("inspect --data-dir 1"), 0o600)

    def test_are_private_on_stderr_when_stdout_breaks(self) -> None:
        self.cluster.fila("enqueue", "--count", "2000", "secret" * 200)
        self.cluster.shell("! fila work --json --parallel 8 --count 0 --wait 1s 2>saved | head -c 500000")
        self.assertIn("secret", self.saved.read_text())
        self.assertEqual(mode(self.saved), 0o600)

    def test_close_an_older_file_unless_it_was_shared_on_purpose(self) -> None:
        self.cluster.shell("echo older >saved; fila work --json >>saved")
        self.assertEqual(mode(self.saved), 0o600)
        share_with_group(self.saved)
        self.cluster.shell("fila work --json >>saved")
        self.assertEqual(mode(self.saved), 0o640)
        self.saved.chmod(0o664)
        self.cluster.shell("fila work --json >>saved")
        self.assertEqual(mode(self.saved), 0o660)

    def test_keep_a_reader_that_an_acl_names(self) -> None:
        owner, user, group, mask, others, nobody = 0x01, 0x02, 0x04, 0x10, 0x20, 65534
        entries = (owner, 6, -1), (user, 4, nobody), (group, 0, -1), (mask, 4, -1), (others, 4, -1)
        self.saved.touch()
        os.setxattr(self.saved, "system.posix_acl_access",
                    struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries))
        self.cluster.shell("fila work --json >>saved")
        self.assertEqual(mode(self.saved), 0o640)  # the group's bits are the ACL's mask

    def test_change_no_other_output(self) -> None:
        for command in ("status", "queue list --json", "export", "outbox schema", "completion bash", "enqueue x",
                        "work --exec 'echo handled'"):
            self.assertEqual(self.mode_after(command), 0o666, command)
        self.cluster.shell("fila work --exec 'touch made'; mkfifo pipe; fila task list 1<>pipe")
        self.assertEqual([mode(self.cluster.folder / name) for name in ("made", "pipe")], [0o666, 0o666])


class Scripts(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data, self.port = self.folder / "data", free_ports(1)

    def run_local(self, *words: str) -> None:
        output_of(TOP / "run-local.sh", "--no-build", f"--base-port={self.port}", "--nodes=1", "--data-dir", self.data,
                  *words, "--", "--json_port=0", "--http_port=0", env=own_environment())

    def test_run_local_closes_new_and_older_data_but_no_shared_folder(self) -> None:
        self.addCleanup(self.run_local, "--stop")
        self.run_local("--detach")
        self.assertEqual(open_to_others(self.data), [])
        for other, expected in ("2.log", []), ("notes", ["", "notes"]):
            self.run_local("--stop")
            (self.data / other).touch()
            output_of("chmod", "-R", "go+rX", self.data)
            self.run_local("--detach")
            self.assertEqual(open_to_others(self.data), expected)

    def test_run_local_tells_another_user_whose_nodes_these_are(self) -> None:
        self.addCleanup(self.run_local, "--stop")
        self.run_local("--detach")
        self.folder.chmod(0o755)
        shutil.copy(TOP / "run-local.sh", self.folder)
        shutil.copytree(TOP / "scripts", self.folder / "scripts")
        for folder_mode in 0o700, 0o755:
            self.data.chmod(folder_mode)
            ran = subprocess.run([*as_nobody(), self.folder / "run-local.sh", "--data-dir", self.data, "--clean"],
                                 capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
            self.assertEqual((ran.returncode, ran.stdout), (2, ""))
            self.assertIn("belongs to another user", ran.stderr)

    def test_the_sandbox_is_private(self) -> None:
        sandbox = self.enterContext(Sandbox())
        wait_until("it has data", (sandbox.folder / "1/store").exists)
        self.assertEqual(open_to_others(sandbox.folder), [])


if __name__ == "__main__":
    os.umask(0)
    main(jobs=2)
