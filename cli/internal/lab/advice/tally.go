package advice

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// tallyScript numbers its writes, so the count tells which it has.
const tallyScript = `local count, sink = state.value("count", 0), service("sink")
local stored = state.value("stored", "")
return { name = "tally", version = 1,
  commands = {
    write = function(n, padding)
      count:set(math.max(count:get(), tonumber(n)))
      return ctx.index()
    end,
    notify = function(text) sink:call(text) end,
    store = function(text) stored:set(text) end,
    check = function() return true end,
  },
  queries = { count = function() return count:get() end },
}`

// The named machines of tally.
const (
	replicated = "tally-three" // has three replicas
	single     = "tally-one"   // has one
)

// tally is a load that writes between the strikes, and knows which disks have each write.
type tally struct {
	*fleet
	source   string
	placed   []*whole.Machine
	machines []string // nil: the seed lacks the load

	acknowledged map[string]int     // by machine: the number of the newest write
	written      map[string][]write // by machine: the writes since the last cure
	forgotten    map[string][]int   // by machine: the numbers of those that an older copy has lost
	givenUp      []string           // the machines whose loss a remedy has announced; "": any
}

// write is an acknowledged write, and the index of its entry.
type write struct {
	number int
	index  core.Index
}

func (o *operator) tallyPart() whole.Part {
	t := o.tally
	return whole.Part{
		Name: "tally", Kind: whole.Work, Odds: 5, Requires: []string{"advice"},
		Needs: []whole.Trait{whole.Kept}, OnlyBecause: "it needs the index of each write",
		Prepare: t.prepare, Configure: o.app.configure,
		Start: func(w *whole.World) whole.Load {
			t.create()
			return whole.Load{Finish: func() []rules.Verdict {
				if o.fork == nil {
					t.checkWrites(t.acknowledged)
				}
				return nil
			}}
		},
	}
}

func (t *tally) prepare(w *whole.World) {
	t.World, t.machines = w, []string{replicated, single}
	t.written, t.forgotten = map[string][]write{}, map[string][]int{}
	t.placed = []*whole.Machine{w.PlaceNamed(replicated, t.source), w.PlaceNamed(single, t.source)}
	t.placed[0].Replicas, t.placed[1].Replicas = 3, 1
	if t.mayLose() {
		w.Options.Script, t.machines = t.source, append(t.machines, core.DefaultMachine)
	}
}

// create creates the named machines. If they may be lost, it saves a backup of each.
func (t *tally) create() {
	for _, m := range t.placed {
		t.Create(m)
		if t.mayLose() {
			delete(t.Replicas, m.Name) // a recovery may leave fewer
			t.Must("cluster snapshot save", t.backupOf(m.Name), "--on-machine", m.Name)
		}
	}
}

func (t *tally) has(machine string) bool { return slices.Contains(t.machines, machine) }

func (t *tally) backupOf(name string) string { return filepath.Join(t.Dir, name+".backup") }

// call calls a function of a machine at a node, and returns its result.
func (h *host) call(machine, function string, timeout time.Duration, args ...any) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	n, err := h.Machine(ctx, machine)
	switch {
	case err != nil:
		return nil, err
	case function == "count" || function == "marks":
		return n.Query(ctx, function, args...)
	}
	return n.Call(ctx, function, args...)
}

// writeAll writes to each machine through some node, and returns the errors.
func (t *tally) writeAll(timeout time.Duration, padding int) (err error) {
	for _, name := range t.machines {
		running := t.running()
		if len(running) == 0 {
			return errors.New("no node runs")
		}
		at, number := whole.Pick(t.World, running...), t.acknowledged[name]+1
		index, failure := at.call(name, "write", timeout, fmt.Sprint(number),
			strings.Repeat("x", padding))
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("machine %s at node %d: %w", name, at.ID, failure))
			continue
		}
		t.acknowledged[name] = number
		t.written[name] = append(t.written[name], write{number, core.Index(index.(int64))})
	}
	return err
}

// writeSometimes writes what the faults let through, half of the time. A disk that is filled gets
// more than the segment of its log takes.
func (t *tally) writeSometimes() {
	if t.machines == nil || t.Rand.IntN(2) == 0 {
		return
	}
	t.Pass(time.Second)
	_ = t.writeAll(300*time.Millisecond, 0)
	if slices.ContainsFunc(t.known(), (*host).isFilled) {
		for range 3 {
			_ = t.writeAll(300*time.Millisecond, 40<<10)
		}
	}
	t.Pass(1500 * time.Millisecond) // the loss of the last second of a log cannot be detected
}

// busyWrites is enough for a snapshot in a seed with data-losses.
const busyWrites = 25

// keepBusy starts a client for each machine.
func (t *tally) keepBusy() (stop func()) {
	var clients sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	for _, name := range t.machines {
		h := whole.Pick(t.World, t.members()...)
		clients.Go(func() { // ends with ctx
			for i := 0; i < busyWrites && ctx.Err() == nil; i++ {
				_, _ = h.call(name, "write", time.Second, "0") // it is only load
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

// renew forgets the faults so far, and writes to a healthy cluster.
func (t *tally) renew() {
	clear(t.written)
	clear(t.forgotten)
	t.givenUp = nil
	t.Await("write to tally", func() error { return t.writeAll(settleTime, 0) })
}

// observe notes how far the replicas of the nodes that run reach, if writes may be given up.
func (t *tally) observe() {
	if !t.mayLose() {
		return
	}
	t.Pass(0)
	for _, h := range t.known() {
		if h.Node == nil {
			continue
		}
		var census directory.Census
		if t.Ask(h.ID, directory.Request{Verb: directory.Survey, Stale: true}, &census) != nil {
			census.Nodes = nil // it has no machine directory yet
		}
		h.holds[core.DefaultMachine] = max(h.holds[core.DefaultMachine], h.Group().AppliedIndex)
		for _, n := range census.Nodes {
			for _, r := range n.Replicas {
				if g := census.Directory.Find(r.Name, directory.Ready); g != nil && g.ID == r.Group {
					h.holds[r.Name] = max(h.holds[r.Name], r.AppliedIndex)
				}
			}
		}
	}
}
