package replicas

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	samplePeriod = 200 * time.Millisecond // between two samples of the machine
	longCommand  = time.Second            // the duration from which a command is reported
	longKept     = 10 * time.Minute       // how long it is reported after its end
	maxLong      = 8                      // commands that are reported
)

// longCommands finds the entries that run for seconds by sampling the machine. It counts samples
// and not time, so that no command is blamed for a process that was stopped.
type longCommands struct {
	mu      sync.Mutex
	current core.LongCommand // Index is zero if the machine was idle
	ended   []endedCommand   // oldest first
}

type endedCommand struct {
	core.LongCommand
	at time.Time
}

// WatchCommands starts sampling all Lua machines. stop ends it and waits.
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
			s.first.sample(now)
			for r := range s.others.all {
				r.sample(now)
			}
		}
	})
}

// sample records what a Lua machine executes now.
func (r *Replica) sample(now time.Time) {
	if !r.isOpen.Load() {
		return
	}
	m, ok := r.made.(*scripting.Machine)
	if !ok {
		return
	}
	r.stats.Tick(now)
	var c core.LongCommand
	if c.Index, c.Function, c.User = m.Executing(); c.Index == 0 && !r.wasBusy {
		return
	}
	script, _ := m.Running()
	c.Language, r.wasBusy = script.Language, c.Index != 0
	r.long.sample(c, now, r.log)
}

// sample records what the machine executes now, and logs when an entry becomes long and when it
// has ended.
func (l *longCommands) sample(c core.LongCommand, now time.Time, log *slog.Logger) {
	l.mu.Lock()
	was := l.current
	if c.Index != 0 && c.Index == was.Index {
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
		warn("a long command has ended", was)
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
