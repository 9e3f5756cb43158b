"""Stands in for the Secrets of one namespace, and carries out the `kubectl` commands for them."""

import base64
import pathlib
import subprocess

import yaml
from harness import TOP

NAMESPACE = "jobs"


class SecretStore:
    def __init__(self) -> None:
        self.secrets: dict[str, dict[str, bytes]] = {}

    def store_secret(self, name: str, files: dict[str, bytes]) -> None:
        self.secrets[name] = files

    def answer(self, words: list[str], text: str) -> str:
        match words:
            case ["config", "view", "--minify", "-o", "jsonpath={..namespace}"]:
                return NAMESPACE
            case ["create", "secret", "generic", name, *sources, "--dry-run=client", "-o", "yaml"]:
                paths = dict(source.removeprefix("--from-file=").split("=", 1) for source in sources)
                data = {key: base64.b64encode((TOP / path).read_bytes()).decode() for key, path in paths.items()}
                return yaml.safe_dump({"kind": "Secret", "metadata": {"name": name}, "data": data})
            case ["apply", "--server-side", "-f", "-"]:
                secret = yaml.safe_load(text)
                self.store_secret(secret["metadata"]["name"],
                                  {key: base64.b64decode(value) for key, value in secret["data"].items()})
                return ""
            case ["get", name, "--ignore-not-found", "-o", form] if name.startswith("secret/"):
                if (files := self.secrets.get(name.removeprefix("secret/"))) is None:
                    return ""
                assert form in ("name", r"jsonpath={.data.ca\.pem}"), form
                return f"{name}\n" if form == "name" else base64.b64encode(files["ca.pem"]).decode()
        raise AssertionError(f"the stand-in does not know kubectl {' '.join(words)}")

    def kubectl(self, words: list[str], text: str = "") -> subprocess.CompletedProcess[str]:
        """`text` is the command's input."""
        words = words[2:] if words[:2] == ["--namespace", NAMESPACE] else words
        return subprocess.CompletedProcess(words, 0, self.answer(words, text), "")

    def write_secret(self, name: str, folder: pathlib.Path) -> pathlib.Path:
        """Creates the folder, with the files that a pod would see."""
        folder.mkdir()
        for key, content in self.secrets[name].items():
            (folder / key).write_bytes(content)
        return folder
