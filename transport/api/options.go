package api

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Options are what a client says about a request beside its arguments. They have the names of the
// flags of tidelock: a header Raft-Read, metadata raft-read, a parameter @read of a URL.
type Options struct {
	Level    core.ReadLevel // for queries; zero: linearizable
	MaxStale time.Duration  // for bounded queries; zero: 1 s
	AtLeast  core.Index     // a query waits until this index is applied
	Timeout  time.Duration  // zero: DefaultTimeout
	Wait     time.Duration  // limit for a command that calls wait; zero: no waiting
	Target   core.NodeID    // the only node that may answer
	Key      string         // a command's idempotency key; see SetKey
	KeyAge   session.KeyAge // what the client says about the first use of Key
	Trace    *core.Trace    // the client's span; see SetTrace
}

// OptionNames are the names that Set takes.
var OptionNames = []string{"read", "max-stale", "at-least", "timeout", "target", "wait"}

var levels = map[string]core.ReadLevel{
	"linearizable": core.Linearizable, "lease": core.Lease, "bounded": core.Bounded,
	"stale": core.Stale,
}

// Set sets the option of this name. The error is an ErrMalformed.
func (o *Options) Set(name, text string) error {
	ok := false
	want := "a positive integer"
	switch name {
	case "read":
		o.Level, ok = levels[strings.ToLower(text)]
		want = "linearizable, lease, bounded or stale"
	case "at-least", "target":
		n, err := strconv.ParseUint(text, 10, 63)
		ok = err == nil && n > 0
		if name == "target" {
			o.Target = core.NodeID(n)
		} else {
			o.AtLeast = core.Index(n)
		}
	case "max-stale", "timeout", "wait":
		d, err := time.ParseDuration(text)
		if seconds, wrong := strconv.ParseUint(text, 10, 32); wrong == nil {
			d, err = time.Duration(seconds)*time.Second, nil
		}
		want = "a time such as 500ms or 2s"
		switch ok = err == nil && d > 0; name {
		case "max-stale":
			o.MaxStale = d
		case "wait":
			o.Wait, ok = d, err == nil && d >= 0 && d <= maxWait
			want += ", at most " + maxWait.String()
		default:
			o.Timeout, ok = d, ok && d <= MaxTimeout
			want += ", at most " + MaxTimeout.String()
		}
	default:
		return Malformed("unknown option %s; options: %s", name, strings.Join(OptionNames, ", "))
	}
	if !ok {
		return Malformed("option %s must be %s, got %q", name, want, text)
	}
	return nil
}

// SetOnce is Set for all values that a request has for an option. It does nothing if there are
// none, and refuses values that differ.
func (o *Options) SetOnce(name string, values []string) error {
	if len(values) == 0 {
		return nil
	}
	for _, other := range values[1:] {
		if other != values[0] {
			return Malformed("option %s is given %d times", name, len(values))
		}
	}
	return o.Set(name, values[0])
}

// CheckTarget returns an ErrWrongNode if another node than this one has to answer. A gateway, whose
// id is zero, passes the request on to that node.
func (o *Options) CheckTarget(id core.NodeID) error {
	if o.Target == 0 || o.Target == id || id == 0 {
		return nil
	}
	return fmt.Errorf("%w: this is node %d, not node %d", ErrWrongNode, id, o.Target)
}

// Request returns a request with these options, to the default group.
func (o *Options) Request(kind core.RequestKind, data []byte) core.Request {
	r := core.Request{
		Group: core.DefaultGroup, Kind: kind, Data: data, Local: o.Target != 0, Node: o.Target,
	}
	if kind != core.RequestQuery {
		return r
	}
	r.Level, r.AtLeast = max(o.Level, core.Linearizable), o.AtLeast
	if r.Level == core.Bounded {
		r.MaxStale = int64(cmp.Or(o.MaxStale, time.Second))
	}
	return r
}

// Context returns a context that ends after Timeout, or DefaultTimeout.
func (o *Options) Context(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(o.Timeout, DefaultTimeout))
}

// Waiting returns a command for Streams.Wait. Each of its calls has the time of Context.
func (o Options) Waiting(s core.Service, call []byte) Waiting {
	o.Level, o.AtLeast = core.Linearizable, 0
	do := func(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error) {
		ctx, cancel := o.Context(ctx)
		defer cancel()
		return o.Do(ctx, s, kind, data)
	}
	return Waiting{Call: call, Most: o.Wait, HasKey: o.Key != "", Do: do}
}
