"""The settings for with_django.py."""

import os

SECRET_KEY = "sweep"
USE_TZ = True
INSTALLED_APPS = ["fila.django"]
TASKS = {"default": {"BACKEND": "fila.django.Backend", "QUEUES": ["default"],
                     "OPTIONS": {"PREFIX": f"{os.environ['SWEEP_QUEUE']}-"}}}
