"""The page of errors. Reasons and codes come from the server's sources, and the advice from errors.toml."""

import collections
import pathlib
import re
import tomllib

from . import TOP
from .markdown import blocks, table

PAGE = "errors.md"
ADVICE = "scripts/reference/errors.toml"
# gRPC's codes, by their numbers.
CODES = """OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
    RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS
    UNAUTHENTICATED""".split()
REASON = r'"(?P<reason>[A-Z][A-Z0-9_]+)"'
CODE = r"(?:grpc::)?StatusCode::(?P<code>\w+)"
# The ways in which the server makes an error, each with the code that applies if it names none.
FORMS = {rf"\.code = {CODE},\s+\.reason = {REASON}": "",
         rf"\b(?:BadField|CheckName)\([^;{{]*?{REASON}": "INVALID_ARGUMENT",
         rf"\.needs = \{{[^}}]*{REASON}": "INVALID_ARGUMENT",
         rf"\bMakeWarning\(\s*{REASON}": "OK",
         rf'CONFIGURATION_STATUS_\w+,\s+{REASON},(?:\s+"[^"]*")+(?:,\s+{CODE})?': "FAILED_PRECONDITION"}
# So that a new way can't hide a reason, every other string in capitals in these folders counts as one too.
FOLDERS = [f"server/frontend/{name}" for name in ("grpc", "http/api", "legacy_json", "shared/requests")]
NOT_REASONS = re.compile(r"GET|POST|PATCH|DELETE|TYPE_\w*|ID|GROUP|OTHER|INVALID_ARGUMENT|RESOURCE_EXHAUSTED")


def reasons_in_server(top: pathlib.Path) -> dict[str, set[str]]:
    """Each reason, with the codes that stand next to it in the source."""
    reasons: dict[str, set[str]] = collections.defaultdict(set)
    for path in [*top.glob("server/**/*.cc"), *top.glob("server/**/*.h")]:
        source = re.sub(r"(?m)(^|\s)// .*", "", path.read_text(encoding="utf-8"))
        for form, default in FORMS.items():
            for found in re.finditer(form, source):
                reasons[found["reason"]].add(found.groupdict().get("code") or default)
        makes_errors = any(path.is_relative_to(top / folder) for folder in FOLDERS)
        for word in re.findall(REASON if makes_errors else rf"reason = {REASON}", source):
            if not NOT_REASONS.fullmatch(word):
                reasons.setdefault(word, set())
    return dict(reasons)


def http_statuses(top: pathlib.Path) -> dict[str, str]:
    source = (top / "server/frontend/http/api/translation.cc").read_text(encoding="utf-8")
    [statuses] = re.findall(r"kStatuses\[\] = \{([^}]*)\}", source)
    return dict(zip(CODES, re.findall(r"\d+", statuses), strict=True))


def render(programs: pathlib.Path, top: pathlib.Path = TOP) -> str:
    advice = tomllib.loads((top / ADVICE).read_text(encoding="utf-8"))
    reasons, statuses = reasons_in_server(top), http_statuses(top)
    advised = {reason for section in advice["section"] for reason, text in section["advice"].items() if text}
    if missing := sorted(reasons.keys() - advised):
        raise ValueError(f"{ADVICE} has no advice for {', '.join(missing)}")
    if gone := sorted({*advised, *advice["codes"]} - reasons.keys()):
        raise ValueError(f"the server no longer has {', '.join(gone)}; update {ADVICE}")

    def codes_of(reason: str) -> str:
        codes = [*sorted(reasons[reason], key=CODES.index), *advice["codes"].get(reason, ())]
        if not codes:
            raise ValueError(f"the source shows no code for {reason}; add it to [codes] in {ADVICE}")
        return " or ".join(f"`{code}` ({statuses[code]})" if code in statuses else code for code in codes)

    parts = [advice["introduction"]]
    for section in advice["section"]:
        rows = [(f"`{reason}`", codes_of(reason), text) for reason, text in sorted(section["advice"].items())]
        parts += [f"## {section['title']}", section.get("text", ""),
                  table(("reason", "code (HTTP status)", "what to do"), rows)]
    return blocks(*parts)
