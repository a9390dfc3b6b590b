package replicas

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	samplePeriod = 200 * time.Millisecond // between two samples of the machine
	longCommand  = time.Second            // the duration from which a command is reported
	longKept     = 10 * time.Minute       // how long it is reported after its end
	maxLong      = 8                      // commands that are reported
	maxName      = 64                     // characters of a name that is read from a request
)

// longCommands finds the entries that run for seconds by sampling the machine. It counts samples
// and not time, so that no command is blamed for a process that was stopped.
type longCommands struct {
	mu      sync.Mutex
	current core.LongCommand // see isBusy
	ended   []endedCommand   // oldest first
}

type endedCommand struct {
	core.LongCommand
	at time.Time
}

// WatchCommands starts sampling all machines. stop ends it and waits.
func (s *Set) WatchCommands() (stop func()) {
	return background.Go(func(ctx context.Context) {
		ticker := time.NewTicker(samplePeriod)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			now := time.Now()
			s.first.sample(s.node, now)
			for r := range s.others.all {
				r.sample(s.node, now)
			}
		}
	})
}

// Blocking describes a long command or query that a machine in Go runs now, or returns "". The
// limit of steps ends each call of a script.
func (s *Set) Blocking() string {
	for _, c := range s.first.long.status(time.Now()) {
		if c.Running && !s.first.IsScripted() {
			return fmt.Sprintf("%s (%s of machine %s)", c.Subject(), c.Place(), core.DefaultMachine)
		}
	}
	return ""
}

// sample records what the machine executes now.
func (r *Replica) sample(n *node.Node, now time.Time) {
	if !r.isOpen.Load() {
		return
	}
	if r.stats != nil {
		r.stats.Tick(now)
	}
	c := r.executing(n.Lingering(r.id))
	if !isBusy(c) && !r.wasBusy {
		return
	}
	if m := r.script.Running; m != nil {
		script, _ := m.Running()
		c.Language = script.Language
	}
	r.wasBusy = isBusy(c)
	r.long.sample(c, now, r.log)
}

func isBusy(c core.LongCommand) bool { return c.Index != 0 || c.Query }

// executing returns what the machine executes. Unless the machine itself says so, the result has
// the entries of the lingering call, and a name only if they all have the same.
func (r *Replica) executing(call session.Call) (c core.LongCommand) {
	switch m, entries := r.contract.Executor, call.Entries; {
	case call.Query != nil:
		c.Query, c.Function = true, functionOf(call.Query, true)
	case m != nil:
		c.Index, c.Function, c.User = m.Executing()
	case len(entries) > 0:
		c.Index, c.Function = entries[0].Index, functionOf(entries[0].Data, false)
		for _, e := range entries[1:] {
			c.Last = e.Index
			if functionOf(e.Data, false) != c.Function {
				c.Function = ""
			}
		}
	}
	return c
}

// functionOf returns the name in a request, or "" if the machine has an encoding of its own.
func functionOf(request []byte, isQuery bool) string {
	action, _ := (*scripting.Machine).ActionOf(nil, request, isQuery) // reads only the call
	return fmt.Sprintf("%.*s", maxName, action.Name)
}

// sample records what the machine executes now, and logs when an entry becomes long and when it
// has ended.
func (l *longCommands) sample(c core.LongCommand, now time.Time, log *slog.Logger) {
	l.mu.Lock()
	was := l.current
	if isBusy(c) && isBusy(was) && c.Index == was.Index {
		c.MS = was.MS + samplePeriod.Milliseconds()
		c.Running = c.MS >= longCommand.Milliseconds()
	}
	l.current = c
	if was.Running && !c.Running {
		l.ended = append(l.ended[max(0, len(l.ended)+1-maxLong):], endedCommand{was, now})
	}
	l.mu.Unlock()
	warn := func(message string, c core.LongCommand) {
		log.Warn(message, "function", c.Function, "user", c.User, "index", c.Index, "language",
			c.Language, "for", time.Duration(c.MS)*time.Millisecond)
	}
	switch {
	case c.Running && !was.Running:
		warn("a long command is blocking all others", c)
	case was.Running && !c.Running:
		warn("a long command has ended, and no longer blocks the others", was)
	}
}

// status returns the long commands that have ended within longKept, and the running one.
func (l *longCommands) status(now time.Time) (list []core.LongCommand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = slices.DeleteFunc(l.ended, func(e endedCommand) bool { return now.Sub(e.at) > longKept })
	for _, e := range l.ended {
		e.Running, e.AgoMS = false, now.Sub(e.at).Milliseconds()
		list = append(list, e.LongCommand)
	}
	if l.current.Running {
		list = append(list, l.current)
	}
	return list
}
