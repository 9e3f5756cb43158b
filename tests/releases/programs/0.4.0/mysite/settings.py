"""The settings of django_site.py. Frozen: never edit it."""

import os

SECRET_KEY = "for tests"
TIME_ZONE = "UTC"
INSTALLED_APPS = ["django_tasks", "fila.django", "mysite"]
TASKS = {"default": {"BACKEND": "fila.django.Backend", "QUEUES": ["default", "mail"],
                     "OPTIONS": {"SERVERS": os.environ["FILA_SERVERS"], "PREFIX": "site-", "TIMEOUT": 60}}}
