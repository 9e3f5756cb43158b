"""The rules of the source tree. Each takes the tracked files as {path: text}, and yields its violations as text."""

import os
import re

QUEUE = {"server/queue", "server/queue/rows", "server/queue/rules", "server/queue/machine", "server/queue/views"}
SHARED = {"server/common", "common"}
BELOW_THE_LIBRARY = {"client/cpp/include", "common", "protos"}
COMMAND = {"client/cli/base", "client/cpp/work", "client/cpp/cluster", "client/cpp/base", *BELOW_THE_LIBRARY}
# Which folders a folder can include. "protos" means generated headers, except those of gRPC services.
ARROWS = {
    "common": {"protos"},
    "server/common": {"common", "protos"},
    "server/algorithms": {*SHARED, "protos"},
    "server/queue": {*SHARED, "protos"},
    "server/queue/rows": {"server/queue", *SHARED, "protos"},
    "server/queue/rules": {"server/queue/rows", "server/queue", *SHARED, "protos"},
    "server/queue/machine": {"server/queue/rules", "server/queue/rows", "server/queue", *SHARED, "protos"},
    "server/queue/views": {"server/queue/rules", "server/queue/rows", "server/queue", *SHARED, "protos"},
    "server/replica": {"server/algorithms", *QUEUE, *SHARED, "protos"},
    "server/journal": {*SHARED, "protos"},
    "server/store": {*QUEUE, *SHARED, "protos"},
    "server/migration": {"server/journal", "server/store", *QUEUE, *SHARED, "protos"},
    "server/security": SHARED,
    "server/transport": {"server/security", *SHARED, "protos"},
    "server/frontend/shared/connections": SHARED,
    "server/schedules": {*SHARED, "protos"},
    "server/frontend/shared": {"server/frontend/shared/connections", "server/schedules", "server/security", *SHARED, "protos"},
    "server/frontend/grpc": {"server/frontend/shared", "server/frontend/shared/connections", "server/schedules", "server/security", *SHARED, "protos"},
    "server/frontend/legacy_json": {"server/frontend/shared", "server/frontend/shared/connections", "server/security", *SHARED, "protos"},
    "server/settings": SHARED,
    "server/health": {*SHARED, "protos"},
    "server/metrics": {*SHARED, "protos"},
    "server/frontend/http/server": {"server/frontend/shared/connections", "server/security", *SHARED},
    "server/frontend/http/api": {"server/frontend/shared", "server/frontend/shared/connections", "server/frontend/http/server", "server/security", *SHARED, "protos"},
    "server/web": {"server/frontend/http/server", *SHARED},
    "server/node": {"server/health", "server/migration", "server/replica", "server/journal", "server/schedules", "server/store", *QUEUE, *SHARED, "protos"},
    "client/cpp/include": {"protos"},
    "client/cpp/base": BELOW_THE_LIBRARY,
    "client/cpp/cluster": {"client/cpp/base", *BELOW_THE_LIBRARY},
    "client/cpp/produce": {"client/cpp/cluster", "client/cpp/base", *BELOW_THE_LIBRARY},
    "client/cpp/work": {"client/cpp/cluster", "client/cpp/base", *BELOW_THE_LIBRARY},
    "client/cpp": {"client/cpp/produce", "client/cpp/work", "client/cpp/cluster", "client/cpp/base", *BELOW_THE_LIBRARY},
    "client/cli": COMMAND,
    "client/cli/base": COMMAND,
    "client/cli/bench": COMMAND,
    "client/cli/cluster": COMMAND,
    "client/cli/queues": COMMAND,
    "client/cli/sets": {"client/cli/queues", *COMMAND},
    "client/cli/settings": {"client/cli/queues", *COMMAND},
    "client/cli/outbox": COMMAND,
    "client/cli/exec": COMMAND,
    "client/cli/post": {"client/cli/exec", *COMMAND},
    "client/cli/work": {"client/cli/exec", "client/cli/post", *COMMAND},
}
# Single headers that a folder can include as well, such as the interfaces between node, api and transport.
INTERFACES = {
    "server/node": {"server/metrics/instruments.h", "server/metrics/queue_choice.h", "server/metrics/reading.h", "server/metrics/stalls.h", "server/metrics/task_rates.h", "server/metrics/task_times.h", "server/frontend/shared/requests/backend.h", "server/transport/mesh.h", "server/transport/peer_events.h",
                    "server/frontend/shared/requests/local_reads.h", "server/transport/services/state_copy.h"},
    "server/health": {"server/frontend/shared/requests/local_reads.h"},
    # The handshake refuses nodes whose rules are too old. Requests of unchecked callers have the clients' limits.
    "server/transport": {"server/queue/apply_version.h", "server/frontend/shared/connections/request_parser.h"},
    # An imported task keeps the id that it was posted with.
    "client/cli/queues": {"client/cli/post/webhook.h"},
    # `fila apply` checks a file by the nodes' own rules.
    "client/cli/settings": {"server/frontend/shared/requests/queue_changes.h", "server/frontend/shared/requests/schedule_plan.h"},
    # A row's options are spelled as in the HTTP API. Delayed rows keep their order as imported tasks do.
    "client/cli/outbox": {"server/frontend/shared/requests/enqueue_plan.h", "server/frontend/http/api/json_fields.h", "client/cli/queues/due_order.h"},
    # `fila inspect` and `fila cluster snapshot --data-dir` read a stopped node's disk.
    "client/cli/cluster": {
        "server/journal/data_directory.h", "server/journal/journal.h", "server/store/live_store.h",
        "server/store/store.h", "server/store/tables/overlay_table.h", "server/store/snapshot_file.h",
        "server/queue/rows/table.h", "server/queue/machine/task_machine.h", "server/queue/views/views.h",
        "server/store/rocks/read_failure.h"},
}
# Folders with pure code: its results depend only on its arguments.
PURE = ("server/algorithms/", "server/replica/", "server/queue/")
# Where a library's headers can be included. These libraries are slow to compile or belong to one layer.
LIBRARIES = {
    r"grpcpp/|grpc/|.*\.grpc\.pb\.h": ("server/frontend/grpc/", "server/frontend/shared/requests/errors.", "server/transport/", "server/security/credentials.", "server/frontend/shared/connections/stream_meter.cc", "server/frontend/shared/connections/request_parser.cc", "server/frontend/http/api/call.", "server/frontend/http/api/rest_api.cc", "server/filad/grpc_threads.cc", "server/filad/grpc_message_limit.cc", "common/base/library_log.cc", "client/"),
    r"rocksdb/": ("server/store/",),
    r"glog/": ("server/common/log.h",),
    r"isa-l": ("server/common/consensus/crc32c.cc",),
    r"CLI/": ("server/settings/flags.cc", "client/"),
    r"toml\+\+/": ("server/settings/config_file.cc", "server/security/auth_file.cc", "client/cli/settings/keys.cc", "client/cli/settings/settings_file.cc"),
    r"openssl/": ("server/security/", "client/cpp/cluster/security.cc", "client/cli/post/webhook.cc", "client/cli/post/http_tls.cc",
                  "server/frontend/http/server/tls_stream.h", "server/web/assets.cc"),
    r"curl/|brotli/|zlib\.h|zstd\.h": ("client/cli/post/",),
    r"utf8\.h": ("common/text/",),
    r"libpq": ("client/cli/outbox/database.cc",),
    r"nlohmann/": ("client/", "server/frontend/legacy_json/legacy_message.cc", "server/frontend/shared/connections/stream_meter.cc", "server/filad/dashboard.cc", "server/frontend/http/api/openapi.cc", "server/frontend/http/api/wrong_byte.cc"),
    r"boost/": ("server/frontend/http/server/", "server/frontend/http/api/boost_json.cc", "server/frontend/http/api/json_value.cc", "server/frontend/legacy_json/gateway.cc", "server/frontend/legacy_json/session.", "server/frontend/legacy_json/text_dequeue."),
    r"systemd/": ("server/filad/service_reporter.cc",),
    r"prometheus/": ("server/metrics/text.cc",),
}
IMPURE = re.compile(
    r"#include <(thread|mutex|shared_mutex|condition_variable|future|semaphore|random|fstream|iostream|filesystem|ctime"
    r"|time\.h|unistd\.h|fcntl\.h|sys/\w+\.h|glog/.*|grpcpp/.*|rocksdb/.*)>"
    r'|#include "(absl/synchronization/.*|server/common/log\.h|glog/.*|grpcpp/.*|rocksdb/.*)"'
    r"|absl::Now\(|GetCurrentTimeNanos\(|\w+_clock::now\(|\bgettimeofday\(|\btime\(nullptr\)|\bgetenv\(|\bLOG\(|\bVLOG\("
    r"|\bstd::(thread|jthread|mutex|random_device|mt19937|cout|cerr)\b|\brand\(|absl::(Mutex|BitGen|SleepFor)\b")
