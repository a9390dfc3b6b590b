package dev

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The limits of durations.
const (
	maxDelay   = 10 * time.Second
	maxSleep   = 24 * time.Hour
	maxAdvance = 100 * 365 * 24 * time.Hour // in all; the time of an entry ends in the year 2262
)

func (s *shell) kill(ctx context.Context, args []string) error {
	return s.change(ctx, args[0], "is down", s.cluster.Kill)
}

func (s *shell) restart(ctx context.Context, args []string) error {
	return s.change(ctx, args[0], "is up", s.cluster.Restart)
}

func (s *shell) slowDisk(ctx context.Context, args []string) error {
	d, err := parseDuration(args[1], maxDelay)
	if err != nil {
		return err
	}
	return s.change(ctx, args[0], "waits "+d.String()+" at each sync", func(id core.NodeID) error {
		return s.cluster.SlowDisk(id, d)
	})
}

// change does something to a node of this process, and prints its new state.
func (s *shell) change(ctx context.Context, node, state string, do func(core.NodeID) error) error {
	e, err := s.node(ctx, node)
	if err == nil {
		err = do(e.ID)
	}
	if err == nil {
		s.printf("node %d %s", e.ID, state)
	}
	return err
}

func (s *shell) partition(ctx context.Context, args []string) error {
	var sides [][]core.NodeID
	var named []core.NodeID
	for text := range strings.SplitSeq(strings.Join(args, " "), "|") {
		from := len(named)
		for _, word := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
			e, err := s.node(ctx, word)
			if err != nil {
				return err
			}
			if slices.Contains(named, e.ID) {
				return exit.Usagef("node %d is named twice", e.ID)
			}
			named = append(named, e.ID)
		}
		if n := len(named) - from; n == 0 || n == len(s.Endpoints) {
			return exit.Usagef("a partition needs nodes on each side, as in 1|2,3")
		}
		sides = append(sides, named[from:])
	}
	s.cluster.Partition(sides)
	s.printf("the network is cut")
	return nil
}

func (s *shell) heal(context.Context, []string) error {
	s.cluster.Partition(nil)
	for _, e := range s.Endpoints {
		_ = s.cluster.SlowDisk(e.ID, 0) // no delay is always possible
	}
	s.printf("the network and the disks are healed")
	return nil
}

// maxFirings bounds the entries that advance appends, as timers may set others without end.
const maxFirings = 100

// maxSchedules is the number of schedules that a script can have.
const maxSchedules = 64

// advance sets the clocks forward, and returns when the timers that are due have fired.
func (s *shell) advance(ctx context.Context, args []string) error {
	if len(args) > 0 {
		d, err := parseDuration(args[0], maxAdvance-time.Until(s.cluster.Now()).Round(time.Second))
		if err != nil {
			return err
		}
		s.cluster.Advance(d)
	}
	now := s.cluster.Now()
	s.printf("it is %s; ctx.time() is %d", now.UTC().Format(time.RFC3339), now.UnixMilli())
	if len(args) == 0 || s.Machine.Name != defaults.Machine {
		return nil
	}
	return s.fireDue(ctx, now.UnixMilli())
}

// fireDue fires the timers that are due at a time, or names the first that it has not reached. The
// entries in which a schedule catches up do not count, because that ends by itself.
func (s *shell) fireDue(ctx context.Context, now int64) error {
	firstDue := func(kind string, limit int) (command any, _ error) {
		page, err := lookUp[pending.TimerPage](ctx, s, reserved.Timers, limit, kind, "")
		for _, t := range page.Pending {
			if t.Due <= now {
				return t.Call[0], err
			}
		}
		return nil, err
	}
	for left := maxFirings; left > 0; {
		fired, err := send[any](ctx, s.Options.Options, client.Request{Data: scripting.Fire()})
		if err != nil || fired == int64(0) {
			return err
		}
		behind, err := firstDue("schedules", maxSchedules)
		if err != nil {
			return err
		}
		if behind == nil {
			left--
		}
	}
	command, err := firstDue("pending", 1)
	if command != nil {
		s.printf("a timer of %v is still due; timers go on firing", command)
	}
	return err
}

func (*shell) sleep(ctx context.Context, args []string) error {
	d, err := parseDuration(args[0], maxSleep)
	if err != nil {
		return err
	}
	return sleep.For(ctx, d)
}

// parseDuration is time.ParseDuration with a limit, and with days as in 30d.
func parseDuration(word string, most time.Duration) (time.Duration, error) {
	text, factor := word, time.Duration(1)
	if days, ok := strings.CutSuffix(word, "d"); ok && strings.Trim(days, "+.0123456789") == "" {
		text, factor = days+"h", 24
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > most/factor {
		return 0, exit.Usagef("want a duration such as 50ms or 1h, from 0 to %v, got %.20q", most, word)
	}
	return d * factor, nil
}
