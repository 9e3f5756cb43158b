"""A Django task, and its producer."""

import django
from django_tasks import task

from ..job import Job, letters
from . import report, share, wait_for_start


@task()
def echo(text: str) -> int:
    return 1


def main(job: Job) -> None:
    payload = letters(job.size)
    django.setup()
    wait_for_start()
    share(job, lambda _: echo.enqueue(payload))
    report([])
