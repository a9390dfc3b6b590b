package rules

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Request is a call of a function of the script.
type Request struct {
	Function string
	Args     []string // in JSON; other text only by Native and Redis
	Names    []string // names of Args, HTTP and Batch only; nil: they are positional
	IsQuery  bool
	IsStale  bool   // for a query; Redis ignores it
	Key      string // the idempotency key; Redis and scripts do not send it
	Token    string // default: that of the clients
	Options  string // appended to the URL unchanged; HTTP only

	Timeout time.Duration // at the server; default callTime
	MayWait bool          // a command may wait until Timeout; Redis always does
	AtLeast core.Index    // a query waits for this entry; Redis ignores it
	Follows bool          // the reply is the first answer of a followed query; HTTP with Names only

	session session.Header // Native only; zero: the Go client uses a session of its own
	isExact bool           // Native and Pipeline keep nulls and empty objects, as other entrances do
	topic   string         // is watched, in place of a call; only for leaver.leave

	machine string // set by caller.call; empty: the default one. Redis ignores it

	ID   string // the id of the requested write; empty: not a write
	Want Want
}

func (r Request) timeout() time.Duration { return cmp.Or(r.Timeout, callTime) }

// headers returns the headers of HTTP, which are the metadata of gRPC. Some may be empty.
func (r Request) headers() map[string]string {
	h := map[string]string{
		"authorization": bearer(r.Token), "idempotency-key": r.Key, "raft-timeout": r.timeout().String(),
	}
	if r.IsStale {
		h["raft-read"] = "stale"
	}
	if r.AtLeast != 0 {
		h["raft-at-least"] = fmt.Sprint(r.AtLeast)
	}
	if r.MayWait {
		h["raft-wait"] = r.timeout().String()
	}
	return h
}

// Want says what a request has to lead to. Each field belongs to one rule.
type Want struct {
	Meaning string    // if it succeeds: the result, or the meaning of its record
	Refusal bool      // it must not succeed, in any state
	Since   time.Time // when an acknowledged change that permits the call was requested
	Doubt   bool      // it is refused for a reason in the replicated state
	MayWait bool      // with Doubt: a busy node may say try again, because the call is then repeated
}

// Outcome is what a client may conclude from a reply.
type Outcome string

// The outcomes.
const (
	Done    Outcome = "done"
	Refused Outcome = "refused"   // not carried out, and repeating it cannot succeed
	Later   Outcome = "try again" // not carried out
	Unknown Outcome = "unknown"
)

// Reply is the answer to a request.
type Reply struct {
	Outcome  Outcome
	Text     string // the result, or the error
	Code     string // of the error, if it is known
	MayCache bool   // the HTTP answer does not forbid caching

	RetryAfter time.Duration // the time that a refusal names; not by Redis or routes
}

// Call is a request with its reply.
type Call struct {
	Span
	Via Entrance
	At  Node
	Request
	Reply
	Record Record // Text parsed, for a write or the query head that is Done
}

// String describes the call.
func (c Call) String() string {
	return fmt.Sprintf("%s%v by %s at %v: %s, %q", c.Function, c.Args, c.Via, c.At, c.Outcome, c.Text)
}

// outcomeOf returns the outcome for the HTTP status of an error.
func outcomeOf(status int, isUnknown bool) Outcome {
	switch {
	case isUnknown || status == http.StatusInternalServerError:
		return Unknown
	case status >= http.StatusInternalServerError || status == http.StatusMisdirectedRequest:
		return Later
	}
	return Refused
}

// link is a client of one protocol for one address. It connects whenever it needs to. Calls may
// overlap, except by Redis.
type link interface {
	call(ctx context.Context, r Request) Reply
	close()
}

// leaver is a link that can act as a client that has stopped reading.
type leaver interface {
	// leave sends a request, and keeps its connection open without reading until ctx ends.
	leave(ctx context.Context, r Request)
}

// The time that a node has for a call, and the additional time for which a client waits.
const (
	callTime  = 2 * time.Second
	graceTime = 500 * time.Millisecond
)

