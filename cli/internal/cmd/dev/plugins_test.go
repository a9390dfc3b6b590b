package dev

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

func init() {
	sum := gomachine.Spec{
		Name: "sum", State: 0,
		Commands: map[string]any{"add(n)": func(sum *int, n int) int { *sum += n; return *sum }},
	}
	gomachine.Register(sum)
	plugins.RegisterMachine("bare", func(plugins.Env, struct{}) (core.StateMachine, error) {
		m, err := gomachine.New(sum)
		return bare{m}, err
	})
}

// bare is a machine that does not describe itself.
type bare struct{ core.StateMachine }

func (bare) Query([]byte) core.Result {
	return core.Result{Failure: &core.Failure{Code: "usage", Message: "there are no queries"}}
}

func TestRunsOtherPlugins(t *testing.T) {
	t.Parallel()
	replay(t, `sum> add 2
2
sum> time +1h
it is …
sum> slow-disk 1 1ms
error: a slow disk cannot be simulated with store bbolt, which bypasses Env.FS
sum> restart 3
node 3 is up
sum> add 3
5
sum> partition 1|2|3
the network is cut
sum> timeout 300ms
…
sum> add 1
error: …
`, "--bind", ownHost(), "--machine", "sum", "--store", "bbolt", "--transport", "tcp",
		"--option", "store.bbolt.map=1MiB")
}

func TestRunsAMachineWithoutADescription(t *testing.T) {
	t.Parallel()
	replay(t, "bare> call add 2\n2\n", "--bind", ownHost(), "--machine", "bare")
}

func TestPluginsThatCannotBe(t *testing.T) {
	for line, want := range map[string]string{
		"--store none":                          `no store is named "none"`,
		"--option store.wal.segment=1":          "segment is 1",
		"--option store.pebble.cache=8MiB":      "does not belong to a running plugin",
		"--option segment":                      "must be OPTION=VALUE",
		"--machine sum shop.lua":                "machine sum runs no Lua script",
		"--endpoints 127.0.0.1:1 --store bbolt": "--store is for the three nodes",
	} {
		var out strings.Builder
		s := program.Streams{In: strings.NewReader(""), Out: &out, Err: &out}
		code := tidelock(t.Context(), s, strings.Fields("dev "+line)...)
		if code != exit.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got code %d, %s", line, code, &out)
		}
	}
}
