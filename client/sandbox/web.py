"""The sandbox's web server. It has all of the page's files itself, so the page needs no node."""

import base64
import contextlib
import hashlib
import http.server
import json
import pathlib
import re
import socketserver
import urllib.parse
from typing import Any

from clients import TooMany
from controls import Sandbox, Wrong
from nodes import HOST, Node

PAGE = pathlib.Path(__file__).with_name("page")
BODY_BYTES_MAX = 8192
TYPES = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", ".html": "text/html",
         ".json": "application/json"}
POLICY = ("default-src 'none'; script-src 'self'{}; style-src 'self'; img-src 'self'; connect-src 'self'; "
          "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'")
HEADERS = {"X-Content-Type-Options": "nosniff", "Cache-Control": "no-store"}
# Any port, because a tunnel can change it.
OWN_HOST = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:\d+)?", re.IGNORECASE)
NEEDED = re.compile(rb'(?:from |href=|src=)"([\w./-]+\.(?:js|css|svg))"')
INLINE_SCRIPT = re.compile(rb"<script>(.*?)</script>", re.DOTALL)


def node_file(node: Node, path: str) -> bytes:
    with node.open(path, seconds=30) as answer:
        if answer.status != 200:
            raise OSError(f"this filad has no {path}; build it again")
        return answer.read()


def page_files(node: Node) -> dict[str, bytes]:
    """By path: the sandbox's own files, and all modules and styles of the node's page that they need."""
    files: dict[str, bytes] = {}
    paths = ["/index.html"]
    for path in paths:
        if path in files:
            continue
        if path.startswith(("/index.html", "/sandbox/")):
            files[path] = (PAGE / path.rpartition("/")[2]).read_bytes()
        else:
            files[path] = node_file(node, path)
        paths += [urllib.parse.urljoin(path, name.decode()) for name in NEEDED.findall(files[path])]
    if script := INLINE_SCRIPT.search(node_file(node, "/")):  # it loads the page again if a file was lost
        files["/index.html"] = files["/index.html"].replace(b"</title>", b"</title>" + script[0])
    return files


def policy_for(page: bytes) -> str:
    """Allows only our own files, and the script that stands in the page itself."""
    hashes = (base64.b64encode(hashlib.sha256(script).digest()).decode() for script in INLINE_SCRIPT.findall(page))
    return POLICY.format("".join(f" 'sha256-{text}'" for text in hashes))


class Server(socketserver.ThreadingTCPServer):
    """Takes its port at once. Give it `sandbox` and `files` before it serves."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = 64
    sandbox: Sandbox
    files: dict[str, bytes]

    def __init__(self, port: int, *, in_container: bool) -> None:
        # Docker forwards a published port to the container's own address, not to its loopback.
        super().__init__(("0.0.0.0" if in_container else HOST, port), Handler)
        self.in_container = in_container


class Handler(http.server.BaseHTTPRequestHandler):
    server: Server
    timeout = 30

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # the browser has left
            super().handle()

    def log_message(self, *_: Any, **__: Any) -> None:
        pass

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        # Another site may link to the page, but can neither read nor frame it.
        if not self._is_own_host() or (path != "/" and self._is_from_another_site()):
            return self._refuse()
        path = "/index.html" if path == "/" else path
        if path == "/sandbox/state":
            known = re.fullmatch(r"events_known=([0-9]{1,15})", query)
            state = self.server.sandbox.state(int(known[1]) if known else 0)
            if self.server.in_container:  # the nodes' own pages are not published
                state["nodes"] = [node | {"url": None} for node in state["nodes"]]
            return self._answer(200, state)
        if path not in self.server.files:
            return self._answer(404, {"message": "There is no such page."})
        self._send(200, TYPES[pathlib.PurePath(path).suffix], self.server.files[path])

    def do_POST(self) -> None:
        # A form can't send this type, and another site's script would need a permission that it never gets.
        is_json = self.headers.get_content_type() == "application/json"
        if not self._is_own_host() or self._is_from_another_site() or not is_json:
            return self._refuse()
        if self.path != "/sandbox/actions":
            return self._answer(404, {"message": "There is no such page."})
        size = self.headers.get("Content-Length", "")
        if not re.fullmatch("[0-9]{1,9}", size) or int(size) > BODY_BYTES_MAX:
            return self._answer(413, {"message": f"Send a Content-Length of at most {BODY_BYTES_MAX}."})
        try:
            self._answer(200, self.server.sandbox.act(json.loads(self.rfile.read(int(size)))))
        except (Wrong, ValueError, RecursionError) as error:
            self._answer(400, {"message": str(error)})
        except TooMany as error:
            self._answer(429, {"message": f"Too many are {error}.", "details": [{"reason": str(error)}]})

    def _is_own_host(self) -> bool:
        """Another site can point its own name at this machine."""
        return bool(OWN_HOST.fullmatch(self.headers.get("Host", "")))

    def _is_from_another_site(self) -> bool:
        own = f"http://{self.headers['Host']}"
        return (self.headers.get("Origin", own) != own
                or self.headers.get("Sec-Fetch-Site", "none") not in ("same-origin", "none"))

    def _refuse(self) -> None:
        self._answer(403, {"message": f"The sandbox only takes JSON from its own page, at {HOST} or localhost."})

    def _answer(self, status: int, value: object) -> None:
        self._send(status, TYPES[".json"], json.dumps(value).encode())

    def _send(self, status: int, kind: str, body: bytes) -> None:
        self.send_response(status)
        own = {"Content-Type": f"{kind}; charset=utf-8", "Content-Length": len(body),
               "Content-Security-Policy": policy_for(body if kind == TYPES[".html"] else b"")}
        for name, value in (HEADERS | own).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)
