"""A client of the legacy JSON lines, as the release's manual describes them."""

import json
import os
import socket

host, port = os.environ["NODE_JSON"].split(":")
with socket.create_connection((host, int(port)), timeout=60) as connection, connection.makefile("rw") as lines:
    def send(kind, **payload):
        print(json.dumps({"type": kind, "source": 41, "target": None, "lamport_ts": 5, "payload": payload}),
              file=lines, flush=True)

    def receive(source=lines):
        reply = json.loads(source.readline())
        assert reply["source"] == 1 and reply["target"] == 41 and reply["lamport_ts"] > 5, reply
        return reply["type"], reply["payload"]

    with socket.create_server((host, 0)) as listener:
        listener.settimeout(60)
        send("enqueue", payload="olá", task_id="line-1", reply_host=host, reply_port=listener.getsockname()[1])
        assert receive(listener.accept()[0].makefile()) == ("enqueue_ack", {"task_id": "line-1"})
    send("dequeue")
    assert receive() == ("task", {"task_id": "line-1", "payload": "olá"})
    send("task_ack", task_id="line-1")
    send("enqueue", payload="other", task_id="line-1")
    kind, error = receive()
    assert (kind, error["code"]) == ("error", "ALREADY_EXISTS"), error
