package dev

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The limits of a load.
const (
	maxRate     = 100_000 // calls a second
	maxInFlight = 1024    // calls; those that are due meanwhile are skipped
	loadKeys    = 1000    // that it writes in the key-value machine
)

// load makes calls at a fixed rate in the background.
type load struct {
	rate    int
	began   time.Time
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	outcomes luatest.Tally
	answered int           // calls that the machine answered
	waited   time.Duration // total latency of those calls
}

// loadCall is a request of a load.
type loadCall struct {
	client.Request
	succeeded func(result []byte) // may be nil
	cluster   *devcluster.Cluster // set for a request to a route, which no client may send
}

// send makes the call.
func (r *loadCall) send(ctx context.Context, c connect.Client) ([]byte, error) {
	if r.cluster != nil {
		return r.cluster.Do(ctx, r.Kind, r.Data)
	}
	reply, err := c.Do(ctx, r.Request)
	return reply.Value, err
}

// generator returns the next request of a load.
type generator func() (loadCall, error)

func (s *shell) setLoad(ctx context.Context, args []string) error {
	if len(args) == 0 || args[0] == "off" || args[0] == "0" {
		s.printf("%v", s.load)
		if len(args) > 0 {
			s.stopLoad()
		}
		return nil
	}
	rate, err := strconv.Atoi(strings.TrimSuffix(args[0], "/s"))
	if err != nil || rate < 1 || rate > maxRate {
		return exit.Usagef("want off, or a rate from 1/s to %d/s, got %.20q", maxRate, args[0])
	}
	next, err := s.generator(ctx, args[1:])
	if err != nil {
		return err
	}
	c, err := s.OpenClient()
	if err != nil {
		return err
	}
	s.stopLoad()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &load{rate: rate, began: time.Now(), cancel: cancel, outcomes: luatest.Tally{}}
	l.running.Go(func() { // ended by stopLoad
		defer c.Close()
		if err := l.run(ctx, c, next); err != nil {
			s.printf("error: the load has stopped: %v", err)
		}
	})
	s.load = l
	s.printf(`%d calls a second; "load" shows the outcomes, "load off" ends it`, rate)
	return nil
}

func (s *shell) stopLoad() {
	if s.load != nil {
		s.load.cancel()
		s.load.running.Wait()
		s.load = nil
	}
}

// generator repeats the call in words. Without words, it uses the workload of the script.
func (s *shell) generator(ctx context.Context, words []string) (generator, error) {
	if len(words) > 0 {
		r, err := s.request(ctx, words)
		return func() (loadCall, error) { return loadCall{Request: r}, nil }, err
	}
	switch err := s.mayWrite(); {
	case err != nil:
		return nil, err
	case s.seen.hasTests:
		return s.workload()
	case s.Script != "" || s.IsLive || s.Machine.Name != defaults.Machine:
		return nil, exit.Usagef("there is no workload; name a call: load 100/s NAME ARGS…")
	}
	return func() (r loadCall, err error) {
		r.Data, err = scripting.EncodeCall("incr", fmt.Sprint("load:", rand.IntN(loadKeys)))
		return r, err
	}, nil
}

func (s *shell) workload() (generator, error) {
	f, err := luatest.NewIn(s.seen.script, s.seen.tests, s.Language)
	if err != nil {
		return nil, err
	}
	w, err := f.Workload(rand.NewPCG(rand.Uint64(), 0))
	var mu sync.Mutex // of w
	user, claims := s.user, s.claims
	return func() (r loadCall, _ error) {
		mu.Lock()
		defer mu.Unlock()
		call, err := w.Next(s.now().UnixMilli())
		if err != nil {
			return r, err
		}
		_, isCommand := s.machine.Load().Find(call.Command, false)
		if ok, isQuery := call.IsRequest(); ok && s.IsLive {
			return r, exit.Usagef("this prompt cannot send HTTP requests to a live cluster; send them " +
				"to its --routes.listen address")
		} else if ok {
			r.cluster, isCommand = s.cluster, !isQuery
		}
		r.Kind = core.RequestCommand
		if !isCommand {
			r.Kind = core.RequestQuery
		}
		r.Credentials = devcluster.As(user, claims)
		if w.User() != "" && !s.IsLive {
			r.Credentials = devcluster.As(w.User(), w.Claims())
		}
		record := w.Recorder()
		r.succeeded = func(result []byte) {
			mu.Lock()
			defer mu.Unlock()
			record(result)
		}
		r.Data, err = call.EncodeIn(s.machine.Load().Language)
		return r, err
	}, err
}

// run makes calls until ctx ends or next fails.
func (l *load) run(ctx context.Context, c connect.Client, next generator) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	inFlight, period := make(chan struct{}, maxInFlight), time.Second/time.Duration(l.rate)
	for due := l.began; sleep.For(ctx, time.Until(due)) == nil; due = due.Add(period) {
		if len(inFlight) == maxInFlight {
			l.record("skipped", 0)
			continue
		}
		r, err := next()
		if err != nil {
			return err
		}
		inFlight <- struct{}{}
		calls.Go(func() { // ends with the answer, or with ctx
			defer func() { <-inFlight }()
			start := time.Now()
			switch result, err := r.send(ctx, c); exit.Of(err) {
			case exit.OK:
				l.record("ok", time.Since(start))
				if r.succeeded != nil {
					r.succeeded(result)
				}
			case exit.Failed:
				l.record(exit.BodyOf(err).Error, time.Since(start))
			default:
				l.record(exit.BodyOf(err).Error, 0)
			}
		})
	}
	return nil
}

// record counts an outcome. waited is zero if the machine has not answered.
func (l *load) record(outcome string, waited time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[outcome]++
	if waited > 0 {
		l.answered, l.waited = l.answered+1, l.waited+waited
	}
}

// String describes the outcomes so far. l may be nil.
func (l *load) String() string {
	if l == nil {
		return "no load is running"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	mean := l.waited / time.Duration(max(l.answered, 1))
	return fmt.Sprintf("load: %.0f of %d calls a second answered, in %v on average: %v",
		float64(l.answered)/time.Since(l.began).Seconds(), l.rate, mean.Round(10*time.Microsecond),
		l.outcomes)
}
