"""Tasks that a worker finds by the name of their module."""

import asyncio
import os
import threading
import time

from asgiref.sync import sync_to_async
from django.core.cache import caches
from django.db import connection
from django.dispatch import receiver
from django.utils import timezone, translation

import fila
import fila.django
from fila.v1 import queue_pb2
from shop.models import Note

try:
    from django.tasks import signals, task
except ImportError:
    from django_tasks import signals, task


mail_task = task(queue_name="Big Mail")
released = threading.Event()
caches_seen = set()


class OutOfStock(Exception):
    pass


@task
def echo(*args, **kwargs):
    return [args, kwargs]


@task
def note(text):
    return Note.objects.create(text=text).text


@task
async def note_async(text):
    await asyncio.sleep(0.01)
    return (await Note.objects.acreate(text=text)).text


@task
async def note_on_thread(text):
    return (await asyncio.to_thread(Note.objects.create, text=text)).text


@task
def hidden_async():
    """As under a decorator that knows nothing of `async def`."""
    async def own_id():
        return fila.django.current_task().id
    return own_id()


@task
def until_it_is_over():
    while not fila.django.current_task().lease_lost:
        time.sleep(0.02)


@task
def count_notes(text):
    return Note.objects.filter(text=text).count()


@task
async def count_notes_async(text):
    return await Note.objects.filter(text=text).acount()


@task
def chain(text):
    note.enqueue(text)


@task(takes_context=True)
def fail(context, attempts, text="none left"):
    if context.attempt <= attempts:
        try:
            {}["key"]
        except KeyError as error:
            raise OutOfStock(text) from error
    return [context.attempt, context.task_result.id]


@task
async def fail_async():
    raise ValueError("on the loop")


@task
def reject():
    raise fila.Reject("no such address")


@task
def make(kind):
    return object() if kind == "object" else "x" * 70_000


@task(queue_name="Big Mail", priority=7)
def wait_for_file(path):
    while not os.path.exists(path):
        time.sleep(0.02)


@task
async def meet(others):
    """Ends only when so many others are in a query too, which takes a thread and a connection for each."""
    def query():
        with connection.cursor() as cursor:
            while True:
                cursor.execute("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%meeting%' AND pid != "
                               "pg_backend_pid() UNION ALL SELECT count(*) FROM shop_note WHERE text = 'met'")
                (present,), (met,) = cursor.fetchall()
                if present >= others or met:
                    return Note.objects.create(text="met").text
                time.sleep(0.02)
    return await sync_to_async(query)()


@task(takes_context=True)
def end(context, how):
    delivery = fila.django.current_task()
    if how == "dead" or (how == "retry" and context.attempt == 1):
        raise OutOfStock(how)
    if how == "reject":
        raise fila.Reject(how)
    if how == "later" and not delivery.snoozes:
        raise fila.Later(0)
    if how == "cancel":
        end.get_backend().client.cancel(delivery.queue, delivery.id)
    if how == "lost" and context.attempt == 1:
        lease = queue_pb2.LeaseRef(task_id=delivery.id, lease_token=delivery.lease_token)
        end.get_backend().client.call(queue_pb2.ExtendLeaseRequest(leases=[lease], lease_duration={"seconds": 1}))
        while not end.get_backend().get_result(delivery.id).errors:
            time.sleep(0.02)
    if how == "hang":
        released.wait()
    return "x" * 70_000 if how == "large" else len(context.task_result.errors)


@task(takes_context=True)
async def end_async(context, how):
    return await (asyncio.Event().wait() if how == "hang" else sync_to_async(end.func)(context, how))


@task
def travel():
    found = translation.get_language(), timezone.get_current_timezone_name()
    translation.activate("pt")
    timezone.activate("Asia/Tokyo")
    return found


@task
async def travel_async():
    return travel.func()


@task
def use_cache():
    caches_seen.add(caches["default"])


def undeclared():
    Note.objects.create(text="undeclared has run")


@receiver([signals.task_started, signals.task_finished])
def note_signal(task_result, **_):
    if task_result.args[:1] == ["with signals"]:
        Note.objects.create(text=f"{task_result.id} {task_result.status}")
