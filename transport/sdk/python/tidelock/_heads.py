"""Reads responses of HTTP/1.1 from bytes that have arrived, without input or output.

http.client blocks, and its parser for e-mail would take a third of a call and of a short script.
"""

import functools
import re
from typing import Callable, Dict, Optional, Tuple

MAX_HEAD_BYTES = 256 << 10  # also of a line between chunks
MAX_KEPT_BYTES = 4096  # of a head that is remembered
MAX_HEADS = 256  # that are remembered; within a second, those of a node differ only in the length

_GAP = re.compile(b"\n\r?\n")
_STATUS = re.compile(r"HTTP/1\.([01]) +([1-9][0-9][0-9])(?:\s|$)")
_FOLD = re.compile(r"\r?\n[ \t]+")
_LENGTH = re.compile(r"([0-9]{1,18})(?:, \1)*")  # a proxy may repeat the header
_CHUNK = re.compile(rb"([0-9A-Fa-f]{1,15})[ \t]*(?:;.*)?")


class BadResponse(Exception):
    """A response breaks the rules of HTTP, is cut off, or refuses a tunnel."""


class Response:
    """The head of a response. Requests share it, so it never changes."""

    def __init__(self, text: bytes) -> None:
        first, *lines = _FOLD.sub(" ", text.decode("latin-1")).split("\n")
        found = _STATUS.match(first)
        if not found:
            raise BadResponse(f"the response begins with {first[:40]!r}")
        fields: Dict[str, str] = {}
        for line in lines:
            name, _, value = line.partition(":")
            name, value = name.lower(), value.strip(" \t\r")
            fields[name] = f"{fields[name]}, {value}" if name in fields else value
        self.status = int(found[2])
        self.getheader: Callable[[str], Optional[str]] = fields.get  # takes lower-case names
        self.is_chunked = fields.get("transfer-encoding", "").lower().endswith("chunked")
        self.length: Optional[int] = None  # None: the last chunk or the connection ends the body
        if self.status in (204, 304):
            self.length, self.is_chunked = 0, False
        elif not self.is_chunked and (size := _LENGTH.fullmatch(fields.get("content-length", ""))):
            self.length = int(size[1])
        options = fields.get("connection", "").lower()
        self.stays_open = "keep-alive" in options if found[1] == "0" else "close" not in options
        is_ndjson = fields.get("content-type", "").startswith("application/x-ndjson")
        self.has_lines = self.status == 200 and is_ndjson  # as the answer to a batch has


_remembered = functools.lru_cache(MAX_HEADS)(Response)


def split(data: bytes, request_id: Optional[str]) -> Tuple[Optional[Response], bytes]:
    """Skips informational responses. It returns the head if that is complete, and the rest.

    The head has "-" in place of the id of the request, so the next answer has the same head.
    """
    while gap := _GAP.search(data, 0, MAX_HEAD_BYTES):
        text, data = data[:gap.start()], data[gap.end():]
        if request_id:
            text = text.replace(request_id.encode(), b"-")
        response = _remembered(text) if len(text) <= MAX_KEPT_BYTES else Response(text)
        if response.status >= 200:
            return response, data
    if len(data) >= MAX_HEAD_BYTES or not b"HTTP/".startswith(data[:5]):
        raise BadResponse(f"the response has no head, but begins with {data[:40]!r}")
    return None, data


class Body:
    """Takes the body of a response out of the bytes after its head."""

    def __init__(self, response: Response) -> None:
        self._response = response
        self._left = response.length or 0  # of the body, or of the present chunk
        self._rest = b""  # an incomplete line between chunks, or what follows the body
        self._is_in_trailer = False
        self.has_ended = response.length == 0

    def is_reusable(self) -> bool:
        """Reports whether the connection has carried this whole response, and nothing more."""
        return self.has_ended and self._response.stays_open and not self._rest and self._has_end()

    def add(self, data: bytes) -> bytes:
        """Returns the part of the body that is in data."""
        if self._response.is_chunked:
            return self._add_chunks(self._rest + data)
        if self._response.length is None:
            return data
        part, self._rest = data[:self._left], data[self._left:]
        self._left -= len(part)
        self.has_ended = not self._left
        return part

    def end(self) -> None:
        """Records the end of the connection."""
        if self._has_end():
            raise BadResponse("the response is cut off")
        self.has_ended = True

    def _has_end(self) -> bool:
        return self._response.is_chunked or self._response.length is not None

    def _add_chunks(self, data: bytes) -> bytes:
        parts, at = [], 0
        while at < len(data) and not self.has_ended:
            if self._left:
                part = data[at:at + self._left]
                parts.append(part)
                at, self._left = at + len(part), self._left - len(part)
            elif end := data.find(b"\n", at) + 1:
                self._add_line(data[at:end].strip())
                at = end
            elif len(data) - at > MAX_HEAD_BYTES:
                raise BadResponse(f"a line between chunks has more than {MAX_HEAD_BYTES} bytes")
            else:
                break
        self._rest = data[at:]
        return b"".join(parts)

    def _add_line(self, line: bytes) -> None:
        if self._is_in_trailer:
            self.has_ended = not line
        elif line:  # else it ends a chunk
            size = _CHUNK.fullmatch(line)
            if not size:
                raise BadResponse(f"a chunk begins with {line[:40]!r}")
            self._left = int(size[1], 16)
            self._is_in_trailer = not self._left
