package link

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// dialer is the part of a transport that another can use: its protocol, and its way to a port. It
// has no TLS, no identity and no limits. Those are always the ones of the transport that sends.
type dialer struct {
	name     string // of a spare; empty: the transport's own
	protocol Protocol
	config   *Config // for Dial and Network
}

// dialersOf returns the dialer of a transport, and then those of its spares. Config.Verify is
// written for the connections of one Dial, so a transport with it neither has spares nor is one.
func dialersOf(t *Transport) []dialer {
	dialers := []dialer{{"", t.protocol, &t.config}}
	for _, name := range slices.Sorted(maps.Keys(t.config.Spares)) {
		spare, ok := core.As[*Transport](t.config.Spares[name])
		if ok && spare.config.Verify == nil && t.config.Verify == nil {
			dialers = append(dialers, dialer{name, spare.protocol, &spare.config})
		}
	}
	return dialers
}

// attempt is one use of a dialer. It reaches Transport.Dial inside the Target.
type attempt struct {
	dialer
	isOpen atomic.Bool // the port has accepted a connection
}

// alpn returns the names that a dialer offers in TLS: its own, and after them those of the others.
// A peer with another protocol then ends the attempt as it does without TLS, and not by an alert.
func (t *Transport) alpn(d dialer) []string {
	names := slices.Clone(d.protocol.ALPN)
	if len(names) > 0 {
		for _, other := range t.dialers {
			names = append(names, other.protocol.ALPN...)
		}
	}
	return names
}

// connect tries the dialers in turn, from the one at first, until the node accepts or refuses this
// one, or ctx ends. It returns the dialer that has connected, or that to begin with the next time.
// Unless the node has given a reason, the error is that of the first attempt.
//
// withCause replaces the error of an attempt by one that has a cause, if there is one.
func (t *Transport) connect(
	ctx context.Context, to Target, first int, withCause func(error) error,
) (_ Session, next int, failed error) {
	isOpen := map[string]bool{} // by network, according to the first attempt on it
	isLate := false
	for n := range t.dialers {
		at := (first + n) % len(t.dialers)
		to.attempt = &attempt{dialer: t.dialers[at]}
		network := to.attempt.config.Network
		wasOpen, isKnown := isOpen[network]
		if isKnown && !wasOpen {
			continue
		}
		if isLate { // a port may leave the hello of another protocol unanswered
			return nil, at, failed
		}
		session, err := to.attempt.protocol.Connect(ctx, t, to)
		if err == nil {
			return session, at, nil
		}
		err = withCause(err)
		if !mayBeWrongGuess(err) {
			return nil, at, err
		}
		isOpen[network] = wasOpen || to.attempt.isOpen.Load()
		isLate, failed = ctx.Err() != nil || isCutShort(err), cmp.Or(failed, err)
	}
	return nil, 0, failed
}

// mayBeWrongGuess reports whether another dialer may succeed after this error. None does after the
// node or its certificate has been seen.
func mayBeWrongGuess(err error) bool {
	cause := causeOf(err)
	return !has[*RefusedError](err) &&
		(cause == trouble.Other || cause == trouble.ClosedPort || cause == trouble.NoTLS)
}
