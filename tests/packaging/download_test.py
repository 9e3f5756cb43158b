#!/usr/bin/python3
"""Makes the files of a release from the programs in build/release, and uses them as somebody who downloaded them would.

The archive runs in bare containers of Debian 12, 13 and unstable, without root or a network. That needs Docker;
docker/make-base.sh makes the images. Arguments name tests, such as Folder or Debian13.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.append(f"{sys.path[0]}/..")

from harness import PROGRAMS, TOP, main, need_image
from harness.sandbox import Sandbox

VERSION = re.search(r"project\(fila VERSION (\S+)", (TOP / "CMakeLists.txt").read_text())[1]
MAKE_RELEASE = TOP / "scripts/make-release.sh"
SECONDS_MAX = 900
GLIBC = {"ld", "libm", "libmvec", "libpthread", "libresolv"}  # besides libc; a system may load them or not
WORK = tempfile.TemporaryDirectory(prefix="fila-download-")
DOWNLOAD = pathlib.Path(WORK.name, "the download")
UNPACKED = pathlib.Path(WORK.name, "unpacked")
INSTALLED = pathlib.Path(WORK.name, "the package")
PKI = pathlib.Path(WORK.name, "pki")
MANUALS = (UNPACKED / "share/doc/fila", INSTALLED / "usr/share/doc/fila")


def attempt(*command, **options):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=SECONDS_MAX, check=False, **options)


def run(*command, **options):
    """Returns what it printed. If it fails, that is the error."""
    done = attempt(*command, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}")
    return done.stdout


def downloaded(pattern):
    found, = DOWNLOAD.glob(pattern)
    return found


def setUpModule():
    unittest.addModuleCleanup(WORK.cleanup)
    if not shutil.which("dpkg-query"):
        raise unittest.SkipTest("a release is made on Debian")
    # Others must be able to read the files, whatever the umask of their maker.
    run(MAKE_RELEASE, "--programs", PROGRAMS, "--output", DOWNLOAD, umask=0o077)
    UNPACKED.mkdir()
    run("tar", "-C", UNPACKED, "--strip-components=1", "-xpzf", downloaded("*.tar.gz"))
    run("dpkg-deb", "--extract", downloaded("*.deb"), INSTALLED)
    for arguments in ("ca", PKI), ("node", PKI, "1", "127.0.0.1"):
        run(TOP / "scripts/make-certificates.sh", *arguments)
    run("chmod", "-R", "a+rX", PKI, UNPACKED.parent)


class Folder(unittest.TestCase):
    def test_has_a_checksum_for_each_file(self):
        checked = re.findall(r"(.*): ", run("sha256sum", "-c", "SHA256SUMS", cwd=DOWNLOAD))
        self.assertCountEqual([*checked, "SHA256SUMS"], os.listdir(DOWNLOAD))

    def test_has_one_version(self):
        for pattern in f"fila-{VERSION}-linux-*.tar.gz", f"fila_{VERSION}_*.deb", f"fila-{VERSION}-*.whl", "*.tgz":
            self.assertIn(f"`{downloaded(pattern).name}`", (DOWNLOAD / "README.md").read_text())
        self.assertEqual(run("dpkg-deb", "--field", downloaded("*.deb"), "Version"), f"{VERSION}\n")
        for program in "filad", "fila":
            self.assertEqual(run(UNPACKED / "bin" / program, "--version"), f"{program} {VERSION}\n")

    def test_has_the_compiled_package_for_npm(self):
        self.assertLess({"package/dist/node/index.js", "package/dist/node/index.d.ts", "package/LICENSE"},
                        set(run("tar", "-tzf", downloaded(f"fila-{VERSION}.tgz")).split()))

    def test_says_which_system_the_package_is_for(self):
        system = run("sh", "-c", '. /etc/os-release && printf %s "$PRETTY_NAME"')
        self.assertIn(system, run("dpkg-deb", "--field", downloaded("*.deb"), "Description"))
        self.assertIn(f"{system} only", (DOWNLOAD / "README.md").read_text())

    def test_has_a_package_that_depends_on_libcurl(self):
        self.assertRegex(run("dpkg-deb", "--field", downloaded("*.deb"), "Depends"), r"libcurl4 [^,]*\| libcurl4t64")

    def test_has_a_package_that_depends_on_libpq(self):
        self.assertIn("libpq5", run("dpkg-deb", "--field", downloaded("*.deb"), "Depends"))

    def test_has_the_protos_and_examples_that_its_manual_links_to(self):
        manual = UNPACKED / "share/doc/fila"
        links = {os.path.relpath(page.parent / link, manual) for page in manual.rglob("*.md")
                 for link in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text())}
        wanted = {link for link in links if link.startswith(("docker/", "docs/", "examples/", "protos/fila/v1"))}
        self.assertIn("protos/fila/v1/queue.proto", wanted)
        self.assertEqual([link for link in wanted if not (manual / link).exists()], [])

    def test_is_not_made_of_wrong_input(self):
        old = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (old / "filad").write_text("#!/bin/sh\necho filad 0.0.1\n")
        (old / "filad").chmod(0o755)
        for programs, output, error in ((old, old / "new", f"has filad 0.0.1, but this tree is {VERSION}"),
                                        (old / "absent", old / "new", "has no filad"),
                                        (PROGRAMS, old, "is not an empty directory")):
            done = attempt(MAKE_RELEASE, "--programs", programs, "--output", output)
            self.assertIn(error, done.stdout)
            self.assertEqual((done.returncode, os.listdir(old)), (2, ["filad"]))


class Scripts(unittest.TestCase):
    """Those that the manual names, in the archive and in the package."""

    # These compile Fila, test it, or change its source.
    NEED_A_CLONE = re.compile(r"demo.sh|run-tests.sh|tests/.*|.*/(test|build).sh|"
                              r"scripts/(lint|make-(?!certificates)\w+)\..*")

    def named_in(self, manual):
        text = "".join(page.read_text() for page in manual.rglob("*.md"))
        paths = {re.sub(r"^(\.\.?/)+", "", path) for path in re.findall(r"[\w./-]+\.(?:sh|py)\b", text)}
        scripts = {path for path in paths if os.access(TOP / path, os.X_OK) and not self.NEED_A_CLONE.fullmatch(path)}
        self.assertLess({"run-local.sh", "scripts/make-certificates.sh", "docker/kubernetes/roll-out.sh"}, scripts)
        return sorted(scripts)

    def test_are_there_and_everybody_can_run_them(self):
        for folder in UNPACKED, *MANUALS:
            for script in self.named_in(folder):
                with self.subTest(folder / script):
                    self.assertEqual((folder / script).read_bytes(), (TOP / script).read_bytes())
                    self.assertEqual((folder / script).stat().st_mode & 0o777, 0o755)

    def test_find_the_files_that_they_source(self):
        for folder in UNPACKED, *MANUALS:
            for script in (script for script in self.named_in(folder) if script.endswith(".sh")):
                with self.subTest(folder / script):
                    printed = run(folder / script, "--help", cwd=WORK.name)
                    self.assertIn("usage: ", printed)
                    self.assertNotIn("No such file", printed)

    def test_are_executable_in_the_package_itself(self):
        listed = run("dpkg-deb", "--contents", downloaded("*.deb"))
        for script in self.named_in(MANUALS[1]):
            self.assertRegex(listed, rf"(?m)^-rwxr-xr-x .*/doc/fila/{re.escape(script)}$")

    def test_start_a_sandbox(self):
        for folder in UNPACKED, MANUALS[1]:
            with Sandbox(top=folder) as sandbox:
                sandbox.act("worker")
                sandbox.act("send", count=1)
                sandbox.wait_for_tally(done=1)

    def test_make_the_certificates_with_which_the_security_guide_begins(self):
        for folder, manual in zip((UNPACKED, MANUALS[1]), MANUALS):
            page = (manual / "docs/operate/security.md").read_text()
            commands = re.search(r"^```bash\n(.*?)^```", page, re.M | re.S)[1]
            pki = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
            run("bash", "-ec", commands.replace(" pki", f" {pki}"), cwd=folder)
            run("openssl", "verify", "-CAfile", pki / "ca.pem", pki / "node-3.pem", pki / "client-ops.pem")


class Licenses(unittest.TestCase):
    def setUp(self):
        self.folder = UNPACKED / "licenses"
        rows = re.findall(r"^\| (\S+) \| \S+ \| (\S+)=\S+ \|$", (self.folder / "README.md").read_text(), re.M)
        self.source_of = dict(rows)

    def test_cover_each_bundled_file(self):
        listed = {os.path.basename(path) for path in run("dpkg-query", "--listfiles", *self.source_of).splitlines()}
        libraries = set(os.listdir(UNPACKED / "lib"))
        self.assertLess({"libcurl.so.4", "libpq.so.5", "libssl.so.3"}, libraries)
        self.assertEqual((libraries | {"tzdata.zi"}) - listed, set())

    def test_cover_each_library_that_the_programs_include(self):
        code = "".join(path.read_text() for folder in ("client", "common", "server")
                       for path in (TOP / folder).rglob("*") if path.suffix in (".h", ".cc"))
        headers = {pathlib.Path("/usr/include", name) for name in re.findall(r'^#include [<"](.+)[">]', code, re.M)}
        packages = set(re.findall(r"^([^:]+):", run("dpkg-query", "--search", *filter(os.path.isfile, headers)), re.M))
        sources = set(run("dpkg-query", "--show", "--showformat=${source:Package}\n", *packages).split())
        self.assertIn("cli11", sources)
        self.assertEqual(sources - {"glibc", "linux"} - set(self.source_of.values()), set())

    def test_have_their_full_texts(self):
        texts = "".join((self.folder / package / "copyright").read_text() for package in self.source_of)
        referred = set(re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", texts))
        self.assertIn("LGPL-2.1", referred)
        for name in referred:
            self.assertGreater(len((self.folder / "common-licenses" / name).read_text()), 1000, name)
        self.assertIn("Copyright 2017 Google", (self.folder / "protos/google/rpc/status.proto").read_text())
        self.assertEqual((UNPACKED / "LICENSE").read_text(), (TOP / "LICENSE").read_text())


class PythonTesting(unittest.TestCase):
    """On this system, because a bare one has no Python."""

    def filad_of_a_cluster(self, **environment):
        program = """if True:
            import fila.testing, os
            with fila.testing.Cluster() as cluster:
                assert cluster.client.enqueue("mail", "x", id="one").task_id == "one"
                shell = open(f"/proc/{cluster._processes[1].pid}/cmdline").read().split("\\0")
                print(os.path.realpath(shell[shell.index("--id") - 1]), end="")"""
        return pathlib.Path(run(sys.executable, "-B", "-c", program, cwd=WORK.name, env=environment))

    def test_takes_the_filad_of_its_archive_before_that_on_the_path(self):
        found = self.filad_of_a_cluster(PYTHONPATH=UNPACKED / "python", PATH=PROGRAMS)
        self.assertEqual(found, (UNPACKED / "bin/filad").resolve())

    def test_takes_the_filad_that_the_user_names(self):
        found = self.filad_of_a_cluster(PYTHONPATH=UNPACKED / "python", FILAD=PROGRAMS / "filad")
        self.assertEqual(found, (PROGRAMS / "filad").resolve())

    def test_of_the_wheel_finds_the_archive_on_the_path(self):
        installed = pathlib.Path(WORK.name, "installed")
        wheel = downloaded("*.whl")
        run(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--target", installed, wheel)
        found = self.filad_of_a_cluster(PYTHONPATH=installed, PATH=UNPACKED / "bin")
        self.assertEqual(found, (UNPACKED / "bin/filad").resolve())

    def test_pip_installs_the_folder_of_the_archive(self):
        folder, installed = pathlib.Path(WORK.name, "python-folder"), pathlib.Path(WORK.name, "from-folder")
        shutil.copytree(UNPACKED / "python", folder)  # pip leaves its build there
        run(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--no-build-isolation",
            "--target", installed, folder)
        run("diff", "-r", "--exclude=__pycache__", UNPACKED / "python/fila", installed / "fila")
        found = self.filad_of_a_cluster(PYTHONPATH=installed, PATH=UNPACKED / "bin")
        self.assertEqual(found, (UNPACKED / "bin/filad").resolve())


class BareSystem:
    """The tests of each release. Each has a new container, in which an empty folder hides the system's time zones."""

    @classmethod
    def setUpClass(cls):
        need_image(cls.release)
        if cls.release == "bookworm" and "does not run on Debian 12" in (UNPACKED / "README.md").read_text():
            raise unittest.SkipTest("an archive for Debian 12 must be made on Debian 12")

    def shell(self, script, *options):
        """Returns what the script printed. It starts in the archive's folder, which is read-only."""
        name = f"fila-download-{os.getpid()}"
        self.addCleanup(attempt, "docker", "rm", "--force", name)
        return run("docker", "run", "--name", name, "--init", "--network=none", "--user=4711:4711", "--cap-drop=ALL",
                   "--env=HOME=/tmp", "--tmpfs=/usr/share/zoneinfo", f"--volume={PKI}:/pki:ro",
                   f"--volume={downloaded('*.tar.gz')}:/fila.tar.gz:ro", f"--volume={UNPACKED}:/read only:ro",
                   "--workdir=/read only", *options,
                   f"debian:{self.release}-slim", "timeout", "120", "bash", "-euo", "pipefail", "-c", script)

    def test_follows_the_readme_in_a_folder_with_spaces(self):
        commands, = re.findall(r"^```sh\n(.*?)^```", (UNPACKED / "README.md").read_text(), re.M | re.S)
        printed = self.shell(f"""
            for tool in cc python3 sudo; do if command -v $tool; then exit 1; fi; done
            mkdir ~/'my things'; cd ~/'my things'; tar -xzf /fila.tar.gz; cd fila-{VERSION}-*
            {commands}
            test ! -e data""")
        self.assertRegex(printed, r"(?s)node 3 listens .*my things/fila-[^/]*/data/3.*\nhello\n.*stopped 3 nodes")

    def test_runs_from_a_read_only_folder_through_links(self):
        printed = self.shell("""
            mkdir ~/links; ln -s "$PWD"/{bin/fila,run-local.sh} ~/links; cd /; PATH=~/links:$PATH
            run-local.sh --detach
            fila enqueue hello
            fila work --count 1 --exec 'env; cat /proc/self/maps' >~/command
            grep -q libc.so ~/command
            grep -F 'read only' ~/command | grep -v ^OLDPWD= | sed 's/^/inherited: /'
            run-local.sh --clean""")
        self.assertIn("data /tmp/.local/state/fila/3", printed)
        self.assertEqual(re.findall("inherited: (.*)", printed), ["TZDIR=/read only/share/fila/zoneinfo"])
        self.assertIn("stopped 3 nodes", printed)

    def test_keeps_its_tasks_when_it_is_moved(self):
        printed = self.shell("""
            cp -r . ~/before; cd ~/before; ./run-local.sh --nodes 1 --detach; bin/fila enqueue kept
            mv ~/before ~/after; cd ~/after; ./run-local.sh --stop
            ./run-local.sh --nodes 1 --detach; bin/fila work --count 1""")
        self.assertRegex(printed, r"(?s)stopped 1 node.*data /tmp/after/data/1.*\nkept\n")

    def test_has_time_zones(self):
        printed = self.shell("""
            ./run-local.sh --nodes 1 --detach
            bin/fila schedule create noon --cron '0 12 * * *' --time-zone Asia/Kolkata x
            bin/fila schedule list --json
            bin/fila enqueue --task-id later --at "$(date -d tomorrow +%F) 23:00 Asia/Kathmandu" x
            bin/fila task get later --json""")
        self.assertIn("T06:30:00", printed)
        self.assertRegex(printed, "T17:1(5:00|4:59)")

    def test_speaks_tls_with_its_own_libraries(self):
        printed = self.shell("""
            bin/filad --data_dir ~/data --tls_cert /pki/node-1.pem --tls_key /pki/node-1.key \\
                --tls_ca /pki/ca.pem --tls_client_auth require &
            export FILA_CLIENT_TLS_CA=/pki/ca.pem FILA_CLIENT_TLS_CERT=/pki/node-1.pem
            export FILA_CLIENT_TLS_KEY=/pki/node-1.key
            bin/fila enqueue secret; bin/fila work --count 1
            cat /proc/$!/maps""")
        self.assertIn("\nsecret\n", printed)
        self.assertIn("/read only/lib/libssl.so.3", printed)
        of_the_system = set(re.findall(r" /usr/\S*/([\w+]+)\S*\.so", printed))
        self.assertEqual(of_the_system - GLIBC, {"libc"})

    def post(self, url, start, *options):
        """Posts a task to the node's own API, where it adds another. Returns the libraries that `fila` loaded."""
        printed = self.shell(f"""
            {start}
            bin/fila enqueue '{{"payload_text": "posted"}}'
            LD_DEBUG=libs LD_DEBUG_OUTPUT=~/loaded bin/fila work --post {url}/v1/queues/next/tasks
            bin/fila work --queue next
            grep -h 'calling init' ~/loaded.*""", *options)
        self.assertIn("\nposted\n", printed)
        return {os.path.normpath(path) for path in re.findall("calling init: (.*)", printed)}

    def test_posts_with_its_own_libcurl(self):
        loaded = self.post("http://127.0.0.1:8080", "bin/filad --data_dir ~/data 2>~/log &")
        self.assertIn("/read only/lib/libcurl.so.4", loaded)
        of_the_system = {re.match(r"[\w+]+", os.path.basename(path))[0] for path in loaded if "/read only/" not in path}
        self.assertEqual(of_the_system - GLIBC, {"libc"})

    def test_posts_with_tls_where_the_authorities_are_in_fedoras_place(self):
        self.post("https://127.0.0.1:8080", """
            test ! -e /usr/lib/ssl/cert.pem; test ! -e /etc/ssl/certs/ca-certificates.crt
            export FILA_CLIENT_TLS_CA=/pki/ca.pem
            bin/filad --data_dir ~/data --tls_cert /pki/node-1.pem --tls_key /pki/node-1.key 2>~/log &""",
                  f"--volume={PKI}/ca.pem:/etc/pki/tls/certs/ca-bundle.crt:ro")

    def test_calls_a_database_with_its_own_libpq(self):
        printed = self.shell("LD_DEBUG=libs bin/fila outbox status postgres://shop@127.0.0.1:1 2>&1 || true")
        self.assertRegex(printed, r"(?s)calling init: /read only/\S*lib/libpq.so.5.*connection to server")

    def test_needs_libcurl_only_to_post(self):
        printed = self.shell("""
            mkdir ~/copy; cp -r bin ~/copy; cp -rs "$PWD/lib" ~/copy; cd ~/copy
            bin/filad --data_dir ~/data 2>~/log &
            bin/fila enqueue first; bin/fila enqueue second
            LD_DEBUG=libs bin/fila work 2>~/loaded
            grep -q libssl ~/loaded; if grep -e libcurl -e libpq ~/loaded; then exit 1; fi
            chmod u+w lib; rm lib/libcurl.so.4
            if bin/fila work --post http://127.0.0.1:8080/; then exit 1; fi
            bin/fila work""")
        self.assertRegex(printed, r"(?s)\nfirst\n.*needs libcurl.*\nsecond\n")


class Debian12(BareSystem, unittest.TestCase):
    release = "bookworm"

    def test_starts_nodes_from_the_folder_of_the_manual(self):
        """That is the only place where the Debian package has the script."""
        printed = self.shell("""
            cp -r . ~/copy; cd ~/copy/share/doc/fila
            ./run-local.sh --nodes 1 --detach; ./run-local.sh --clean""")
        self.assertRegex(printed, r"(?s)data /tmp/.local/state/fila/1.*stopped 1 node")


class Debian13(BareSystem, unittest.TestCase):
    release = "trixie"


class DebianUnstable(BareSystem, unittest.TestCase):
    release = "sid"


if __name__ == "__main__":
    main()
