package program

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// PlanVariable sets the flag --plan. It stops a command that writes and has no such flag.
const PlanVariable = "RAFT_PLAN"

// harmless lists the commands that PlanVariable does not stop, as they change no data of a cluster.
// A command that is missing here is taken to write.
var harmless = []string{
	"get", "keys", "query", "describe", "watch", "status", "diag", "ready", "version",
	"script show", "script check", "script suspects", "script stats", "script logs", "script eval",
	"timers list", "calls list", "timezones show", "machine list", "machine describe",
	"cluster status", "cluster health", "cluster why", "cluster members", "cluster snapshot inspect",
	"log show", "log replay", "log blame", "log explain", "log audit", "wal dump", "wal verify",
	"context use", "context list", "context show", "user list", "token list", "access status",

	// These run servers, or work on files.
	"node", "node config print", "node config check", "gateway", "fixture",
	"up", "up status", "up logs", "up start", "up stop", "up down", "down",
	"new", "check", "test", "run", "profile", "sim", "types", "completion", "man",
	"certs init", "certs node", "certs client", "certs gateway",
	"plugins", "plugins list", "plugins describe", "plugins verify",
}

// writes reports whether the command with a name writes, given its flags and PlanVariable.
func writes(name string, c *cli.Context) bool {
	switch name {
	case "log undo", "log purge":
		return c.Bool("confirm")
	case "timers drop", "calls drop":
		return c.Bool("confirm") || !c.Bool("pending")
	case "recover", "cluster recover":
		return c.IsSet("confirm")
	case "cluster rebalance", "cluster drain":
		return c.Bool("cancel")
	case "export", "cluster snapshot save", "context add":
		return c.Bool("force")
	case "dev":
		return Said(c, "endpoints") || Said(c, "context")
	}
	plans := slices.ContainsFunc(c.Command.Flags, func(f cli.Flag) bool {
		return slices.Contains(f.Names(), "plan")
	})
	return !plans && !slices.Contains(harmless, name)
}

// obeyPlan makes each command refuse to write while PlanVariable is set.
func obeyPlan(root *cli.Command) {
	text := os.Getenv(PlanVariable)
	if isPlan, err := strconv.ParseBool(text); text == "" || err == nil && !isPlan {
		return
	}
	for _, command := range Walk(root) {
		name, action := nameInManual(command.Path), command.Action
		if action == nil {
			continue
		}
		command.Action = func(c *cli.Context) error {
			if !writes(name, c) {
				return action(c)
			}
			return exit.Usagef("%s is set, but %s would write; to run it, unset %[1]s",
				PlanVariable, name)
		}
	}
}

// nameInManual returns the words that call a command after tidelock, given its path in any program.
func nameInManual(path []string) string {
	words := path[1:]
	if path[0] == "raft-node" {
		words = append([]string{"node"}, words...)
	}
	return strings.TrimPrefix(strings.Join(words, " "), "client ")
}
