package rules

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// smallBytes is the length of the values of a small machine.
	smallBytes = 20
	// compactTime is how long a machine that was refused waits before it tries again. By then its
	// replicas have compacted their logs.
	compactTime = 3 * time.Second
	// serviceTime is how long a request may take that has to succeed. It allows for elections.
	serviceTime = 8 * time.Second
)

// Space is a workload that fills disks, and judges what follows. The machines run kv or
// ShelfScript. Only Operate may be called concurrently with the other methods.
type Space struct {
	*Workload
	fleet   *Fleet
	shelves map[string]*shelf

	mu      sync.Mutex
	verdict Verdict
}

// NewSpace returns a workload without machines.
func NewSpace(c Config, t Truth) *Space {
	w := newWorkload(c, t)
	return &Space{
		Workload: w, fleet: &Fleet{Workload: w}, shelves: map[string]*shelf{},
		verdict: Verdict{
			Rule: "space", Judged: map[string]int{}, start: w.history.Start,
			Says: "A machine cannot take the disk from the others: its growth is refused with the " +
				"cause and the remedy, and all else goes on. A full disk has a way out by commands.",
		},
	}
}

// Open connects to a machine that is empty.
func (s *Space) Open(machine string, isKV bool) error {
	c, err := s.fleet.dial(machine)
	if err != nil {
		return err
	}
	one := &shelf{name: machine, client: c, put: "stow", del: "discard", length: map[string]int{}}
	s.shelves[machine] = one
	if isKV {
		one.put, one.del = "put", "del"
	}
	return nil
}

// Forget ends the use of a machine.
func (s *Space) Forget(machine string) {
	_ = s.shelves[machine].client.Close() // its sessions expire otherwise
	delete(s.shelves, machine)
}

// Close ends the use of all machines.
func (s *Space) Close() {
	for name := range s.shelves {
		s.Forget(name)
	}
}

// Judge records whether a step that must succeed has.
func (s *Space) Judge(kind string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.verdict.judge(kind, err == nil, time.Now(), "%s: %v", kind, err)
}

// IsViolated reports whether a step has failed.
func (s *Space) IsViolated() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.verdict.Violations) > 0
}

// inTime calls do with a context that ends after serviceTime.
func (s *Space) inTime(do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), serviceTime+s.config.Slack)
	defer cancel()
	return do(ctx)
}

func (s *Space) put(one *shelf, length int) error {
	return s.inTime(func(ctx context.Context) error { return one.write(ctx, length) })
}

// Filling describes how a machine grows.
type Filling struct {
	Machine     string
	ValueBytes  int
	Writers     int
	Least, Most int64 // bytes that it must get, and after which its writers stop
	MayFit      bool  // it need not be refused before Most
}

// Fill writes new keys until the machine is refused for good, and returns the node that the last
// refusal names, or zero. Meanwhile it calls during, if that is set, again and again.
func (s *Space) Fill(f Filling, during func()) (full core.NodeID) {
	var taken atomic.Int64
	var refusal error
	for before := int64(-1); taken.Load() > before && taken.Load() < f.Most && !s.IsViolated(); {
		before = taken.Load()
		if refusal != nil {
			time.Sleep(compactTime)
		}
		refusal = s.burst(f, &taken, during)
		if refusal != nil {
			full = s.judgeRefusal(f.Machine, refusal)
		}
	}
	switch n := taken.Load(); {
	case n >= f.Most && !f.MayFit:
		s.Judge("limits", fmt.Errorf("machine %s took %d bytes, more than fit", f.Machine, n))
	case n < f.Least:
		s.Judge("limits", fmt.Errorf("machine %s took only %d bytes: %w", f.Machine, n, refusal))
	default:
		s.Judge("limits", nil)
	}
	return full
}

// burst writes until each writer has had an error, and returns one of these.
func (s *Space) burst(f Filling, taken *atomic.Int64, during func()) (refusal error) {
	ended := make(chan error, f.Writers)
	for range f.Writers {
		go func() { // ends with an error, or at f.Most
			var err error
			for err == nil && taken.Load() < f.Most {
				if err = s.put(s.shelves[f.Machine], f.ValueBytes); err == nil {
					taken.Add(int64(f.ValueBytes))
				}
			}
			ended <- err
		}()
	}
	for during != nil && len(ended) < f.Writers && !s.IsViolated() {
		during()
	}
	for range f.Writers {
		if err := <-ended; err != nil && (refusal == nil || isDiskFull(refusal)) {
			refusal = err
		}
	}
	return refusal
}

