#!/usr/bin/env python3
"""Checks the source tree with rules.py, and rules.py with planted violations."""

import functools
import os
import shutil
import subprocess
import sys

sys.path.append(f"{sys.path[0]}/..")

import anchors
import circles
import classes
import layout
import lists
import rules
import sharing
from harness import TOP, Failed, Skipped, run

RULES = (*rules.ALL, lists.every_suite_is_listed, lists.the_plain_run_needs_one_build, lists.areas_are_documented,
         lists.short_tests_exist, lists.unlinted_files_exist, sharing.tests_use_the_harness,
         anchors.links_lead_to_headings, circles.typescript_has_no_import_circle,
         anchors.alerts_name_their_runbooks, classes.classes_have_one_job, anchors.cited_rules_exist,
         layout.folders_stay_small, layout.includes_point_one_way)


def class_with(methods, more="", name="X", fields=0):
    return f"class {name} final : public Y<int> {{\n public:\n{more}\n" + "void F();\n" * methods + "int f_ = 0;\n" * fields + "};"


# What each rule must find: (rule, path, text with a violation, text without one[, other files]).
PLANTED = [
    *((rules.task_states_in_one_place, "server/queue/machine/x.cc", change, "if (row.state == x) n = queue->row.ready;")
      for change in ("row->state = x;", "--queue->row.ready;", "meta_.task_count -= n;")),
    (rules.arrows, "server/queue/rows/x.cc", '#include "server/queue/rules/lease_index.h"', '#include "server/queue/outcome.h"'),
    (rules.arrows, "server/queue/views/x.cc", '#include "server/queue/machine/task_machine.h"', '#include "server/queue/rows/rows.h"'),
    (rules.arrows, "client/cli/base/x.cc", '#include "client/cli/work/turns.h"', '#include "fila/client.h"'),
    (rules.arrows, "client/cpp/x.cc", '#include "client/cli/base/json.h"', '#include "fila/client.h"'),
    (rules.arrows, "server/queue/x.cc", '#include "server/replica/replica.h"', '#include "common/cluster/ids.h"'),
    (rules.arrows, "server/frontend/grpc/x.cc", '#include "server/node/node.h"', '#include "server/frontend/shared/requests/backend.h"'),
    (rules.arrows, "server/frontend/legacy_json/x.cc", '#include "server/frontend/grpc/core/entry.h"', '#include "server/frontend/shared/requests/validation.h"'),
    (rules.arrows, "server/node/x.cc", '#include "server/frontend/grpc/core/entry.h"', '#include "server/frontend/shared/requests/backend.h"'),
    (rules.arrows, "client/cpp/include/fila/x.h", '#include "common/text/names.h"', '#include "fila/types.h"'),
    (rules.arrows, "client/cpp/x.cc", '#include "server/common/log.h"', '#include "common/text/names.h"'),
    (rules.arrows, "common/x.h", '#include "server/frontend/shared/requests/backend.h"', '#include "fila/v1/queue.pb.h"'),
    (rules.arrows, "client/cpp/x.cc", '#include "server/frontend/shared/requests/backend.h"', '#include "fila/client.h"'),
    (rules.purity, "server/replica/x.cc", "auto t = absl::Now();", "// absl::Now() is the node's\n"),
    (rules.purity, "server/replica/x.cc", "#include <thread>", "#include <vector>"),
    (rules.purity, "server/algorithms/x.cc", "std::mutex m;", "int m;"),
    (rules.purity, "server/queue/x.cc", '#include "rocksdb/db.h"', '#include "server/queue/rows/table.h"'),
    (rules.purity, "server/queue/x.cc", "LOG(INFO) << 1;", "LogIndex index;"),
    (rules.purity, "server/queue/x.cc", "auto t = std::chrono::steady_clock::now();", "int t;"),
    (rules.libraries_in_their_place, "server/node/x.h", "#include <grpcpp/grpcpp.h>", "#include <vector>"),
    (rules.libraries_in_their_place, "server/node/x.h", '#include "fila/v1/queue.grpc.pb.h"', '#include "fila/v1/queue.pb.h"'),
    (rules.libraries_in_their_place, "server/journal/x.cc", '#include "rocksdb/db.h"', "#include <string>"),
    (rules.libraries_in_their_place, "server/frontend/legacy_json/reply_address.cc", "#include <boost/asio.hpp>", "#include <string>"),
    (rules.grpc_internals_in_one_place, "server/frontend/grpc/x.cc", "grpc::internal::Call call;", "grpc::Status status;"),
    (rules.client_sees_public_protos_only, "client/x.cc", '#include "fila/peer/v1/peer.pb.h"', '#include "fila/v1/queue.pb.h"'),
    (rules.no_sleeps_in_tests, "tests/unit/x_test.cc", "std::this_thread::sleep_for(x);", "WaitUntil(x);"),
    (rules.nothing_left_unfinished, "common/x.cc", "// TO" "DO later", "// done"),
    (rules.nothing_left_unfinished, "common/x.cc", '"/ho' 'me/me/x"', '"data/x"'),
    (rules.proto_is_commented, "protos/fila/v1/x.proto", "// M.\nmessage M {\n  string a = 1;\n}",
     "// M.\nmessage M {\n  // A.\n  string a = 1;\n}"),
    (rules.proto_is_commented, "protos/fila/v1/x.proto", "// E.\nenum E {\n  E_A = 0;\n}", "// E.\nenum E {\n  // A.\n  E_A = 0;\n}"),
    (rules.headers_are_the_manual, "common/x.h", "#ifndef FILA_COMMON_X_H_\n", "// X.\n#ifndef FILA_COMMON_X_H_\n"),
    (rules.headers_are_the_manual, "common/x.h", "// X.\n#ifndef X_H\n", "// X.\n#ifndef FILA_COMMON_X_H_\n"),
    (rules.files_hold_one_idea, "common/x.cc", "\n" * rules.FILE_LINES_MAX, "\n"),
    (rules.files_hold_one_idea, "common/x.cc", "x" * (rules.COLUMNS_MAX + 1), "x" * rules.COLUMNS_MAX),
    *((classes.classes_have_one_job, "server/x.cc", class_with(classes.SIZE_MAX.methods, method), class_with(classes.SIZE_MAX.methods, other))
      for method, other in (("virtual std::vector<int> G(int a = {}) const = 0;", "std::function<void(int)> g_ = Make();"),
                            ("char G() { return '}'; }", 'const char* g_ = "} G();";  // void G();'),
                            ("bool operator<(const X&) const;", "X& operator=(const X&) = delete;"),
                            ("X() : a_{1'000}, b_(2'000) {}", "struct Z { void G(); }; int a_ ABSL_GUARDED_BY(mutex_);"))),
    *((classes.classes_have_one_job, "server/x.cc", class_with(0, field, fields=classes.SIZE_MAX.fields),
       class_with(0, other, fields=classes.SIZE_MAX.fields))
      for field, other in (("Y& y_;", "int y() const { return y_; }"), ("std::map<int, int> m_{{1, 2}};", "struct Z { int z_; };"),
                           ("std::function<void(int)> g_ = Make();", "X() : a_{1}, b_{2} {}"),
                           ("char c_[4] ABSL_GUARDED_BY(mutex_);", "static constexpr int kMax = 1;"))),
    *((classes.classes_have_one_job, path, class_with(most.methods + methods, name=name, fields=most.fields + fields),
       class_with(most.methods, name=name, fields=most.fields))
      for (path, name), most in (*classes.CEILINGS.items(), (("server/replica/calls/x.h", "X"), classes.SMALL_SIZE_MAX))
      for methods, fields in ((1, 0), (0, 1))),
    (anchors.cited_rules_exist, "server/x.cc", '// Rules "Bully" and\n// "Buly".', '// Rules "Bully" and\n// "Order".',
     {"docs/internals/protocol.md": "2. **Bully.** A", "docs/internals/task-rules.md": "## Order"}),
    *((layout.includes_point_one_way, path, bad, good, others) for path, bad, good, others in (
        ("server/a/x.cc", '#include "server/a/b/y.h"', '#include "server/a/x.h"',
         {"server/a/x.h": "", "server/a/b/y.h": '#include "server/a/x.h"'}),
        ("server/web/page/a/x.js", 'import {y} from "../b/y.js";', 'import {z} from "./z.js";',
         {"server/web/page/a/z.js": "", "server/web/page/b/y.js": 'import "../a/z.js";'}),
        ("client/python/fila/_a/x.py", "def f():\n    from .._b import y", "from . import z",
         {"client/python/fila/_a/z.py": "", "client/python/fila/_b/y.py": "import fila._a.z"}))),
    (rules.comments_are_whole, "common/x.h", "// - A task without an id\n// gets\n//   one here.", "// - A task without an id gets\n// - one."),
    (rules.comments_are_whole, "common/x.cc", "// --- Rows\n// -------", "// Rows.\n// - one"),
    (rules.documents_link_to_what_exists, "README.md", "[a](docs/ABSENT.md)", "[a](README.md) [b](https://a.b/c.md)"),
    (rules.documents_link_to_what_exists, "common/x.cc", "// docs/ABSENT.md", "// docs"),
    (anchors.links_lead_to_headings, "docs/X.md", "# A `b`?\n[a](X.md#a)", "# A `b`?\n[a](X.md#a-b)"),
    (anchors.links_lead_to_headings, "docs/X.md", "# A\n```\n# a\n```\n[a](#a-1)", "# A\n# a\n[a](#a-1)"),
    *((anchors.alerts_name_their_runbooks, anchors.ALERTS, bad, '- alert: A\n runbook: "X.md#a"', {"X.md": "# A"})
      for bad in ("", "- alert: A", '- alert: A\n runbook: "X.md#b"', '- alert: A\n runbook: "Y.md#a"')),
    *((rules.algorithms_name_what_exists, "docs/internals/algorithms.md", f"| a | b | c | d | e | f |\n{bad}", "")
      for bad in ("| A | p | `server/absent.h` | unit: – | – | – |", "| A | p | – | unit: `Absent` | – | – |",
                  "| A | p | – | unit: – | `absent` | – |", "| A | p | – | unit: – | – | `absent_event` |")),
    (rules.metrics_are_documented, "server/metrics/catalog.cc", 'Metric("fila_a", Type::kGauge, {}, "A.", F),', ""),
    (rules.translation_shows_the_same, "docs/learn/roteiro.md", "| B | `fila absent` |", "> `fila`"),
    (lists.every_suite_is_listed, "tests/x/x_test.py", "#!/usr/bin/python3", '"""A module of a suite."""'),
    (lists.every_suite_is_listed, "tests/x/CMakeLists.txt", "fila_test(NAME x_tests SOURCES x.cc)", "add_library(x x.cc)"),
    (lists.every_suite_is_listed, "tests/suites.txt", "x web quick waits - tests/x/absent_test.sh", "x web quick waits - true"),
    (lists.every_suite_is_listed, "tests/suites.txt", "x web defualt waits - true", "# x web defualt waits - true"),
    (lists.the_plain_run_needs_one_build, "tests/suites.txt", "x web default waits nodes+asan:filad true",
     "x web default waits nodes+release:a,b true"),
    (lists.areas_are_documented, "tests/suites.txt", "x wep ci waits - true", ""),
    (lists.short_tests_exist, "tests/integration/short.txt", "Absent.*", "# Absent.*"),
    (lists.unlinted_files_exist, "tests/structure/unlinted.txt", "common/absent.h", "# common/absent.h"),
    *((circles.typescript_has_no_import_circle, "client/typescript/src/a.ts", bad, bad.replace("./b", "./d"),
       {"client/typescript/src/b.ts": 'import {c} from "./c.js";', "client/typescript/src/c.ts": 'import "./a.js";'})
      for bad in ('import type {B} from "./b.js";', 'export * from "./b.js";', 'let b: import("./b.js").B;')),
    *((sharing.tests_use_the_harness, path, bad, good) for path, bad, good in (
        ("tests/x/x.py", "def wait_until(what):", "def wait_until_empty():"),
        ("client/python/tests/x.py", "def _free_port():", "port = free_ports(1)"),
        ("tests/x/x.py", 'print(f"[ RUN      ] {name}")', "run(tests)"),
        ("tests/x/x.sh", "word='  FAILED  '", "echo FAILED"),
        ("tests/x/x.py", 'Popen([FILAD, "--id", "1", "--peers", peers])', 'Cluster(flags=("--peers", peers))'))),
]


