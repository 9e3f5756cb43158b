"""The clusters that a shop can run on. The suite looks at them through HTTP, so no client vouches for itself."""

import json
import re
import time
import types

import network
from harness import FILA, free_address, http, output_of, wait_until

ROUND_TRIP_SECONDS = 0.04


class Site:
    """A cluster that is already running."""

    def __init__(self, servers, urls=None):
        self.servers = servers
        self.urls = urls or [member["http_url"].rstrip("/") for member in
                             json.loads(output_of(FILA, "--server", servers, "--json", "status"))["members"]]
        self.http_servers = ",".join(self.urls)
        self.cluster = None  # nodes that the story can kill
        self.sent_at = {}  # by id: when a task of the sale first entered a distant link

    def call(self, path, body=None, method=None):
        def answer():
            code, text = http(f"{self.urls[0]}/v1/{path}", body, method=method)
            assert code in (200, 429, 503, 504), f"{path}: {text}"
            return code == 200 and text
        return json.loads(wait_until(f"an answer to {path}", answer))

    def counters(self):
        """They start again when a node does."""
        pages = "".join(http(f"{url}/metrics")[1] for url in self.urls)

        def values(name):
            return [float(value) for value in re.findall(rf"^fila_{name} (\S+)$", pages, re.M)]
        return {"calls": sum(values("batch_calls_sum")), "entries": sum(values("batch_calls_count")),
                "snoozes": max(values("tasks_snoozed_total"))}


class OwnSite(Site):
    """Three new nodes. If they are distant, they advertise links, so that no client can go around those."""

    def __init__(self, stage, *, distant):
        addresses = [free_address() for _ in range(3)]
        known = [free_address() for _ in addresses] if distant else addresses
        cluster = stage.three_nodes(addresses, known)[0].cluster
        super().__init__(",".join(known), [cluster.url(node) for node in cluster.ids])
        self.cluster, self.http_servers, self._known = cluster, ",".join(map(network.for_http, known)), known
        for address, target in zip(known, addresses) if distant else ():
            stage.callback(DistantLink(address, target, self.sent_at).close)

    def restart(self, node):
        self.cluster.start(node, *network.advertising(self._known[node - 1]))


class DistantLink(network.Link):
    def __init__(self, address, target, sent_at):
        self._sent_at = sent_at
        super().__init__(address, target, delay=ROUND_TRIP_SECONDS / 2)

    def _read(self, source, pieces, is_upload):
        def put(timed):
            for task_id in re.findall(rb"sale-\d{3}", timed[1]) if timed else ():
                self._sent_at.setdefault(task_id.decode(), time.monotonic())
            pieces.put(timed)
        super()._read(source, types.SimpleNamespace(put=put), is_upload)
