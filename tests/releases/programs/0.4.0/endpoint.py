"""An HTTP proxy written against what release 40540e68 added to `fila work --post`. Frozen: never edit it."""

import gzip
import http.server
import json
import subprocess
import threading

requests = []


class Proxy(http.server.BaseHTTPRequestHandler):
    """It answers in place of the endpoint."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        requests.append((self.path, self.headers))
        body = gzip.compress(b"hello")
        self.send_response_only(200)
        self.send_header("Content-Encoding", "gzip")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def fila(*arguments):
    return subprocess.check_output(["fila", *arguments, "--queue", "post"], text=True, timeout=120)


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
threading.Thread(target=server.serve_forever, daemon=True).start()
url = f"http://127.0.0.1:{server.server_port}"
enqueue = ["enqueue", "--task-id", "a", "--priority", "4", "--header", "from=São Paulo", "x"]
fila(*enqueue)
fila("work", "--post", f"{url}/tasks", "--post-proxy", url, "--task-headers", "utf8", "--wait", "1m")
assert fila(*enqueue, "--wait").strip() == "hello"
(target, headers), = requests
assert target == f"{url}/tasks", target  # only a proxy gets the whole URL
assert headers["fila-priority"] == "4"
sent = headers["fila-headers"].encode("latin-1").decode()
assert "ã" in sent and json.loads(sent) == {"from": "São Paulo"}, sent
