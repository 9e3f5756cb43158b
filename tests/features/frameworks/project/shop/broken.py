"""A module whose import fails after it has declared a task."""

from shop.tasks import task


@task
def early():
    pass


raise ImportError("a package is missing")
