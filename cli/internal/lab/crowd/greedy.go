package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// greedyConns is how many connections the greedy user opens to each node in most ways.
const greedyConns = 12

// way is one way to take as much as possible.
type way struct {
	name string
	take func(*greedy) // starts goroutines; nil: there is no greedy user
}

// ways are in the order in which they run. Those that leave work or memory behind come last.
var ways = []way{
	{"none", nil},
	{"connections", func(g *greedy) { g.hold(spareConns, g.http("queries/note?follow", "[]", "")) }},
	{"slow queries", func(g *greedy) { g.flood(100, query("spin", 2_000_000), 0) }},
	{"small commands", func(g *greedy) { g.flood(300, command("save", "x"), 0) }},
	{"large commands", func(g *greedy) { g.flood(16, command("save", largeNote()), 0) }},
	{"unread replies", func(g *greedy) {
		g.saveLarge()
		g.flood(1, command("save", largeNote()), 0)
		g.hold(greedyConns, slices.Repeat(g.http("queries/note", "[]", ""), 200))
	}},
	{"unread streams", func(g *greedy) {
		g.saveLarge()
		g.flood(1, command("save", largeNote()), 0)
		g.hold(200, g.http("queries/note?follow", "[]", ""))
	}},
	{"unread gRPC replies", func(g *greedy) {
		g.saveLarge()
		g.flood(1, command("save", largeNote()), 0)
		g.connect(greedyConns, func(link net.Conn) {
			one := newGRPCClient(link).(*grpcClient)
			one.token = g.token
			for n := 0; n < 200 && one.send(encodeGRPC(query("note"))) == nil; n++ {
				g.count("unread")
			}
		})
	}},
	{"open transactions", func(g *greedy) {
		g.hold(greedyConns, slices.Concat(encodeRedis(command("auth", g.token)),
			encodeRedis(command("multi")), slices.Repeat(encodeRedis(command("save", largeNote())), 5)))
	}},
	{"waiting queries", func(g *greedy) { g.flood(1500, query("note"), 1<<40) }},
	{"kept replies", func(g *greedy) { g.saveLarge(); g.repeatKeyed("commands/open", "[]") }},
	{"idempotency keys", func(g *greedy) { g.repeatKeyed("commands/save", `["x"]`) }},
	{"slow commands", func(g *greedy) { g.flood(4, command("churn", 200_000), 0) }},
}

func largeNote() string { return strings.Repeat("x", valueBytes) }

// greedy is the greedy user during one way, at all nodes.
type greedy struct {
	crowd  // counts its goroutines and outcomes
	site   *site
	token  string
	ctx    context.Context
	cancel context.CancelFunc
}

// newGreedy returns a user who has no debts from another way, which would hold this one back.
func newGreedy(ctx context.Context, s *site, w way) *greedy {
	name := "greedy-" + strings.ReplaceAll(w.name, " ", "-")
	g := &greedy{crowd: crowd{outcomes: map[string]int{}}, site: s, token: s.token(name)}
	g.ctx, g.cancel = context.WithCancel(ctx)
	return g
}

// stop ends the goroutines and returns their outcomes.
func (g *greedy) stop() string {
	g.cancel()
	g.running.Wait()
	return g.summary()
}

// http encodes a request. headers are whole lines.
func (g *greedy) http(path, args, headers string) []byte {
	return fmt.Appendf(nil, "POST /v1/%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n"+
		"%sContent-Length: %d\r\n\r\n%s", path, g.token, headers, len(args), args)
}

// connect runs use with each of n connections to each node, which stay open until stop.
func (g *greedy) connect(n int, use func(net.Conn)) {
	for i := range siteNodes {
		node := &crowd{address: g.site.address(i)}
		g.running.Go(func() { // ends with stop, which closes the connections, as do those it starts
			for range n {
				link, err := node.dial(g.ctx)
				if err != nil {
					return
				}
				g.running.Go(func() { use(link) })
				testcluster.Sleep(g.ctx, time.Millisecond)
			}
		})
	}
}

// hold sends a request on each of n connections, and reads nothing.
func (g *greedy) hold(n int, request []byte) {
	g.connect(n, func(link net.Conn) {
		_, _ = link.Write(request) // the node may refuse it
		g.count("unread")
	})
}

// saveLarge gives the user a large note.
func (g *greedy) saveLarge() {
	link, err := (&crowd{address: g.site.address(0)}).dial(g.ctx)
	if err == nil {
		one := httpClient{newStream(link)}
		if err = one.send(g.http("commands/save", `["`+largeNote()+`"]`, "")); err == nil {
			_, err = one.receive()
		}
		_ = link.Close() // the quota has few connections
	}
	if err != nil {
		g.count(err.Error())
	}
}

// repeatKeyed sends a command again and again, each time with a new idempotency key.
func (g *greedy) repeatKeyed(path, args string) {
	var keys atomic.Int64
	keys.Store(time.Now().UnixNano())
	g.connect(greedyConns, func(link net.Conn) {
		one := httpClient{newStream(link)}
		for one.send(g.http(path, args, fmt.Sprintf("%s: %d\r\n", api.KeyName, keys.Add(1)))) == nil {
			body, err := one.receive()
			if err != nil {
				return
			}
			if body.Error == "" {
				g.count("ok")
			} else {
				g.count(body.Error)
				testcluster.Sleep(g.ctx, retryPause)
			}
		}
	})
}

// flood keeps n calls open at each node, with the Go client.
func (g *greedy) flood(n int, c call, atLeast core.Index) {
	for i := range siteNodes {
		address := g.site.address(i)
		one, err := native.New(native.Config{
			Endpoints: []string{address}, Credentials: &core.Credentials{Token: g.token},
			NoSession: true, Timeout: patience,
		})
		if err != nil {
			g.count(err.Error())
			return
		}
		g.running.Go(func() { <-g.ctx.Done(); _ = one.Close() }) // ends with stop, like the others
		r := native.Request{
			Kind: c.kind, Data: appendAny(nil, append([]any{c.name}, c.args...)), AtLeast: atLeast,
			Target: address,
		}
		for range n {
			g.running.Go(func() {
				for g.ctx.Err() == nil {
					switch _, err := one.Do(g.ctx, r); {
					case err == nil:
						g.count("ok")
					case g.ctx.Err() != nil || errors.Is(err, core.ErrClosed):
						g.count("unanswered")
					default:
						g.count(api.OutcomeOf(err).Name)
						testcluster.Sleep(g.ctx, retryPause)
					}
				}
			})
		}
	}
}
