"""A real proxy in front of nodes."""

import contextlib
import os
import pathlib
import subprocess
import tempfile

from .basics import TOP, wait_until
from .ports import free_address
from .runner import need


@contextlib.contextmanager
def nginx(url, settings=""):
    """An nginx that serves `url` under /fila/, with its default settings apart from these. Yields that address."""
    location = f"location /fila/ {{ proxy_pass {url}/; {settings} }}"
    with nginx_with(lambda at: f"server {{ listen {at}; {location} }}") as address:
        yield f"http://{address}/fila"


@contextlib.contextmanager
def nginx_with(configuration):
    """An nginx whose http block has `configuration(address)`, for a free address. Yields that address."""
    program, address = need("nginx", f"{os.environ['PATH']}:/usr/sbin:{TOP}/.cache/bin"), free_address()
    folders = " ".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "conf").write_text("daemon off; master_process off; pid pid; events {} "
                                                f"http {{ access_log off; {folders} {configuration(address)} }}")
        with subprocess.Popen([program, "-p", folder, "-e", "log", "-c", "conf"]) as process:
            try:
                wait_until("nginx listens", pathlib.Path(folder, "pid").exists)
                yield address
            finally:
                process.kill()
