"""Runs the pods of control_plane.py in Docker.

A container gets the manifest's variables, arguments, user, limits, Secrets and security settings, and a new
address each time.
There is no scheduler and no network policy, and a service's name also leads to pods that are not ready.
"""

import contextlib
import http.client
import ipaddress
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request

from cluster import check, docker
from control_plane import PATIENCE_SECONDS, ControlPlane, Object
from harness import wait_until
from secret_store import NAMESPACE

ENDPOINT_SECONDS = 3  # for this long, a service may still send calls to a deleted pod


def environment_of(container, ordinal):
    fields = {"metadata.namespace": NAMESPACE, "metadata.labels['apps.kubernetes.io/pod-index']": str(ordinal)}
    variables = {}
    for variable in container["env"]:
        value = variable["value"] if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda used: variables.get(used[1], used[0]), value)
    return variables


def restrictions_of(pod):
    container, user = pod["containers"][0], pod["securityContext"]
    rights = container["securityContext"]
    return ["--user", f"{user['runAsUser']}:{user['runAsGroup']}", "--group-add", str(user["fsGroup"]),
            f"--read-only={rights['readOnlyRootFilesystem']}", "--no-healthcheck",
            "--security-opt", f"no-new-privileges={not rights['allowPrivilegeEscalation']}",
            *(f"--cap-drop={name}" for name in rights["capabilities"]["drop"]),
            *(f"--memory={size.removesuffix('i')}" for size in container["resources"].get("limits", {}).values())]


