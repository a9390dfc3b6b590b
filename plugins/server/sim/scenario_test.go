package sim

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
)

// stage is a world with methods for the steps of a scenario. Each method fails the test if its step
// does not succeed. All checkers watch.
type stage struct {
	*testing.T
	w *World
}

// scenario runs a scenario with four seeds. At the end it heals all faults and waits until all
// hosts agree.
func scenario(t *testing.T, nodes int, play func(s *stage)) {
	t.Helper()
	staged(t, Options{Nodes: nodes}, 4, play)
}

// staged is scenario with options and a number of seeds.
func staged(t *testing.T, o Options, seeds int, play func(s *stage)) {
	t.Helper()
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o.Seed = seed
			w, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			w.watch()
			s := &stage{t, w}
			s.ok(w.Install(10 * Second))
			play(s)
			s.heal()
			s.agree()
		})
	}
}

func (s *stage) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatalf("seed %d: %v", s.w.Options.Seed, err)
	}
}

// until waits for a condition.
func (s *stage) until(what string, ok func() bool) {
	s.Helper()
	s.ok(s.w.Until(2*Minute, what, ok))
}

func (s *stage) run(span core.Instant) {
	s.Helper()
	s.ok(s.w.Run(span))
}

// lead makes a host the leader by holding back the pre-votes of the others.
func (s *stage) lead(id core.NodeID) {
	s.Helper()
	h := s.w.Host(id)
	s.w.Net.Hold = func(m *core.Message) bool { return m.Kind == core.MsgPreVote && m.From != id }
	if l := s.w.Leader(); l != nil && l != h {
		l.Kill()
		s.until("new leader", func() bool { return s.w.Leader() == h })
		s.start(l.ID)
	}
	s.until("leader", func() bool { return s.w.Leader() == h })
	s.w.Net.held, s.w.Net.Hold = nil, nil
}

// leader waits for a leader.
func (s *stage) leader() *Host {
	s.Helper()
	s.until("leader", func() bool { return s.w.Leader() != nil })
	return s.w.Leader()
}

// leaderAmong waits until one of the hosts leads in the highest term.
func (s *stage) leaderAmong(ids ...core.NodeID) *Host {
	s.Helper()
	s.until(fmt.Sprint("leader among ", ids), func() bool {
		l := s.w.Leader()
		return l != nil && slices.Contains(ids, l.ID)
	})
	return s.w.Leader()
}

// other returns a host that is not in the list.
func (s *stage) other(ids ...core.NodeID) *Host {
	for _, h := range s.w.Hosts {
		if !slices.Contains(ids, h.ID) {
			return h
		}
	}
	return nil
}

// send sends a command to a host and does not wait.
func (s *stage) send(id core.NodeID, name string, args ...any) *Operation {
	return s.ask(&Operation{Host: id, Name: name, Args: args})
}

// ask sends an operation to its host. It ends after 3 s without an answer.
func (s *stage) ask(op *Operation) *Operation {
	s.w.Ask(op, nil)
	s.w.After(3*Second, func() { s.w.giveUp(op) })
	return op
}

// query sends a read of a key to a host and does not wait.
func (s *stage) query(id core.NodeID, level core.ReadLevel, key string) *Operation {
	return s.ask(&Operation{Host: id, Name: "get", Args: []any{key}, Query: true, Level: level})
}

// answer returns the decoded answer.
func (s *stage) answer(op *Operation) any {
	s.Helper()
	v, err := scripting.DecodeValue(op.Reply.Result.Value)
	s.ok(err)
	return v
}

// fate waits for the end of an operation.
func (s *stage) fate(op *Operation) Fate {
	s.Helper()
	s.until(fmt.Sprint("fate of ", op.Name, op.Args), func() bool { return op.Fate != Pending })
	return op.Fate
}

// put writes to the leader until a write is acknowledged.
func (s *stage) put(key string, value any) {
	s.Helper()
	for range 20 {
		if s.fate(s.send(s.leader().ID, "put", key, value)) == Acked {
			return
		}
		s.run(100 * Millisecond)
	}
	s.Fatalf("put %s: never acknowledged", key)
}

// fill writes n values under different keys.
func (s *stage) fill(prefix string, n int) {
	s.Helper()
	ops := make([]*Operation, n)
	leader := s.leader().ID
	for i := range ops {
		ops[i] = s.send(leader, "put", fmt.Sprint(prefix, i), i)
	}
	for _, op := range ops {
		s.fate(op)
	}
}

