package librarytest

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

// A call may use slowSteps steps of an empty loop and stepBytes of memory for each of its steps.
// The slack covers the measurement.
const (
	slowSteps, slackTime  = 40, 20 * time.Microsecond
	stepBytes, slackBytes = 256, 64 << 10

	attempts = 10 // the best counts, as other work disturbs a measurement
)

// checkPrice measures calls in the order of their sizes, so that a function which is too cheap
// fails before a call takes very long.
func checkPrice(s Subject, calls []call) error {
	step, err := stepTime()
	if err != nil {
		return err
	}
	calls = slices.Clone(calls[:len(s.Library.Examples)])
	for _, n := range []int{1 << 10, 8 << 10, 64 << 10} {
		calls = append(calls, mutations(s.Library, enlarged(n))...)
	}
	for _, c := range append(calls, mutations(s.Library, extreme)...) {
		for range attempts {
			if err = c.measure(step); err == nil {
				break
			}
		}
		if err != nil {
			return fmt.Errorf("%v: %w", c, err)
		}
	}
	return nil
}

// measure makes a call, and returns an error if it uses more than a script pays for. step is in
// nanoseconds.
func (c call) measure(step float64) error {
	var before, after runtime.MemStats
	args := slices.Clone(c.args)
	runtime.ReadMemStats(&before)
	start := time.Now()
	o := c.runOn(nil, args)
	took := time.Since(start)
	runtime.ReadMemStats(&after)
	size := int64(len(args) + len(o.results))
	steps := min(o.steps, maxSteps) + size/64
	mostTime := slackTime + time.Duration(float64(steps)*slowSteps*step)
	used, mostBytes := int64(after.TotalAlloc-before.TotalAlloc), slackBytes+steps*stepBytes+8*size
	switch {
	case took > mostTime:
		return fmt.Errorf("it takes %v, and its price of %d steps covers %v", took, o.steps, mostTime)
	case used > mostBytes:
		return fmt.Errorf("it allocates %d bytes, and its price of %d steps covers %d", used, o.steps,
			mostBytes)
	}
	return o.check()
}

const emptyLoop = `return { name = "loop", version = 1, commands = { none = function() end },
	queries = { loop = function() for i = 1, 50000 do end end } }`

// stepTime returns the nanoseconds of a step of an empty loop on this computer.
func stepTime() (float64, error) {
	m, err := scripting.New(scripting.Source{Name: "loop.lua", Text: []byte(emptyLoop)},
		scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		return 0, err
	}
	defer m.Close()
	query, err := scripting.EncodeCall("loop")
	best := math.Inf(1)
	for range attempts {
		start := time.Now()
		m.Query(query)
		steps, _ := m.Spent()
		best = min(best, float64(time.Since(start))/float64(steps))
	}
	return best, err
}
