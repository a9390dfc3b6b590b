package sim

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
)

// gcPercent is the GOGC of a simulation. A world has a small heap and allocates a lot: with the
// default of 100, garbage collection took a third of the time.
const gcPercent = 800

var errFailed = errors.New("sim")

// run runs seeds until all have run, the time is over, or one fails.
func run(ctx context.Context, o Options) error {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	begun := o.Clock()
	until := ctx
	if o.Minutes > 0 {
		timed, cancel := context.WithTimeout(ctx, time.Duration(o.Minutes*float64(time.Minute)))
		defer cancel()
		until = timed
	}
	r := newReport(o)
	err := o.each(until, r.add)
	if err == nil && ctx.Err() == nil && o.machine != nil {
		r.Untested, r.untested = r.calls.untested(o.machine)
		if r.Failed == 0 {
			r.NotRun, r.NotReached = o.machine.reach.NotRun(), o.machine.reach.NotReached()
		}
	}
	if printed := r.print(o.Clock().Sub(begun)); err == nil {
		err = printed
	}
	switch {
	case r.refused:
		return exit.Reported(exit.Mark(errFailed, exit.ErrRefused))
	case r.Failed > 0 || len(r.Untested) > 0:
		return exit.Reported(errFailed)
	case err == nil && (o.Seeds == 0 || r.Seeds < o.Seeds):
		return ctx.Err() // interrupted, unless the time is over
	}
	return err
}

// each runs seeds concurrently, and calls take with their outcomes in the order of the seeds, so
// that the number of workers does not change the output. After an error of take, it starts no more
// seeds, and returns the error.
func (o *Options) each(ctx context.Context, take func(outcome) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seeds, done := make(chan int), make(chan outcome)
	go func() { // ends with the context, or when all seeds are handed out
		defer close(seeds)
		for i := 0; o.Seeds == 0 || i < o.Seeds; i++ {
			select {
			case seeds <- i:
			case <-ctx.Done():
				return
			}
		}
	}()
	var working sync.WaitGroup
	for range o.Workers {
		working.Go(func() { // ends when there are no more seeds
			for i := range seeds {
				done <- o.playSeed(o.Seed + uint64(i))
			}
		})
	}
	go func() { // ends when the workers have ended
		working.Wait()
		close(done)
	}()
	var err error
	next, early := o.Seed, map[uint64]outcome{}
	for out := range done {
		early[out.Options.Seed] = out
		if !out.Failed() {
			out.History = nil // it takes most of the memory
		}
		for ; err == nil && early[next].Outcome != nil; next++ {
			err = take(early[next])
			delete(early, next)
		}
		if err != nil {
			cancel()
		}
	}
	return err
}

// outcome is the outcome of a seed, with the results of the calls of a script.
type outcome struct {
	*sim.Outcome
	calls tallies
}

// playSeed runs the world of a seed.
func (o *Options) playSeed(seed uint64) outcome {
	world, calls := o.world(seed), newTallies()
	if o.machine == nil {
		return outcome{play(world), calls}
	}
	world.Workload = o.machine.workload(calls)
	out := play(world)
	o.machine.tryUpgrade(out)
	return outcome{out, calls}
}

// rulePanic is the rule that a panic violates.
const rulePanic = "panic"

// play runs a world. It returns a panic as a violation.
func play(o sim.Options) (out *sim.Outcome) {
	defer func() {
		if r := recover(); r != nil {
			what := fmt.Sprintf("%v\n%s", r, debug.Stack())
			out = &sim.Outcome{Options: o, Schedule: o.Schedule,
				Err: &sim.Violation{Rule: rulePanic, What: what}}
		}
	}()
	if o.Schedule == nil {
		o.Schedule = sim.DrawSchedule(o)
	}
	return sim.Run(o)
}
