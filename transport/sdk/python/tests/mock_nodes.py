"""Nodes without a cluster. A call or a stream returns the name of the machine that it reached."""

import collections
import contextlib
import http.server
import json
import socket
import threading
import time
import urllib.parse
from typing import Any, Callable, Counter, Dict, List, Optional, Set, Tuple

from support import PATIENCE

PART_BYTES = 32 << 10


class Cluster:
    """What the nodes share. Any name is a machine, except to the routes that create and drop."""

    def __init__(self, nodes: int) -> None:
        self.lock, self.released = threading.RLock(), threading.Event()
        self.created: Dict[str, Tuple[str, str]] = {}  # the id and the key of each
        self.changes: List[Tuple[str, str, str, Any]] = []  # method, path, key and body
        self.lose: List[str] = []  # the methods of the next changes, whose answers get lost
        # For each of the next batches: "lose" its answer, let its command "wait", decline its key
        # for other "claims", or "answer".
        self.plan: List[str] = []
        self.stuck: Set[str] = set()  # their calls wait for released
        self.delay = 0.0  # the seconds that a batch takes
        self.most = 1 << 20  # the calls of a batch that get a value; the others time out
        self.rate = 0  # of the link that all uploads share, in bytes a second; 0: it is fast
        self.link = threading.Lock()
        self.uploaded = 0  # bytes
        self.accepts: Callable[[str], bool] = lambda authorization: True  # after the upload
        self.leaderless: Set[str] = set()  # their streams end
        self.runs: Counter[str] = collections.Counter()  # of the streams of each machine
        self.open = self.most_open = self.waiting = self.sessions = self.replaced = 0
        self.nodes = [Node(self) for _ in range(nodes)]
        self.urls = [f"http://127.0.0.1:{node.server_port}" for node in self.nodes]

    def close(self) -> None:
        self.released.set()
        for node in self.nodes:
            node.shutdown()
            node.server_close()


