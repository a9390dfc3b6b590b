package faults

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// alsoDrawn are the commands that a strike runs beside the one in its name.
var alsoDrawn = slices.Concat(userCommands, scriptCommands, []string{"cluster promote"})

// notDrawn says of each other command where it is drawn instead, or why it is not drawn.
var notDrawn = map[string][]string{
	"setups, loads and faults run it": {
		"restore", "rejoin", "access enable", "cluster upgrade", "node", "gateway", "timezones update",
	},
	"it sends the commands and queries of a machine, as the clients of every seed do": {
		"put", "del", "call", "batch", "txn", "lock", "import", "bench",
	},
	"it needs a held call, which only the load that has made it can judge": {
		"calls retry", "calls answer", "calls drop",
	},
	"it needs a held timer; the worlds of plugins/server/sim draw its entry": {
		"timers retry", "timers drop",
	},
	"it needs an overdue schedule; the tests of scripts append its entry":  {"timers skip"},
	"it is a revocation like user remove and role revoke, which are drawn": {"token revoke"},
	"it works on the directories of stopped nodes, so no load or fault can meet it": {
		"accept-replay", "access recover",
	},
	"it only reads": {
		"get", "query", "describe", "watch", "keys", "export", "status", "log", "script show",
		"script suspects", "cluster status", "cluster health", "cluster why",
		"cluster members", "cluster snapshot inspect", "calls list", "machine list",
		"machine describe", "user list", "token list", "access status", "diag", "ready", "wal",
		"script stats", "script logs", "timers list", "timezones show", "script eval", "types",
	},
	"it uses no cluster, or one of its own": {
		"context", "node config", "plugins", "up", "down", "new", "dev", "profile", "check", "test",
		"run", "sim", "certs", "version", "completion", "man", "fixture",
	},
}

// TestEveryCommandIsDrawnOrExcused reads the list that go generate ./cli writes.
func TestEveryCommandIsDrawnOrExcused(t *testing.T) {
	list, err := os.ReadFile("../../../testdata/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	drawn, excused := slices.Clone(alsoDrawn), []string(nil)
	for _, p := range commands() {
		for _, s := range p.Strikes {
			// The list has cluster recover under its other name.
			drawn = append(drawn, strings.Replace(s.Name, "cluster recover", "recover", 1))
		}
	}
	for _, names := range notDrawn {
		excused = append(excused, names...)
	}
	begins := func(line, words string) bool { return strings.HasPrefix(line+" ", words+" ") }
	unused := slices.Concat(drawn, excused)
	for line := range strings.Lines(string(list)) {
		command := strings.TrimSpace(line)
		covers := func(name string) bool { // an excuse also covers the commands below it
			return slices.Contains(drawn, name) && begins(name, command) ||
				slices.Contains(excused, name) && begins(command, name)
		}
		if !slices.ContainsFunc(slices.Concat(drawn, excused), covers) {
			t.Errorf("%s: add it to a part of commands, or with a reason to notDrawn", command)
		}
		unused = slices.DeleteFunc(unused, covers)
	}
	for _, name := range unused {
		t.Errorf("there is no command %s", name)
	}
}
