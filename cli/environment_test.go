package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// option matches a variable of a plugin, such as RAFT_STORE_WAL_SEGMENT.
var option = regexp.MustCompile(`^RAFT_(STORE|TRANSPORT|MACHINE|API_[A-Z]+)_`)

// TestEveryVariableIsKnownToAllPrograms ensures that raft-client does not warn of variables of
// raft-node.
func TestEveryVariableIsKnownToAllPrograms(t *testing.T) {
	want := slices.DeleteFunc(program.Variables(command(program.Streams{})), func(name string) bool {
		return option.MatchString(name)
	})
	if got := program.Known(); !slices.Equal(got, want) {
		t.Errorf("program.Known lists\n%s\nthe commands have\n%s", strings.Join(got, " "),
			strings.Join(want, " "))
	}
}

func TestPlanVariableSetsEveryPlanFlag(t *testing.T) {
	for _, c := range program.Walk(command(program.Streams{})) {
		for _, f := range c.Flags {
			variables := program.Variables(&cli.Command{Flags: []cli.Flag{f}})
			if slices.Contains(f.Names(), "plan") != slices.Contains(variables, program.PlanVariable) {
				t.Errorf("%s --%s has the variables %q", c.Path, f.Names()[0], variables)
			}
		}
	}
}

// runs reports whether the action of a command is reached.
func runs(t *testing.T, line string) (isReached bool) {
	words, s := strings.Fields(line), program.Streams{Out: io.Discard, Err: io.Discard}
	root := programNamed(words[0], s)
	for _, c := range program.Walk(root) {
		if c.Action != nil {
			c.Action = func(*cli.Context) error { isReached = true; return nil }
		}
	}
	program.Run(t.Context(), s, root, words)
	return isReached
}

func TestPlanVariableStopsWhatWritesWithoutAPlan(t *testing.T) {
	t.Setenv("RAFT_PLAN", "true")
	want := []string{
		"accept-replay", "access disable", "access enable", "access recover", "batch", "bench",
		"bench check", "call", "calls answer", "calls drop", "calls resume", "calls retry",
		"cluster admit", "context remove", "del", "lock", "machine create", "machine drop",
		"machine restore", "machine set", "node init", "put", "rejoin", "role grant",
		"role revoke", "script cancel", "timers drop", "timers retry", "timers skip",
		"timezones update", "token create", "token revoke", "txn", "user add", "user password",
		"user quota", "user remove",
	}
	var got []string
	for _, c := range program.Walk(command(program.Streams{})) {
		line := strings.Join(c.Path, " ")
		if c.Action != nil && !slices.Contains(c.Path, "client") && !runs(t, line) {
			got = append(got, strings.Join(c.Path[1:], " "))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
	for line, want := range map[string]bool{
		"raft-client del": false, "tidelock client del": false, "tidelock set": false,
		"raft-node init": false, "raft-node": true, "raft-node config check": true,
		"raft-client script show": true, "tidelock client script show": true,
		"tidelock log undo --confirm": false, "tidelock log purge --confirm": false,
		"tidelock calls drop --pending": true, "tidelock calls drop --pending --confirm": false,
		"tidelock export --force":      false,
		"tidelock dev --endpoints a:1": false, "tidelock recover --confirm a": false,
		"tidelock cluster recover --confirm a": false, "tidelock cluster drain --cancel": false,
	} {
		if got := runs(t, line); got != want {
			t.Errorf("%s: runs: %t, want %t", line, got, want)
		}
	}
	for value, want := range map[string]bool{"": true, "false": true, "1": false, "yes": false} {
		t.Setenv("RAFT_PLAN", value)
		if got := runs(t, "tidelock del"); got != want {
			t.Errorf("%q: del runs: %t, want %t", value, got, want)
		}
	}
}
