"""Debian machines without Docker: each has its own address, and an overlay of this system's files in memory.

Users, file modes, sudo, dpkg and the packages are real. stand_ins.py has what is not. Use this only in a process that
runs under UNSHARE: the machines then reach nothing but each other, and vanish with it.
"""

import shutil
import subprocess

import stand_ins
from harness import output_of

UNSHARE = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
USER = "fila-operator"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


def shell(script, **options):
    return output_of("bash", "-ec", script, env=ENVIRONMENT, **options)


def make_network(own_address):
    shell(f"""ip link set lo up
              ip link add name switch up type bridge
              ip address add {own_address}/24 dev switch""")


class Machine:
    """`shared` is a folder that all machines see. It has the packages that they can install, sudo among them."""

    def __init__(self, address, shared):
        self.address, folder = address, shared.parent / address
        self.root = folder / "root"
        shell(f"""mkdir {folder}; mount -t tmpfs memory {folder}; cd {folder}; mkdir changes work root
                  mount -t overlay files -o lowerdir=/,upperdir=changes,workdir=work root
                  mount -t proc proc root/proc; mount --rbind /dev root/dev; mount -t tmpfs -o mode=755 run root/run
                  mkdir -p root{stand_ins.SHARED}; mount --bind {shared} root{stand_ins.SHARED}""")
        for service in "fila", "prometheus":  # a new machine has none of this system's data; the overlay only hides it
            shell(f"rm -rf {self.root}/var/lib/{service}")
        self._first = subprocess.Popen(["unshare", "--net", "--root", self.root, "sh", "-c", "echo; exec sleep 1d"],
                                       stdout=subprocess.PIPE)
        assert self._first.stdout.readline(), f"{address} did not start"
        (shared / address).write_text(str(self._first.pid))
        shell(f"ip link add name to{self._first.pid} up master switch type veth peer name eth0 netns {self._first.pid}")
        # Images for containers keep packages from starting services and from installing documents. Servers don't.
        self.as_root(f"""ip link set lo up; ip link set eth0 up; ip address add {address}/24 dev eth0
                         printf '127.0.0.1 localhost %s\\n' "$HOSTNAME" >/etc/hosts
                         rm -f /usr/sbin/policy-rc.d /etc/dpkg/dpkg.cfg.d/*
                         dpkg --no-triggers --force-confnew --install {stand_ins.SHARED}/sudo_*.deb
                         useradd --create-home --shell /bin/bash {USER}
                         echo '{USER} ALL=NOPASSWD: ALL' >/etc/sudoers.d/operator
                         rm -f /etc/profile.d/*
                         mkdir -p /run/systemd/system; mv /usr/bin/systemctl /usr/bin/systemctl.real""")
        for name in stand_ins.COMMANDS:
            (self.root / "usr/bin" / name).unlink(missing_ok=True)  # a link could lead out of the overlay
            shutil.copy(stand_ins.__file__, self.root / "usr/bin" / name).chmod(0o755)

    def _run(self, *words):
        return output_of("nsenter", "--target", self._first.pid, "--net", "--root", "--wd", *words,
                         env=ENVIRONMENT, stdin=subprocess.DEVNULL)

    def as_root(self, script):
        return self._run("bash", "-ec", script)

    def type(self, script):
        """As in one session of USER: the directory, exported variables and functions carry over. Returns stdout."""
        return self._run("runuser", "--login", USER, "--command", f"""
            touch ~/.session; source ~/.session; set -e -o pipefail\n{script}
            (exit $?); {{ export -p; declare -f; echo "cd $PWD"; }} >~/.session""")

    def can_read(self, user, path):
        return bool(self.as_root(f"test -e {path}; if runuser -u {user} -- test -r {path}; then echo yes; fi"))
