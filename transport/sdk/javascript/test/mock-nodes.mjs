// Nodes without a cluster. Every call and stream returns the name of the machine that it reached.

function answer(status, lines, type = "application/json") {
  const headers = { "Content-Type": type, "X-Request-Id": "1", "Cache-Control": "no-store" };
  return new Response(lines.map((l) => `${JSON.stringify(l)}\n`).join(""), { status, headers });
}

/** Any name is a machine, except to the routes that create and drop. */
export class Cluster {
  constructor() {
    // A proxy before a node answers 404 for the path hidden. The node has no route for lacks.
    this.nodes = [0, 1, 2].map(() =>
      ({ isDead: false, hidden: "", lacks: "", called: new Set(), streams: 0, unanswered: 0 }));
    this.watched = new Map(); // the nodes that were asked for the changes of keys of each machine
    this.urls = this.nodes.map((_, i) => `http://node${i}.invalid`);
    this.created = new Map(); // the id and the key of each
    this.bodies = []; // of the requests about machines
    this.lose = []; // the methods of the next such requests, whose answers get lost
    // For each of the next batches: "lose" its answer, let its command "wait", or "answer".
    this.plan = [];
    this.stuck = new Set(); // their calls wait for release
    this.leaderless = new Set(); // their streams end
    this.runs = []; // the machine of each stream that has begun
    this.open = this.mostOpen = this.waiting = this.sessions = this.replaced = this.hiddenRequests = 0;
    this.released = new Promise((resolve) => (this.release = resolve));
    this.fetch = async (url, init) => {
      this.mostOpen = Math.max(this.mostOpen, ++this.open);
      try {
        return await this.serve(new URL(url), init);
      } finally {
        this.open--;
      }
    };
  }

  async serve(url, init) {
    const node = this.nodes[this.urls.indexOf(url.origin)];
    const [, machine = "default", route] = /^\/v1(?:\/machines\/([^/]+))?(.*)/.exec(url.pathname);
    const lines = init.body ? init.body.split("\n").map((line) => JSON.parse(line)) : [];
    const isProbe = route === "/batch" && lines.length === 0;
    if (node.isDead) {
      node.unanswered += !isProbe;
      throw new Error("the node is dead");
    }
    if (isProbe) return answer(400, [{ error: "malformed" }]);
    if (url.pathname === node.hidden) {
      this.hiddenRequests++;
      return new Response("Not Found", { status: 404 });
    }
    if (url.pathname === node.lacks) return answer(404, [{ error: "no_route", message: "no route" }]);
    if (route === "/streams") return this.streams(node, machine, lines, init.signal);
    if (route === "/batch") return this.batch(node, machine, lines.filter((l) => !l.session));
    if (route === "") return this.manage(machine, url, init, lines[0]);
    this.sessions += route === "/sessions";
    this.replaced += lines.some((line) => line.replaces);
    return answer(200, [{ session: "1.1", idle_ms: 600000, window: 1024, ordered: true }]);
  }

  async batch(node, value, calls) {
    node.called.add(value);
    const step = this.plan.shift();
    if (step === "lose") throw new Error("the answer to a batch is lost");
    if (step === "wait") {
      const line = { call: 0, error: "wait", status: 422, outcome: "refused", waits: true };
      return answer(200, [line], "application/x-ndjson");
    }
    if (this.stuck.has(value)) {
      this.waiting++;
      await this.released;
    }
    return answer(200, calls.map((_, call) => ({ call, value, index: 7 })), "application/x-ndjson");
  }

  streams(node, ofPath, lines, signal) {
    const events = lines.map((line, stream) => {
      const machine = line.machine || ofPath;
      const end = { stream, event: "end", error: "unavailable", status: 503 };
      this.runs.push(machine);
      node.streams++;
      if ("watch_keys" in line) this.watched.set(machine, new Set(this.watched.get(machine)).add(node));
      if (this.leaderless.has(machine)) return end;
      const isNews = line.follow && !line.from;
      return { stream, id: "1.1", ...(isNews ? { value: machine } : { event: "alive" }) };
    });
    const text = events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join("");
    const start = (controller) => controller.enqueue(new TextEncoder().encode(text));
    this.open++;
    signal.addEventListener("abort", () => this.open--);
    const headers = { "Content-Type": "text/event-stream" };
    return new Response(new ReadableStream({ start }), { headers });
  }

  manage(name, url, { method, headers }, body) {
    this.bodies.push(body);
    const id = url.searchParams.get("id");
    const [status, line] = this.change(method, name, id, headers["Idempotency-Key"], body);
    if (this.lose[0] === method) throw new Error(`the answer to ${this.lose.shift()} is lost`);
    return answer(status, [line]);
  }

  change(method, name, id, key, body) {
    const [old, none] = [this.created.get(name), [404, { error: "no_machine" }]];
    if (method === "GET") return old ? [200, { name, id: old.id }] : none;
    if (method === "DELETE") {
      return [200, { name, dropped: Boolean(old) && old.id === id && this.created.delete(name) }];
    }
    if (body.like !== "template") return old ? [409, { error: "exists" }] : none;
    if (!old) this.created.set(name, { id: String(this.bodies.length), key });
    const created = this.created.get(name).key === key;
    return [created ? 201 : 200, { name, created }];
  }
}
