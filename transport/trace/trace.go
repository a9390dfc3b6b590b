// Package trace (not meant for users) logs the messages of a transport. It wraps a core.Transport
// and its core.Inbox and calls a function for each message. It does not change, delay or drop
// messages.
//
//	show := trace.Log(logger)
//	transport, err := tcp.Open(config, trace.Inbox(inbox, show))
//	…
//	node := … trace.Transport(transport, show) …
package trace

import (
	"context"
	"log/slog"

	"github.com/tidelock-raft/tidelock/core"
)

// Direction is the event for which a Func is called.
type Direction string

// The directions.
const (
	Sent        Direction = "sent"        // passed to the transport; it may still be lost
	Received    Direction = "received"    // about to be delivered
	Refused     Direction = "refused"     // received, but refused by the inbox
	Unreachable Direction = "unreachable" // an address was reported; there is no message
)

// Func is called for each message, possibly from several goroutines. The address is that of the
// other side for Sent and Unreachable, else empty. The message is read-only.
type Func func(d Direction, addr core.Addr, m core.Message)

// Log returns a Func that logs at level debug. It formats nothing if that level is disabled.
func Log(l *slog.Logger) Func {
	return func(d Direction, addr core.Addr, m core.Message) {
		ctx := context.Background()
		if !l.Enabled(ctx, slog.LevelDebug) {
			return
		}
		attrs := make([]slog.Attr, 0, 2)
		if addr != "" {
			attrs = append(attrs, slog.String("addr", string(addr)))
		}
		if d != Unreachable {
			attrs = append(attrs, slog.String("message", m.String()))
		}
		l.LogAttrs(ctx, slog.LevelDebug, "rpc "+string(d), attrs...)
	}
}

// Transport returns a transport that calls f for each message before next sends it. It is a
// core.Diagnoser if next is one.
func Transport(next core.Transport, f Func) core.Transport {
	t := &transport{next, f}
	if d, ok := core.As[core.Diagnoser](next); ok {
		return diagnoser{t, d.Troubles}
	}
	return t
}

type diagnoser struct {
	*transport
	troubles func() []core.Trouble
}

// Troubles implements core.Diagnoser.
func (d diagnoser) Troubles() []core.Trouble { return d.troubles() }

type transport struct {
	core.Transport
	show Func
}

// Unwrap is for core.As.
func (t *transport) Unwrap() core.Transport { return t.Transport }

// Send implements core.Transport.
func (t *transport) Send(to core.Addr, msgs []core.Message) {
	for i := range msgs {
		t.show(Sent, to, msgs[i])
	}
	t.Transport.Send(to, msgs)
}

// Inbox returns an inbox that calls f for each message before it passes it to next.
func Inbox(next core.Inbox, f Func) core.Inbox { return &inbox{next, f} }

type inbox struct {
	next core.Inbox
	show Func
}

// Deliver implements core.Inbox. It also calls the Func for the messages that next refuses.
func (i *inbox) Deliver(msgs []core.Message) int {
	for k := range msgs {
		i.show(Received, "", msgs[k])
	}
	n := i.next.Deliver(msgs)
	for k := range msgs[n:] {
		i.show(Refused, "", msgs[n+k])
	}
	return n
}

// Unreachable implements core.Inbox.
func (i *inbox) Unreachable(to core.Addr) {
	i.show(Unreachable, to, core.Message{})
	i.next.Unreachable(to)
}
