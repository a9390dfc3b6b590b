package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	whyPause   = 3 * time.Second        // between two polls
	awaitPause = 500 * time.Millisecond // the same, while an event waits for an answer
)

// finding is one of `cluster why`.
type finding struct {
	Cause, Text string
	Nodes       []core.NodeID
	Machines    []string
	Evidence    json.RawMessage
}

// explanation reports whether an event makes a finding true.
type explanation func(finding) bool

// ofRestart explains what is true while a node stops and starts.
func ofRestart(id core.NodeID) explanation {
	return func(f finding) bool {
		switch f.Cause {
		case "no_leader":
			return true
		case "down", "starting", "lagging", "not_ready", "api_unreachable":
			return slices.Equal(f.Nodes, []core.NodeID{id})
		case "unreplaced": // there is no spare; the node may answer before the leader has heard it
			return len(f.Nodes) == 0 || slices.Equal(f.Nodes, []core.NodeID{id})
		}
		return false
	}
}

// ofReplacement explains what is true while a node stops, and starts on an empty volume. Until the
// empty node has its id, only its address names it.
func ofReplacement(p testcluster.Place) explanation {
	return func(f finding) bool {
		isEmpty := f.Cause == "waiting" || f.Cause == "not_counted"
		isNamed := slices.Equal(f.Nodes, []core.NodeID{p.ID}) ||
			len(f.Nodes) == 0 && bytes.Contains(f.Evidence, []byte(p.API))
		return ofRestart(p.ID)(f) || isEmpty && isNamed
	}
}

// alarms collects the findings that no event explains. It is safe for concurrent use.
type alarms struct {
	mu          sync.Mutex
	excuses     []excuse // a few for each event
	polls       int
	unexplained map[string]int // counts, by cause
}

type excuse struct {
	explains explanation
	ended    time.Time // zero: not yet
}

// excuse accepts what an event explains, until end is called.
func (a *alarms) excuse(e explanation) (end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := len(a.excuses)
	a.excuses = append(a.excuses, excuse{explains: e})
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.excuses[i].ended = time.Now()
	}
}

// add records the answer to a question that was asked at some time. It returns the false alarms
// whose cause is new.
func (a *alarms) add(asked time.Time, found []finding) (news []finding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.polls++
	if a.unexplained == nil {
		a.unexplained = map[string]int{}
	}
	for _, f := range found {
		isTrue := slices.ContainsFunc(a.excuses, func(e excuse) bool {
			return (e.ended.IsZero() || e.ended.After(asked)) && e.explains(f)
		})
		if isTrue {
			continue
		}
		a.unexplained[f.Cause]++
		if a.unexplained[f.Cause] == 1 {
			news = append(news, f)
		}
	}
	return news
}

func (a *alarms) result() (polls int, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, cause := range slices.Sorted(maps.Keys(a.unexplained)) {
		err = errors.Join(err, fmt.Errorf("%s in %d of %d answers", cause, a.unexplained[cause], a.polls))
	}
	return a.polls, err
}

// why asks the cluster, and records the answer. A command that fails counts as a finding.
func (s *soak) why(ctx context.Context) []finding {
	asked := time.Now()
	out, failure := s.output(ctx, "raft-client cluster why --output json") // 5 for an error
	var answer struct {
		Headline string
		Findings []finding
	}
	if err := json.Unmarshal([]byte(out), &answer); err != nil || answer.Headline == "" {
		answer.Findings = []finding{{Cause: "no answer", Text: fmt.Sprint(failure, err)}}
	}
	if ctx.Err() == nil {
		for _, f := range s.alarms.add(asked, answer.Findings) {
			s.logf("false alarm %s, of nodes %v and machines %v: %s: %s", f.Cause, f.Nodes, f.Machines,
				f.Text, f.Evidence)
		}
	}
	return answer.Findings
}

func (s *soak) pollWhy(ctx context.Context) {
	for testcluster.Sleep(ctx, whyPause) {
		s.why(ctx)
	}
}

func (s *soak) awaitWhy(ctx context.Context, what string, holds func([]finding) bool) error {
	return testcluster.Await(ctx, "why to say that "+what, func() bool {
		return testcluster.Sleep(ctx, awaitPause) && holds(s.why(ctx))
	})
}

// awaitCalm waits until there are no findings but false alarms, which fail the run at its end.
func (s *soak) awaitCalm(ctx context.Context) error {
	return s.awaitWhy(ctx, "all is well", func(found []finding) bool {
		s.alarms.mu.Lock()
		defer s.alarms.mu.Unlock()
		return !slices.ContainsFunc(found, func(f finding) bool {
			return s.alarms.excuses[len(s.alarms.excuses)-1].explains(f)
		})
	})
}
