"""The API's page, from the comments in protos/fila/v1 and the table in server/frontend/shared/access/methods.cc."""

import dataclasses
import pathlib
import re
import subprocess
import tempfile
from typing import Any, Iterator

from google.protobuf import descriptor_pb2  # type: ignore[import]

from . import TOP
from .markdown import blocks, escape, link_to, table

PAGE = "api.md"
INTRODUCTION = """
# API reference

Every call and field of the package `fila.v1`, from [its protos](../../protos/fila/v1). Start with the guide to
[gRPC](../clients/grpc.md) or to [HTTP](../clients/http.md). Other pages have [an example of each call](grpcurl.md), the
[errors](errors.md), and [terms](glossary.md) such as *epoch*, *log index* and *cluster time*.

Over HTTP, write a duration in seconds (`"60s"`), and bytes in base64; for a payload, `payload_text` works too.
If a route's body is only one field of the request, the other fields go into the query, as in `?replace=true`.

Permissions apply only if the nodes have an [auth file](../operate/security.md#callers-and-permissions).
`admin` for a queue includes `monitor` for it.
Nodes [log who made](../operate/monitoring.md#the-audit-log) the calls that are marked as *audited*.
"""
RULE = re.compile(r'\{"fila\.v1\.(?P<method>[\w.]+)",\s+(?:std::nullopt|(?:\w+::)*k(?P<permission>\w+)),'
                  r'\s+(?:\w+::)*(?P<scope>\w+),\s+(?P<audit>\w+)'
                  r'(?:,\s+"(?P<verb>\w+)",\s+"(?P<path>\S+)")?(?:,\s+"(?P<body>\S+)")?\}')
SCOPES = {"kQueue": "the {}", "kLaterQueue": "the {}", "kEachQueue": "each {}", "kAllQueues": "all queues",
          "kQueueOrAll": "the queue, or for all queues if the request names none"}
SUBJECTS = {"BroadcastService": "channel", "ScheduleService": "schedule's queue", "SetService": "follow-up's queue",
            "QueueService.Revoke": "scope"}


@dataclasses.dataclass
class Part:
    """A file of the API, or something that it declares."""
    proto: Any
    comments: dict[tuple[int, ...], str]  # those of the whole file, by their paths
    path: tuple[int, ...] = ()

    def children(self, kind: str) -> list["Part"]:
        number = self.proto.DESCRIPTOR.fields_by_name[kind].number
        return [Part(child, self.comments, (*self.path, number, position))
                for position, child in enumerate(getattr(self.proto, kind))]

    def comment(self) -> str:
        text = re.sub(r"(?m)^ ", "", self.comments[self.path]).strip()
        if not text:
            raise ValueError(f"{self.proto.name} has no comment in its proto")
        return text


def read_protos(top: pathlib.Path) -> list[Part]:
    folder = top / "protos"
    names = sorted(str(path.relative_to(folder)) for path in folder.glob("fila/v1/*.proto"))
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", "-I.", "-Ithird_party", "--include_source_info", "-o", output.name, *names],
                       cwd=folder, check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(output.read()).file
    return [Part(file, {tuple(place.path): place.leading_comments for place in file.source_code_info.location})
            for file in files]


def route(rule: re.Match[str]) -> str:
    if not rule["verb"]:
        return "none; only gRPC has this call"
    body = "the request" if rule["body"] == "*" else f"the field `{rule['body']}`"
    return f"`{rule['verb']} {rule['path']}`" + (f", with {body} as the body" if rule["body"] else "")


def permission(rule: re.Match[str], service: str) -> str:
    scope = SCOPES[rule["scope"]].format(SUBJECTS.get(rule["method"]) or SUBJECTS.get(service, "queue"))
    needed = f"`{rule['permission'].lower()}` for {scope}" if rule["permission"] else "any known caller"
    return needed + ("; audited" if rule["audit"] == "kAudited" else "")


