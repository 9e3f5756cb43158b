"""The HTTP port of a Front."""

import contextlib
import http.server
import json
import threading
from typing import Any

from google.protobuf import json_format

import network
from harness import PATIENCE_SECONDS
from harness import http as fetch
from stage import Stage

UNAVAILABLE = {"code": 14, "message": "no leader, or another cluster",
               "details": [{"domain": "fila", "reason": "NO_LEADER"}]}


def serve(stage: Stage, front: Any) -> None:
    """Until the stage ends."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            front.awake.wait(PATIENCE_SECONDS)
            front.visits += 1
            status = front.status
            if self.path == "/v1/cluster":
                fields = json_format.MessageToDict(status, preserving_proto_field_name=True)
                self._answer(200, json.dumps({"cluster_id": "", "leader_id": 0, "members": [], **fields}))
                front.has_answered.set()
            elif not status.leader_id or self.headers.get("Fila-Cluster") not in (None, status.cluster_id):
                self._answer(503, json.dumps(UNAVAILABLE))
            elif self.path.endswith(":nack") and front.refuses_nacks:
                self._answer(503, json.dumps(UNAVAILABLE))
            else:
                front.calls.append(self.path)
                url = f"http://{network.for_http(stage.shared_node.address)}{self.path}"
                self._answer(*fetch(url, json.loads(body) if body else None))

        do_POST = do_GET

        def _answer(self, code: int, text: str) -> None:
            head = f"HTTP/1.1 {code} \r\nContent-Length: {len(text.encode())}\r\n\r\n"
            self.wfile.write((head + text).encode())

        def handle(self) -> None:
            with contextlib.suppress(ConnectionError):  # the client has left
                super().handle()

    address = network.endpoint(network.for_http(front.address))
    server = stage.enter_context(http.server.ThreadingHTTPServer(address, Handler))
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    stage.callback(server.shutdown)