func isDiskFull(err error) bool { return errors.Is(err, &core.Failure{Code: core.CodeDiskFull}) }

var nodeName = regexp.MustCompile(`node (\d+)`)

// judgeRefusal judges the error of a write that did not fit, and returns the node that it names.
func (s *Space) judgeRefusal(machine string, err error) (full core.NodeID) {
	if found := nodeName.FindStringSubmatch(err.Error()); found != nil {
		_, _ = fmt.Sscan(found[1], &full) // they are digits
	}
	if isDiskFull(err) && full != 0 && strings.Contains(err.Error(), "machine "+machine) &&
		strings.Contains(err.Error(), "raft-client") {
		s.Judge("refusals", nil)
		return full
	}
	s.Judge("refusals", fmt.Errorf("a write to machine %s got no certain refusal with machine, node "+
		"and remedy: %w", machine, err))
	return 0
}

// Serve writes a few bytes to each machine but the large one, and reads from all. If mayRefuse is
// set, other programs have filled the disks, and a write may get a certain refusal.
func (s *Space) Serve(large string, mayRefuse bool) {
	for _, name := range slices.Sorted(maps.Keys(s.shelves)) {
		one := s.shelves[name]
		if name != large {
			if err := s.put(one, smallBytes); mayRefuse && isDiskFull(err) {
				s.judgeRefusal(name, err)
			} else {
				s.Judge("writes of small machines", about(name, err))
			}
		}
		keys := append(one.keys(1), "none")
		s.Judge("reads", about(name, s.inTime(func(ctx context.Context) error {
			return one.verify(ctx, keys[(len(keys)-1)/2])
		})))
	}
}

func about(machine string, err error) error {
	if err != nil {
		return fmt.Errorf("machine %s: %w", machine, err)
	}
	return nil
}

// Delete deletes up to so many of the large values of a machine.
func (s *Space) Delete(machine string, most int) {
	one := s.shelves[machine]
	keys := one.keys(smallBytes + 1)
	for i := 0; i < min(most, len(keys)) && !s.IsViolated(); i++ {
		s.Judge("deletions", about(machine, s.inTime(func(ctx context.Context) error {
			return one.delete(ctx, keys[i])
		})))
	}
}

// Explain judges whether cluster why names the disk of a node.
func (s *Space) Explain(full core.NodeID) { s.Judge("findings", s.explain(full)) }

// ExplainRefusal is Explain after a machine was refused a value of this length. Compacting may have
// made room since, so cluster why may be silent if the machine then takes such a value.
func (s *Space) ExplainRefusal(full core.NodeID, machine string, length int) {
	err := s.explain(full)
	if err != nil && s.put(s.shelves[machine], length) == nil {
		s.Judge("refusals that had ended", nil)
		return
	}
	s.Judge("findings", err)
}

func (s *Space) explain(full core.NodeID) error {
	out, _ := s.Operate(context.Background(), "cluster", "why") // it fails for findings
	if !regexp.MustCompile(fmt.Sprintf(`disks? of nodes? [\d, ]*\b%d\b`, full)).MatchString(out) {
		return fmt.Errorf("cluster why does not name the disk of node %d: %s", full, out)
	}
	return nil
}

// AwaitRoom judges whether each machine takes a value of this length in time, and deletes it.
func (s *Space) AwaitRoom(length int) {
	for _, name := range slices.Sorted(maps.Keys(s.shelves)) {
		err := s.put(s.shelves[name], length)
		for end := time.Now().Add(patience); isDiskFull(err) && time.Now().Before(end); {
			time.Sleep(time.Second)
			err = s.put(s.shelves[name], length)
		}
		s.Judge("ways out", about(name, err))
		s.Delete(name, 1)
	}
}

// Verify reads the keys of a machine: each acknowledged write is there, and no refused one.
func (s *Space) Verify(machine string) {
	one := s.shelves[machine]
	for _, key := range one.keys(0) {
		if !s.IsViolated() {
			s.Judge("values", s.inTime(func(ctx context.Context) error { return one.verify(ctx, key) }))
		}
	}
}

// Check verifies all machines, and returns the verdict.
func (s *Space) Check() Verdict {
	for name := range s.shelves {
		s.Verify(name)
	}
	return s.verdict
}
