"""A module that must never be imported."""

from shop.models import Note

Note.objects.create(text="undeclared has run")


def main():
    pass