SLEEP = re.compile(r"\b(sleep_for|sleep_until|SleepFor|usleep|nanosleep)\b|\bsleep\(")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
MACHINE_PATHS = re.compile(r"(?<![\w.])/(home|root|work)/\w|\.\./shared\b")

FILE_LINES_MAX = 620
TEST_LINES_MAX = 900
COLUMNS_MAX = 120


def sources(tree, *folders):
    """The C++ files below these folders, or all of them, as (path, lines)."""
    for path, text in sorted(tree.items()):
        if path.endswith((".h", ".cc")) and (not folders or path.startswith(folders)):
            yield path, text.split("\n")


def without_comment(line):
    return re.sub(r"//.*", "", line)


def folder_of(path):
    """The folder of ARROWS that the path belongs to, or None."""
    return max((f for f in ARROWS if path.startswith(f + "/")), key=len, default=None)


def target_of(include):
    """Which entry of ARROWS an #include "…" belongs to."""
    if include.endswith(".pb.h") and include.startswith(("fila/", "google/", "grpc/")):
        return "protos"
    return "client/cpp/include" if include.startswith("fila/") else folder_of(include)


def arrows(tree):
    for path, lines in sources(tree):
        here = folder_of(path)
        if here is None:
            continue
        for number, line in enumerate(lines, 1):
            match = re.match(r'#include "([^"]+)"', line)
            there = target_of(match.group(1)) if match else None
            if there in (None, here) or there in ARROWS[here] or match.group(1) in INTERFACES.get(here, ()):
                continue
            yield f"{path}:{number}: {here} may not include {match.group(1)}"


