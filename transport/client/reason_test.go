package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestErrorsBeginWithTheMissingLeader checks the message if one of three nodes answers, and knows
// no leader. The seed determines the first endpoint.
func TestErrorsBeginWithTheMissingLeader(t *testing.T) {
	kinds := []core.RequestKind{
		core.RequestCommand, core.RequestQuery, core.RequestChange, core.RequestTransfer,
		core.RequestProbe,
	}
	inBubble(t, 3, func(t *testing.T, nodes cluster, n network) {
		nodes[0].set(refuse(&core.NotLeaderError{}))
		_ = nodes[1].server.Close()
		_ = nodes[2].server.Close()
		for seed := range uint64(6) {
			for _, kind := range kinds {
				for _, open := range []func(*testing.T, client.Config) *client.Client{open, openWithSessions} {
					c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Seed: seed + 1})
					_, err := c.Do(t.Context(), client.Request{Kind: kind})
					want := "no leader: only 1 of 3 nodes is reachable (server 0): "
					if !errors.Is(err, client.ErrUnavailable) || !errors.Is(err, core.ErrNotLeader) ||
						!strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "refused") {
						t.Errorf("seed %d, kind %d: got %v, want %s… refused", seed+1, kind, err, want)
					}
				}
			}
		}
	})
}

// TestDoubtNamesTheMissingLeader loses a command, and leaves the client no leader for a retry.
func TestDoubtNamesTheMissingLeader(t *testing.T) {
	inBubble(t, 2, func(t *testing.T, nodes cluster, n network) {
		l := newReplicated()
		for _, node := range nodes {
			node.set(func(r core.Request) *core.Reply {
				if isOpening(r) {
					return l.carryOut(r)
				}
				for _, other := range nodes {
					other.set(refuse(&core.NotLeaderError{}))
				}
				return nil
			})
		}
		c := openWithSessions(t, client.Config{
			Endpoints: nodes.addrs(), Dial: n.dial, AttemptTimeout: time.Second,
		})
		_, err := c.Do(t.Context(), put("x"))
		if !errors.Is(err, core.ErrUnknownOutcome) || errors.Is(err, client.ErrUnavailable) ||
			!strings.Contains(err.Error(), "no leader: 2 of 2 nodes are reachable") {
			t.Errorf("got %v, want an unknown outcome for lack of a leader", err)
		}
	})
}

// TestErrorsAreOfBoundedLength checks the message if many endpoints are down.
func TestErrorsAreOfBoundedLength(t *testing.T) {
	inBubble(t, 40, func(t *testing.T, nodes cluster, n network) {
		for _, node := range nodes {
			_ = node.server.Close()
		}
		dial := func(_ context.Context, address string) (net.Conn, error) {
			return nil, fmt.Errorf("%s is off", address)
		}
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: dial})
		_, err := c.Do(t.Context(), get("x"))
		if text := fmt.Sprint(err); strings.Count(text, "is off") != 8 ||
			!strings.HasSuffix(text, "; and 32 more") {
			t.Errorf("got %v, want 8 of 40 endpoints", err)
		}
	})
}
