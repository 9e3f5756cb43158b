"""The same, with a decorator of the project's own."""

from shop.tasks import mail_task


def monthly():
    return "found"


monthly_task = mail_task(monthly)
