package whole

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestOperatedSeeds(t *testing.T) {
	runSeeds(t, "whole-operated", 12, RunOperatedSeed)
}

// notOperated says of each command that is not among the operations where it is drawn instead, or
// why it is not drawn.
var notOperated = map[string][]string{
	"drawn by TestSeeds and TestSavingSeeds": {"restore", "access enable", "node", "gateway"},
	"it sends the commands and queries of a machine, as the clients of every seed do": {
		"put", "del", "call", "batch", "txn", "lock", "import", "bench",
	},
	"it needs a held call; TestSeeds has none, as its service answers in the end": {
		"calls retry", "calls answer", "calls drop",
	},
	"it needs a held timer; the worlds of plugins/sim draw its entry": {
		"timers retry", "timers drop",
	},
	"it is a revocation like user remove and role revoke, which are drawn": {"token revoke"},
	"it works on the directories of stopped nodes, so no load or fault can meet it": {
		"recover", "migrate-store", "access recover",
	},
	"it only reads": {
		"get", "query", "describe", "watch", "keys", "export", "status", "log", "script show",
		"script check", "script suspects", "cluster status", "cluster health", "cluster why",
		"cluster members", "cluster snapshot inspect", "calls list", "machine list",
		"machine describe", "user list", "token list", "access status", "diag", "ready", "wal",
		"script stats", "script logs", "timers list",
	},
	"it uses no cluster, or one of its own": {
		"context", "node config", "plugins", "up", "down", "new", "dev", "profile", "check", "test",
		"run", "sim", "certs", "version", "completion", "man",
	},
}

// TestEveryCommandIsDrawnOrExcused reads the tables of the manual, which are generated from the
// commands.
func TestEveryCommandIsDrawnOrExcused(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	isUsed := map[string]bool{}
	for _, o := range operations {
		name, _, _ := strings.Cut(o.name, " --")
		isUsed[name] = false
	}
	for _, names := range notOperated {
		for _, name := range names {
			isUsed[name] = false
		}
	}
	tables := regexp.MustCompile(`(?s)<!-- (?:raft-client|tidelock): go generate.*?: end -->`)
	row := regexp.MustCompile("(?m)^\\| `([a-z][a-z-]*(?: [a-z][a-z-]*)*)")
	for _, found := range row.FindAllSubmatch(slices.Concat(tables.FindAll(page, -1)...), -1) {
		words := strings.Fields(string(found[1]))
		for ; len(words) > 0; words = words[:len(words)-1] { // a name covers the commands below it
			if _, ok := isUsed[strings.Join(words, " ")]; ok {
				isUsed[strings.Join(words, " ")] = true
				break
			}
		}
		if len(words) == 0 {
			t.Errorf("%s: add it to operations, or with a reason to notOperated", found[1])
		}
	}
	for name, is := range isUsed {
		if !is {
			t.Errorf("there is no command %s", name)
		}
	}
}
