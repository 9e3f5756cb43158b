"""What the shop's drivers in Python share. ../builds.py says what their commands do."""

import concurrent.futures
import json
import os
import sys
import time


def say(*words):
    """In one piece, and past Celery's redirection."""
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


def begin(task_id, attempt, job):
    """Returns how many seconds the job takes."""
    say("begins", task_id, attempt, job["id"], len(job["text"]))
    return job["ms"] / 1000


def fails(job, attempt):
    return attempt <= job["fails"] or time.time() < job["down_until"]


def serve(callers, add):
    def call(job):
        try:
            add(job)
            say("added", job["id"])
        except Exception as error:
            say("failed", job["id"], repr(error))

    with concurrent.futures.ThreadPoolExecutor(callers) as pool:
        for line in sys.stdin:
            pool.submit(call, json.loads(line))
