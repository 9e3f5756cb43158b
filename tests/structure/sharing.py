"""A rule, like those of rules.py, that keeps what tests share in one place."""

import re

# The homes, the tests of the runners, and programs that must work without them.
EXEMPT = re.compile(r"tests/harness/|tests/support/(results|suites)\.sh|client/python/fila/|examples/|client/sandbox/"
                    r"|tests/structure/(sharing|structure_test|runner_test)\.py|tests/releases/programs/[^/]+/")
COPIES = {
    r"def _?wait_until\(": "use harness.wait_until",
    r"def _?free_(base_)?(ports?|address)\(": "use harness.free_ports",
    r"\[ RUN {6}\]| {6}OK ?[]'\"]| (FAILED|SKIPPED) {1,2}[]'\"]": "use harness.run or tests/support/results.sh",
    r"(?i)filad\b.*\"--id\b|Popen\(.*filad\b.*\"--port\b": "use harness.cluster.Cluster",
}


def tests_use_the_harness(tree):
    for path, text in sorted(tree.items()):
        if path.endswith((".py", ".sh")) and not EXEMPT.match(path):
            for number, line in enumerate(text.split("\n"), 1):
                yield from (f"{path}:{number}: {advice}" for copy, advice in COPIES.items() if re.search(copy, line))
