package servertest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	_ "github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

// hasBonus says whether the next node that starts has the command bonus.
var hasBonus atomic.Bool

func init() {
	plugins.RegisterMachine("bank", func(plugins.Env, struct{}) (core.StateMachine, error) {
		commands := map[string]any{"open": func(*int) {}}
		if hasBonus.Load() {
			commands["bonus(list)"] = func(_ *int, list []int) int { return len(list) }
		}
		return gomachine.New(gomachine.Spec{Name: "bank", State: 0, Commands: commands})
	})
}

// giftsRelease is the version of the machine gifts that the next node starts with: 1 does not list
// its commands, 2 does, and 3 adds gift.
var giftsRelease atomic.Int32

func init() {
	plugins.RegisterMachine("gifts", func(plugins.Env, struct{}) (core.StateMachine, error) {
		commands := map[string]any{"open": func(*int) {}}
		if giftsRelease.Load() == 3 {
			commands["gift"] = func(n *int) int { *n++; return *n }
		}
		m, err := gomachine.New(gomachine.Spec{Name: "gifts", State: 0, Commands: commands})
		if giftsRelease.Load() == 1 {
			return struct{ core.StateMachine }{m}, err
		}
		return m, err
	})
}

func TestCallThatWasRefusedBeforeTheFirstListIsNotReplayed(t *testing.T) {
	giftsRelease.Store(1)
	c := Start(t, "gifts")
	if _, err := c.Node(1).Call(t.Context(), "gift"); !errors.Is(err, unknownCommand) {
		t.Fatalf("got %v, want a refusal", err)
	}
	roll := func(release int32, what string, isDone func(core.NodeStatus) bool) {
		giftsRelease.Store(release)
		for id := core.NodeID(1); id <= 3; id++ {
			c.Restart(id)
		}
		for id := core.NodeID(1); id <= 3; id++ {
			c.await(what, func() bool { return isDone(c.Node(id).Status()) })
		}
	}
	roll(2, "compaction", func(s core.NodeStatus) bool { return s.Groups[0].FirstIndex > 1 })
	roll(3, "new command", func(s core.NodeStatus) bool {
		return s.Commands != nil && s.Commands.IsEnabled("gift")
	})
	if got, err := c.Node(1).Call(t.Context(), "gift"); err != nil || fmt.Sprint(got) != "1" {
		t.Errorf("got %v and %v, want the first gift", got, err)
	}
}

var unknownCommand = &core.Failure{Code: "unknown_command"}

func TestOlderNodeDoesNotDropNamedArguments(t *testing.T) {
	hasBonus.Store(false)
	c := Start(t, "bank")
	restart := func(with bool, ids ...core.NodeID) {
		hasBonus.Store(with)
		for _, id := range ids {
			c.Restart(id)
		}
	}
	await := func(what string, isSo func(*core.CommandList) bool) {
		c.await(what, func() bool {
			list := c.Node(3).Status().Commands
			return list != nil && isSo(list)
		})
	}
	wantAnswer := func(want string) {
		t.Helper()
		answer, err := http.Post("http://"+c.Node(3).Addr()+"/v1/commands/bonus", "application/json",
			strings.NewReader(`{"list":[1,2]}`))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if body, _ := io.ReadAll(answer.Body); !strings.Contains(string(body), want) {
			t.Errorf("got %s, want %s", body, want)
		}
	}
	await("first list", func(l *core.CommandList) bool { return l.IsEnabled("open") })
	wantAnswer(`"unknown_command"`)
	restart(true, 1, 2)
	await("waiting command", func(l *core.CommandList) bool { return l.Has("bonus") })
	wantAnswer(`"not_enabled"`)
	restart(true, 3)
	await("enabled command", func(l *core.CommandList) bool { return l.IsEnabled("bonus") })
	restart(false, 3)
	await("suspension", func(l *core.CommandList) bool { return len(l.Suspended) > 0 })
	wantAnswer(`"unavailable"`)
	restart(true, 3)
	await("resumption", func(l *core.CommandList) bool { return l.IsEnabled("bonus") })
	wantAnswer(`"value":2`)
}
