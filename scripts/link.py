#!/usr/bin/env python3
"""A link between two nodes on one machine that can be cut.

usage: scripts/link.py [ADDRESS:]PORT HOST:PORT

Carries every TCP connection that is made to 127.0.0.1:PORT on to HOST:PORT. A node whose --peers name another by PORT
reaches it through here only. Ctrl-C cuts the link: what is open breaks, and nothing new gets through. Started again, it
is healed. Ctrl-Z makes it fall silent instead (nothing breaks and nothing arrives), until fg.

With ADDRESS, it listens there instead of on 127.0.0.1.
"""

import sys
import time

sys.dont_write_bytecode = True  # removing the Debian package would leave it behind
sys.path.insert(0, f"{sys.path[0]}/../client/sandbox")

from proxy import Proxy


def carry(address, target):
    Proxy(target).listen(address)
    print(f"carries {address} to {target}; Ctrl-C cuts it", flush=True)
    while True:
        time.sleep(1)  # not for ever: if another thread takes the signal, Python does not wake this one


def main(arguments):
    try:
        here, target = arguments
        address, _, port = here.rpartition(":")
        host, host_port = target.rsplit(":", 1)
        port, host_port = int(port), int(host_port)
    except ValueError:
        print(__doc__, file=sys.stderr)
        return 2
    try:
        carry(f"{address or '127.0.0.1'}:{port}", f"{host}:{host_port}")
    except KeyboardInterrupt:
        print("cut")
    except OSError as error:
        print(f"link.py: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
