package servertest

import (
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
