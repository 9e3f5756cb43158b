"""Stands in for Kubernetes' API and its StatefulSet controller, and carries out `kubectl` commands.

The controller follows updateStatefulSet in Kubernetes' pkg/controller/statefulset/stateful_set_control.go, without the
feature gate MaxUnavailableStatefulSet and without minReadySeconds. It takes one step after each command, so the first
command after a change sees the old state. A deleted pod is missing for one command.
"""

import abc
import hashlib
import json
import re
import subprocess
from typing import Any

import yaml
from harness import wait_until
from secret_store import NAMESPACE, SecretStore

PATIENCE_SECONDS = 180
Object = dict[str, Any]


class Refused(Exception):
    """kubectl prints this, and exits with 1."""


def revision_of(template: Object) -> str:
    return hashlib.sha256(json.dumps(template, sort_keys=True).encode()).hexdigest()[:10]


def fill_in(template: str, item: Object) -> str:
    """kubectl's JSONPath, as far as we use it. A missing field gives no text."""
    def values(path: re.Match[str]) -> str:
        found = [item]
        for step in re.findall(r"[\w-]+|\*", path[1]):
            found = sum(found, []) if step == "*" else [one[step] for one in found if step in one]
        return " ".join(map(str, found))
    return re.sub(r"\{(.*?)\}", values, template)


class ControlPlane(SecretStore, abc.ABC):
    """One StatefulSet. Subclasses run its pods."""

    def __init__(self) -> None:
        super().__init__()
        self.set: Object = {}
        self.services: dict[str, Object] = {}
        self.pods: dict[str, Object] = {}  # the template that each was made from
        self.deleted: list[str] = []
        self.deleted_claims: set[str] = set()
        self.lost_machines: dict[str, str] = {}  # the pod that was on each

    @abc.abstractmethod
    def start(self, pod: str) -> None: ...

    @abc.abstractmethod
    def stop(self, pod: str) -> None: ...

    @abc.abstractmethod
    def runs(self, pod: str) -> bool: ...

    @abc.abstractmethod
    def is_ready(self, pod: str) -> bool: ...

    @abc.abstractmethod
    def execute(self, pod: str, command: list[str]) -> subprocess.CompletedProcess[str]: ...

    @abc.abstractmethod
    def log(self, pod: str) -> str: ...

    @property
    def names(self) -> list[str]:
        first = self.set["spec"]["ordinals"]["start"]
        return [f"{self.set['metadata']['name']}-{first + number}" for number in range(self.set["spec"]["replicas"])]

    def apply(self, manifest: str) -> None:
        documents = list(yaml.safe_load_all(manifest))
        new, = (document for document in documents if document["kind"] == "StatefulSet")
        # The API fills in a default strategy. A later file removes its fields only by setting them to null.
        default = {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}
        given = new["spec"].get("updateStrategy")
        strategy = self.set.get("spec", {}).get("updateStrategy", {}) | given if given else default
        if strategy["type"] == "OnDelete" and strategy.get("rollingUpdate"):
            raise Refused("spec.updateStrategy.rollingUpdate: only allowed for updateStrategy 'RollingUpdate'")
        new["spec"]["updateStrategy"] = strategy
        new["metadata"]["generation"] = self.set.get("metadata", {}).get("generation", 0) + 1
        self.set = new | {"status": self.set.get("status", {})}
        self.services = {document["metadata"]["name"]: document["spec"]
                         for document in documents if document["kind"] == "Service"}

    def delete(self, pod: str) -> None:
        self.stop(pod)
        del self.pods[pod]
        self.deleted.append(pod)

    def step(self) -> None:
        spec = self.set["spec"]
        self.set["status"] = {"observedGeneration": self.set["metadata"]["generation"],
                              "updateRevision": revision_of(spec["template"])}
        for pod in sorted(set(self.pods) - set(self.names), reverse=True):
            self.delete(pod)
        for pod in self.names:
            if pod not in self.pods:
                self.pods[pod] = spec["template"]
                self.start(pod)
            if spec.get("podManagementPolicy") != "Parallel" and not self.is_ready(pod):
                return
        if spec["updateStrategy"]["type"] == "OnDelete":
            return
        # It looks neither at lower pods nor at the disruption budget.
        for pod in reversed(self.names):
            if self.pods[pod] != spec["template"]:
                self.delete(pod)
                return
            if not self.is_ready(pod):
                return

    def describe(self, pod: str) -> Object:
        state = {"running": {"startedAt": "2026-01-01T00:00:00Z"}} if self.runs(pod) else {"waiting": {}}
        return {"metadata": {"labels": {"controller-revision-hash": revision_of(self.pods[pod])}},
                "spec": self.pods[pod]["spec"],
                "status": {"containerStatuses": [{"state": state}]}}

    def existing(self, name: str) -> str:
        if (pod := name.removeprefix("pod/")) not in self.pods:
            raise Refused(f'pods "{pod}" not found')
        return pod

    def wait(self, condition: str, pod: str, timeout: str) -> None:
        holds = {"--for=condition=Ready": self.is_ready, "--for=jsonpath={.status.phase}=Running": self.runs}[condition]
        if timeout != "0":
            wait_until(f"{condition} of {pod}", lambda: self.step() or holds(pod), PATIENCE_SECONDS)
        elif not holds(pod):
            raise Refused("timed out waiting for the condition")

    def answer(self, words: list[str], text: str) -> str:
        match words:
            case ["apply", "-f", "-"]:
                self.apply(text)
            case ["get", name, "-o", form] if name.startswith("statefulset/"):
                if name != f"statefulset/{self.set['metadata']['name']}":
                    raise Refused(f"{name} not found")
                return fill_in(form.removeprefix("jsonpath="), self.set)
            case ["get", name, "--ignore-not-found", "-o", form] if name.startswith("pod/"):
                if (pod := name.removeprefix("pod/")) in self.pods:
                    return fill_in(form.removeprefix("jsonpath="), self.describe(pod))
            case ["get", name]:
                return f"{self.existing(name)}\n"
            case ["logs", "--tail", count, pod]:
                return "".join(self.log(self.existing(pod)).splitlines(keepends=True)[-int(count):])
            case ["delete", "pvc", claim, "--wait=false"]:
                self.deleted_claims.add(claim)
            case ["delete", "pvc", *claims]:
                assert not {f"data-{pod}" for pod in self.pods} & set(claims), "kubectl would wait for the pod to end"
                self.deleted_claims.update(claims)
            case ["delete", "pod", pod] | ["delete", "pod", pod, "--timeout", _]:
                assert pod not in self.lost_machines.values(), "kubectl would wait until the machine is deleted"
                self.delete(self.existing(pod))
            case ["delete", "node", machine]:
                self.delete(self.lost_machines.pop(machine))
            case ["wait", condition, *names, "--timeout", timeout]:
                for name in names:
                    self.wait(condition, self.existing(name), timeout)
            case _:
                return super().answer(words, text)
        return ""

    def kubectl(self, words: list[str], text: str = "") -> subprocess.CompletedProcess[str]:
        """`text` is the command's input."""
        words = words[2:] if words[:2] == ["--namespace", NAMESPACE] else words
        try:
            match words:
                case ["exec", pod, "--", *command]:
                    done = self.execute(self.existing(pod), command)
                case _:
                    done = subprocess.CompletedProcess(words, 0, self.answer(words, text), "")
        except Refused as why:
            done = subprocess.CompletedProcess(words, 1, "", f"error: {why}\n")
        if self.set and words[:2] != ["delete", "pod"]:
            self.step()
        return done