def tracked_files():
    """The text files that git tracks, or would after `git add .`. Without git, all except build output."""
    try:
        listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard"], cwd=TOP, capture_output=True, text=True,
                                check=True).stdout.split("\n")
    except (OSError, subprocess.CalledProcessError):
        listed = [os.path.relpath(os.path.join(folder, name), TOP) for folder, _, names in os.walk(TOP) for name in names]
        listed = [path for path in listed if not path.startswith(("build/", "data/", ".git/", ".cache/"))]
    tree = {}
    for path in filter(None, listed):
        try:
            with open(os.path.join(TOP, path), encoding="utf-8") as file:
                tree[path] = file.read()
        except (UnicodeDecodeError, OSError):
            continue  # not text, or deleted
    return tree


def tool(*names):
    for name in names:
        for place in (None, os.path.join(TOP, ".cache/bin"), os.path.expanduser("~/go/bin")):
            found = shutil.which(name, path=place)
            if found:
                return found
    raise Skipped(f"{names[0]} is not at hand")


def output_of(command):
    done = subprocess.run(command, cwd=TOP, capture_output=True, text=True, check=False)
    said = (done.stdout + done.stderr).splitlines()
    return [] if done.returncode == 0 else [*said, f"{command[0]}: error: it ended with {done.returncode}"]


