"""Starts a cluster and a browser, for the browser tests and for scripts/make-pictures.py."""

import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
PROGRAMS = TOP / "build/release/bin"
PATIENCE_SECONDS = 20
_given_ports = set()


class Skipped(Exception):
    """Why the tests can't run here."""


def wait_until(what, condition, seconds=PATIENCE_SECONDS):
    """Waits until the condition is true, and returns its value. Fails with `what` after `seconds`."""
    deadline = time.monotonic() + seconds
    while True:
        found = condition()
        if found:
            return found
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.05)


def free_ports(count):
    """The first of `count` free ports in a row. None is given twice, because its user may not listen yet."""
    while True:
        first = random.randrange(20000, 30000)
        ports = range(first, first + count)
        if _given_ports.intersection(ports):
            continue
        try:
            for port in ports:
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            _given_ports.update(ports)
            return first
        except OSError:
            continue


class Cluster:
    """Nodes on this machine. Use it in a `with` statement: at its end, they are gone."""

    def __init__(self, ids=(1, 2, 3), flags=(), environment=None):
        """`flags` are for all nodes, and `environment` is for `fila`."""
        self.ids, self.flags = ids, flags
        self.ports = free_ports(2 * len(self.ids))
        self.folder = tempfile.mkdtemp(prefix="fila-browser-")
        servers = ",".join(map(self.address, ids))
        self.environment = os.environ | {"FILA_SERVERS": servers} | (environment or {})
        self.processes = {}
        self.keep = False  # its folder, to see what went wrong

    def __enter__(self):
        for node in self.ids:
            self.start(node)
        wait_until("a leader", self.leader)
        return self

    def __exit__(self, *_):
        for node in self.ids:
            self.kill(node)
        if not self.keep:
            shutil.rmtree(self.folder, ignore_errors=True)

    def address(self, node):
        return f"127.0.0.1:{self.ports + node - 1}"

    def url(self, node):
        return f"http://127.0.0.1:{self.http_port(node)}"

    def http_port(self, node):
        return self.ports + len(self.ids) + node - 1

    def start(self, node, json_port=0):
        peers = ",".join(f"{self.address(other)}:{other}" for other in self.ids if other != node)
        with open(f"{self.folder}/{node}.log", "a", encoding="utf-8") as log:
            self.processes[node] = subprocess.Popen(
                [PROGRAMS / "filad", "--id", str(node), "--host", "127.0.0.1", "--port", str(self.ports + node - 1),
                 "--http_port", str(self.http_port(node)), "--json_port", str(json_port),
                 "--data_dir", f"{self.folder}/{node}", "--peers", peers, "--handover_interval", "1s", *self.flags],
                stdout=log, stderr=log)

    def kill(self, node):
        self.processes[node].send_signal(signal.SIGKILL)
        self.processes[node].wait()

    def fila(self, *arguments, text=None, check=True):
        """Runs `fila` and returns its output."""
        done = subprocess.run([PROGRAMS / "fila", "--timeout", f"{PATIENCE_SECONDS}s", *arguments], input=text,
                              env=self.environment, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)
        if check and done.returncode != 0:
            raise AssertionError(f"fila {' '.join(arguments)}: {done.stderr}")
        return done.stdout

    def status(self):
        """What `fila status --json` prints first: the nodes."""
        return json.loads(self.fila("status", "--json").splitlines()[0])

    def leader(self):
        try:
            return self.status().get("leader_id")
        except (AssertionError, IndexError):
            return None


@contextlib.contextmanager
def nginx(url, settings=""):
    """An nginx that serves `url` under /fila/, with its default settings apart from these. Yields that address."""
    with nginx_with(lambda at: f"server {{ listen {at}; location /fila/ {{ proxy_pass {url}/; {settings} }} }}") as address:
        yield f"http://{address}/fila"


@contextlib.contextmanager
def nginx_with(configuration):
    """An nginx whose http block has `configuration(address)`, for a free address. Yields that address."""
    program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin:{TOP}/.cache/bin")
    if program is None:
        raise Skipped("nginx is not installed")
    address = f"127.0.0.1:{free_ports(1)}"
    folders = " ".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "conf").write_text(
            f"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {folders} {configuration(address)} }}")
        with subprocess.Popen([program, "-p", folder, "-e", "log", "-c", "conf"]) as process:
            try:
                wait_until("nginx listens", pathlib.Path(folder, "pid").exists)
                yield address
            finally:
                process.kill()


def open_browser(width=1280, height=900):
    """A headless Chromium. Raises Skipped where there is none."""
    try:
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service
    except ImportError:
        raise Skipped("python3-selenium is not installed") from None
    driver = shutil.which("chromedriver")
    if driver is None or shutil.which("chromium") is None:
        raise Skipped("chromium and chromium-driver are not installed")
    options = webdriver.ChromeOptions()
    # Chromium's sandbox does not work for root or in most containers. The browser only opens pages of this test.
    for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
                     f"--window-size={width},{height}"):
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    return webdriver.Chrome(options=options, service=Service(driver))


def set_theme(browser, theme):
    """Lets the system want a light or a dark theme."""
    features = [{"name": "prefers-color-scheme", "value": theme}]
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})
