"""The settings of django_site.py."""

import os

SECRET_KEY = "for tests"
TIME_ZONE = "UTC"
INSTALLED_APPS = ["django_tasks", "fila.django", "mysite"]
TASKS = {"default": {"BACKEND": "fila.django.Backend", "QUEUES": ["default", "mail"],
                     "OPTIONS": {"SERVERS": os.environ["FILA_SERVERS"], "PREFIX": "site-"}}}
