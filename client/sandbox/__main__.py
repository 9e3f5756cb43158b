"""A throwaway cluster that people can break from a web page. Start it with `./run-local.sh --sandbox`.

usage: python3 client/sandbox FILAD FILA NODES PORT [NODE FLAG...]

The faults come from outside the nodes: signals to the processes that this program has started, and proxies between
them. It needs only Python's own library. With port 0, the page gets a free one.

docker-compose.yml sets FILA_SANDBOX_CONTAINER_PORT. The page then takes that port instead, on all addresses.
"""

import contextlib
import errno
import os
import signal
import sys
import threading
import time

from children import Children
from controls import Sandbox
from nodes import HOST, NO_ANSWER, Cluster, Node
from proxy import in_background
from web import Server, page_files

LEADER_SECONDS_MAX = 60
STOPS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def wait_for_leader(cluster: Cluster) -> Node:
    deadline = time.monotonic() + LEADER_SECONDS_MAX
    while not (leader := cluster.leader):
        for node in cluster.nodes.values():
            if node.state == "down":
                raise OSError(f"node {node.id} ended: {node.last_words()}")
        if time.monotonic() > deadline:
            raise OSError(f"no leader within {LEADER_SECONDS_MAX} s; node 1 said: {cluster.nodes[1].last_words()}")
        time.sleep(0.05)
    return leader


def wait_for_enter() -> None:
    """Without a terminal, the end of the input is no reason to stop."""
    with contextlib.suppress(OSError):
        if os.read(0, 1024) or os.isatty(0):
            return
    threading.Event().wait()


def leave(*_: object) -> None:
    for number in STOPS:
        signal.signal(number, signal.SIG_IGN)
    sys.exit(0)


def run(filad: str, fila: str, size: int, port: int, flags: list[str]) -> None:
    with contextlib.ExitStack() as stack:
        container_port = os.environ.get("FILA_SANDBOX_CONTAINER_PORT")
        server = stack.enter_context(Server(int(container_port or port), in_container=bool(container_port)))
        children = stack.enter_context(contextlib.closing(Children()))
        server.sandbox = stack.enter_context(contextlib.closing(Sandbox(children, filad, fila, size, flags)))
        cluster = server.sandbox.cluster
        server.files = page_files(wait_for_leader(cluster))
        in_background(server.serve_forever)
        where, keys = (" in the container", "Ctrl-C") if container_port else ("", "ENTER or Ctrl-C")
        print(f"{size} nodes listen on {','.join(node.address for node in cluster.nodes.values())}{where}\n"
              f"Their data and logs are in {children.folder}{where}\n"
              f"Open http://{HOST}:{server.server_address[1]}/\n"
              f"{keys} ends the sandbox, and deletes its data", flush=True)
        reader = in_background(wait_for_enter)
        while reader.is_alive():
            time.sleep(0.1)  # if another thread takes a signal, Python handles it only when this one wakes
        leave()


def main(arguments: list[str]) -> int:
    if len(arguments) < 4 or not (arguments[2].isdigit() and arguments[3].isdigit()):
        print(__doc__, file=sys.stderr)
        return 2
    for number in STOPS:
        signal.signal(number, leave)
    signal.signal(signal.SIGTTIN, signal.SIG_IGN)  # in a shell's background, reading the terminal would stop the links
    filad, fila, size, port, *flags = arguments
    try:
        run(filad, fila, int(size), int(port), flags)
    except NO_ANSWER as error:
        in_use = getattr(error, "errno", None) == errno.EADDRINUSE
        print("sandbox:", f"port {port} is in use: free it, or give another --base-port" if in_use else error,
              file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
