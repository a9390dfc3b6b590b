package machine

import (
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

func errTerminal() error {
	return exit.Usagef("restore: standard input is a terminal; redirect it")
}

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }
