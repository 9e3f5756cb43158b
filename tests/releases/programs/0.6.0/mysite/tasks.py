"""The tasks of django_site.py."""

from django_tasks import task

import fila
import fila.django


@task(queue_name="mail")
def welcome(name):
    current = fila.django.current_task()
    return [name, current.queue, current.group, current.priority]


@task
async def double(number):
    if number < 0:
        raise fila.Reject("it is negative")
    return 2 * number
