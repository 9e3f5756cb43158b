"""Rules, like those of rules.py, for links to a part of a page."""

import collections
import os
import re

ALERTS = "docker/alerts.yml"


def without_code_blocks(text):
    return re.sub(r"^```.*?^```", "", text, flags=re.M | re.S)


def anchors_of(text):
    """As GitHub names them: a repeated heading gets a number."""
    headings = re.findall(r"^#+ (.*)", without_code_blocks(text), re.M)
    names = collections.Counter(re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings)
    return {f"{name}-{n}" if n else name for name, count in names.items() for n in range(count)}


def links_lead_to_headings(tree):
    pages = {path: anchors_of(text) for path, text in tree.items() if path.endswith(".md")}
    for path in sorted(pages):
        for link, anchor in re.findall(r"\]\(([^)#:\s]*)#([^)]*)\)", without_code_blocks(tree[path])):
            page = os.path.normpath(os.path.join(os.path.dirname(path), link)) if link else path
            if page in pages and anchor not in pages[page]:
                yield f"{path}: {page} has no heading #{anchor}"


def cited_rules_exist(tree):
    """Code cites a rule by its name in bold in the protocol, or by its heading in the rules for tasks."""
    names = {*re.findall(r"\*\*(.+?)\.?\*\*", tree.get("docs/internals/protocol.md", "")),
             *re.findall(r"^#+ (.*)", tree.get("docs/internals/task-rules.md", ""), re.M)}
    for path in sorted(path for path in tree if path.endswith((".h", ".cc"))):
        comments = " ".join(re.findall(r"// *(.*)", tree[path]))
        for cited in re.findall(r'\b[Rr]ules? ((?:"[^"]+"(?:, | and )?)+)', comments):
            for name in sorted(set(re.findall(r'"([^"]+)"', cited)) - names):
                yield f'{path}: no rule is called "{name}"'


def alerts_name_their_runbooks(tree):
    _, *alerts = tree[ALERTS].split("- alert: ")
    if not alerts:
        yield f"{ALERTS}: it has no alert"
    for alert in alerts:
        runbook = re.search(r'runbook: "(.+)#(.+)"', alert)
        if not runbook or runbook[2] not in anchors_of(tree.get(runbook[1], "")):
            yield f"{ALERTS}: {alert.split()[0]} names no section of the manual as its runbook"
