#!/usr/bin/python3
"""Acts as ssh, scp, apt-get or systemctl on a machine of machines.py, depending on the name that it is called by.

Each does only what the manual and the packages' scripts ask of it, and fails on anything else.
"""

import contextlib
import os
import pathlib
import pwd
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys

SHARED = pathlib.Path("/srv/shared")
SECONDS_MAX = 60


def ssh(address, *words):
    pid = (SHARED / address).read_text()
    return subprocess.call(["sudo", "nsenter", "--target", pid, "--net", "--root", "--wd",
                            "runuser", "--login", os.environ["USER"], "--command", " ".join(words)])


def scp(*words):
    *options, source, target = words
    assert target.endswith(":") and options == ["-r"] * os.path.isdir(source), words
    return subprocess.call(["bash", "-o", "pipefail", "-c", f"tar -c {source} | ssh {target[:-1]} tar -x"])


def apt_get(verb, *words):
    """Installs no dependencies: the machines have this system's libraries and openssl. Cron brings only folders."""
    assert verb in ("update", "install") and os.getuid() == 0
    names = ["cron-daemon-common" if word == "cron" else word for word in words if word[0] != "-" and word != "openssl"]
    files = [name if "/" in name else next(SHARED.glob(f"{name}_*.deb")) for name in names]
    return verb == "install" and subprocess.call(["dpkg", "--force-depends", "--no-triggers", "--install", *files])


class Service:
    """Runs as its unit says: with that command, user, umask and state directory, but outside systemd's sandbox."""

    def __init__(self, name):
        self.name = name.removesuffix(".service")
        self.pid_file = pathlib.Path(f"/run/{self.name}.main")

    def values(self, key):
        return re.findall(rf"(?m)^{key}=-?(.*)", pathlib.Path(f"/lib/systemd/system/{self.name}.service").read_text())

    def value(self, key, default=None):
        return next(iter(self.values(key)), default)

    def environment(self):
        files = [pathlib.Path(file).read_text() for file in self.values("EnvironmentFile") if os.path.exists(file)]
        settings = shlex.split("\n".join(self.values("Environment") + files), comments=True)
        return dict(setting.split("=", 1) for setting in settings)

    def start(self):
        assert os.path.realpath(f"/etc/systemd/system/{self.name}.service") != os.devnull, f"{self.name} is masked"
        if self.pid_file.exists():
            return
        user = pwd.getpwnam(self.value("User", "root"))
        for folder in self.values("StateDirectory"):
            os.makedirs(f"/var/lib/{folder}", int(self.value("StateDirectoryMode"), 8), exist_ok=True)
            shutil.chown(f"/var/lib/{folder}", user.pw_uid, user.pw_gid)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notices, open(f"/run/{self.name}.log", "a") as log:
            notices.bind(f"\0{self.name}")
            process = subprocess.Popen(
                f"exec {self.value('ExecStart')}", shell=True, cwd="/", start_new_session=True,
                env=self.environment() | {"NOTIFY_SOCKET": f"@{self.name}"},
                user=user.pw_uid, group=user.pw_gid, extra_groups=[], umask=int(self.value("UMask", "022"), 8),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            self.pid_file.write_text(str(process.pid))
            while self.value("Type") == "notify":
                assert process.poll() is None, f"{self.name} ended: {pathlib.Path(log.name).read_text()[-1000:]}"
                if select.select([notices], [], [], 0.1)[0] and b"READY=1" in notices.recv(4096):
                    break

    def stop(self):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            process = os.pidfd_open(int(self.pid_file.read_text()))
            signal.pidfd_send_signal(process, signal.SIGTERM)
            assert select.select([process], [], [], SECONDS_MAX)[0], f"{self.name} does not stop"
        self.pid_file.unlink(missing_ok=True)

    def reload(self):
        for command in self.values("ExecReload"):
            subprocess.run(command, shell=True, check=True,
                           env=self.environment() | {"MAINPID": self.pid_file.read_text()})

    def restart(self):
        self.stop()
        self.start()


def systemctl(*words):
    verb, *names = (word for word in words if word[0] != "-")
    if verb in ("mask", "unmask", "enable", "is-enabled", "preset"):  # the real one does these without systemd
        code = subprocess.call(["systemctl.real", "--root=/", *(word for word in words if word != "--now")])
        return code or ("--now" in words and systemctl("start", *names))
    if verb == "is-active":
        return not Service(*names).pid_file.exists()
    if verb not in ("daemon-reload", "show"):
        for name in names:
            {"start": Service.start, "stop": Service.stop, "restart": Service.restart,
             "reload": Service.reload}[verb](Service(name))
    return 0


COMMANDS = {"ssh": ssh, "scp": scp, "apt-get": apt_get, "systemctl": systemctl,
            "runlevel": lambda: print("N 5")}  # Debian links it to systemctl

if __name__ == "__main__":
    sys.exit(COMMANDS[os.path.basename(sys.argv[0])](*sys.argv[1:]))
