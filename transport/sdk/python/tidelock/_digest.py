"""The checksum by which the key of an Unknown names its command.

Both packages compute the same.
"""

import math
import struct
import zlib

from ._values import decode


def digest_of(name: str, args: bytes) -> str:
    """Ignores the order of members, how a number is written, and arguments that are left out."""
    values = decode(args)
    places = enumerate(values) if isinstance(values, list) else values.items()
    return _sum_of([name, {place: v for place, v in places if v is not None}]).decode()


def _sum_of(v: object) -> bytes:
    if isinstance(v, (str, bytes)):
        data = b"s" + (v.encode() if isinstance(v, str) else v)
    elif isinstance(v, bool):
        data = b"true" if v else b"false"
    elif isinstance(v, (int, float)):
        data = b"nan" if math.isnan(v) else b"n" + struct.pack(">d", v or 0)  # -0.0 is 0
    elif isinstance(v, list):
        data = b"[" + b"".join(map(_sum_of, v))
    elif isinstance(v, dict):
        data = b"{" + b"".join(sorted(_sum_of(key) + _sum_of(item) for key, item in v.items()))
    else:
        data = b"null"
    return b"%08x" % zlib.crc32(data)
