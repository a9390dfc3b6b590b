package scripting

import (
	"cmp"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// panicPause is the least time between two logged panics of one function of a library.
const panicPause = 10 * time.Second

// LogPanics returns a function that makes a library log its panics, with their text and stack. A
// script only gets a fixed message, because these may differ between replicas. At most one panic of
// each function is logged in 10 s. The result may be used from several goroutines.
func LogPanics(log *slog.Logger) func(name string, version int, l core.Library) core.Library {
	return (&panicLog{log: log}).watch
}

// panicLog is the state of LogPanics.
type panicLog struct {
	log *slog.Logger // default slog.Default

	mu        sync.Mutex
	functions map[string]*panicCount
}

// panicCount is the state of one function in a panicLog.
type panicCount struct {
	logged  time.Time
	omitted int // since then
}

// panicRegistry has the functions that have panicked in machines without UseLibraries.
var panicRegistry panicLog

// watch returns a library that does the same as l, and logs its panics before it passes them on.
func (p *panicLog) watch(name string, version int, l core.Library) core.Library {
	watched := make(map[string]core.LibraryFunction, len(l.Functions))
	for key, f := range l.Functions {
		function := fmt.Sprintf("%s.v%d.%s", name, version, key)
		watched[key] = core.LibraryFunction{
			Price: func(args []byte) int64 {
				defer p.pass(function)
				return f.Price(args)
			},
			Call: func(dst, args []byte) ([]byte, error) {
				defer p.pass(function)
				return f.Call(dst, args)
			},
		}
	}
	l.Functions = watched
	return l
}

// pass is deferred. It logs a panic, and continues it.
func (p *panicLog) pass(function string) {
	cause := recover()
	if cause == nil {
		return
	}
	if omitted, isDue := p.count(function); isDue {
		cmp.Or(p.log, slog.Default()).Error("a function of a library has panicked", "function", function,
			"cause", fmt.Sprintf("%.1000s", fmt.Sprint(cause)), "omitted", omitted,
			"stack", string(debug.Stack()))
	}
	panic(cause)
}

// count counts a panic. If it is to be logged, count returns how many were not since the last.
func (p *panicLog) count(function string) (omitted int, isDue bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.functions[function]
	if last != nil && time.Since(last.logged) < panicPause {
		last.omitted++
		return 0, false
	}
	if last != nil {
		omitted = last.omitted
	}
	if p.functions == nil {
		p.functions = map[string]*panicCount{}
	}
	p.functions[function] = &panicCount{logged: time.Now()}
	return omitted, true
}
