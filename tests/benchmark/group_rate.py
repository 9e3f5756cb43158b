#!/usr/bin/python3
"""Measures how much of its rate a group with a backlog gets, by the starts of a Python worker's handlers.

The group has the default burst. It is alone in its queue, or beside a backlog of tasks without a rate. Groups take
turns, so the worker must be fast enough to give each of them that rate. The script uses the cluster of FILA_SERVERS, or
that of ./run-local.sh, and deletes its queues afterwards.
"""

import argparse
import itertools
import os
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "client/python"))

import fila  # noqa: E402
from fila.v1 import admin_pb2  # noqa: E402

WARM_UP_SECONDS = 1.0  # the burst does not count
TASKS_PER_SECOND_MOST = 10_000  # of a worker; the backlog must last
BESIDE = {"nothing": [], "ungrouped": [""], "groups": ["ana", "bob"]}


def measure(options: argparse.Namespace, rate: float, beside: str, handler_ms: float, prefetch: str) -> str:
    queue, seconds = f"group-rate-{os.getpid()}", WARM_UP_SECONDS + options.seconds
    starts: list[tuple[float, str]] = []
    with fila.Client() as client:
        client.call(admin_pb2.CreateQueueRequest(queue=queue))
        client.call(admin_pb2.UpdateGroupRequest(queue=queue, group="rated", settings={"rate": {"per_second": rate}}))
        client.enqueue_many(queue, [fila.NewTask("", group="rated")] * int(rate * (seconds + 1) + 5))
        speed = options.concurrency * 1000 / handler_ms if handler_ms else TASKS_PER_SECOND_MOST
        for group in BESIDE[beside]:
            client.enqueue_many(queue, [fila.NewTask("", group=group)] * int(speed * seconds / len(BESIDE[beside]) + 1))

        @fila.worker(queue, concurrency=options.concurrency, prefetch=None if prefetch == "default" else int(prefetch))
        def handle(task: fila.Task) -> None:
            starts.append((time.monotonic(), task.group))
            if starts[-1][0] > starts[0][0] + seconds:
                client.stop()
            if handler_ms:
                time.sleep(handler_ms / 1000)

        client.run(handle)
        client.call(admin_pb2.DeleteQueueRequest(queue=queue, force=True))
    counted = [(when, group) for when, group in starts if when > starts[0][0] + WARM_UP_SECONDS]
    rated = [when for when, group in counted if group == "rated"]
    share = (len(rated) - 1) / (rated[-1] - rated[0]) / rate if len(rated) > 1 else 0.0
    return f"{share:.2f} of its rate, and {(len(counted) - len(rated)) / options.seconds:.0f} other tasks/s"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    default = "default: %(default)s"
    parser.add_argument("--rates", type=float, nargs="+", default=[2, 10, 19, 50], help=f"per second; {default}")
    parser.add_argument("--beside", choices=BESIDE, nargs="+", default=list(BESIDE), help="default: all")
    parser.add_argument("--handler-ms", type=float, nargs="+", default=[0, 15], help=default)
    parser.add_argument("--prefetch", nargs="+", default=["default", "20", "500"], help=default)
    parser.add_argument("--concurrency", type=int, default=4, help=default)
    parser.add_argument("--seconds", type=float, default=4, help=f"for each combination; {default}")
    options = parser.parse_args()
    for each in itertools.product(options.rates, options.beside, options.handler_ms, options.prefetch):
        print("{:g}/s beside {}, handlers of {:g} ms, prefetch {}:".format(*each), measure(options, *each), flush=True)


if __name__ == "__main__":
    main()
