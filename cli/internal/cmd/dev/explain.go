package dev

import (
	"context"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// noteSent records the entry of a request that was typed at the prompt, if that is a command.
func (s *shell) noteSent(kind core.RequestKind, index core.Index) {
	if kind == core.RequestCommand {
		s.hasSent, s.last = true, index
	}
}

// explain is the command explain [INDEX] [FILE], which is log explain with --script FILE.
func (s *shell) explain(ctx context.Context, args []string) error {
	index, file := s.last, ""
	if n := len(args); n == 2 || n == 1 && strings.HasSuffix(args[0], ".lua") {
		args, file = args[:n-1], args[n-1]
	}
	switch {
	case len(args) > 0:
		n, err := strconv.ParseUint(args[0], 10, 53)
		index = core.Index(n)
		if err != nil || n == 0 {
			return exit.Usagef("want the index of an entry, or a FILE.lua, got %.40q", args[0])
		}
	case !s.hasSent:
		return exit.Usagef("no command was sent yet; queries are not in the log, and cannot run again")
	case index == 0:
		return exit.Usagef("the last command was refused before it ran, or has got no answer")
	}
	return log.Explain(ctx, s.Options.Options, index, file)
}