class Page:
    """Each call comes with its request and response. All other types follow, by name."""

    def __init__(self, top: pathlib.Path) -> None:
        files = read_protos(top)
        self.services, self.messages, self.enums = (
            {part.proto.name: part for file in files for part in file.children(kind)}
            for kind in ("service", "message_type", "enum_type"))
        rows = RULE.finditer((top / "server/frontend/shared/access/methods.cc").read_text(encoding="utf-8"))
        self.rules = {row["method"]: row for row in rows}
        self.calls = {f"{name}.{call.name}": call
                      for name, service in self.services.items() for call in service.proto.method}
        if unmatched := sorted(self.calls.keys() ^ self.rules.keys()):
            raise ValueError(f"the protos and access/methods.cc disagree about {', '.join(unmatched)}")
        self.headings = {*self.services, *self.messages, *self.enums, *(call.name for call in self.calls.values())}

    def describe(self, part: Part) -> str:
        """Its comment as Markdown, with links for the names that can't be ordinary words."""
        def mark(found: re.Match[str]) -> str:
            word = found[0]
            if found["page"]:
                title = found["page"].rpartition("/")[2].replace("-", " ").capitalize()
                return f"[{title}](../{found['page']}.md)"
            if word in self.headings and re.search("[a-z][A-Z]", word):
                return link_to(word)
            return f"`{word}`" if word.isidentifier() and re.search("_|^[A-Z]{7,}$", word) else word

        return escape(re.sub(r'`[^`]*`|"[^"]*"|docs/(?P<page>[\w/-]+)\.md|\w+', mark, part.comment()))

    def type_of(self, field: Any, message: Any) -> str:
        name = field.type_name.rpartition(".")[2]
        for nested in message.nested_type:
            if nested.name == name and nested.options.map_entry:
                return "map from " + " to ".join(self.type_of(side, nested) for side in nested.field)
        if field.type_name.startswith(".fila."):
            name = link_to(name)
        elif field.type_name:
            name = field.type_name[1:].removeprefix("google.protobuf.")
        else:
            name = field.Type.Name(field.type).removeprefix("TYPE_").lower()
        label = "repeated " if field.label == field.LABEL_REPEATED else "optional " if field.proto3_optional else ""
        return label + name

    def choices(self, message: Part) -> Iterator[str]:
        for position, choice in enumerate(message.children("oneof_decl")):
            names = [f"`{field.name}`" for field in message.proto.field
                     if field.HasField("oneof_index") and field.oneof_index == position and not field.proto3_optional]
            if names:
                yield f"Oneof `{choice.proto.name}` (either {' or '.join(names)}): {self.describe(choice)}"

    def fields(self, name: str) -> str:
        message = self.messages[name]
        rows = [(f"`{field.proto.name}`", self.type_of(field.proto, message.proto), self.describe(field))
                for field in message.children("field")]
        return blocks(self.describe(message), table(("field", "type", "meaning"), rows) if rows else "No fields.",
                      *self.choices(message))

    def values(self, name: str) -> str:
        rows = [(f"`{value.proto.name}`", str(value.proto.number), self.describe(value))
                for value in self.enums[name].children("value")]
        return blocks(self.describe(self.enums[name]), table(("value", "number", "meaning"), rows))

    def call(self, service: str, part: Part) -> Iterator[str]:
        call = part.proto
        rule = self.rules[f"{service}.{call.name}"]
        streams = ["requests"] * call.client_streaming + ["responses"] * call.server_streaming
        streaming = f", which streams {' and '.join(streams)}" if streams else ""
        yield f"### {call.name}"
        yield self.describe(part)
        yield (f"- gRPC: `fila.v1.{service}/{call.name}`{streaming}\n"
               f"- HTTP: {route(rule)}\n"
               f"- Permission: {permission(rule, service)}")
        for name in messages_of(call):
            yield blocks(f"#### {name}", self.fields(name))

    def sections(self) -> Iterator[str]:
        services = {name: self.services[name] for name in (method.partition(".")[0] for method in self.rules)}
        yield table(("service", "calls"), [(link_to(name), ", ".join(link_to(call.name) for call in part.proto.method))
                                           for name, part in services.items()])
        for name, service in services.items():
            yield blocks(f"## {name}", self.describe(service))
            for call in service.children("method"):
                yield from self.call(name, call)
        shown = {name for call in self.calls.values() for name in messages_of(call)}
        yield "## Other messages"
        yield from (blocks(f"### {name}", self.fields(name)) for name in sorted(self.messages.keys() - shown))
        yield "## Enums"
        yield from (blocks(f"### {name}", self.values(name)) for name in sorted(self.enums))


def messages_of(call: Any) -> list[str]:
    return [name.removeprefix(".fila.v1.") for name in (call.input_type, call.output_type)]


def render(programs: pathlib.Path, top: pathlib.Path = TOP) -> str:
    return blocks(INTRODUCTION, *Page(top).sections())