// caller makes calls, one at a time, and keeps its connections open.
type caller struct {
	w     *Workload
	r     *rand.Rand
	links map[route]link
}

type route struct {
	via     Entrance
	address string
}

func (w *Workload) newCaller(r *rand.Rand) *caller { return &caller{w, r, map[route]link{}} }

func (c *caller) close() {
	for _, l := range c.links {
		l.close()
	}
}

// call makes a call and records it.
func (c *caller) call(via Entrance, at Node, r Request) Call {
	call := c.send(via, at, r)
	if call.Outcome == Done && (r.ID != "" || r.Function == "head") {
		call.Record = parseRecord(call.Text)
	}
	c.w.note(func(h *History) {
		call.End = time.Now()
		h.Calls = append(h.Calls, call)
	})
	return call
}

// send makes a call.
func (c *caller) send(via Entrance, at Node, r Request) Call {
	l := c.links[route{via, at.API}]
	if l == nil {
		l = c.open(via, at)
		c.links[route{via, at.API}] = l
	}
	r.Token, r.machine = cmp.Or(r.Token, c.w.config.Users.App), c.w.named()
	call := Call{Span: Span{Begin: time.Now()}, Via: via, At: at, Request: r}
	call.Reply = c.w.callBy(context.Background(), l, r)
	return call
}

// callBy makes a call, and waits a little longer than the server does.
func (w *Workload) callBy(ctx context.Context, l link, r Request) Reply {
	ctx, cancel := context.WithTimeout(ctx, r.timeout()+graceTime+w.config.Slack)
	defer cancel()
	reply := l.call(ctx, r)
	if lacksRoom(reply.Code) && reply.Outcome == Refused {
		reply.Outcome = Later // gRPC and Redis report it as they do a limit
	}
	return reply
}

// Send makes one call to a machine over a connection of its own.
func (w *Workload) Send(
	ctx context.Context, via Entrance, at Node, machine string, r Request,
) Reply {
	l := w.openLink(via, at)
	defer l.close()
	if machine != core.DefaultMachine {
		r.machine = machine
	}
	return w.callBy(ctx, l, r)
}

// openLink returns a link that belongs to no caller.
func (w *Workload) openLink(via Entrance, at Node) link {
	return w.newCaller(rand.New(rand.NewPCG(w.config.Seed, uint64(w.ids.Add(1))))).open(via, at)
}

func (c *caller) open(via Entrance, at Node) link {
	switch via {
	case Native, Pipeline:
		return &nativeLink{w: c.w, address: at.API, seed: c.r.Uint64(), isBatched: via == Pipeline}
	case Batch:
		return newBatchLink(c.w.openHTTP(at.API), c.r.Uint64())
	case GRPC:
		return &grpcLink{w: c.w, address: at.API}
	case Redis:
		return &redisLink{w: c.w, address: at.API}
	case Route, Webhook:
		return &routeLink{c.w.openHTTP(at.Routes), c.w, via == Webhook}
	case Timer, Answer:
		return &deferredLink{c.w.openHTTP(at.API), c.w}
	}
	return c.w.openHTTP(at.API)
}

// anywhere returns a node or, as often as two nodes, the gateway. The gateway has no routes, and
// its Redis API serves the default machine.
func (c *caller) anywhere() Node {
	p, e := c.w.period(), c.w.config.Entrance
	if e.UsesRoutes() || e == Redis && c.w.named() != "" {
		return pick(c.r, p.Nodes)
	}
	return pick(c.r, append(p.targets(), p.Gateway))
}

// newID returns an id that no other write has.
func (w *Workload) newID() string { return fmt.Sprint("id", w.ids.Add(1)) }

func quoted(text string) string { return `"` + text + `"` }

// write returns the request for a new write with a note in JSON.
func (w *Workload) write(note string) Request {
	id := w.newID()
	return Request{Function: "write", Args: []string{quoted(id), note}, ID: id}
}

// read returns the request for the newest write.
func read() Request { return Request{Function: "head", IsQuery: true} }

// textOf returns a result as Reply.Text has it.
func textOf(result any) string {
	if result == nil {
		return ""
	}
	return fmt.Sprint(result)
}
