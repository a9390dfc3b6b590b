"""Converts Python's values to the JSON of the API, with its tags, and back."""

import base64
import json
import math
from typing import Any, Dict, Mapping, Sequence, Union

Args = Union[Mapping[str, object], Sequence[object], None]

MAX_DEPTH = 32
MAX_INTEGER = 2**53 - 1

_dump = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode


def encode_args(args: Args) -> bytes:
    """Returns the JSON of a call's arguments, or raises TypeError or ValueError."""
    if args is None:
        return b"[]"
    if isinstance(args, (list, tuple)):
        return dump([_tagged(v, 0) for v in args])
    if not isinstance(args, Mapping) or not all(isinstance(name, str) for name in args):
        raise TypeError("args must be a list, or a dict with the names of parameters")
    return dump({_escaped(name): _tagged(v, 0) for name, v in args.items()})


def dump(plain: object) -> bytes:
    """Returns JSON without tags. A str with an unpaired surrogate raises a ValueError."""
    return _dump(plain).encode()


def decode(text: bytes) -> Any:
    """Returns the value of JSON that a node has written, or raises ValueError."""
    try:
        return json.loads(text, object_hook=_untagged) if b'"@' in text else json.loads(text)
    except (TypeError, RecursionError) as error:
        raise ValueError(f"not the JSON of a value: {error}") from error


def _tagged(v: object, depth: int) -> object:
    if v is None or isinstance(v, str):
        return v
    if isinstance(v, int):
        if abs(v) > MAX_INTEGER:
            raise ValueError(f"integers are exact only below 2^53; send {v} as a str")
        return v
    if isinstance(v, float):
        return v if math.isfinite(v) else {"@number": repr(float(v))}
    if isinstance(v, (bytes, bytearray, memoryview)):
        return {"@bytes": base64.b64encode(bytes(v)).decode()}
    if depth >= MAX_DEPTH:
        raise ValueError(f"a value contains itself, or is nested more than {MAX_DEPTH} deep")
    if isinstance(v, (list, tuple)):
        return [_tagged(item, depth + 1) for item in v]
    if not isinstance(v, Mapping):
        raise TypeError(f"a script has no value like {type(v).__name__}; convert it first")
    if all(isinstance(key, str) for key in v):
        return {_escaped(key): _tagged(item, depth + 1) for key, item in v.items()}
    if len({key.encode() if isinstance(key, str) else key for key in v}) < len(v):
        raise ValueError("a dict has the same key as str and as bytes")
    return {"@map": [[_key(key), _tagged(item, depth + 1)] for key, item in v.items()]}


def _key(key: object) -> object:
    if isinstance(key, bool) or not isinstance(key, (str, int, bytes)):
        raise TypeError(f"the key of a dict must be a str, an int or bytes, got {key!r}")
    return _tagged(key, 0)


def _escaped(key: str) -> str:
    return "@" + key if key.startswith("@") else key


def _untagged(table: Dict[str, Any]) -> object:
    if len(table) == 1:
        if "@bytes" in table:
            return base64.b64decode(table["@bytes"])
        if "@number" in table:
            return float(table["@number"])
        if "@map" in table:
            return dict(table["@map"])
    return {key[1:] if key.startswith("@@") else key: v for key, v in table.items()}
