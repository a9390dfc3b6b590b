package connect

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// runWith parses the shared flags of a line, and calls do.
func runWith(t *testing.T, env Env, line string, do func(Options)) {
	t.Helper()
	var report strings.Builder
	env.Streams = program.Streams{Out: io.Discard, Err: &report}
	command := &cli.Command{Flags: Flags(), Action: Action(env, 0, 0,
		func(_ *cli.Context, o Options) error { do(o); return nil })}
	if program.Run(t.Context(), env.Streams, command, strings.Fields("prog "+line)) != exit.OK {
		t.Fatalf("%s: %s", line, &report)
	}
}

func TestDefaultTimeoutBeginsAfterTheFirstLookup(t *testing.T) {
	const slow = 10 * time.Second
	delays := map[string]time.Duration{"slow:1": slow, "never:1": time.Hour}
	env := Env{Resolve: func(ctx context.Context, endpoint string) ([]string, error) {
		if endpoint == "unknown:1" {
			return nil, errors.New("no such host")
		}
		select {
		case <-time.After(delays[endpoint]):
			return []string{endpoint}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}}
	for line, want := range map[string]time.Duration{
		"slow:1": slow, "unknown:1,never:1,slow:1": slow, "never:1": lookupTime,
		"slow:1,10.0.0.1:1": 0, "unknown:1": 0, "slow:1 --timeout 5s": 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			runWith(t, env, "--endpoints "+line, func(Options) {
				if got := time.Since(began); got != want {
					t.Errorf("%s: the command began after %v, want %v", line, got, want)
				}
			})
		})
	}
}

// hosts is a Client with the status at some endpoints. The others hang for a second.
type hosts struct {
	Client
	statuses map[string]core.NodeStatus
}

func (h hosts) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	if s, ok := h.statuses[endpoint]; ok && ctx.Err() == nil {
		return s, nil
	}
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
	return core.NodeStatus{}, client.ErrUnavailable
}

func (hosts) Close() error { return nil }

// env returns an Env in which every name has the same addresses.
func (h hosts) env(addresses ...string) Env {
	return Env{
		Connect: func(client.Config) (Client, error) { return h, nil },
		Resolve: func(context.Context, string) ([]string, error) { return addresses, nil },
	}
}

func TestNameOfOneNodeStaysItsEndpoint(t *testing.T) {
	const a, b, six = "h@10.0.0.1:1", "h@10.0.0.2:1", "[h@fd00::1]:1"
	type at = map[string]core.NodeStatus
	fixed, found := core.NodeStatus{Node: 1}, core.NodeStatus{Node: 1}
	found.Discovery = new(core.DiscoveryStatus)
	members := []core.MemberStatus{{ID: 1}}
	found.Groups = []core.GroupStatus{{Group: core.DefaultGroup, Members: members}}
	for _, c := range []struct {
		name, endpoint, other string
		statuses              at
		want                  string
	}{
		{"IPv4 and IPv6", "h:1", six, nil, "h:1"},
		{"a fixed id", "h:1", b, at{b: fixed}, "h:1"},
		{"one node at all addresses", "h:1", b, at{a: found, b: found}, "h:1"},
		{"a silent node with an id", "1=h:1", b, nil, "h:1"},
		{"silent addresses", "h:1", b, nil, a + " " + b},
		{"one of several hosts", "h:1", b, at{a: found}, a},
		{"two nodes", "1=h:1", b, at{a: fixed, b: {Node: 2}}, a + " " + b},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := hosts{statuses: c.statuses}
			runWith(t, h.env(a, c.other), "--endpoints "+c.endpoint, func(o Options) {
				var got []string
				for _, n := range o.askAt(t.Context(), h, o.Endpoints) {
					got = append(got, n.Endpoint)
				}
				if strings.Join(got, " ") != c.want {
					t.Errorf("%s: got %v, want %s", c.name, got, c.want)
				}
			})
		})
	}
}
