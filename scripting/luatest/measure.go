package luatest

import (
	"cmp"
	"context"
	"maps"
	"runtime"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Cost is what all calls of one command or query have used together.
type Cost struct {
	Name     string        `json:"name"` // @fire for timers and expiry, @answer for answers
	Calls    int64         `json:"calls"`
	Failed   int64         `json:"failed"`
	Time     time.Duration `json:"time_ns"`
	Steps    int64         `json:"steps"`
	MaxSteps int64         `json:"max_steps"` // the most steps of one call
	Bytes    int64         `json:"bytes"`     // as limits.bytes counts them
	// Allocations is the mean number of Go heap allocations per call, from a sample.
	Allocations float64 `json:"allocations_per_call"`

	seen, sampled int64 // calls, while allocations are counted
}

// maxSamples is about the number of calls of each command whose allocations are counted, which
// stops the world twice.
const maxSamples = 200

// meter makes one call of a machine, and records something about it.
type meter func(c *Cost, call func() (core.Result, lua.Limits))

// Measure executes n calls of the workload as Random does, but without checks. It returns the cost
// of each command and of each line, those with the most steps first. Time, allocations and lines
// are measured in separate runs, so that they do not distort each other. Version 5 of the language
// counts no lines.
func (f *File) Measure(ctx context.Context, n int, seed uint64) ([]*Cost, []Line, error) {
	costs, profile := map[string]*Cost{}, new(lua.Profile)
	runs := []measurement{{meter: measureTime}, {meter: measureAllocations}}
	if f.language != scripting.OldestLanguage {
		runs = append(runs, measurement{
			meter: func(_ *Cost, call func() (core.Result, lua.Limits)) { call() }, lines: profile,
		})
	}
	for _, m := range runs {
		m.costs = costs
		p, err := f.plan(n, seed)
		if err == nil {
			err = m.run(ctx, f, p)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	lines := slices.DeleteFunc(f.Lines(profile), func(l Line) bool { return l.Steps == 0 })
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(b.Steps, a.Steps) })
	return slices.SortedFunc(maps.Values(costs), func(a, b *Cost) int {
		return cmp.Or(cmp.Compare(b.Steps, a.Steps), cmp.Compare(a.Name, b.Name))
	}), lines, nil
}

func measureTime(c *Cost, call func() (core.Result, lua.Limits)) {
	start := time.Now()
	result, used := call()
	c.Time += time.Since(start)
	c.Calls++
	if result.Failure != nil {
		c.Failed++
	}
	c.Steps, c.MaxSteps, c.Bytes = c.Steps+used.Steps, max(c.MaxSteps, used.Steps), c.Bytes+used.Bytes
}

func measureAllocations(c *Cost, call func() (core.Result, lua.Limits)) {
	if c.seen++; c.seen%(1+c.Calls/maxSamples) != 0 {
		call()
		return
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	c.sampled++
	c.Allocations += (float64(after.Mallocs-before.Mallocs) - c.Allocations) / float64(c.sampled)
}

// measurement is one run of the steps.
type measurement struct {
	*world
	meter meter
	lines *lua.Profile // may be nil
	costs map[string]*Cost
}

func (m *measurement) run(ctx context.Context, f *File, p *planner) (err error) {
	if m.world, err = newWorld(f); err != nil {
		return err
	}
	defer m.close()
	m.machine.OnEvents(nil)
	if err := m.count(m.lines); err != nil {
		return err
	}
	if m.lines != nil {
		for _, s := range m.lines.Statements { // what ran while the script loaded
			s.Runs, s.Used = 0, lua.Limits{}
		}
	}
	for s := range p.steps {
		if err := cmp.Or(m.step(s, p), ctx.Err()); err != nil {
			return err
		}
	}
	return p.err
}

func (m *measurement) step(s step, p *planner) error {
	if s.answer != 0 {
		a, _, err := m.drawAnswer(s.answer)
		m.user = (caller{})
		if a.command != nil {
			_, err = m.call("@answer", a.command, false)
		}
		return err
	}
	data, err := s.call.EncodeIn(m.language())
	if err == nil {
		err = m.advanceBy(m.now+s.pass, func() error {
			_, err := m.call("@fire", scripting.Fire(), false)
			return err
		})
	}
	if err != nil {
		return err
	}
	m.user = s.user
	result, err := m.call(s.call.Command, data, s.isQuery)
	if err == nil && result.Failure == nil {
		p.record(result.Value)
	}
	return err
}

// call makes a call through the meter.
func (m *measurement) call(name string, data []byte, isQuery bool) (_ core.Result, err error) {
	if m.costs[name] == nil {
		m.costs[name] = &Cost{Name: name}
	}
	entries, results := []core.Entry{m.entry(data)}, make([]core.Result, 1)
	users, claims := []string{m.user.name}, []string{m.user.claims}
	m.meter(m.costs[name], func() (_ core.Result, used lua.Limits) {
		if isQuery {
			results[0] = m.machine.QueryWithClaims(data, m.user.name, m.user.claims)
		} else if f := m.machine.Admit(data); f != nil {
			results[0] = core.Result{Failure: f}
			return results[0], used
		} else {
			_, err = m.machine.ApplyWithClaims(results[:0], entries, users, claims)
		}
		used.Steps, used.Bytes = m.machine.Spent()
		return results[0], used
	})
	return results[0], err
}
