"""Handlers of Fila's own that use the ORM."""

import functools

import fila
from shop.models import Note


@fila.worker("plain")
def plain(task):
    Note.objects.create(text=task.text)


@fila.worker("async")
async def on_loop(task):
    await Note.objects.acreate(text=task.text)


def hide(function):
    return functools.wraps(function)(lambda task: function(task))


@fila.worker("hidden")
@hide
async def hidden(task):
    await Note.objects.acreate(text=task.text)
