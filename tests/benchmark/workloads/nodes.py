"""The nodes of every benchmark in Python."""

import functools

import harness.cluster


@functools.cache
def json_port_beside(_port: int) -> int:
    return int(harness.free_ports(1))


class DefaultCluster(harness.cluster.Cluster):  # type: ignore[misc]
    """Nodes as users run them: all three ports are open, and every other setting is filad's default.

    Give `flags` only for the setting that a benchmark is about. A `with` block begins once the last node leads, so that
    its takeover is not measured.
    """

    def __enter__(self) -> "DefaultCluster":
        try:
            self.start_all()
            harness.wait_until("the last node leads", lambda: self.leader() == max(self.ids))
        except BaseException:
            self.close()
            raise
        return self

    def json_port(self, node: int) -> int:
        return json_port_beside(self.port(node))

    def _base_flags(self, node: int) -> list[object]:
        return ["--json_port", self.json_port(node)]
