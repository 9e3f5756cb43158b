"""The application of celery_app.py with a broadcast queue, for celery_control_test.py."""

from celery_app import app, note
from kombu.common import Broadcast

app.conf.task_queues = [*app.conf.task_queues, Broadcast("news")]


@app.task(name="ask")
def ask(key, task_id):
    """Uses remote control from inside a pool."""
    app.control.revoke(task_id)
    note(key)
