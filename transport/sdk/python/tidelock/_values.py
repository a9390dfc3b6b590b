"""Converts Python's values to the JSON of the API, with its tags, and back."""

import base64
import datetime
import enum
import json
import math
import re
from typing import Any, Callable, ClassVar, Dict, List, Mapping, Optional, Protocol, Sequence, Union

from ._foreign import is_of_handler


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[Dict[str, Any]]


Args = Union[Mapping[str, object], Sequence[object], _Dataclass, None]
Encode = Callable[[Any], object]

MAX_DEPTH = 32
MAX_INTEGER = 2**53 - 1
MAX_CONVERSIONS = 8  # of one value, as when encode returns an enum whose value is a date
MAX_EXPONENT = 1000  # of a Decimal, whose text has all its zeros

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MILLISECOND = datetime.timedelta(milliseconds=1)
_PLAIN = (type(None), str, int, float, bytes, bytearray, memoryview, list, tuple, dict, Mapping)

_dump = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode
_load, _load_tagged = json.JSONDecoder(), json.JSONDecoder(object_hook=lambda t: _untagged(t))
_find_tag = re.compile('"@(?:@|(?:bytes|map|number)":)').search  # or an escaped key


class _Unfit(Exception):
    """A value cannot be sent. Each table around it adds its key to path, the innermost first."""

    def __init__(self, kind: Callable[[str], Exception], message: str) -> None:
        self.kind, self.message = kind, message
        self.path: List[object] = []

    def error(self) -> Exception:
        field = "".join(f".{key}" if isinstance(key, str) and key.isidentifier() else f"[{key!r}]"
                        for key in reversed(self.path))
        return self.kind(f"args{field}: {self.message}")


def encode_args(args: Args, encode: Optional[Encode]) -> bytes:
    """Returns the JSON of a call's arguments, or raises TypeError or ValueError."""
    if args is None:
        return b"[]"
    try:
        if type(args) is list:  # the usual case needs none of the checks below
            return dump(_items(args, 0, encode))
        table = args if isinstance(args, _PLAIN) else _converted(args, encode)
        if not isinstance(table, (list, tuple)) and not _has_names(table):
            raise TypeError("args must be a list, or a dict with the names of parameters")
        return dump(_tagged(table, -1, encode))
    except _Unfit as unfit:
        raise unfit.error() from unfit.__cause__


def dump(plain: object) -> bytes:
    """Returns JSON without tags. A str with an unpaired surrogate raises a ValueError."""
    return _dump(plain).encode()


def decode(text: bytes) -> Any:
    """Returns the value of JSON that a node has written, or raises ValueError."""
    try:
        source = text.strip().decode("utf-8", "surrogatepass")
        has_tags = '"@' in source and _find_tag(source)
        value, end = (_load_tagged if has_tags else _load).raw_decode(source)
    except (TypeError, RecursionError) as error:
        if is_of_handler(error):
            raise
        raise ValueError(f"not the JSON of a value: {error}") from error
    if end < len(source):
        raise ValueError(f"the JSON ends after {end} of {len(source)} characters")
    return value


def _has_names(table: object) -> bool:
    return isinstance(table, (dict, Mapping)) and all(isinstance(name, str) for name in table)


def _tagged(v: object, depth: int, encode: Optional[Encode]) -> object:
    if isinstance(v, str):
        return v if v.isascii() else _checked(v)
    if v is None:
        return v
    if isinstance(v, int):
        if abs(v) > MAX_INTEGER:
            raise _Unfit(ValueError, f"integers are exact only below 2^53; send {v} as a str")
        return v
    if isinstance(v, float):
        return v if math.isfinite(v) else {"@number": repr(float(v))}
    if isinstance(v, (bytes, bytearray, memoryview)):
        return {"@bytes": base64.b64encode(bytes(v)).decode()}
    if not isinstance(v, (list, tuple, dict, Mapping)):
        return _tagged(_converted(v, encode), depth, encode)
    if depth >= MAX_DEPTH:
        raise _Unfit(ValueError, f"the value contains itself, or is nested over {MAX_DEPTH} deep")
    if isinstance(v, (list, tuple)):
        return _items(v, depth + 1, encode)
    return _members(v, depth + 1, encode)


