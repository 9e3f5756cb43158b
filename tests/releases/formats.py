"""The guard for formats: whatever a release has stored, steps must lead from it to the formats of this build."""

import re
import unittest

from releases import RELEASES, TOP

STEPS = "server/migration/steps.cc"
STORE = "server/store/format_version.h"
JOURNAL = "server/journal/format.h"
HANDSHAKE = "server/transport/handshake.h"
# Where the code has each number of releases.json.
NEWEST = {"journal": (JOURNAL, "kFormatVersion"),
          "store": (STORE, "kFormatVersion"),
          "backup": (STORE, "kFormatVersion"),
          "peer": (HANDSHAKE, "kPeerFormatVersion"),
          "apply": ("server/queue/apply_version.h", "kApplyVersion")}
# Old and new store formats with no step between them, because every state of the old one is also one of the new one.
# Formats 6 to 8 and 11 only added kinds of rows, and fields that may be missing. Formats 9 and 10 have only new rules.
SAME_ROWS = {(5, 11), (6, 11), (7, 11), (8, 11), (9, 11), (10, 11)}


def read_sources():
    return {path: (TOP / path).read_text() for path in (STEPS, *(path for path, _ in NEWEST.values()))}


def constant(sources, path, name):
    return int(re.search(rf"constexpr \w+ {name} = (\d+);", sources[path])[1])


def opens(sources, kind, number):
    """As in steps.cc, steps run only up to the first format that the build uses as it is."""
    newest = constant(sources, *NEWEST[kind])
    step, first, same = (("JournalStep", newest, ()) if kind == "journal" else
                         ("StoreStep", constant(sources, STORE, "kFirstFormatVersion"), SAME_ROWS))
    steps = {int(old): int(new) for old, new in re.findall(step + r"\{\.from = (\d+), \.to = (\d+)", sources[STEPS])}
    while number < steps.get(number, 0) <= first:
        number = steps[number]
    return number == newest or (number >= first and (number, newest) in same)


def left_behind(sources):
    """The data of releases that a build from these sources would refuse or misread."""
    return [f"{kind} of {release['name']}" for release in RELEASES for kind in ("journal", "store", "backup")
            if release["formats"][kind] and not opens(sources, kind, release["formats"][kind])]


class Formats(unittest.TestCase):
    def setUp(self):
        self.sources = read_sources()

    def test_no_number_falls(self):
        for kind, place in NEWEST.items():
            numbers = [release["formats"][kind] or 0 for release in RELEASES] + [constant(self.sources, *place)]
            self.assertEqual(numbers, sorted(numbers), kind)

    def test_migration_steps_lead_from_each_release_to_todays(self):
        self.assertEqual(left_behind(self.sources), [],
                         f"add steps to {STEPS}; for the store, also raise kFirstFormatVersion so that they run")

    def test_the_newest_release_can_be_a_peer(self):
        formats = RELEASES[-1]["formats"]
        self.assertEqual(constant(self.sources, *NEWEST["peer"]), formats["peer"],
                         "a release refuses a higher peer format")
        self.assertEqual(constant(self.sources, NEWEST["apply"][0], "kApplyVersionOldest"), formats["apply"],
                         "a rolling upgrade comes from the last release, and only from it")


class Guard(unittest.TestCase):
    """Changes a copy of the sources as somebody does who adds a format."""

    def setUp(self):
        self.sources = read_sources()
        self.first = constant(self.sources, STORE, "kFirstFormatVersion")
        self.today = constant(self.sources, STORE, "kFormatVersion")

    def change(self, path, name, number):
        self.sources[path] = re.sub(rf"\b{name} = \d+;", f"{name} = {number};", self.sources[path])

    def add_steps(self, step, *numbers):
        self.sources[STEPS] += "".join(f"{step}{{.from = {old}, .to = {old + 1}}}" for old in numbers)

    def assert_left_behind(self, *kinds):
        self.assertEqual(left_behind(self.sources), [f"{kind} of {release['name']}" for release in RELEASES
                                                     for kind in kinds if release["formats"][kind]])

    def test_a_new_store_format_needs_a_step(self):
        self.change(STORE, "kFormatVersion", self.today + 1)
        self.assert_left_behind("store", "backup")
        self.change(STORE, "kFirstFormatVersion", self.today + 1)
        self.assert_left_behind("store", "backup")

    def test_a_step_counts_only_if_nodes_would_run_it(self):
        self.change(STORE, "kFormatVersion", self.today + 1)
        self.add_steps("StoreStep", *range(self.first, self.today + 1))
        self.assert_left_behind("store", "backup")
        self.change(STORE, "kFirstFormatVersion", self.today + 1)
        self.assert_left_behind()

    def test_a_new_journal_format_needs_a_step(self):
        today = constant(self.sources, JOURNAL, "kFormatVersion")
        self.change(JOURNAL, "kFormatVersion", today + 1)
        self.assert_left_behind("journal")
        self.add_steps("JournalStep", today)
        self.assert_left_behind()
