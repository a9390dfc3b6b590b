package rules

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// What the rules of a Space say.
const (
	SpaceSays = "A machine cannot take the disk from the others: its growth is refused with the " +
		"cause and the remedy, and all else goes on."
	MemorySays = "Memory is guarded as the disk is: the machines leave a quarter of it free on a " +
		"majority, and 3/20 on the other nodes, which stall."
	EmptySays = "Whatever is full can be emptied. Reads and deletions pass at every limit, and " +
		"the machine then takes writes again."
)

const (
	// smallBytes is the length of the values of a small machine.
	smallBytes = 32
	// compactTime is how long a machine that was refused waits before it tries again. By then its
	// replicas have compacted their logs.
	compactTime = 3 * time.Second
	// codeMachineFull is the code of a command that exceeds the size limit.
	codeMachineFull = "machine-full"
)

// Space is a workload that fills one machine beside a small one, and judges what follows. Unless a
// method says otherwise, it is called while all nodes run and are linked.
type Space struct {
	Large, Small *Shelf
	Room, Empty  *Judge // of SpaceSays and EmptySays
}

// Tell is Workload.Tell.
func (s *Space) Tell(t Truth) {
	s.Large.Tell(t)
	s.Small.Tell(t)
}

// IsViolated reports whether a step has failed.
func (s *Space) IsViolated() bool { return s.Room.IsViolated() || s.Empty.IsViolated() }

// Filling describes how the large machine grows.
type Filling struct {
	ValueBytes  int
	Writers     int
	Least, Most int64 // bytes that it must get, and after which its writers stop
	MayFit      bool  // it need not be refused before Most
}

// Fill writes new keys until the machine is refused for good, and returns the node whose disk the
// last refusal names, or zero. Meanwhile it calls during, if that is set, again and again.
func (s *Space) Fill(f Filling, during func()) (full core.NodeID) {
	var taken atomic.Int64
	var refusal error
	for before := int64(-1); taken.Load() > before && taken.Load() < f.Most && !s.IsViolated(); {
		before = taken.Load()
		if refusal != nil {
			time.Sleep(compactTime)
		}
		if refusal = s.burst(f, &taken, during); refusal != nil {
			full = s.judgeRefusal(s.Large, refusal)
		}
	}
	n := taken.Load()
	s.Room.Holds("limits", n < f.Most || f.MayFit, "the machine took %d bytes, more than fit", n)
	s.Room.Holds("limits", n >= f.Least || s.IsViolated(), "the machine took only %d bytes: %v", n,
		refusal)
	return full
}

// fewWriters is the number of writers that all get their turn. Near a small limit a leader admits
// few commands in each round, in no order, so one of more may time out while the others go on.
const fewWriters = 8

func isTimeout(err error) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && r.Outcome != Refused && !isNoRoom(err)
}

// burst writes until each writer has had an error, and returns one of these.
func (s *Space) burst(f Filling, taken *atomic.Int64, during func()) (refusal error) {
	ended := make(chan error, f.Writers)
	for range f.Writers {
		go s.Large.use(func(c *caller) { // ends with an error, or at f.Most
			var err error
			for err == nil && taken.Load() < f.Most {
				before := taken.Load()
				if err = s.Large.add(c, f.ValueBytes); err == nil {
					taken.Add(int64(f.ValueBytes))
				} else if f.Writers > fewWriters && isTimeout(err) && taken.Load() > before {
					err = nil
				}
			}
			ended <- err
		})
	}
	for during != nil && len(ended) < f.Writers && !s.IsViolated() {
		during()
	}
	for range f.Writers {
		if err := <-ended; err != nil && (refusal == nil || isNoRoom(refusal)) {
			refusal = err
		}
	}
	return refusal
}

var nodeName = regexp.MustCompile(`node (\d+)`)

// judgeRefusal judges the error of a write that did not fit, and returns the node that it names.
func (s *Space) judgeRefusal(of *Shelf, err error) (full core.NodeID) {
	r, _ := errors.AsType[refusal](err)
	isRight := isNoRoom(err)
	if lacksRoom(r.Code) {
		if found := nodeName.FindStringSubmatch(r.Text); found != nil {
			_, _ = fmt.Sscan(found[1], &full) // they are digits
		}
		isRight = full != 0 && strings.Contains(r.Text, "machine "+of.name) &&
			strings.Contains(r.Text, "tidelock ")
	}
	s.Room.Holds("refusals", isRight, "no certain refusal with machine, node and remedy: %v", err)
	return full
}

