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
PRINTS = 'package main\n\nimport "fmt"\n\nfunc {}() {{ fmt.Printf("%d", {}) }}\n'
MODULE = "module example\n\ngo 1.27.0\n"
GO_CHECK = ("tests/support/check-go.sh", "scripts/tools.sh")
CACHES = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
MISTYPED = "/** @type {(a: number) => string} */\nexport const text = (a) => a;\n"


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="fila-lint-")
        self.addCleanup(folder.cleanup)
        self.tree = pathlib.Path(folder.name).resolve()
        for name in ("scripts/lint.py", ".clang-tidy", ".eslintrc.json", ".flake8", ".shellcheckrc", *GO_CHECK):
            shutil.copy(TOP / name, self.write(name, ""))
        shutil.copytree(TOP / "tests/harness", self.tree / "tests/harness")
        self.write("tests/structure/unlinted.txt", "\n".join([
            "scripts/lint.py", *GO_CHECK, "a/old.cc", "b/old.go", "a/old.js", "a/old.py", "client/typescript/build.sh",
            *(str(path.relative_to(TOP)) for path in TOP.glob("tests/harness/*"))]))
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

    def run_lint(self, **variables):
        # Go keeps its usual cache, or each test would compile the standard library.
        caches = {"XDG_CACHE_HOME": str(self.tree / ".cache"), "GOCACHE": str(CACHES / "go-build")}
        return subprocess.run([sys.executable, self.tree / "scripts/lint.py"], capture_output=True, text=True,
                              env=os.environ | caches | variables)

    def lint(self):
        done = self.run_lint()
        if "SKIPPED" in done.stdout:
            self.skipTest(next(line for line in done.stdout.splitlines() if "not installed" in line))
        return done.returncode, (done.stdout + done.stderr).replace("\n[", "\n  [")

    def assert_finds(self, name, text, finding):
        self.write(name, text)
        code, said = self.lint()
        self.assertEqual(code, 1, said)
        self.assertRegex(said, f"{name}[:(].*{finding}")

    def test_leaves_old_files_and_the_types_of_tests_alone(self):
        self.write("tests/new.py", "def untyped(a):\n    return a\n")
        self.write("tests/new.js", MISTYPED)
        self.write("a/old.js", MISTYPED)
        self.write("a/new.js", 'export {text} from "./old.js";\n')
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

    def test_checks_the_types_of_javascript_for_browsers(self):
        self.assert_finds("a/new.js", MISTYPED, "'number' is not assignable to type 'string'")

    def test_checks_the_types_of_javascript_for_node(self):
        # Instead of compiling the package, which takes long.
        stand_in = '#!/bin/sh\nmkdir -p "$1/node_modules/@types/node" && : >"$1/node_modules/@types/node/index.d.ts"\n'
        self.write("client/typescript/build.sh", stand_in).chmod(0o755)
        self.assert_finds("a/new.mjs", MISTYPED, "'number' is not assignable to type 'string'")

    def test_wants_types_in_javascript_source(self):
        self.assert_finds("a/new.js", "export const same = (a) => a;\n", "implicitly has an 'any' type")

    def test_checks_the_format_of_go(self):
        self.write("tests/go.mod", MODULE)
        self.assert_finds("tests/new.go", "package main\n\nfunc main()  {}\n", "gofmt would change it")

    def test_vets_the_new_files_of_a_go_package(self):
        self.write("b/go.mod", MODULE)
        self.write("b/old.go", PRINTS.format("old", ' "one"'))
        self.write("b/stub.pb.go", "package  main\n")
        self.write("b/new.go", PRINTS.format("main", "1"))
        code, said = self.lint()
        self.assertEqual(code, 0, said)
        self.write("b/new.go", PRINTS.format("main", '"one"'))
        code, said = self.lint()
        self.assertEqual(code, 1, said)
        self.assertRegex(said, "new.go:.*Printf format %d")
        self.assertNotIn("old.go", said)

    def test_vets_each_go_program_outside_a_module(self):
        self.write("client/go/go.mod", MODULE)
        self.write("tests/fine.go", PRINTS.format("main", "1"))
        self.assert_finds("tests/new.go", PRINTS.format("main", '"one"'), "Printf format %d")

    def test_reports_a_missing_go(self):
        self.write("tests/new.go", PRINTS.format("main", "1"))
        said = self.run_lint(PATH=str(self.tree / "a")).stdout
        for linter in ("gofmt", "vet"):
            self.assertRegex(said, rf"{linter} is not installed\n\[  SKIPPED \] Lint.{linter}")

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
