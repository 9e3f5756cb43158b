"""An HTTP endpoint for `fila work --post`, as the release's manual describes it."""

import base64
import hmac
import http.server
import json
import os
import subprocess
import threading

KEY = bytes(range(32))
os.environ["FILA_WEBHOOK_SECRET"] = f"whsec_{base64.b64encode(KEY).decode()}"
requests = []


class Endpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        requests.append((self.headers, body))
        self.send_response_only(422 if body == b"bad" else 429 if self.headers["fila-snoozes"] == "0" else 200)
        self.send_header("Retry-After", "1")
        self.send_header("Content-Length", "5")
        self.end_headers()
        self.wfile.write(b"hello")


def fila(*arguments, code=0):
    done = subprocess.run(["fila", *arguments, "--queue", "post"], capture_output=True, text=True, timeout=120)
    assert done.returncode == code, done
    return done.stdout


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
threading.Thread(target=server.serve_forever, daemon=True).start()
work = ["work", "--post", f"http://127.0.0.1:{server.server_port}/", "--snooze-group", "--wait", "1m"]
enqueue = ["enqueue", "--task-id", "good", "--group", "ana", "--priority", "4", "--header", "to=bob", '{"n":1}']
fila(*enqueue)
fila(*work, "--count", "2")
assert fila(*enqueue, "--wait").strip() == "hello"
fila("enqueue", "--task-id", "bad", "bad")
fila(*work, code=1)
assert json.loads(fila("task", "get", "bad", "--json"))["task"]["state"] == "TASK_STATE_DEAD"

for headers, body in requests:
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    assert headers["webhook-signature"] == "v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256")).decode()
snoozed, accepted, rejected = (headers for headers, _ in requests)
assert snoozed["webhook-id"] == accepted["webhook-id"] != rejected["webhook-id"]
assert int(snoozed["fila-lease-token"]) < int(accepted["fila-lease-token"])
expected = {"fila-queue": "post", "fila-task-id": "good", "fila-group": "ana", "fila-priority": "4",
            "fila-attempt": "1", "fila-snoozes": "1", "Content-Type": "application/json"}
assert {name: accepted[name] for name in expected} == expected, accepted.items()
assert json.loads(accepted["fila-headers"]) == {"to": "bob"}
