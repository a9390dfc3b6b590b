package script

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// health is what the replicas of a machine report about its script.
type health struct {
	crashing   []string // such as "the command place"
	stopped    []string // the maps whose conversion has stopped
	heldTimers int
	lostTimers uint64
}

// healthOf asks all nodes, because a query crashes only on the replica that runs it.
func healthOf(ctx context.Context, o connect.Options) (h health, err error) {
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return h, err
	}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, f := range n.Status.Crashing {
			h.crashing = append(h.crashing, fmt.Sprintf("the %s %s", f.Kind, f.Name))
		}
		h.stopped = append(h.stopped, n.Status.StoppedConversions...)
		h.heldTimers = max(h.heldTimers, n.Status.Timers.Held)
		h.lostTimers = max(h.lostTimers, n.Status.Timers.Lost)
	}
	return h, diagnose.Reachable(nodes)
}

// check returns an error unless a machine has a leader, runs the script that was installed, and has
// no problem that it did not have before.
func check(ctx context.Context, o connect.Options, installed answer, before health) error {
	err := inSession(o, func(s session) error {
		running, err := s.running(ctx) // a linearizable read needs a leader and a majority
		if err == nil && running["hash"] != installed["hash"] {
			return fmt.Errorf("somebody has installed version %v meanwhile", running["version"])
		}
		return err
	})
	if err != nil {
		return err
	}
	now, err := healthOf(ctx, o)
	if err != nil {
		return err
	}
	return now.worseThan(before, connect.MachineSuffix(o))
}

// worseThan returns the first problem that is new. suffix ends the commands that it advises.
func (h health) worseThan(before health, suffix string) error {
	for _, function := range h.crashing {
		if !slices.Contains(before.crashing, function) {
			return fmt.Errorf("%s keeps crashing; see raft-client script logs%s", function, suffix)
		}
	}
	for _, name := range h.stopped {
		if !slices.Contains(before.stopped, name) {
			return fmt.Errorf("the conversion of %s has stopped; see raft-client script show%s", name,
				suffix)
		}
	}
	if h.heldTimers > before.heldTimers || h.lostTimers > before.lostTimers {
		return fmt.Errorf("timers have failed; see raft-client timers list%s", suffix)
	}
	return nil
}
