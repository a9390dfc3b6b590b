package sim

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Client sends one operation after the other to random hosts.
type Client struct {
	ID      int
	w       *World
	pending *Operation
	last    *Operation
	again   bool // last was a repetition
	// session is the id of the client's session, 0 if there is none. sequence is that of its last
	// command.
	session, sequence uint64
	seen              map[string]any // the last values that the client has read
	newest            core.Index     // the greatest index in an answer
	withKey           []*Operation   // the commands for which a key was made
	// Next draws the next operation. If it returns nil, the client pauses again.
	Next func(c *Client) *Operation
	// Wait draws the pause between operations. Patience is the timeout of an operation.
	Wait     func() core.Instant
	Patience core.Instant
}

// StartClients starts the clients. next draws their operations.
func (w *World) StartClients(next func(c *Client) *Operation) {
	for i := range w.Options.Clients {
		c := &Client{ID: i + 1, w: w, Next: next, Wait: w.pause, Patience: 2 * Second,
			seen: map[string]any{}}
		w.Clients = append(w.Clients, c)
		c.rest()
	}
}

// In every burstInterval there is a burst, in which the clients do not pause.
const burstInterval, burst = 2 * Second, 25 * Millisecond

// pause draws the pause of a client.
func (w *World) pause() core.Instant {
	since := w.now % burstInterval
	if since < burst {
		return core.Instant(w.workload.Int64N(int64(Millisecond)))
	}
	return min(core.Instant(w.workload.Int64N(int64(w.Options.Wait))), burstInterval-since)
}

// StopClients lets clients finish their current operation and start no other.
func (w *World) StopClients() {
	for _, c := range w.Clients {
		c.Next = nil
	}
}

// Busy reports whether the client waits for an answer.
func (c *Client) Busy() bool { return c.pending != nil }

// uniqueValue returns a text that no other operation uses.
func (c *Client) uniqueValue() string { return fmt.Sprintf("%d.%d", c.ID, len(c.w.History)+1) }

func (c *Client) rest() { c.w.After(c.Wait(), c.ask) }

func (c *Client) ask() {
	if c.Next == nil {
		return
	}
	op := c.Next(c)
	if op == nil {
		c.rest()
		return
	}
	op.Client = c.ID
	if op.Host == 0 {
		op.Host = core.NodeID(1 + c.w.workload.IntN(len(c.w.Hosts)))
	}
	c.pending, c.last = op, op
	c.w.Ask(op, func() {
		c.pending = nil
		c.recordReply(op)
		c.updateSession(op)
		c.rest()
	})
	c.w.After(c.Patience, func() { c.w.giveUp(op) })
}

// recordReply notes the index of the answer and the value of a register, so that a later cas is
// likely to succeed.
func (c *Client) recordReply(op *Operation) {
	c.newest = max(c.newest, op.Reply.Index)
	if asked, ok := parse(op.Data); ok && asked.name == "get" && op.Fate == Acked {
		if key, ok := asked.args[0].(string); ok {
			c.seen[key] = decoded(op.answer())
		}
	}
}

// Ask sends an operation to its host and calls then when the fate is known.
func (w *World) Ask(op *Operation, then func()) {
	op.ID, op.Call = uint64(len(w.History)+1), w.now
	w.History = append(w.History, op)
	if op.User == "" && w.policy != 0 {
		op.User = w.userOf(op.Client)
	}
	if op.Data == nil {
		data, err := scripting.EncodeCall(op.Name, op.Args...)
		if err != nil {
			w.Fail("workload", "encode %s%v: %v", op.Name, op.Args, err)
			return
		}
		op.Data = data
	}
	w.submit(op, then)
}

func (w *World) submit(op *Operation, then func()) {
	op.then = then
	h := w.Host(op.Host)
	op.clock = h.Now()
	op.waits = op.AtLeast > 0 && h.Up() && h.Status().AppliedIndex < op.AtLeast
	w.send(op)
}

// send passes the request for an operation to its host.
func (w *World) send(op *Operation) {
	q, err := op.request(&operationCaller{w, op, op.then})
	if err != nil {
		w.Fail("workload", "encode %s%v: %v", op.Name, op.Args, err)
		return
	}
	w.Host(op.Host).Submit(w.stamped(q, op.User, op.Claims))
}

// operationCaller receives the reply to an operation.
type operationCaller struct {
	w    *World
	op   *Operation
	then func()
}

// Replied implements core.Caller.
func (a *operationCaller) Replied(_ uint64, r core.Reply) {
	if a.op.Fate != Pending {
		return // it has timed out
	}
	if r.Err != nil && a.w.retry(a.op, 50*Millisecond) {
		return
	}
	a.op.Reply = r
	switch {
	case r.Err == nil && !expired(&r):
		a.op.Fate = Acked
		a.w.Report.Acked++
	case errors.Is(r.Err, core.ErrUnknownOutcome), r.Err == nil, a.op.tries > 0:
		a.op.Fate = Unknown
		a.w.Report.Unknown++
	default:
		a.op.Fate = Refused
		a.w.Report.Refused++
	}
	a.w.ended(a.op)
	if a.then != nil {
		a.w.After(0, a.then)
	}
}

// giveUp ends an operation that was not answered in time.
func (w *World) giveUp(op *Operation) {
	if op.Fate != Pending {
		return
	}
	if w.retry(op, 0) {
		w.After(2*Second, func() { w.giveUp(op) })
		return
	}
	op.Fate = Unknown
	w.Report.Unknown++
	w.ended(op)
	if c := op.Client; c > 0 {
		client := w.Clients[c-1]
		client.pending = nil
		client.updateSession(op)
		client.rest()
	}
}

func (w *World) ended(op *Operation) {
	op.Return = w.now
	w.record(traceOperation, op.Host, op.ID<<8|uint64(op.Fate))
	w.tell(func(o Observer) { o.Ended(op) })
}

// seeded replaces the secret seed of a command by one that follows from the options.
func (w *World) seeded(command []byte) []byte {
	return scripting.WithSeed(command, sha256.Sum256(fmt.Append(nil, w.Options.Seed)))
}

// Install sends the script to the leader until a machine has it.
func (w *World) Install(limit core.Instant) error {
	data, err := scripting.EncodeInstallIn(w.source, w.Options.Language)
	if err != nil {
		return fmt.Errorf("encode script: %w", err)
	}
	data = w.seeded(data)
	var asked *Operation
	return w.Until(limit, "script in the log", func() bool {
		leader := w.Leader()
		if leader != nil && leader.Machine.Ready() {
			return true
		}
		if leader != nil && (asked == nil || w.now > asked.Call+Second/10) {
			asked = &Operation{Name: reserved.Install, Data: data, Host: leader.ID, Call: w.now}
			w.submit(asked, nil)
		}
		return false
	})
}
