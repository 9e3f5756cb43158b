"""The settings of django_test.py and its workers. TEST_SETTINGS has changes, as JSON."""

import json
import os

CHANGES = json.loads(os.environ.get("TEST_SETTINGS", "{}"))
SECRET_KEY = "for tests"
INSTALLED_APPS = CHANGES.get("apps", ["shop", "fila.django"])
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = CHANGES.get("use_tz", True)
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": os.environ["TEST_POSTGRES"],
                         "NAME": "postgres", "USER": "postgres", **CHANGES.get("database", {})}}
DATABASES["second"] = dict(DATABASES["default"])  # with transactions of its own
DATABASES["sqlite"] = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
TASKS = {"default": {"BACKEND": "fila.django.Backend", "QUEUES": CHANGES.get("queues", ["default", "Big Mail"]),
                     "OPTIONS": CHANGES.get("options", {})}}
