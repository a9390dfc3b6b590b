package replicas

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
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
	from *Replica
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
	seconds [2]outputSecond // of commands, and of queries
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
	s := o.second(isQuery)
	if now := time.Now(); now.Sub(s.began) >= time.Second {
		*s = outputSecond{began: now}
	}
	s.n++
	return s.n <= maxOutput+1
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
	select {
	case o.lines <- outputLine{line, o.replica}:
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
				logOutput(line.from.log, line.Output, g)
				for range len(lines) {
					if line = <-lines; line.from.id != g.Group {
						g = statusOf(line.from.id)
					}
					logOutput(line.from.log, line.Output, g)
				}
			}
		}
	})
}

// logOutput logs the output of a query, or of a command that this node has proposed.
func logOutput(log *slog.Logger, line scripting.Output, g core.GroupStatus) {
	if line.Entry.Index != 0 {
		if g.Role != "leader" || g.Term != line.Entry.Term {
			return
		}
		log = log.With("index", uint64(line.Entry.Index))
	}
	switch {
	case line.Function == "":
		log.Warn("the script prints too much; output is dropped for the rest of this second",
			"limit", maxOutput)
	case line.Place == "":
		log.Warn("error in the script", "function", line.Function, "error", line.Text,
			"traceback", strings.Join(line.Traceback, "; "))
	default:
		log.Info("print", "function", line.Function, "place", line.Place, "text", line.Text)
	}
}
