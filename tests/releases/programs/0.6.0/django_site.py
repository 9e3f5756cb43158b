"""A Django project that uses the backend as the release's manual shows."""

import importlib
import os
import subprocess
import sys
import time
from datetime import timedelta

import django
from django.utils import timezone
from django_tasks import default_task_backend as backend

import fila.django
import fila.testing

os.environ["DJANGO_SETTINGS_MODULE"] = "mysite.settings"
django.setup()
tasks = importlib.import_module("mysite.tasks")


def finished(result):
    until = time.monotonic() + 120
    while not result.is_finished:
        assert time.monotonic() < until, result
        time.sleep(0.05)
        result.refresh()
    return result


welcome = fila.django.with_options(tasks.welcome.using(priority=10), group="ana", replace_key="ana")
draft, final = welcome.enqueue("draft"), welcome.enqueue(name="Ana")
later = tasks.double.using(run_after=timezone.now() + timedelta(days=1)).enqueue(1)
# A worker of a later version must understand this payload, because schedules store it.
stored = backend.client.enqueue(backend.queue("default"), {"task": "mysite.tasks.double", "args": [4]})

with subprocess.Popen([sys.executable, "-B", "-m", "django", "fila_worker", "--concurrency", "2"]) as worker:
    try:
        assert finished(final).return_value == ["Ana", "site-mail", "ana", 7], final
        assert tasks.welcome.get_result(final.id).kwargs == {"name": "Ana"}
        assert finished(draft).status == "FAILED"
        assert finished(tasks.double.enqueue(21)).return_value == 42
        assert "it is negative" in finished(tasks.double.enqueue(-1)).errors[-1].traceback
        backend.client.wait(stored, timeout=60)
        assert tasks.double.get_result(later.id).status == "READY"
        assert backend.client.cancel(backend.queue("default"), later.id)
    finally:
        worker.terminate()
assert worker.returncode == 0, worker.returncode

with fila.testing.DjangoCluster() as cluster:
    tasks.double.enqueue(-1)
    cluster.clear()
    result = tasks.double.enqueue(2)
    assert cluster.run_tasks() == 1 and finished(result).return_value == 4
