"""usage: python3 -m sweep.drivers VIA JOB"""

import importlib
import json
import os
import sys
import threading
import traceback

from ..job import Job

MODULES = {"py": "with_threads", "aio": "with_asyncio", "celery": "with_celery", "django": "with_django"}


def fail(arguments: threading.ExceptHookArgs) -> None:
    """The other callers would go on, and the row would look fine."""
    traceback.print_exception(arguments.exc_value)
    os._exit(1)


threading.excepthook = fail
importlib.import_module(f"sweep.drivers.{MODULES[sys.argv[1]]}").main(Job(**json.loads(sys.argv[2])))
