"""The application of celery_app.py with a broadcast queue, for celery_control_test.py."""

from celery_app import app, note
from kombu.common import Broadcast

from fila._celery.steps import Mingle

app.conf.task_queues = [*app.conf.task_queues, Broadcast("news")]
Mingle.patience = {"limit": 1, "timeout": 120}  # a busy machine can need more than Celery's one second


@app.task(name="ask")
def ask(key, task_id):
    """Uses remote control from inside a pool."""
    app.control.revoke(task_id)
    note(key)
