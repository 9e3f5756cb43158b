"""Tasks in a module that nothing imports."""

try:
    from django.tasks import task as background
except ImportError:
    from django_tasks import task as background


@background(priority=1)
def hidden():
    return "found"