class Pods(ControlPlane):
    """Everything that it makes in Docker has the label fila.test=`name`."""

    def __init__(self, name):
        super().__init__()
        self.name, self.label = name, f"fila.test={name}"
        self.addresses = {}  # by pod
        self.mounted: dict[str, tuple[int, int]] = {}  # by Secret: its files' group and mode
        # Only a network whose subnet was given allows fixed addresses. Docker chooses a free one.
        docker("network", "create", "--internal", name)
        subnet = json.loads(docker("network", "inspect", name))[0]["IPAM"]["Config"][0]["Subnet"]
        docker("network", "rm", name)
        docker("network", "create", "--internal", "--label", self.label, "--subnet", subnet, name)
        self.free_addresses = (ipaddress.ip_network(subnet)[number] for number in range(100, 200))

    def remove(self):
        for kind, listing, removal in (("container", ["-aq"], ["-f"]), ("volume", ["-q"], []), ("network", ["-q"], [])):
            if found := docker(kind, "ls", *listing, "--filter", f"label={self.label}").split():
                docker(kind, "rm", *removal, *found)

    @property
    def template(self):
        return self.set["spec"]["template"]["spec"]

    def container(self, pod):
        return f"{self.name}-{pod}"

    def provide_volume(self, claim):
        """A new disk belongs to root. CSI's default policy applies fsGroup for ReadWriteOnce only."""
        volume = f"{self.name}-{claim}"
        if claim in self.deleted_claims:
            self.deleted_claims.remove(claim)
            docker("volume", "rm", volume)
        if volume not in docker("volume", "ls", "-q").split():
            docker("volume", "create", "--label", self.label, volume)
            prepare = "mkdir -m 700 /disk/lost+found"
            if self.set["spec"]["volumeClaimTemplates"][0]["spec"]["accessModes"] == ["ReadWriteOnce"]:
                prepare += f" && chgrp -R {self.template['securityContext']['fsGroup']} /disk && chmod -R g+rwxs /disk"
            docker("run", "--rm", "--network", "none", "--user", "0", "-v", f"{volume}:/disk", "--entrypoint", "sh",
                   self.template["containers"][0]["image"], "-c", prepare)
        return volume

    def store_secret(self, name: str, files: dict[str, bytes]) -> None:
        super().store_secret(name, files)
        if name in self.mounted:
            self.project(name)

    def project(self, secret: str) -> None:
        """As kubelet does: the files belong to root and fsGroup, and one new link changes them all."""
        group, mode = self.mounted[secret]
        with tempfile.TemporaryDirectory() as folder:
            files = self.write_secret(secret, pathlib.Path(folder, "files"))
            docker("run", "--rm", "--network", "none", "--user", "0", "-v", f"{files}:/new:ro", "--entrypoint", "sh",
                   "--mount", f"src={self.name}-{secret},dst=/secret,volume-label={self.label}",
                   self.template["containers"][0]["image"], "-ec", f"""
                   cd /secret; new=$(mktemp -d ..XXXXXX); cp /new/* $new
                   chgrp {group} $new/*; chmod {mode:o} $new/*; chmod 755 $new
                   ln -s $new ..next; mv -T ..next ..data
                   for name in $(ls $new); do [ -L $name ] || ln -s ..data/$name .; done""")

    def secret_mounts(self, spec: Object) -> list[str]:
        paths = {mount["name"]: mount["mountPath"] for mount in spec["containers"][0].get("volumeMounts", ())}
        options = []
        for volume in spec.get("volumes", ()):
            secret = volume["secret"]["secretName"]
            check(secret in self.secrets, f"the Secret {secret} exists, or the pod would wait for it")
            if secret not in self.mounted:
                self.mounted[secret] = spec["securityContext"]["fsGroup"], volume["secret"]["defaultMode"]
                self.project(secret)
            options += ["-v", f"{self.name}-{secret}:{paths[volume['name']]}:ro"]
        return options

    def start_client(self, spec: Object) -> list[str]:
        """Starts an idle pod beside the nodes. Returns the words that run a command in it."""
        variables = environment_of(spec["containers"][0], 0)
        client = docker("run", "-d", "--label", self.label, "--network", self.name, *restrictions_of(spec),
                        *self.secret_mounts(spec), *(f"--env={name}={value}" for name, value in variables.items()),
                        "--entrypoint", "sleep", self.template["containers"][0]["image"], "1h")
        return ["docker", "exec", client.strip()]

    def get(self, pod: str, url: str, tls: ssl.SSLContext, token: str = "") -> tuple[int, str]:
        """Calls the pod as if the URL's host led to it."""
        parts = urllib.parse.urlsplit(url)
        check(parts.scheme == "https" and parts.hostname in self.names_of(pod), f"{url} leads to {pod}")
        with contextlib.closing(http.client.HTTPConnection(parts.netloc)) as connection:
            plain = socket.create_connection((self.addresses[pod], parts.port), PATIENCE_SECONDS)
            connection.sock = tls.wrap_socket(plain, server_hostname=parts.hostname)
            connection.request("GET", parts.path, headers={"Authorization": f"Bearer {token}"} if token else {})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def names_of(self, pod: str) -> list[str]:
        return [f"{pod}.{self.set['spec']['serviceName']}.{NAMESPACE}.svc", *self.services,
                *(f"{service}.{NAMESPACE}.svc" for service in self.services)]

    def start(self, pod: str) -> None:
        container = self.template["containers"][0]
        check("command" not in container, "the manifest uses the image's entry point")
        mount = container["volumeMounts"][0]
        volume = self.provide_volume(f"{mount['name']}-{pod}")
        self.addresses[pod] = str(next(self.free_addresses))
        names = self.names_of(pod)
        variables = environment_of(container, pod.rpartition("-")[2])
        docker("run", "-d", "--name", self.container(pod), "--hostname", pod, "--label", self.label,
               "--network", self.name, "--ip", self.addresses[pod], *(f"--network-alias={name}" for name in names),
               "--mount", f"src={volume},dst={mount['mountPath']},volume-nocopy", *restrictions_of(self.template),
               *self.secret_mounts(self.template),
               *(f"--env={name}={value}" for name, value in variables.items()),
               container["image"], *container.get("args", ()))

    def stop(self, pod: str) -> None:
        if self.runs(pod):
            self.terminate(pod)
        docker("rm", self.container(pod))

    def terminate(self, pod: str) -> None:
        grace, began = self.pods[pod]["spec"]["terminationGracePeriodSeconds"], time.monotonic()
        docker("kill", "--signal", "TERM", self.container(pod))
        wait_until(f"{pod} closes its ports", lambda: not self.probe(pod, "livenessProbe"), grace)
        seconds = time.monotonic() - began
        check(seconds >= ENDPOINT_SECONDS, f"{pod} answers while it gets calls")
        wait_until(f"{pod} stops within its grace period", lambda: not self.runs(pod), grace - seconds)
        check(self.state(pod)["ExitCode"] == 0, f"{pod} stops cleanly")

    def state(self, pod):
        return json.loads(docker("inspect", self.container(pod)))[0]["State"]

    def probe(self, pod, kind):
        container = self.pods[pod]["spec"]["containers"][0]
        probe = container[kind]
        port, = (port["containerPort"] for port in container["ports"] if port["name"] == probe["httpGet"]["port"])
        scheme = probe["httpGet"].get("scheme", "HTTP").lower()
        unchecked = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # kubelet checks no certificate
        unchecked.check_hostname, unchecked.verify_mode = False, ssl.CERT_NONE
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=unchecked)).open(
                    f"{scheme}://{self.addresses[pod]}:{port}{probe['httpGet']['path']}",
                    timeout=probe.get("timeoutSeconds", 1)):
                return True
        except OSError:
            return False

    def runs(self, pod: str) -> bool:
        return self.state(pod)["Running"]

    def is_ready(self, pod: str) -> bool:
        return all(self.probe(pod, kind) for kind in ("startupProbe", "livenessProbe", "readinessProbe"))

    def execute(self, pod: str, command: list[str]) -> subprocess.CompletedProcess[str]:
        """The output can be binary; os.fsencode restores it."""
        done = subprocess.run(["docker", "exec", self.container(pod), *command], capture_output=True,
                              timeout=PATIENCE_SECONDS, check=False)
        return subprocess.CompletedProcess(command, done.returncode, os.fsdecode(done.stdout), done.stderr.decode())

    def log(self, pod: str) -> str:
        return subprocess.check_output(["docker", "logs", self.container(pod)], stderr=subprocess.STDOUT, text=True)
