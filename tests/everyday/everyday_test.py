#!/usr/bin/python3
"""Plays a small shop's day with each client, changes one circumstance, and compares what the shop's owner sees.

A test is named Everyday/CLIENT.CHECK. The clients are celery, python, asyncio, go, typescript, cpp and stub.

  Story      the plain day goes as its story says
  Release    it is no worse than with the nodes and libraries of a release
  Settings   the limits that the manual advises make it no worse, because none is reached
  Distance   neither does a round trip of 40 ms
"""

import argparse
import collections
import concurrent.futures
import functools
import pathlib
import shutil
import sys
import tempfile
import traceback

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../behaviour"]

import builds
import jobs
import story
import verdicts
from harness import Failed, run
from shop import Shop
from sites import OwnSite, Site
from stage import Stage

Day = collections.namedtuple("Day", "client release settings network")


def play(servers, folder, day):
    driver = builds.driver_of(day.client, day.release, folder)
    with Stage(builds.tree_of(day.release) / "build/release/bin", folder / "-".join(day)) as stage:
        try:
            site = Site(servers) if servers else OwnSite(stage, distant=day.network == "distant")
            queues = jobs.ADVISED if day.settings == "advised" else jobs.NEEDED
            return story.play(Shop(stage, site, day.client, driver, queues))
        except Exception:
            raise Failed(f"{day}\n{traceback.format_exc()}{stage.last_words()}") from None


def checks_of(client, options):
    """For each check: the titles of its columns, the day that it compares with, and the day that it judges."""
    plain = Day(client, options.subject, "plain", "loopback")
    checks = {"Story": (("story", options.subject), None, plain),
              "Release": ((options.release, options.subject), plain._replace(release=options.release), plain),
              "Settings": (("plain", "advised"), plain, plain._replace(settings="advised")),
              "Distance": (("loopback", "40 ms"), plain, plain._replace(network="distant"))}
    return {f"{client}.{name}": checks[name] for name in (["Story"] if options.servers else checks)}


def check(begin, test, titles, reference, day):
    first, second = reference and begin(reference), begin(day)
    return verdicts.judge(test, titles, second.result(), first and first.result())


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", help="run only these, such as go, Distance or celery.Settings")
    parser.add_argument("--release", default="last", help="compare with this one (default last)")
    parser.add_argument("--subject", default="main", help="judge this release instead of main")
    parser.add_argument("--servers", help="play only the story, without its outage, on this idle cluster")
    parser.add_argument("--jobs", type=int, default=4, help="how many days are played at a time (default 4)")
    options = parser.parse_args()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-everyday-"))
    side_by_side = 1 if options.servers else options.jobs  # a cluster's counters can't tell two shops apart
    with concurrent.futures.ThreadPoolExecutor(side_by_side) as days:
        begin = builds.once(functools.partial(days.submit, play, options.servers, folder))
        tests = {f"Everyday/{test}": functools.partial(check, begin, test, *parts)
                 for client in builds.CLIENTS for test, parts in checks_of(client, options).items()}
        code = run(tests, jobs=side_by_side, patterns=options.patterns)
    if code == 1:
        print(f"logs are kept in {folder}")
    else:
        shutil.rmtree(folder)
    sys.exit(code)


if __name__ == "__main__":
    main()
