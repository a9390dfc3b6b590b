package replicas

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// maxOutput is the number of lines a second that a node logs for the commands of a script, and
	// for its queries.
	maxOutput = 100
	// maxOutputLines is the number of lines of all scripts that can wait for the log.
	maxOutputLines = 8 * (maxOutput + 1)
)

// outputLine is a line that waits for the log.
type outputLine struct {
	scripting.Output
	from  *Replica
	timer *scripting.FailedTimer // if it is not nil, Output has only the entry
}

// scriptOutput logs what the script prints, and tracebacks. It implements scripting.Printer.
//
// All replicas apply a command, and again after a restart. To log it once, a node logs only the
// entries of the term in which it leads. The machine must not wait for the node's status, so
// another goroutine decides that.
type scriptOutput struct {
	replica *Replica
	lines   chan<- outputLine

	mu      sync.Mutex
	seconds [3]outputSecond // of commands, of queries, and of failed timers
}

// outputSecond counts the output that was offered since a time.
type outputSecond struct {
	began time.Time
	n     int
}

// Accepts implements scripting.Printer. It accepts one line beyond the limit, for the notice.
func (o *scriptOutput) Accepts(isQuery bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.second(isQuery).add() <= maxOutput+1
}

// add counts a line, and returns its number within the second.
func (s *outputSecond) add() int {
	if now := time.Now(); now.Sub(s.began) >= time.Second {
		*s = outputSecond{began: now}
	}
	s.n++
	return s.n
}

// failedTimer logs the failure of a timer. These have a limit of their own, so that printed lines
// do not hide them.
func (o *scriptOutput) failedTimer(t scripting.FailedTimer) {
	o.mu.Lock()
	n := o.seconds[2].add()
	o.mu.Unlock()
	if n > maxOutput+1 {
		return
	}
	if n > maxOutput {
		t = scripting.FailedTimer{Entry: t.Entry}
	}
	o.send(outputLine{scripting.Output{Entry: t.Entry}, o.replica, &t})
}

func (o *scriptOutput) second(isQuery bool) *outputSecond {
	if isQuery {
		return &o.seconds[1]
	}
	return &o.seconds[0]
}

// Print implements scripting.Printer.
func (o *scriptOutput) Print(line scripting.Output) {
	o.mu.Lock()
	isBeyond := o.second(line.Entry.Index == 0).n > maxOutput
	o.mu.Unlock()
	if isBeyond {
		line = scripting.Output{Entry: line.Entry}
	}
	o.send(outputLine{Output: line, from: o.replica})
}

func (o *scriptOutput) send(line outputLine) {
	select {
	case o.lines <- line:
	default: // the log is slower than the limit
	}
}

// LogOutputs logs the output of all scripts until stop is called.
func (s *Set) LogOutputs() (stop func()) { return logOutputs(s.output, s.config.Cluster.Group) }

func logOutputs(
	lines <-chan outputLine, statusOf func(core.GroupID) core.GroupStatus,
) (stop func()) {
	return background.Go(func(ctx context.Context) {
		for {
			select {
			case <-ctx.Done():
				return
			case line := <-lines:
				g := statusOf(line.from.id)
				logOutput(line.from.log, line, g)
				for range len(lines) {
					if line = <-lines; line.from.id != g.Group {
						g = statusOf(line.from.id)
					}
					logOutput(line.from.log, line, g)
				}
			}
		}
	})
}

// logOutput logs the output of a query, or of a command that this node has proposed.
func logOutput(log *slog.Logger, line outputLine, g core.GroupStatus) {
	if line.Entry.Index != 0 {
		if g.Role != "leader" || g.Term != line.Entry.Term {
			return
		}
		log = log.With("index", uint64(line.Entry.Index))
	}
	switch t := line.timer; {
	case t != nil && t.ID == "":
		log.Warn("more timers have failed than are logged in this second", "limit", maxOutput)
	case t != nil && t.Fate == scripting.TimerSkipped:
		log.Warn("a schedule has missed some runs, which will not be made up", "function", t.Command,
			"times", t.Failure.Message)
	case t != nil:
		level := slog.LevelWarn
		if t.Fate == scripting.TimerEnded {
			level = slog.LevelInfo
		}
		log.Log(context.Background(), level, "a timer has failed, and "+t.Consequence(), "timer", t.ID,
			"function", t.Command, "code", t.Failure.Code, "error", t.Failure.Message)
	case line.Function == "":
		log.Warn("the script prints too much; output is dropped for the rest of this second",
			"limit", maxOutput)
	case line.Place == "":
		log.Warn("error in the script", "function", line.Function, "error", line.Text,
			"traceback", strings.Join(line.Traceback, "; "))
	case line.Warning != "":
		log.Warn("print", "function", line.Function, "place", line.Place, "text", line.Text)
	default:
		log.Info("print", "function", line.Function, "place", line.Place, "text", line.Text)
	}
}
