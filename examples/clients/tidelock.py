"""A client of Tidelock's HTTP API, for Python 3.8 and later. docs/clients.md describes it."""

import http.client
import itertools
import json
import random
import re
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid


class Error(Exception):
    """A request has no result. code is the error of the API, or the one passed to fail."""

    def __init__(self, code, message, key=None):
        super().__init__(code, message)
        self.code, self.message, self.key = code, message, key


class Refused(Error):
    """The request has changed nothing."""


class Unknown(Error):
    """The command may have been applied. It is safe to repeat it with self.key."""


class Client:
    """Calls a machine at any of its nodes or gateways. Threads may share it.

    token is a string, or a function that returns one. The times are in seconds: a node has attempt
    to answer, no attempt begins after timeout, and a stream may be quiet for silence.
    """

    def __init__(self, urls, *, token=None, machine=None, attempt=5, timeout=30, silence=15):
        path = "/v1" if machine is None else f"/v1/machines/{_segment(machine)}"
        self.urls = [url.rstrip("/") + path for url in urls]
        self.token, self.attempt, self.timeout, self.silence = token, attempt, timeout, silence
        self._node = 0  # the one to try first

    def call(self, name, args=(), *, key=None):
        """Runs a command at most once, and returns its result. args is a dict or a list."""
        key = str(uuid.uuid4() if key is None else key)
        if not re.fullmatch("[!-~]{1,255}", key):
            raise ValueError(f"a key is 1 to 255 ASCII characters without spaces, got {key!r}")
        return self._send(f"/commands/{_segment(name)}", args, {"Idempotency-Key": key}, key)

    def query(self, name, args=()):
        """Returns the result of a query."""
        return self._send(f"/queries/{_segment(name)}", args, {})

    def follow(self, name, args=None):
        """Yields the result of a query, and then each new one. args is a dict."""
        pairs = {f"{k}:": json.dumps(v) for k, v in (args or {}).items()}
        path = f"/queries/{_segment(name)}?" + urllib.parse.urlencode({"follow": "", **pairs})
        headers = {}
        while True:
            with self._send(path, None, headers, is_stream=True) as stream:
                for event in _events(stream):
                    if "id" not in event:  # such as the last one for a token that has expired
                        continue
                    headers["Last-Event-ID"] = event["id"]
                    data = json.loads(event["data"])
                    if event.get("event") == "refused":
                        raise Refused(data["error"], data.get("message", ""))
                    if "event" not in event:
                        yield data["value"]
            self._node = (self._node + 1) % len(self.urls)
            time.sleep(random.uniform(0.1, 0.5))

    def _send(self, path, args, headers, key=None, is_stream=False):
        """Tries the nodes in turn until one gives a final answer, or the time is up."""
        body = None if is_stream else json.dumps(args).encode()
        deadline, node = time.monotonic() + self.timeout, self._node
        is_unknown = False  # an attempt may have been applied
        repeated = [0, 503, 504]
        if callable(self.token) and "Last-Event-ID" in headers:
            repeated.append(401)  # the stream has outlived its token, and the next may be late
        for failures in itertools.count():
            status, answer, wait = self._attempt(self.urls[node] + path, body, headers, is_stream)
            if status == 200:
                self._node = node
                return answer
            code, message = answer["error"], answer.get("message", "")
            if status == 422 and code != "key_reused":  # the script's failure is kept with the key
                raise Refused(code, message, key)
            is_unknown |= status == 500 or answer.get("outcome") == "unknown"
            wait = wait or min(2, 0.05 * 2 ** min(failures, 6)) * random.uniform(0.5, 1)
            if status not in repeated or time.monotonic() + wait > deadline:
                raise (Unknown if key and is_unknown else Refused)(code, message, key)
            self._node = node = (node + 1) % len(self.urls)
            time.sleep(wait)

    def _attempt(self, url, body, headers, is_stream):
        """Returns the status or 0, the result or an error of the API, and the seconds to wait."""
        headers = {**headers, "Raft-Timeout": f"{self.attempt}s"}
        request = urllib.request.Request(url, body, headers)
        try:
            token = ((self.token() if callable(self.token) else self.token) or "").strip()
        except Exception as error:
            return 0, {"error": "no_token", "message": repr(error)}, 0
        if not re.fullmatch("[!-~]*", token):
            return 400, {"error": "no_token", "message": "the token has spaces or is not ASCII"}, 0
        if token:
            request.add_unredirected_header("Authorization", f"Bearer {token}")
        try:
            try:
                limit = self.silence if is_stream else self.attempt + 1
                response = urllib.request.urlopen(request, timeout=limit)
            except urllib.error.HTTPError as refusal:
                with refusal:
                    answer = json.load(refusal)
                if not isinstance(answer["error"], str):
                    raise ValueError(f"a proxy has answered {refusal.code}")
                return refusal.code, answer, int(refusal.headers.get("Retry-After", 0))
            if is_stream:
                return 200, response, 0
            with response:
                return 200, json.load(response)["value"], 0
        except (OSError, http.client.HTTPException, ValueError, LookupError, TypeError) as error:
            answer = {"error": "no_answer", "message": f"{url}: {error!r}"}  # or that of a proxy
            if not isinstance(getattr(error, "reason", None), ConnectionRefusedError):
                answer["outcome"] = "unknown"
            return 0, answer, 0


def _segment(name):
    """Returns the name of a function or a machine as a part of a path."""
    if name in ("", ".", ".."):
        raise ValueError(f"{name!r} is not a name")
    return urllib.parse.quote(name, safe="")


def _events(stream):
    """Yields the fields of each server-sent event, until the stream ends, breaks or is quiet."""
    event = {}
    try:
        for line in stream:
            if line == b"\n":
                yield event
                event = {}
            else:
                field, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
                event[field] = value
    except (OSError, http.client.HTTPException):
        return