def purity(tree):
    for path, lines in sources(tree, *PURE):
        for number, line in enumerate(lines, 1):
            if IMPURE.search(without_comment(line) if not line.startswith("#") else line):
                yield f"{path}:{number}: not pure: {line.strip()}"


def libraries_in_their_place(tree):
    for path, lines in sources(tree, "common/", "server/", "client/"):
        for number, line in enumerate(lines, 1):
            match = re.match(r'#include [<"]([^">]+)[">]', line)
            for pattern, places in LIBRARIES.items():
                if match and re.match(pattern, match.group(1)) and not path.startswith(places):
                    yield f"{path}:{number}: {match.group(1)} belongs in {', '.join(places)}"


def grpc_internals_in_one_place(tree):
    for path, lines in sources(tree, "common/", "server/", "client/"):
        for number, line in enumerate(lines, 1):
            if "grpc::internal" in without_comment(line) and not path.startswith("server/frontend/grpc/core/method_table."):
                yield f"{path}:{number}: grpc::internal belongs in server/frontend/grpc/core/method_table (ADR 24)"


def task_states_in_one_place(tree):
    count = r"(meta_\.task_count|row\.(ready|leased|delayed|dead))\b"
    change = re.compile(rf"\brow(\.|->)state = |{count} [-+]?= |(\+\+|--)(\w+->)?{count}")
    for path, lines in sources(tree, "server/queue/machine/"):
        for number, line in enumerate(lines, 1):
            if change.search(without_comment(line)) and not path.endswith("/task_states.cc"):
                yield f"{path}:{number}: only TaskStates changes a task's state and the counts"


def client_sees_public_protos_only(tree):
    for path, lines in sources(tree, "client/"):
        for number, line in enumerate(lines, 1):
            if re.match(r'#include "fila/peer/', line):
                yield f"{path}:{number}: the client may not speak between nodes"


def no_sleeps_in_tests(tree):
    for path, lines in sources(tree, "tests/"):
        for number, line in enumerate(lines, 1):
            if SLEEP.search(without_comment(line)):
                yield f"{path}:{number}: a test waits for a condition, it never sleeps"