// Churn starts a client that writes some keys and overwrites them, for a time or until an error. It
// demands no service, so faults may meet it. wait returns once it has ended.
func (s *Space) Churn(keys, length int, d time.Duration) (wait func()) {
	var running sync.WaitGroup
	running.Go(func() { // ends after d
		s.Large.use(func(c *caller) {
			var err error
			for end := time.Now().Add(d); time.Now().Before(end) && !isNoRoom(err); {
				if have := s.Large.keys(mayBe); len(have) < keys {
					err = s.Large.add(c, length)
				} else {
					err = s.Large.write(c, pick(c.r, have))
					pause(context.Background(), c.r, 30*time.Millisecond)
				}
			}
		})
	})
	return running.Wait
}

// Serve writes a few bytes to the small machine, and reads from both. If mayRefuse is set, other
// programs have filled the disks, and the write may get a certain refusal.
func (s *Space) Serve(mayRefuse bool) {
	s.Small.use(func(c *caller) {
		if err := s.Small.add(c, smallBytes); mayRefuse && isNoRoom(err) {
			s.judgeRefusal(s.Small, err)
		} else {
			s.Room.Succeeds("writes of small machines", err)
		}
	})
	for _, one := range []*Shelf{s.Small, s.Large} {
		if keys := one.keys(func(i item) bool { return !i.mayLack }); len(keys) > 0 {
			one.use(func(c *caller) { s.Empty.Succeeds("reads", one.verify(c, keys[len(keys)/2])) })
		}
	}
}

// GrowSmall adds more to the small machine than the 4 KiB that every function may add.
func (s *Space) GrowSmall() {
	s.Small.use(func(c *caller) {
		for i := 0; i < 8 && !s.IsViolated(); i++ {
			s.Room.Succeeds("writes of small machines", s.Small.add(c, 1<<10))
		}
	})
}

// Delete deletes up to so many keys of the large machine.
func (s *Space) Delete(most int) {
	keys := s.Large.keys(mayBe)
	s.Large.use(func(c *caller) {
		for i := 0; i < min(most, len(keys)) && !s.IsViolated(); i++ {
			s.Empty.Succeeds("deletions", s.Large.delete(c, keys[i]))
		}
	})
}

// DeleteAll deletes all keys of the large machine.
func (s *Space) DeleteAll() { s.Delete(math.MaxInt) }

// Explain judges whether cluster why names the disk of a node.
func (s *Space) Explain(full core.NodeID) { s.Room.Succeeds("findings", s.explain(full)) }

// ExplainRefusal is Explain after the large machine was refused a value of this length. Compacting
// may have made room since, so cluster why may be silent if the machine then takes such a value,
// and may name the node of the next refusal instead.
func (s *Space) ExplainRefusal(full core.NodeID, length int) {
	err := s.explain(full)
	s.Large.use(func(c *caller) {
		if err != nil {
			again := s.Large.add(c, length)
			if again == nil {
				s.Room.Succeeds("refusals that had ended", nil)
				return
			}
			if next := s.judgeRefusal(s.Large, again); next != 0 && next != full {
				err = s.explain(next)
			}
		}
		s.Room.Succeeds("findings", err)
	})
}

func (s *Space) explain(full core.NodeID) error {
	out, _ := s.Small.Operate(context.Background(), "cluster", "why") // it fails for findings
	names := fmt.Sprintf(`disks? of nodes? [\d, ]*\b%d\b|memory of node %[1]d has no free capacity`,
		full)
	if !regexp.MustCompile(names).MatchString(out) {
		return fmt.Errorf("cluster why does not name the disk or the memory of node %d: %s", full, out)
	}
	if before, _, ok := strings.Cut(out, "no longer needed"); ok && strings.Contains(before,
		"the reserve is") && !strings.Contains(before, "taken by") {
		return fmt.Errorf("cluster why advises deletions, and does not say what takes the disk: %s", out)
	}
	return nil
}

// AwaitRoom judges whether the large machine takes a value of this length in time. It ends with
// AwaitDeferred.
func (s *Space) AwaitRoom(length int) {
	s.Large.use(func(c *caller) {
		err := s.Large.add(c, length)
		for end := time.Now().Add(patience); err != nil && time.Now().Before(end); {
			time.Sleep(time.Second)
			err = s.Large.add(c, length)
		}
		s.Empty.Succeeds("writes after a way out", err)
	})
	s.AwaitDeferred()
}

// Verify reads all keys: each acknowledged write is there, and no refused one.
func (s *Space) Verify() {
	for _, one := range []*Shelf{s.Small, s.Large} {
		one.use(func(c *caller) {
			for _, key := range one.keys(func(item) bool { return true }) {
				if !s.IsViolated() {
					s.Empty.Succeeds("values", one.verify(c, key))
				}
			}
		})
	}
}
