"""The head of the usual answer to a batch, read without http.client.

The parser of http.client, which is made for e-mail, would take a third of a call. It still reads
every response that this file does not recognize.
"""

import functools
import http.client
import re
from typing import Callable, Dict, Optional, Tuple, Union

MAX_HEAD_BYTES = 4096
MAX_HEADS = 256  # that are remembered; within a second, those of a node differ only in the length

_HEAD = re.compile(rb"HTTP/1\.1 200 OK(?:\r\n[A-Za-z0-9-]+: [!-~][ -~]*){1,32}")
_LENGTH = re.compile("[0-9]{1,9}")


class Head:
    """Announces lines of JSON with a known length, on a connection that stays open."""

    status = 200

    def __init__(self, fields: Dict[str, str]) -> None:
        self.getheader: Callable[[str], Optional[str]] = fields.get  # takes lower-case names
        self.length = int(fields["content-length"])


Response = Union[http.client.HTTPResponse, Head]


def split(data: bytes, request_id: str) -> Tuple[Optional[Head], bytes]:
    """Returns the usual head, if data begins with one, and the bytes after it.

    The head has "-" in place of the id of the request, so the next answer has the same head.
    """
    text, gap, rest = data.partition(b"\r\n\r\n")
    if not gap or len(text) > MAX_HEAD_BYTES:
        return None, rest
    return _parse(text.replace(request_id.encode(), b"-")), rest


@functools.lru_cache(MAX_HEADS)
def _parse(text: bytes) -> Optional[Head]:
    if not _HEAD.fullmatch(text):
        return None
    fields: Dict[str, str] = {}
    for line in text.decode().split("\r\n")[1:]:
        name, _, value = line.partition(": ")
        name = name.lower()
        fields[name] = f"{fields[name]}, {value}" if name in fields else value
    has_lines = fields.get("content-type") == "application/x-ndjson"
    has_length = _LENGTH.fullmatch(fields.get("content-length", ""))
    stays_open = fields.get("connection", "keep-alive").lower() == "keep-alive"
    is_usual = has_lines and has_length and stays_open and "transfer-encoding" not in fields
    return Head(fields) if is_usual else None
