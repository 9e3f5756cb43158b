#!/usr/bin/python3
"""Runs the scripts on imitations of other systems, with stand-ins for their tools and for /etc, /proc and /sys."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, main, output_of

SCRIPTS = ("run-local.sh", "run-local.sh --sandbox", "run-tests.sh", "demo.sh")
GIB = 1 << 30


class Systems(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        output_of("cp", "-r", "--parents", ".gitattributes", "CMakeLists.txt", "run-local.sh", "run-tests.sh",
                  "demo.sh", "scripts", "tests/suites.txt", "tests/support", self.top,
                  cwd=TOP)
        for name in "scripts/packages.sh", "scripts/configure.sh":
            self.write(name, re.sub(r"/(etc|proc|sys)/", rf"{self.top}\g<0>", (TOP / name).read_text()))
        self.fake("uname", "echo Linux")
        for tool in "awk", "bash", "cat", "dirname", "env", "grep", "realpath", "sed":
            (self.top / "bin" / tool).symlink_to(shutil.which(tool))

    def write(self, name, text):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}\n")
        return path

    def fake(self, tool, script):
        self.write(f"bin/{tool}", f"#!/bin/sh\n{script}").chmod(0o755)

    def shell(self, command):
        environment = {"PATH": f"{self.top}/bin", "HOME": str(self.top)}
        return subprocess.run(["bash", "-c", command], cwd=self.top, env=environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_SECONDS, check=False)

    def assert_advice(self, reason, scripts=SCRIPTS):
        for script in scripts:
            with self.subTest(script):
                done = self.shell(f"./{script}")
                self.assertRegex(done.stdout, rf"\A.*{reason}.* Use Docker.*\n +docker compose up")
                self.assertNotRegex(done.stdout, r": line \d+:|installing")
                self.assertEqual(done.returncode, 1)

    def test_macos_and_git_bash_are_sent_to_docker(self):
        (self.top / "bin/realpath").unlink()
        for kernel, name in ("Darwin", "macOS"), ("MINGW64_NT-10.0-22631", "Windows"), ("FreeBSD", "FreeBSD"):
            self.fake("uname", f"echo {kernel}")
            self.assert_advice(name, (*SCRIPTS, "run-local.sh --stop"))

    def test_an_old_ubuntu_is_sent_to_docker_before_anything_is_installed(self):
        for tool in "apt-get", "dpkg-query":
            self.fake(tool, "exit 1")
        for name, field in ("Ubuntu 22.04.5 LTS", "VERSION_CODENAME"), ("Linux Mint 21", "UBUNTU_CODENAME"):
            self.write("etc/os-release", f'PRETTY_NAME="{name}"\n{field}=jammy')
            self.assert_advice(f"{name} are too old")

    def test_the_archive_is_sent_to_docker_if_the_c_library_is_too_old(self):
        (self.top / "CMakeLists.txt").unlink()
        self.write("etc/os-release", 'PRETTY_NAME="Ubuntu 22.04.5 LTS"')
        for program in "filad", "fila":
            self.fake(program, "echo 'libc.so.6: version GLIBC_2.36 not found' >&2; exit 1")
        self.assert_advice("newer C library than Ubuntu 22.04", SCRIPTS[:2])

    def test_a_system_without_apt_is_sent_to_docker(self):
        self.assert_advice("no apt")
        self.assertIn("RocksDB", self.shell("./run-local.sh").stdout)

    def jobs(self, processors, available_gib):
        """Of a build on a system without apt, whose user has installed the tools."""
        self.write("proc/meminfo", f"MemTotal: {256 << 20} kB\nMemAvailable: {available_gib << 20} kB")
        for tool, script in ("nproc", f"echo {processors}"), ("cmake", ""), ("ninja", 'echo "$@"; exit 1'):
            self.fake(tool, script)
        return int(re.search(r"-j (\d+) filad", self.shell("./run-local.sh").stdout)[1])

    def test_the_compilers_fit_the_machine(self):
        self.assertEqual([self.jobs(16, 64), self.jobs(16, 8), self.jobs(16, 1), self.jobs(2, 8)], [16, 5, 1, 2])

    def test_the_compilers_fit_the_control_group(self):
        for group, file, limit, jobs in (("0::/", "memory.max", 4 * GIB, 2), ("0::/", "memory.max", "max", 16),
                                         ("0::/user.slice/a b", "user.slice/memory.max", 6 * GIB, 4),
                                         ("4:memory:/docker/1f", "memory/memory.limit_in_bytes", 4 * GIB, 2),
                                         ("4:memory:/", "memory/memory.limit_in_bytes", 2**63 - 4096, 16)):
            self.write("proc/self/cgroup", f"5:cpu,cpuacct:/\n{group}")
            self.write(f"sys/fs/cgroup/{file}", limit)
            self.assertEqual(self.jobs(16, 64), jobs, (group, limit))

    def test_a_build_recovers_from_a_failed_configuration(self):
        shutil.copy(TOP / "CMakePresets.json", self.top)
        self.write("CMakeLists.txt", """cmake_minimum_required(VERSION 3.25)
            project(x NONE)
            if(FILA_TESTS)
              include(library.cmake)
            endif()
            add_custom_target(program touch built)""")
        output_of("bash", "-c", """source scripts/packages.sh && source scripts/configure.sh &&
            fila_configure release && ! fila_build_for_tests release program &&
            touch library.cmake && fila_build_for_tests release program""", cwd=self.top)
        self.assertTrue((self.top / "build/release/built").exists())

    def test_git_for_windows_changes_no_file(self):
        clone = self.enterContext(tempfile.TemporaryDirectory())
        for command in ["init"], ["add", "--force", "."], ["checkout-index", "--all", f"--prefix={clone}/"]:
            output_of("git", "-c", "core.autocrlf=true", *command, cwd=self.top)
        output_of("diff", "--recursive", "--brief", "--exclude=.git", self.top, clone)


if __name__ == "__main__":
    main()
