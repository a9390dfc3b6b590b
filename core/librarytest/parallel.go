package librarytest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Data that a function fills at its first calls, such as a cache, is written only in a new process,
// and only for arguments that are new there. So the check starts several processes, and each makes
// its first calls in parallel, with many different arguments. Go ends a process that writes a map
// while another goroutine uses it; the first process reports that.
const (
	processes   = 4
	goroutines  = 4
	variedCalls = 8000 // in each process

	// A goroutine ends early once its calls have cost so many steps, or taken so long.
	workSteps, workTime = 10_000_000, 2 * time.Second
)

// parallelVariable is set in a process of the check Parallel, beside reportVariable.
const parallelVariable = "LIBRARYTEST_PARALLEL"

// passed is the report of a process that has found nothing.
const passed = "passed"

func checkParallel(s Subject, calls []call) error {
	if s.Args == nil {
		return runInParallel(s.Library, calls)
	}
	for range processes {
		// The race detector would wait for a second at the end of each process.
		lines, err := runAgain(s.Args, parallelVariable+"=1", "GOTRACEBACK=single",
			"GORACE="+os.Getenv("GORACE")+" atexit_sleep_ms=0")
		if ended, ok := errors.AsType[*exitError](err); ok {
			return explainEnd(ended)
		}
		switch report := strings.Join(lines, "\n"); {
		case err != nil:
			return fmt.Errorf("the second process: %w", err)
		case report != passed:
			return errors.New(cmp.Or(report, "the second process has made no calls"))
		}
	}
	return nil
}

// reportParallel returns the report of a process of the check Parallel.
func reportParallel(l core.Library, calls []call) string {
	runtime.GOMAXPROCS(max(2*goroutines, runtime.GOMAXPROCS(0))) // a thread for each goroutine
	if err := runInParallel(l, calls); err != nil {
		return err.Error()
	}
	return passed
}

// made is a call and its outcome.
type made struct {
	call
	got outcome
}

// runInParallel makes calls in several goroutines, and then compares each with the same call made
// alone. All goroutines begin with the same calls, and continue with different ones.
func runInParallel(l core.Library, calls []call) error {
	varied, examples := variedCallsOf(l, calls), calls[:len(l.Examples)]
	logs := make([][]made, 2*goroutines)
	begin, end := make(chan struct{}), make(chan struct{})
	var working, interrupting sync.WaitGroup
	for i := range goroutines {
		share := varied[i*len(varied)/goroutines : (i+1)*len(varied)/goroutines]
		working.Go(func() { logs[i] = work(slices.Concat(calls, share), begin) }) // ends with them
		interrupting.Go(func() { logs[goroutines+i] = interrupt(examples, end) }) // ended by end
	}
	close(begin)
	working.Wait()
	close(end)
	interrupting.Wait()
	for _, m := range slices.Concat(logs...) {
		if alone := m.run(); m.got.withoutPanicText() != alone.withoutPanicText() {
			return fmt.Errorf("%v gives %v beside other calls, but %v alone", m.call, m.got, alone)
		}
	}
	return nil
}

// work makes calls once begin is closed, within workSteps and workTime.
func work(calls []call, begin <-chan struct{}) []made {
	log := make([]made, 0, len(calls))
	<-begin
	steps, began := int64(0), time.Now()
	for _, c := range calls {
		got := c.run()
		log = append(log, made{c, got})
		if got.steps <= maxSteps {
			steps += got.steps + int64(len(got.results))
		}
		if steps > workSteps || time.Since(began) > workTime {
			break
		}
	}
	return log
}

// interrupt makes calls with short pauses until end is closed. The system runs a thread that wakes
// up at once, so these calls land in the middle of others, also on a single processor.
func interrupt(calls []call, end <-chan struct{}) (log []made) {
	for i := 0; len(calls) > 0 && i < variedCalls; i++ {
		select {
		case <-end:
			return log
		case <-time.After(50 * time.Microsecond):
			c := calls[i%len(calls)]
			log = append(log, made{c, c.run()})
		}
	}
	return log
}

// variedCallsOf returns variedCalls calls: the examples, again and again, and variations of them
// with ever new strings and numbers.
func variedCallsOf(l core.Library, calls []call) (all []call) {
	for n := 1; len(l.Examples) > 0 && len(all) < variedCalls; n++ {
		all = append(append(all, calls[:len(l.Examples)]...), mutations(l, varied(n))...)
	}
	return all[:min(len(all), variedCalls)]
}

// varied returns a function that returns replacements of a value which differ for each n.
func varied(n int) func(any) []any {
	digits := strconv.Itoa(n)
	return func(v any) []any {
		switch v := v.(type) {
		case string, []byte:
			s := textOf(v)
			return []any{s + digits, digits + s, s[:max(len(s)-len(digits), 0)] + digits}
		case int:
			return []any{v + n}
		case int64:
			return []any{v + int64(n)}
		case float64:
			return []any{v + float64(n)}
		}
		return nil
	}
}