class Node(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.cluster, self.is_dead = cluster, False
        self.hidden: Optional[str] = None  # the path for which a proxy before it answers 404
        self.lacks: Optional[str] = None  # the path for which it has no route
        self.refusal: Optional[str] = None  # it is cut off, and says so for a "request" or a "line"
        self.refused = 0
        # So an upload stays in the client's kernel, as it does before a slow link.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PART_BYTES)
        self.called: Set[str] = set()
        self.watched: Set[str] = set()  # the machines whose changes of keys it was asked for
        self.streams = self.unanswered = 0
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True
    server: Node

    def log_message(self, *_: Any) -> None:
        pass

    def handle(self) -> None:
        cluster = self.server.cluster
        with cluster.lock:
            cluster.open += 1
            cluster.most_open = max(cluster.most_open, cluster.open)
        with contextlib.suppress(OSError):
            super().handle()
        with cluster.lock:
            cluster.open -= 1

    def read_body(self) -> bytes:
        cluster, size = self.server.cluster, int(self.headers.get("Content-Length", 0))
        body = b""
        while part := self.rfile.read(min(size - len(body), PART_BYTES)):
            body += part
            if cluster.rate:
                with cluster.link:
                    time.sleep(len(part) / cluster.rate)
                    cluster.uploaded += len(part)
        return body

    def refuse(self, calls: int) -> None:
        self.server.refused += 1
        error = {"error": "unavailable", "message": "no quorum"}
        if self.server.refusal == "request":
            return self.answer(503, error)
        lines = [dict(error, call=i, status=503, outcome="declined") for i in range(calls)]
        self.answer(200, *lines, kind="application/x-ndjson")

    def serve(self) -> None:
        body = self.read_body()
        lines = [json.loads(line) for line in body.splitlines()]
        parts = urllib.parse.urlsplit(self.path).path.split("/")[2:]
        machine, route = (parts[1], parts[2:]) if parts[:1] == ["machines"] else ("default", parts)
        if self.server.is_dead:
            self.server.unanswered += self.path != "/livez"
            self.close_connection = True
        elif self.path == self.server.hidden:
            self.answer(404, "Not Found", kind="text/html")
        elif self.path == self.server.lacks:
            self.answer(404, {"error": "no_route", "message": "no route"})
        elif not self.server.cluster.accepts(self.headers.get("Authorization", "")):
            self.answer(401, {"error": "unauthenticated"})
        elif self.server.refusal and route == ["batch"]:
            self.refuse(len(lines))
        elif route == ["streams"]:
            self.streams(machine, lines)
        elif route == ["batch"]:
            self.batch(machine, [line for line in lines if "session" not in line])
        elif route == ["sessions"]:
            with self.server.cluster.lock:
                self.server.cluster.sessions += 1
                self.server.cluster.replaced += b"replaces" in body
            self.answer(200, {"session": "1.1", "idle_ms": 600000, "window": 1024})
        elif route or self.path == "/livez":
            self.answer(200, {})
        else:
            self.manage(machine, lines[0] if lines else None)

    do_GET = do_POST = do_PUT = do_DELETE = serve

    def answer(self, status: int, *lines: object, kind: str = "application/json") -> None:
        body = "".join(json.dumps(line) + "\n" for line in lines).encode()
        self.send_response(status)
        for header in (("Content-Type", kind), ("Content-Length", str(len(body))),
                       ("X-Request-Id", "1"), ("Cache-Control", "no-store")):
            self.send_header(*header)
        if status == 401:
            self.send_header("WWW-Authenticate", 'Bearer realm="tidelock"')
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def batch(self, machine: str, calls: List[Any]) -> None:
        cluster = self.server.cluster
        self.server.called.add(machine)
        step = cluster.plan.pop(0) if cluster.plan else "answer"
        if step == "lose":
            self.close_connection = True
            return
        if step == "wait":
            line = {"call": 0, "error": "wait", "status": 422, "outcome": "refused", "waits": True}
            return self.answer(200, line, kind="application/x-ndjson")
        if step == "claims":
            line = {"call": 0, "error": "key_reused", "status": 422, "outcome": "declined"}
            return self.answer(200, line, kind="application/x-ndjson")
        cluster.released.wait(cluster.delay)
        if machine in cluster.stuck:
            with cluster.lock:
                cluster.waiting += 1
            cluster.released.wait(2 * PATIENCE)
        value = {"value": machine, "index": 7}
        timeout = {"error": "timeout", "status": 504, "outcome": "unknown"}
        answers = [value if i < cluster.most else timeout for i in range(len(calls))]
        self.answer(200, *(dict(answer, call=i) for i, answer in enumerate(answers)),
                    kind="application/x-ndjson")

    def streams(self, of_path: str, lines: List[Any]) -> None:
        node, events = self.server, []
        for i, line in enumerate(lines):
            machine = line.get("machine", of_path)
            event: Dict[str, object] = {"id": "1.1", "value": machine}
            if machine in node.cluster.leaderless:
                event = {"event": "end", "error": "unavailable", "status": 503}
            elif "from" in line or "watch_keys" in line:
                event = {"id": "1.1", "event": "alive"}
            with node.cluster.lock:
                node.cluster.runs[machine] += 1
                node.streams += 1
                if "watch_keys" in line:
                    node.watched.add(machine)
            events.append(f"data: {json.dumps({'stream': i, **event})}\n\n")
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"
                         + "".join(events).encode())
        self.connection.recv(1, socket.MSG_PEEK)  # until the client leaves
        self.close_connection = True

    def manage(self, name: str, body: Any) -> None:
        cluster, key = self.server.cluster, self.headers.get("Idempotency-Key", "")
        with cluster.lock:
            cluster.changes.append((self.command, self.path, key, body))
            status, answer = self.change(name, cluster.created.get(name), key, body)
            if cluster.lose[:1] == [self.command]:
                cluster.lose.pop(0)
                self.close_connection = True
            else:
                self.answer(status, answer)

    def change(self, name: str, old: Optional[Tuple[str, str]], key: str,
               body: Any) -> Tuple[int, object]:
        cluster = self.server.cluster
        if self.command == "GET":
            return (200, {"name": name, "id": old[0]}) if old else (404, {"error": "no_machine"})
        if self.command == "DELETE":
            is_meant = old is not None and self.path.endswith(f"?id={old[0]}")
            if is_meant:
                del cluster.created[name]
            return 200, {"name": name, "dropped": is_meant}
        if body["like"] != "template":
            return (409, {"error": "exists"}) if old else (404, {"error": "no_machine"})
        is_new = cluster.created.setdefault(name, (str(len(cluster.changes)), key))[1] == key
        return 201 if is_new else 200, {"name": name, "created": is_new}
