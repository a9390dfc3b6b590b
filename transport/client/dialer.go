package client

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// severalError ends the dial of a name that has several addresses, before any connection is made.
type severalError struct{ endpoints []string }

// Error lists the addresses.
func (e *severalError) Error() string {
	return fmt.Sprint("the name has several addresses, which are dialed one by one: ", e.endpoints)
}

// dialer opens the network connections of a client, and of those that share its connections.
//
// A Config.Dial without Config.Resolve gets names, which it may resolve in its own way, for example
// at a proxy. If it passes a name on to a secure.Dialer, that reports the addresses by the route in
// its context. Only such names count as resolved.
type dialer struct {
	dial     lookup.DialFunc // Config.Dial
	isOpaque bool            // dial gets names
	resolver *lookup.Resolver
	given    []string // the endpoints of Config
	resolved sync.Map // its keys are those of given whose addresses a dial has reported
}

func newDialer(c Config) *dialer {
	return &dialer{
		dial: c.Dial, isOpaque: c.Dial != nil && c.Resolve == nil, resolver: lookup.New(c.Resolve),
		given: slices.Concat(c.given, c.Endpoints),
	}
}

// connect opens a connection to an endpoint. For a name with several addresses it returns a
// *severalError.
func (d *dialer) connect(ctx context.Context, endpoint string) (net.Conn, error) {
	name, address := lookup.Split(endpoint)
	switch {
	case name == address:
		return d.connectByName(ctx, name)
	case d.isOpaque && !d.isResolved(name): // the user has given this address
		link, err := d.dial(lookup.WithRoute(ctx, lookup.Route{Name: name, Address: address}), address)
		return link, naming(endpoint, err)
	}
	return d.connectResolved(ctx, endpoint)
}

// connectByName is connect for host:port. The error of package net has only the IP address.
func (d *dialer) connectByName(ctx context.Context, name string) (net.Conn, error) {
	var hasOneAddress atomic.Bool
	link, err := d.follow(ctx, lookup.Route{Name: name, Found: func(ips []string) error {
		if slices.Contains(d.given, name) {
			d.resolved.Store(name, nil)
		}
		if lookup.AreSeveral(ips) {
			return &severalError{lookup.Endpoints(name, ips)}
		}
		hasOneAddress.Store(true)
		return nil
	}})
	if hasOneAddress.Load() {
		err = naming(name, err)
	}
	return link, err
}

// connectResolved opens a connection to an address that a dial of its name has reported.
func (d *dialer) connectResolved(ctx context.Context, endpoint string) (net.Conn, error) {
	name, address := lookup.Split(endpoint)
	link, err := d.follow(ctx, lookup.Route{Name: name, Address: address})
	return link, naming(endpoint, err)
}

func (d *dialer) follow(ctx context.Context, route lookup.Route) (net.Conn, error) {
	ctx = lookup.WithRoute(ctx, route)
	if d.isOpaque {
		return d.dial(ctx, route.Name)
	}
	return d.resolver.Dial(ctx, route.Name, d.dial)
}

func (d *dialer) isResolved(name string) bool {
	_, ok := d.resolved.Load(name)
	return ok
}

// naming adds an endpoint to an error, which may be nil.
func naming(endpoint string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", endpoint, err)
}
