"""Runs the commands of docker/kubernetes/README.md against a stand-in for Kubernetes."""

import json
import pathlib
import re
import tempfile

import yaml
from control_plane import ControlPlane, Object
from harness import TOP, output_of
from harness.manual import block
from stand_in import run_with

GUIDE, FILE = "docker/kubernetes/README.md", "docker/kubernetes/fila.yaml"
MANIFEST = (TOP / FILE).read_text()


def without_tls(manifest: str) -> str:
    return output_of("sed", "-f", TOP / "docker/kubernetes/without-tls.sed", input=manifest)


def peers_of(template: Object) -> Object:
    return next(variable for variable in template["spec"]["containers"][0]["env"] if variable["name"] == "FILA_PEERS")


def edit_for_five_nodes() -> str:
    *others, pods = yaml.safe_load_all(MANIFEST)
    pods["spec"]["replicas"] = 5
    peers_of(pods["spec"]["template"]).update(*yaml.safe_load(block(GUIDE, "Add nodes", "yaml")))
    return yaml.safe_dump_all([*others, pods])


FIVE_NODES = edit_for_five_nodes()


class Guide:
    """The guide's directory `pki` is in `folder`."""

    def __init__(self, kubernetes: ControlPlane, folder: pathlib.Path) -> None:
        self.kubernetes, self.pki = kubernetes, folder / "pki"

    def follow(self, heading: str, image: str, manifest: str = MANIFEST) -> str:
        """Runs the commands below the heading with this image and manifest, except those that build the image."""
        commands = re.sub(r"(?m)^docker .*", "", block(GUIDE, heading))
        commands = re.sub(r"\bpki\b", str(self.pki), commands)
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(manifest)
            file.flush()
            return self.shell(re.sub(r"registry\.example/fila(:\w+)?", image, commands).replace(FILE, file.name))

    def shell(self, commands: str) -> str:
        done = run_with("kubectl", self.kubernetes.kubectl, f"set -e\n{commands}")
        assert done.returncode == 0, done.stdout
        return done.stdout

    def voters(self) -> list[int]:
        status = json.loads(self.shell("kubectl exec fila-1 -- fila status --json 2>/dev/null"))
        return [member["node_id"] for member in status["members"]]
