package lookup

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"
)

// headStart is how long an attempt at one address runs before the next begins (RFC 8305).
const headStart = 250 * time.Millisecond

// DialFunc connects to host:port.
type DialFunc = func(ctx context.Context, address string) (net.Conn, error)

// Route tells Dial and ServerName about a connection that a client makes. It travels in a context,
// and so passes through a Dial function of the client's user, whose arguments stay as they are.
type Route struct {
	Name    string // host:port
	Address string // the ip:port to connect to in place of Name; empty: look Name up
	// Turn, unless zero, chooses the address of Name to begin with. Successive turns begin with each
	// address, however a name server orders them.
	Turn uint64
	// Found, if set, is called with the addresses of Name. Its error ends the dial.
	Found func(ips []string) error
}

type routeKey struct{}

// WithRoute returns a context that has a route.
func WithRoute(ctx context.Context, r Route) context.Context {
	return context.WithValue(ctx, routeKey{}, r)
}

// ServerName returns the host:port for which the certificate at an endpoint has to be valid.
func ServerName(ctx context.Context, endpoint string) string {
	if route, ok := ctx.Value(routeKey{}).(Route); ok && route.Address == endpoint {
		return route.Name
	}
	name, _ := Split(endpoint)
	return name
}

// Dial connects to an endpoint by TCP, with the resolver of the process.
func Dial(ctx context.Context, endpoint string) (net.Conn, error) {
	return New(nil).Dial(ctx, endpoint, nil)
}

// Dial connects to an endpoint: to the first of its addresses that accepts. dial connects to one
// address; nil: by TCP. As in package net, the error is that of the first address.
func (r *Resolver) Dial(ctx context.Context, endpoint string, dial DialFunc) (net.Conn, error) {
	if dial == nil {
		dial = dialTCP
	}
	route, _ := ctx.Value(routeKey{}).(Route)
	if route.Name != endpoint {
		route = Route{}
	}
	host, isName := HostOf(endpoint)
	if name, address := Split(endpoint); name != address {
		route = Route{Name: name, Address: address}
	}
	switch {
	case route.Address != "":
		return dial(WithRoute(ctx, route), route.Address)
	case !isName:
		return dial(ctx, endpoint)
	}
	ips, err := r.LookupHost(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if route.Found != nil {
		if err := route.Found(ips); err != nil {
			return nil, err
		}
	}
	if first := route.Turn % uint64(len(ips)); route.Turn != 0 {
		sorted := slices.Sorted(slices.Values(ips))
		ips = slices.Concat(sorted[first:], sorted[:first])
	}
	_, port, _ := net.SplitHostPort(endpoint)
	conn, err := Race[net.Conn]{
		Attempt: func(ctx context.Context, ip string) (net.Conn, error) {
			address := net.JoinHostPort(ip, port)
			return dial(WithRoute(ctx, Route{Name: endpoint, Address: address}), address)
		},
		Discard: func(c net.Conn) { _ = c.Close() }, // unused, so the error is irrelevant
	}.Run(ctx, ips)
	if all, ok := errors.AsType[raceError](err); ok {
		err = all[0]
	}
	return conn, err
}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Race connects to whichever of several addresses answers first.
type Race[C any] struct {
	// Attempt connects to one address. It has to return soon after ctx has ended.
	Attempt func(ctx context.Context, address string) (C, error)
	// Discard closes a connection that has lost.
	Discard func(C)
	// IsFinal, if set, reports whether an error ends the race.
	IsFinal func(error) bool
}

// outcome is the result of the attempt at the address with an index.
type outcome[C any] struct {
	index int
	conn  C
	err   error
}

// Run makes attempts in the order of the addresses, of which there is at least one. The next begins
// when one fails, or after headStart; sooner if the deadline would not leave time for all. Run
// returns when all attempts have ended. Its error wraps those of all, unless one is final.
func (r Race[C]) Run(ctx context.Context, addresses []string) (conn C, _ error) {
	if len(addresses) == 1 {
		return r.Attempt(ctx, addresses[0])
	}
	pause := headStart
	if deadline, ok := ctx.Deadline(); ok {
		pause = min(pause, time.Until(deadline)/time.Duration(len(addresses)+1))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan outcome[C])
	var failures raceError
	var winner *outcome[C]
	for running := 0; ; {
		var next <-chan time.Time
		if i := len(failures); i == 0 || i < len(addresses) && ctx.Err() == nil {
			failures, next = append(failures, nil), time.After(pause)
			running++
			go func() { // ends with ctx
				conn, err := r.Attempt(ctx, addresses[i])
				outcomes <- outcome[C]{i, conn, err}
			}()
		}
		if running == 0 {
			break
		}
		select {
		case <-next:
		case o := <-outcomes:
			running--
			failures[o.index] = o.err
			if winner == nil && (o.err == nil || r.IsFinal != nil && r.IsFinal(o.err)) {
				winner = &o
				cancel()
			} else if o.err == nil {
				r.Discard(o.conn)
			}
		}
	}
	if winner == nil {
		return conn, failures
	}
	return winner.conn, winner.err
}

// maxReported bounds the errors that the text of a raceError repeats.
const maxReported = 8

// raceError has the errors of all attempts of a race.
type raceError []error

// Error lists the errors in one line.
func (e raceError) Error() string {
	return strings.ReplaceAll(errors.Join(e[:min(len(e), maxReported)]...).Error(), "\n", "; ")
}

// Unwrap returns the errors.
func (e raceError) Unwrap() []error { return e }