def nothing_left_unfinished(tree):
    for path, text in sorted(tree.items()):
        if path.startswith(("tests/structure/", "protos/third_party/")):
            continue
        for number, line in enumerate(text.split("\n"), 1):
            if UNFINISHED.search(line):
                yield f"{path}:{number}: unfinished: {line.strip()}"
            if MACHINE_PATHS.search(line):
                yield f"{path}:{number}: a path of one machine: {line.strip()}"


def proto_is_commented(tree):
    """Every service, rpc, message, enum, field and value has a comment on the line above it."""
    element = re.compile(r"\s*(service|rpc|message|enum|oneof) \w+|\s*(repeated |optional )?[\w.<>, ]+ \w+ = \d+|\s*\w+ = \d+;")
    for path, text in sorted(tree.items()):
        if not path.endswith(".proto") or path.startswith("protos/third_party/"):
            continue
        lines = text.split("\n")
        for number, line in enumerate(lines, 1):
            if element.match(line) and not re.match(r"\s*(reserved|option)\b", line):
                if not lines[number - 2].strip().startswith("//"):
                    yield f"{path}:{number}: no comment: {line.strip()}"


def headers_are_the_manual(tree):
    """A header starts with its purpose, and its include guard matches its path."""
    for path, lines in sources(tree, "common/", "server/", "client/"):
        if not path.endswith(".h"):
            continue
        if not lines[0].startswith("//"):
            yield f"{path}:1: a header starts by saying what it is for"
        guard = "FILA_" + re.sub(r"\W", "_", path).upper() + "_"
        if f"#ifndef {guard}" not in lines:
            yield f"{path}: the include guard is {guard}"


def files_hold_one_idea(tree):
    for path, lines in sources(tree, "common/", "server/", "client/", "tests/"):
        most = TEST_LINES_MAX if path.startswith("tests/") else FILE_LINES_MAX
        if len(lines) > most:
            yield f"{path}: {len(lines)} lines; a file holds one idea, in at most {most}"
        for number, line in enumerate(lines, 1):
            if len(line) > COLUMNS_MAX:
                yield f"{path}:{number}: longer than {COLUMNS_MAX} columns"


def comments_are_whole(tree):
    """A comment is not broken in mid-sentence far from the margin: formatters leave such lines when they move words."""
    comment = re.compile(r"(.*?)// *(\S.*)")
    for path, lines in sources(tree):
        for number, (line, below) in enumerate(zip(lines, lines[1:]), 1):
            one, other = comment.fullmatch(line), comment.fullmatch(below)
            if not one or not other or other[1].strip() or len(one[1]) != len(other[1]):
                continue
            drawn = re.search(r"[│┐┘]|\S {2,}\S", one[2] + "\n" + other[2]) and len(one[2].split()) > 1
            starts_anew = re.search(r"[.:;!?|`)]$", one[2]) or re.match(r"([-*+|=]|\d+\.) ", other[2])
            rule_line = re.fullmatch("-+", other[2])
            if rule_line or not drawn and not starts_anew and len(line) + 1 + len(other[2].split()[0]) <= COLUMNS_MAX - 10:
                yield f"{path}:{number}: a comment broken in mid-sentence: {line.strip()}"


def documents_link_to_what_exists(tree):
    """Relative links in Markdown files work, and the docs/ files that code cites exist."""
    folders = {os.path.dirname(path) for path in tree}
    for path, text in sorted(tree.items()):
        found = []
        if path.endswith(".md") and not path.startswith("protos/third_party/"):
            found = [os.path.normpath(os.path.join(os.path.dirname(path), link))
                     for link in re.findall(r"\]\(([^)#:\s]+)(?:#[^)]*)?\)", re.sub(r"`[^`]*`", "", text))]
        elif path.endswith((".h", ".cc", ".proto", ".sh")) or path in ("run-tests.sh", "run-local.sh"):
            found = re.findall(r"\bdocs/[\w/.-]+\.md\b", text)
        for link in found:
            if link.rstrip("/") not in tree and link.rstrip("/") not in folders:
                yield f"{path}: {link} is not there"


# The folders of the tests in the table of docs/internals/algorithms.md.
TEST_FOLDERS = {"unit": "tests/unit/", "stories": "tests/scenario/", "processes": "tests/integration/",
                "checker": "tests/simulation/"}