def _items(v: Sequence[object], depth: int, encode: Optional[Encode]) -> object:
    items: List[object] = []
    try:
        for item in v:
            items.append(_tagged(item, depth, encode))
    except _Unfit as unfit:
        unfit.path.append(len(items))
        raise
    return items


def _members(v: Mapping[object, object], depth: int, encode: Optional[Encode]) -> object:
    members: Dict[Any, object] = {}
    is_usual = True  # no key needs a tag or an escape
    for key, item in v.items():
        try:
            if isinstance(key, str) and key.isascii() and key[:1] != "@":
                members[key] = _tagged(item, depth, encode)
            else:
                members[_key(key, encode)], is_usual = _tagged(item, depth, encode), False
        except _Unfit as unfit:
            unfit.path.append(key)
            raise
    if is_usual:
        return members
    if len({key.encode() if isinstance(key, str) else key for key in members}) < len(v):
        raise _Unfit(ValueError, "two keys are the same to a script, as a str and its bytes are")
    if all(isinstance(key, str) for key in members):
        return {"@" + key if key.startswith("@") else key: item for key, item in members.items()}
    return {"@map": [[_tagged(key, 0, None), item] for key, item in members.items()]}


def _key(key: object, encode: Optional[Encode]) -> object:
    plain = _converted(key, encode)
    if isinstance(plain, bool) or not isinstance(plain, (str, int, bytes)):
        raise _Unfit(TypeError, "the key of a dict must be a str, an int or bytes")
    _tagged(plain, 0, None)
    return plain


def _checked(text: str) -> str:
    try:
        text.encode()
    except UnicodeEncodeError as error:
        raise _Unfit(ValueError, "the str has an unpaired surrogate") from error
    return text


def _converted(v: object, encode: Optional[Encode]) -> object:
    """Returns v as a type that a script has. What that contains is converted later."""
    for _ in range(MAX_CONVERSIONS):
        if isinstance(v, _PLAIN):
            return v
        v = _convert(v, encode)
    raise _Unfit(TypeError, f"encode has left a {type(v).__name__}, which a script does not have")


def _convert(v: object, encode: Optional[Encode]) -> object:
    if isinstance(v, enum.Enum):
        return v.value
    if isinstance(v, datetime.datetime):
        if v.utcoffset() is None:
            raise _Unfit(ValueError, "a datetime needs a time zone, as in now(timezone.utc)")
        return (v - _EPOCH) // _MILLISECOND
    if isinstance(v, datetime.timedelta):
        return v // _MILLISECOND
    if isinstance(v, (datetime.date, datetime.time)):
        return v.isoformat()
    if _is_a(v, "uuid", "UUID"):
        return str(v)
    if _is_a(v, "decimal", "Decimal"):
        return _decimal_text(v)
    if (fields := getattr(type(v), "__dataclass_fields__", None)) is not None:
        # As dataclasses.fields does, it leaves out each ClassVar and InitVar.
        return {name: getattr(v, name) for name, field in fields.items()
                if field._field_type.name == "_FIELD"}
    if encode is None:
        raise _Unfit(TypeError, f"a script has no value like {type(v).__name__}; convert it first, "
                     "or give the client the option encode")
    try:
        encoded = encode(v)
    except Exception as error:
        if is_of_handler(error):
            raise
        raise _Unfit(ValueError if isinstance(error, ValueError) else TypeError,
                     f"encode has failed for a {type(v).__name__}: {error!r}") from error
    if encoded is None:  # as from a function that has no branch for the type
        raise _Unfit(TypeError, f"encode has returned None for a {type(v).__name__}")
    return encoded


def _is_a(v: object, module: str, name: str) -> bool:
    """Is isinstance without the import of a module, which most programs would not need."""
    return any((kind.__module__, kind.__name__) == (module, name) for kind in v.__class__.__mro__)


def _decimal_text(v: Any) -> str:
    if not v.is_finite() or abs(v.adjusted()) > MAX_EXPONENT:
        raise _Unfit(ValueError, "a Decimal must be finite, with an exponent of at most "
                     f"{MAX_EXPONENT}, got {v}")
    return format(v, "f")


def _untagged(table: Dict[str, Any]) -> object:
    if len(table) == 1:
        if "@bytes" in table:
            return base64.b64decode(table["@bytes"])
        if "@number" in table:
            return float(table["@number"])
        if "@map" in table:
            return dict(table["@map"])
    return {key[1:] if key.startswith("@@") else key: v for key, v in table.items()}