// read reads a key from a host, without a retry.
func (s *stage) read(id core.NodeID, level core.ReadLevel, key string) (any, error) {
	s.Helper()
	op := s.query(id, level, key)
	if s.fate(op) != Acked {
		return nil, fmt.Errorf("read %s: %w", key, cmp.Or(op.Reply.Err, core.ErrUnknownOutcome))
	}
	return s.answer(op), nil
}

// value reads a key from the leader until there is an answer.
func (s *stage) value(key string) any {
	s.Helper()
	for range 50 {
		if got, err := s.read(s.leader().ID, core.Linearizable, key); err == nil {
			return got
		}
		s.run(100 * Millisecond)
	}
	s.Fatalf("%s cannot be read", key)
	return nil
}

// number returns the value of a counter.
func (s *stage) number(key string) (n int) {
	s.Helper()
	if got := s.value(key); got != nil {
		_, err := fmt.Sscan(fmt.Sprint(got), &n)
		s.ok(err)
	}
	return n
}

// holds checks the value of a key with a linearizable read.
func (s *stage) holds(key string, want any) {
	s.Helper()
	if got := s.value(key); fmt.Sprint(got) != fmt.Sprint(want) {
		s.Fatalf("%s: got %v, want %v", key, got, want)
	}
}

func (s *stage) kill(ids ...core.NodeID) {
	for _, id := range ids {
		s.w.Host(id).Kill()
	}
}

// power cuts the power of several hosts at the same instant.
func (s *stage) power(ids ...core.NodeID) {
	for _, id := range ids {
		s.w.Host(id).Power()
	}
}

func (s *stage) start(ids ...core.NodeID) {
	s.Helper()
	for _, id := range ids {
		s.ok(s.w.Host(id).Start())
	}
}

// part lets only hosts on the same side reach each other.
func (s *stage) part(sides ...[]core.NodeID) { s.w.Net.Partition(sides...) }

// cut drops all frames from a to b.
func (s *stage) cut(a, b core.NodeID) { s.w.Net.Cut(a, b) }

// disk sets the hook for the disk of a host; nil: none.
func (s *stage) disk(id core.NodeID, fault func(vfs.Op) error) { s.w.Host(id).DiskFault = fault }

// fallen waits until a host has stopped itself, and returns its error.
func (s *stage) fallen(id core.NodeID) error {
	s.Helper()
	h := s.w.Host(id)
	s.until(fmt.Sprintf("end of node %d", id), func() bool { return !h.Up() })
	return h.Err
}

// heal repairs network and disks and starts all hosts.
func (s *stage) heal() {
	s.Helper()
	s.w.Net.Heal()
	s.w.Net.Release()
	for _, h := range s.w.Hosts {
		h.DiskFault = nil
		if !h.Up() {
			s.ok(h.Start())
		}
	}
}

// agree waits until all hosts have the same state, and calls Checkpoint.
func (s *stage) agree() {
	s.Helper()
	s.put("last", "word")
	s.until("equal states", func() bool {
		first := s.w.Hosts[0].Status()
		for _, h := range s.w.Hosts {
			status := h.Status()
			if status.AppliedIndex != first.AppliedIndex || status.Digest != first.Digest ||
				status.AppliedIndex != status.LastIndex {
				return false
			}
		}
		return true
	})
	s.w.tell(func(o Observer) { o.Checkpoint() })
	s.ok(s.w.Err())
}

// ids returns the ids from lo to hi.
func ids(lo, hi core.NodeID) []core.NodeID {
	var all []core.NodeID
	for id := lo; id <= hi; id++ {
		all = append(all, id)
	}
	return all
}

var errBroken = errors.New("broken disk")

// broken returns a hook that makes all operations of some kinds fail.
func broken(kinds ...vfs.OpKind) func(vfs.Op) error {
	return func(op vfs.Op) error {
		if slices.Contains(kinds, op.Kind) {
			return errBroken
		}
		return nil
	}
}

// pause stops a process for a while.
func (s *stage) pause(id core.NodeID, span core.Instant) { s.w.Host(id).Pause(span) }

// equal compares two values.
func (s *stage) equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// takes returns a function for Host.Takes: jobs of one kind of worker take a span, others 1 ms.
func takes(kind node.WorkerKind, span core.Instant) func(node.Worker) core.Instant {
	return func(worker node.Worker) core.Instant {
		if worker.Kind == kind {
			return span
		}
		return Millisecond
	}
}
