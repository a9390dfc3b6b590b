package tidelock_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

func TestOnCallsAndFollowsOtherMachines(t *testing.T) {
	t.Parallel()
	c, ctx, names := servertest.Start(t, script), patient(t), []string{"a", "b"}
	admin, _ := client.New(client.Config{Endpoints: strings.Split(c.Endpoints(), ",")})
	defer admin.Close()
	source, _ := os.ReadFile(script)
	var follows []func() (int, error)
	for _, name := range names {
		m := client.NewMachine{Name: name, Script: source, File: "test.lua"}
		if _, err := admin.CreateMachine(ctx, m); err != nil {
			t.Fatal(err)
		}
		follows = append(follows, pull(t, tidelock.Follow[int](ctx, c.On(name), "get", "n")))
	}
	for round := 1; round <= 2; round++ {
		for i, name := range names {
			call(t, c.On(name), "add", "n", i+1)
			for got, err := 0, error(nil); got != round*(i+1); got, err = follows[i]() {
				if err != nil && !errors.Is(err, tidelock.ErrStalled) || got > round*(i+1) {
					t.Fatalf("machine %s, round %d: got %d, %v", name, round, got, err)
				}
			}
		}
		if round == 1 {
			c.Restart(1)
		}
	}

	closed := c.On("a")
	events := tidelock.Watch[string](ctx, closed, "")
	if err := closed.Close(); err != nil || !errors.Is(last(events), core.ErrClosed) {
		t.Errorf("got %v, or the stream has not ended with its client", err)
	}
	if err := admin.DropMachine(ctx, "b"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"b", "No Name"} {
		_, err := tidelock.Query[int](ctx, c.On(name), "get", "n")
		end := last(tidelock.Follow[int](ctx, c.On(name), "get", "n"))
		if !errors.Is(err, tidelock.ErrNoMachine) || !errors.Is(end, tidelock.ErrNoMachine) {
			t.Errorf("%s: got %v and %v, want no machine", name, err, end)
		}
	}
	if n, err := tidelock.Query[int](ctx, c.On("a"), "get", "n"); n != 2 || err != nil {
		t.Errorf("got %d, %v; want 2", n, err)
	}
}
