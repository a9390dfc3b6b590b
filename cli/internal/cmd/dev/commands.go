package dev

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// command is a command of the prompt.
type command struct {
	name, arguments string
	least, most     int  // bounds on the number of arguments
	isLocal         bool // it needs the nodes of this process
	run             func(s *shell, ctx context.Context, args []string) error
	help            string
}

func (c command) usage() string { return strings.TrimSpace(c.name + " " + c.arguments) }

// many is the limit of arguments that have none.
const many = math.MaxInt

// yielding returns the commands that a function of the machine with the same name takes precedence
// over, because scripts used these names before the prompt did.
func yielding() []command {
	return []command{
		{"as", "[USER [CLAIMS…]|off]", 0, many, true, (*shell).as, "make calls as a user"},
		{"state", "[NAME [PREFIX]]", 0, 2, false, (*shell).showState,
			"show the collections, or the rows of one"},
		{"eval", "LUA", 1, 1, false, (*shell).eval, "run read-only Lua, or a FILE.lua, on the state"},
		{"explain", "[INDEX] [FILE]", 0, 2, false, (*shell).explain,
			"trace the last command, or an entry, by line"},
		{"request", "METHOD PATH [K=V]", 2, many, true, (*shell).sendRequest,
			"call a route, with body=, id= or a header"},
		{"timers", "", 0, 0, false, (*shell).showTimers, "show the timers that fire next"},
		{"events", "[TOPIC]", 0, 1, false, (*shell).showEvents, "show the newest events"},
		{"calls", "[SERVICE]", 0, 1, false, (*shell).listCalls, "show the outgoing requests"},
		{"answer", "ID STATUS [BODY]", 2, 3, true, (*shell).answer,
			"answer an outgoing request; a service stands for its oldest"},
		{"services", "[on|off]", 0, 1, true, (*shell).setServices, "let the test file answer outgoing " +
			"requests"},
	}
}

func commands() []command {
	return slices.Insert([]command{
		{"call", "NAME [ARGS…]", 1, many, false, explicit("call"), "run a command of the machine"},
		{"query", "NAME [ARGS…]", 1, many, false, explicit("query"), "run a query of the machine"},
		{"on", "NODE CALL", 2, many, false, (*shell).on, "send a command or query to one node"},
		{"stale", "NODE QUERY", 2, many, false, (*shell).stale, "read the state that one node has"},
		{"status", "", 0, 0, false, (*shell).status, "show the nodes"},
		{"kill", "NODE", 1, 1, true, (*shell).kill, "stop a node: 1, 2, 3 or leader"},
		{"restart", "NODE", 1, 1, true, (*shell).restart, "start a node again from its data"},
		{"partition", "1|2,3", 1, many, true, (*shell).partition, "cut the network between nodes"},
		{"slow-disk", "NODE 50ms", 2, 2, true, (*shell).slowDisk, "delay each sync of a node's log"},
		{"heal", "", 0, 0, true, (*shell).heal, "end the partition and the delays of disks"},
		{"time", "[+1h]", 0, 1, true, (*shell).advance, "show the clock, or set it forward"},
		{"load", "[1000/s [CALL]|off]", 0, many, false, (*shell).setLoad,
			"repeat the workload or a call; show or end that"},
		{"reload", "", 0, 0, false, (*shell).reload, "check, test and push the script"},
		{"write", "on|off", 1, 1, false, (*shell).setWrite, "allow or refuse changes"},
		{"timeout", "5s", 1, 1, false, (*shell).setTimeout, "set how long a call waits for its answer"},
		{"sleep", "2s", 1, 1, false, (*shell).sleep, "wait"},
		{"help", "[NAME]", 0, 1, false, (*shell).help, "describe everything, or one command"},
		{"quit", "", 0, 0, false, (*shell).quit, "leave; so does Ctrl-D"},
	}, 4, yielding()...)
}

// commandFor returns the command that the first word of a line names. With a leading dot, that is
// never a function of the machine.
func (s *shell) commandFor(word string) (command, bool) {
	if name, ok := strings.CutPrefix(word, "."); ok {
		return commandNamed(name)
	}
	if slices.ContainsFunc(yielding(), func(c command) bool { return c.name == word }) &&
		!calltext.NeedsLookup([]string{word}, *s.machine.Load()) {
		return command{}, false
	}
	return commandNamed(word)
}

func commandNamed(name string) (command, bool) {
	for _, c := range commands() {
		if c.name == name {
			return c, true
		}
	}
	return command{}, false
}

// commandNames returns the names of the commands that are possible on the cluster.
func (s *shell) commandNames() (names []string) {
	for _, c := range commands() {
		if !c.isLocal || !s.IsLive {
			names = append(names, c.name)
		}
	}
	return names
}

func (*shell) quit(context.Context, []string) error { return errQuit }

func (s *shell) status(ctx context.Context, _ []string) error {
	err := inspect.RunStatus(ctx, s.OfCluster())
	if s.load != nil {
		s.printf("%v", s.load)
	}
	if exit.Of(err) == exit.Unhealthy { // which is the purpose of a fault
		return nil
	}
	return err
}

func (s *shell) help(ctx context.Context, args []string) error {
	d, names := s.tryRefresh(ctx), args
	if len(args) == 0 {
		if err := describe.PrintMachine(s.Out, d); err != nil {
			return err
		}
		s.printf("\nType one of these with its arguments, each a word or JSON. The prompt also has:")
		names = s.commandNames()
	} else if functions, err := describe.Named(d, args[0], s.commandNames()...); err == nil {
		return describe.PrintFunctions(s.Out, functions)
	} else if _, ok := commandNamed(args[0]); !ok {
		return err
	}
	for _, name := range names {
		c, _ := commandNamed(name)
		usage := c.usage()
		if _, ok := s.commandFor(name); !ok {
			usage = "." + usage
		}
		s.printf("  %-25s %s", usage, c.help)
	}
	return nil
}

// complete implements prompt.Completer.
func (s *shell) complete(before []string) (candidates []string, hint string) {
	if len(before) == 0 || slices.Equal(before, []string{"help"}) {
		candidates, _ = s.completeCall(nil)
		return append(candidates, s.commandNames()...), ""
	}
	c, ok := s.commandFor(before[0])
	switch {
	case !ok || c.name == "call" || c.name == "query":
		return s.completeCall(before)
	case len(before) > 1 && slices.Contains([]string{"on", "stale", "load"}, c.name):
		return s.completeCall(before[2:])
	case len(before) == 1 && (c.name == "write" || c.name == "services"):
		candidates = []string{"on", "off"}
	case len(before) == 1 && strings.HasPrefix(c.arguments, "NODE"):
		candidates = []string{"leader"}
		for _, e := range s.Endpoints {
			if e.ID != 0 {
				candidates = append(candidates, fmt.Sprint(e.ID))
			}
		}
	}
	return candidates, c.usage()
}

// completeCall completes the name of a function, or an argument whose type lists strings.
func (s *shell) completeCall(before []string) (candidates []string, hint string) {
	kind, before := calltext.CutKind(before)
	d := s.machine.Load()
	for _, f := range d.Functions {
		switch {
		case kind != "" && f.IsQuery != (kind == "query"):
		case len(before) == 0:
			candidates = append(candidates, f.Name)
		case f.Name == before[0]:
			t := valuetype.NamesOf(d.Named).OrAny(f.Annotation(len(before) - 1).Type)
			return t.Literals(), f.Signature()
		}
	}
	return candidates, ""
}
