#!/usr/bin/python3
"""Shows that scripts/lint.py finds a planted fault in each language, in new files only, in a tree without git."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main

MOVED = "#include <string>\nint {}(std::string a) {{\n  std::string b = std::move(a);\n  return a.size();\n}}\n"


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="fila-lint-")
        self.addCleanup(folder.cleanup)
        self.tree = pathlib.Path(folder.name).resolve()
        for name in ("scripts/lint.py", ".clang-tidy", ".eslintrc.json", ".flake8", ".shellcheckrc"):
            self.write(name, (TOP / name).read_text())
        shutil.copytree(TOP / "tests/harness", self.tree / "tests/harness")
        self.write("tests/structure/unlinted.txt", "scripts/lint.py\na/old.cc\na/old.py\n" + "".join(
            f"{path.relative_to(TOP)}\n" for path in TOP.glob("tests/harness/*")))
        unity = self.write("build/release/Unity/unity_0.cxx", f'#include "{self.tree}/a/old.cc"\n')
        self.write("build/release/compile_commands.json",
                   json.dumps([{"file": str(unity), "command": f"c++ -DFROM_THE_BUILD -std=c++20 -c {unity}"}]))
        self.write("a/old.cc", MOVED.format("Old"))
        self.write("a/old.py", "import os\n")

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def lint(self):
        done = subprocess.run([sys.executable, self.tree / "scripts/lint.py"], capture_output=True, text=True,
                              env={**os.environ, "XDG_CACHE_HOME": str(self.tree / ".cache")})
        if "SKIPPED" in done.stdout:
            self.skipTest(next(line for line in done.stdout.splitlines() if "not installed" in line))
        return done.returncode, (done.stdout + done.stderr).replace("\n[", "\n  [")

    def assert_finds(self, name, text, finding):
        self.write(name, text)
        code, said = self.lint()
        self.assertEqual(code, 1, said)
        self.assertRegex(said, f"{name}:.*{finding}")

    def test_leaves_old_files_and_the_types_of_tests_alone(self):
        self.write("tests/new.py", "def untyped(a):\n    return a\n")
        code, said = self.lint()
        self.assertEqual(code, 0, said)

    def test_checks_a_shell_script_without_a_suffix(self):
        self.assert_finds("tests/new", "#!/bin/sh\nrm $1\n", "SC2086")

    def test_checks_python_tests(self):
        self.assert_finds("tests/new.py", "import os\n", "F401")

    def test_wants_types_in_python_source(self):
        self.assert_finds("a/new.py", "def untyped(a):\n    return a\n", "no-untyped-def")

    def test_checks_javascript(self):
        self.assert_finds("a/new.js", "export const a = window.b?.c ?? absent;\n", "no-undef")

    def test_checks_cpp_outside_the_build_with_the_flags_of_its_neighbour(self):
        self.write("a/fine.cc", "int Fine() { return FROM_THE_BUILD; }\n")
        self.assert_finds("a/new.h", f"#ifdef FROM_THE_BUILD\n{MOVED.format('New')}#endif\n", "use-after-move")

    def test_checks_again_after_a_change_of_an_included_file_and_after_a_failure(self):
        self.write("a/switch.inc", "")
        text = f'#include "switch.inc"\n#ifdef ON\n{MOVED.format("New")}#endif\n'
        self.write("a/new.cc", text)
        self.assertEqual(self.lint()[0], 0)
        mark, = self.tree.glob(".cache/fila/clang-tidy/*")
        os.utime(mark, (0, 0))
        self.assertEqual((self.lint()[0], mark.stat().st_mtime), (0, 0))
        self.write("a/switch.inc", "#define ON\n")
        for _ in range(2):
            self.assert_finds("a/new.cc", text, "use-after-move")

    def test_accepts_cpp_files_that_use_the_same_name(self):
        for name in ("a/one.cc", "a/two.cc"):
            self.write(name, "static int Same() { return 1; }\n")
        code, said = self.lint()
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    main()