def algorithms_name_what_exists(tree):
    """The files, tests, planted bugs and events in docs/internals/algorithms.md exist, and no algorithm or bug is left out."""
    document = tree.get("docs/internals/algorithms.md")
    if document is None:
        return

    def text_below(folder):
        return "\n".join(text for path, text in tree.items() if path.startswith(folder))

    def ticked(cell):
        return re.findall(r"`([^`]+)`", cell)

    bugs = set(re.findall(r'(?:\{|ResizeBug\()"(\w+)",\s+\d+,\s+[\d"]', tree.get("tests/simulation/world/profile.cc", "")))
    absent = []
    for row in [line for line in document.split("\n") if line.startswith("| ")][1:]:
        _, _, code, tests, planted, seen = row.strip("| ").split(" | ")
        absent += [path for path in ticked(code) if path not in tree]
        absent += [bug for bug in ticked(planted) if bug not in bugs]
        absent += [event for event in ticked(seen) if re.fullmatch("[a-z_]+", event) and f'"{event}' not in text_below("server/")]
        for kinds, suites in (part.split(": ") for part in tests.split(" · ")):
            for folder in (TEST_FOLDERS[kind] for kind in kinds.split(", ")):
                for suite, _, test in (name.partition(".") for name in ticked(suites)):
                    if not re.search(rf"^TEST(_F|_P)?\({suite}, {test}", text_below(folder), re.MULTILINE):
                        absent.append(f"{suite}.{test or '*'} in {folder}")
    yield from (f"docs/internals/algorithms.md: {name} is not there" for name in absent)
    expected = bugs | {path for path in tree if re.fullmatch(r"server/algorithms/\w+\.h", path)}
    yield from (f"docs/internals/algorithms.md: {name} is left out" for name in sorted(expected - set(ticked(document))))


def metrics_are_documented(tree):
    """docs/reference/metrics.md has the metrics, types and labels of the catalog, in the same order. Alert rules use no others."""
    catalog = tree.get("server/metrics/catalog.cc")
    if catalog is None:
        return
    declared = [(name, kind.lower(), re.findall(r'"(\w+)"', labels))
                for name, kind, labels in re.findall(r'Metric\("(fila_\w+)",\s*Type::k(\w+),\s*\{([^}]*)\}', catalog)]
    rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in tree.get("docs/reference/metrics.md", "").split("\n")
            if line.startswith("| `fila_")]
    documented = [(row[0].strip("`"), row[1], re.findall(r"`(\w+)`", row[2])) for row in rows]
    yield from (f"docs/reference/metrics.md: {metric} is not as the catalog has it" for metric in documented if metric not in declared)
    yield from (f"docs/reference/metrics.md: {metric} is left out" for metric in declared if metric not in documented)
    if sorted(documented) == sorted(declared) and documented != declared:
        yield "docs/reference/metrics.md: its rows are in another order than the catalog's"
    yield from (f"docs/reference/metrics.md: {row[0]} has no meaning or nothing to do" for row in rows if len(row) < 5 or "" in row[3:5])
    names = {name for name, _, _ in declared}
    for used in re.findall(r"\bfila_[a-z_]+", tree.get("docker/alerts.yml", "")):
        if used not in names and re.sub(r"_(bucket|sum|count)$", "", used) not in names:
            yield f"docker/alerts.yml: no node has {used}"


def translation_shows_the_same(tree):
    """The tables of the demonstration have the same commands and outputs in both languages."""
    def shown(path):
        return [re.findall(r"`([^`]+)`", line) for line in tree.get(path, "").split("\n") if line.startswith("|")]

    one, other = shown("docs/learn/demo.md"), shown("docs/learn/roteiro.md")
    if len(one) != len(other):
        yield f"docs/learn/roteiro.md: {len(other)} rows, where docs/learn/demo.md has {len(one)}"
    yield from (f"docs/learn/roteiro.md: {b}, where docs/learn/demo.md has {a}" for a, b in zip(one, other) if a != b)


ALL = (arrows, purity, libraries_in_their_place, grpc_internals_in_one_place, client_sees_public_protos_only, no_sleeps_in_tests,
       task_states_in_one_place, nothing_left_unfinished, proto_is_commented, headers_are_the_manual, files_hold_one_idea,
       comments_are_whole, documents_link_to_what_exists, algorithms_name_what_exists, metrics_are_documented, translation_shows_the_same)
