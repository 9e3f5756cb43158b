"""The balancers under test. Each function returns HAProxy's configuration, with the manual's addresses, and the nodes'
environment."""

import re
import tomllib

import yaml
from harness import TOP
from harness.manual import block

PAGE = "docs/operate/load-balancers.md"


def tcp():
    """That of the production guide, with PAGE's changes for legacy clients and nodes without TLS. It needs no root."""
    guide = (TOP / "docs/operate/production.md").read_text()
    settings = tomllib.loads(re.search(r"(?ms)^stop_delay.*?(?=^EOF)", guide)[0])
    configuration = re.search(r"(?ms)^global$.*?(?=^EOF)", guide)[0]
    configuration = re.sub(r" check-ssl .*| +(user|group) haproxy\n", "", configuration)
    legacy = "listen legacy" + configuration.partition("listen http")[2].replace(":8080", ":8000")
    return configuration + legacy, {f"FILA_{name.upper()}": str(value) for name, value in settings.items()}


def http():
    configuration, environment = tcp()
    for section in block(PAGE, "HAProxy in HTTP mode", "haproxy").split("\n\n"):
        configuration, count = re.subn(rf"{section.splitlines()[0]}\n +bind .*", section, configuration)
        assert count == 1, f"no place for {section}"
    return configuration, environment


def kubernetes():
    """Like a service, it leaves open connections alone, tries one node only, and refuses callers while none is ready.
    It learns of a stop only from the probe, which stands for the time that a pod's deletion takes to get around."""
    *_, pods = yaml.safe_load_all((TOP / "docker/kubernetes/fila.yaml").read_text())
    container, = pods["spec"]["template"]["spec"]["containers"]
    probe = container["readinessProbe"]
    configuration = f"""
        global
            maxconn 1000
        defaults
            retries 0
            timeout connect 1h
            timeout client 1h
            timeout server 1h
        backend ready
            option httpchk GET {probe["httpGet"]["path"]}
            default-server check inter {probe["periodSeconds"]}s fall {probe["failureThreshold"]} rise 1
    """ + "".join(re.findall(r"(?m)^ *(?:listen|bind|server) .*\n", tcp()[0]))
    variables = {each["name"]: each.get("value") for each in container["env"]}
    return configuration, {"FILA_STOP_DELAY": variables["FILA_STOP_DELAY"]}
