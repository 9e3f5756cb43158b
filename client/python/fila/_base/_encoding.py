"""Turns payloads and results into bytes. What it encodes as JSON, every JSON parser can read."""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import json
import math
import re
import reprlib
from collections import deque
from collections.abc import Mapping, Set
from datetime import date, time, timedelta
from decimal import Decimal
from pathlib import PurePath
from typing import Any, Tuple
from uuid import UUID

from fila._base._arguments import invalid

_MASK = "*" * 10  # pydantic's
_STAND_INS: Tuple[Tuple[Tuple[type, ...], str], ...] = (
    ((date, time), "its isoformat()"), ((tuple, Set, deque, range), "a list"), ((Mapping,), "a plain dict"),
    ((enum.Enum,), "its value"), ((UUID, Decimal, PurePath), "a str"), ((bytes, bytearray), "its hex()"),
    ((object,), "a dict, list, str or number"))


class NoPayload:
    """The base of dataclasses that are instructions to this package. As JSON, they would silently lose their effect."""


def encode(value: object, name: str = "payload") -> bytes:
    """Bytes and str as they are, None as nothing, all else as JSON. Raises TypeError or Invalid, with `name`."""
    if value is None:
        return b""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    return _encode(value, name, as_text=isinstance(value, str))


def encode_exactly(value: object, name: str) -> bytes:
    """As JSON, a str too. Raises TypeError or Invalid for a value that json.loads would not bring back."""
    with contextlib.suppress(RecursionError):  # _encode explains that
        _check_plain(value, name, "")
    return _encode(value, name, as_text=False)


def _check_plain(value: Any, name: str, path: str) -> None:
    """A subclass of str, int or float passes, because an equal value comes back. An enum's member does not."""
    def described(part: object) -> str:
        return f"{reprlib.repr(part)} ({type(part).__name__}){path and ' at '}{path}"

    if type(value) is list:
        for position, item in enumerate(value):
            _check_plain(item, name, f"{path}[{position}]")
    elif type(value) is dict:
        for key, item in value.items():
            if not isinstance(key, str) or isinstance(key, enum.Enum):
                raise TypeError(f"{name} has the key {described(key)}, which would come back as a str; use str keys")
            _check_plain(item, name, f"{path}[{key!r}]")
    elif isinstance(value, float) and not math.isfinite(value):
        raise invalid(name, f"has {described(value)}, which JSON can't hold; save None or a str instead")
    elif isinstance(value, enum.Enum) or not (value is None or isinstance(value, (str, int, float))):
        instead = next(advice for kinds, advice in _STAND_INS if isinstance(value, kinds))
        raise TypeError(f"{name} has {described(value)}, which would come back as another type; "
                        f"save {instead} instead, and convert it when you read it")


def _encode(value: Any, name: str, *, as_text: bool) -> bytes:
    try:
        if as_text:
            return str.encode(value)
        try:
            return _JSON.encode(value).encode()
        except TypeError:  # perhaps because of a key, which json does not pass to _simpler
            return _JSON.encode(_with_simple_keys(value)).encode()
    except TypeError as error:
        raise TypeError(f"{name} can't be encoded: {error}") from None
    except (ValueError, RecursionError) as error:
        hint = "; JSON has no NaN or infinity" if "float" in str(error) else ""
        raise invalid(name, f"can't be encoded: {error}{hint}") from None


def _simpler(value: Any) -> object:
    """What stands for a value that json does not know."""
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, (UUID, Decimal, PurePath)):
        return str(value)
    if isinstance(value, enum.Enum):
        return value.value
    if dataclasses.is_dataclass(value) and not isinstance(value, (type, NoPayload)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Set):  # the same bytes in every process, or a repeated enqueue would be a conflict
        try:
            return sorted(value)
        except TypeError:
            return sorted(value, key=_JSON.encode)
    if isinstance(value, (deque, range)):
        return list(value)
    if any(kind.__name__ == "BaseModel" and kind.__module__.startswith("pydantic.") for kind in type(value).__mro__):
        return _fields_of(value)
    raise TypeError(f"JSON has no form for {type(value).__name__}")


def _fields_of(model: Any) -> object:
    """Of pydantic 2 or 1, in the form that the model's class reads again."""
    if hasattr(type(model), "model_dump"):
        fields = model.model_dump(mode="json", by_alias=True, round_trip=True)
    else:
        fields = json.loads(model.json(by_alias=True))
    if _MASK in repr(fields) and re.search(rf"Secret\w*\(b?'{re.escape(_MASK)}'\)", repr(model)):
        raise TypeError(f"{type(model).__name__} has a secret, which pydantic would replace with asterisks")
    return fields


def _with_simple_keys(value: Any) -> object:
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (list, tuple)):
        return [_with_simple_keys(item) for item in value]
    if not isinstance(value, dict):
        return _with_simple_keys(_simpler(value))
    simple = {_key(key): _with_simple_keys(item) for key, item in value.items()}
    if len(simple) < len(value):
        raise ValueError("two keys of a dictionary are the same in JSON")
    return simple


def _key(key: object) -> object:
    simple = _with_simple_keys(key)
    if isinstance(simple, (list, dict)):
        raise TypeError(f"JSON has no form for a key of type {type(key).__name__}")
    return simple


_JSON = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False, default=_simpler)
