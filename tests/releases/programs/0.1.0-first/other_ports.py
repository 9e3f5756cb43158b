"""Uses the legacy JSON lines, the health pages and the metrics of release ffd9fe8. Frozen: never edit it."""

import json
import os
import socket
import urllib.request

host, port = os.environ["NODE_JSON"].split(":")
with socket.create_connection((host, int(port)), timeout=60) as connection, connection.makefile("rw") as lines:
    def send(kind, **payload):
        print(json.dumps({"type": kind, "source": 41, "target": None, "lamport_ts": 5, "payload": payload}),
              file=lines, flush=True)

    def receive():
        reply = json.loads(lines.readline())
        assert reply["source"] == 1 and reply["target"] == 41 and reply["lamport_ts"] > 5, reply
        return reply["type"], reply["payload"]

    send("enqueue", payload="olá", task_id="line-1")
    assert receive() == ("enqueue_ack", {"task_id": "line-1"})
    send("dequeue")
    assert receive() == ("task", {"task_id": "line-1", "payload": "olá"})
    send("task_ack", task_id="line-1")
    send("enqueue", payload="other", task_id="line-1")
    kind, error = receive()
    assert (kind, error["code"]) == ("error", "ALREADY_EXISTS"), error


def page(path):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(os.environ["NODE_HTTP"] + path) as response:
        return response.read().decode()


assert page("/healthz") == page("/readyz") == "ok\n"
metrics = page("/metrics")
with open("metrics.txt", encoding="utf-8") as wanted:
    missing = [series for series in wanted.read().splitlines() if f"\n{series}" not in metrics]
assert not missing, missing