def clang_format(tree, formatter="clang-format-14"):
    compiled = "client/typescript/dist/"
    files = [path for path in tree if path.endswith((".h", ".cc", ".js")) and not path.startswith(compiled)]
    return [line for line in output_of([tool(formatter), "--dry-run", "-Werror", *files]) if ": error:" in line]


def a_formatter_that_dies_is_noticed(tree):
    return [] if clang_format(tree, "false") else ["a formatter that fails without a word passes"]


def a_full_folder_is_noticed(_):
    def found(files):
        return len(list(layout.folders_stay_small({f"server/a/{n}.h": "" for n in range(files)})))
    counts = found(layout.FOLDER_FILES_MAX), found(layout.FOLDER_FILES_MAX + 1)
    return [] if counts == (0, 1) else [f"at the limit and one above it, it found {counts}"]


def buf_lint(_):
    return output_of([tool("buf"), "lint"])


def alert_rules(_):
    return output_of([tool("promtool"), "check", "rules", "docker/alerts.yml"])


def planted(rule, path, bad, good, others=()):
    def test(_):
        problems = []
        if not list(rule(dict(others) | {path: bad})):
            problems.append(f"missed in {path}: {bad[:80]!r}")
        problems += [f"found without cause: {found}" for found in rule(dict(others) | {path: good})]
        return problems
    return test


def check(test, tree):
    if problems := list(test(tree)):
        raise Failed("\n".join(problems))


def main():
    tree = tracked_files()
    tests = [(f"Tree.{rule.__name__}", rule) for rule in RULES]
    tests += [(f"Format.{rule.__name__}", rule) for rule in (clang_format, alert_rules)]
    tests += [("Protos.buf_lint", buf_lint), ("Planted.dead_formatter", a_formatter_that_dies_is_noticed)]
    tests += [(f"Planted.{case[0].__name__}/{n}", planted(*case)) for n, case in enumerate(PLANTED)]
    tests.append(("Planted.full_folder", a_full_folder_is_noticed))
    uncovered = set(RULES) - {case[0] for case in PLANTED} - {layout.folders_stay_small}
    tests.append(("Planted.every_rule_is_tested", lambda _: [rule.__name__ for rule in uncovered]))
    sys.exit(run({name: functools.partial(check, test, tree) for name, test in tests}))


if __name__ == "__main__":
    main()
