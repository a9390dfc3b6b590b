package whole

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func init() { plugins.RegisterLibrary("stamp", 1, stampLibrary("right")) }

// stampLibrary has one function, which returns a word.
func stampLibrary(word string) core.Library {
	return core.Library{
		Functions: map[string]core.LibraryFunction{"word": {
			Price: func([]byte) int64 { return 1 },
			Call:  func(dst, _ []byte) ([]byte, error) { return value.AppendString(dst, word), nil },
		}},
		Examples: []core.LibraryExample{{Function: "word"}},
	}
}

// stamping returns a script that appends a word to its state: plain, or that of the library.
func stamping(version int, hasLibrary bool) string {
	word := `function() return "plain" end`
	if hasLibrary {
		word = `library("stamp", 1).word`
	}
	return fmt.Sprintf(`local word, words = %s, state.value("words", "")
		return { name = "stamping", version = %d,
		  commands = { add = function() words:set(words:get() .. " " .. word()) end },
		  queries = { words = function() return "%[2]d" .. words:get() end } }`, word, version)
}

// programs holds, by node, how its program differs: "lacks" the library, or has a "wrong" one.
type programs struct{ sync.Map }

func (p *programs) adjust(c *server.Config) {
	kind, _ := p.Load(c.ID)
	c.Development.OpenLibrary = func(name string, version int) (core.Library, error) {
		switch kind {
		case "lacks":
			return core.Library{}, errors.New("this program has no library stamp v1")
		case "wrong":
			return stampLibrary("wrong"), nil
		}
		return plugins.OpenLibrary(name, version)
	}
}

// libraryWorld is a cluster in which the program of one node changes. Its rules are:
//
//  1. Replicas that have applied the same entries have the same script and state, and no state has
//     a result of the wrong library.
//  2. No push, plan or rollback that brings the library in succeeds while a member lacks it.
//  3. Only a node without the right library stops, and it names the library.
//  4. Once all nodes have it, they all run, and a script with the library can be pushed.
type libraryWorld struct {
	*world
	programs
	machine string
	odd     core.NodeID // the node whose program changes
	version int
	states  map[core.Index]string
	judged  map[string]int
}

func TestLibrarySeeds(t *testing.T) {
	runSeeds(t, "whole-libraries", 12, runLibrarySeed).require(2, "comparisons", "refusals", "stops")
}

func runLibrarySeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 8))
	w := newLibraryWorld(r, core.DefaultMachine, "named")
	o := Options{Nodes: 3 + r.IntN(2), Seed: seed, Log: log}
	w.odd = core.NodeID(1 + r.IntN(o.Nodes))
	w.Store(w.odd, pick(r, "", "lacks", "wrong"))
	return w.runWith(t, o, func() {
		w.draw(30, w.push, w.push, w.push, w.rollback, w.rollback, w.add, w.disturb, w.swap, w.mend)
		w.finish()
	})
}

// newLibraryWorld returns a world whose scripts go to one of some machines.
func newLibraryWorld(r *rand.Rand, machines ...string) *libraryWorld {
	return &libraryWorld{
		world: &world{r: r, snapshots: pick(r, 0, 5)}, machine: pick(r, machines...),
		version: 1, states: map[core.Index]string{}, judged: map[string]int{},
	}
}

// runWith starts the cluster and its machine, and runs a test on them.
func (w *libraryWorld) runWith(t *testing.T, o Options, test func()) Result {
	o.Script, o.Latency = stamping(1, false), pick(w.r, 100*time.Microsecond, 5*time.Millisecond)
	o.Adjust = func(c *server.Config) { w.world.adjust(c); w.programs.adjust(c) }
	defer func() {
		if t.Failed() || *verbose {
			t.Log(&w.story)
		}
	}()
	Run(t, o, func(_ *testing.T, c *Cluster) {
		w.Cluster = c
		w.Await("a script", func() error { return second(c.QueryOn(1, core.DefaultMachine, "words")) })
		if w.machine != core.DefaultMachine {
			w.CreateMachine(w.machine, stamping(1, false), 3)
		}
		test()
	})
	return Result{Verdicts: []rules.Verdict{{Rule: "libraries", Judged: w.judged}}}
}

// draw takes n random steps, and compares the replicas after each.
func (w *libraryWorld) draw(n int, steps ...func()) {
	for range n {
		pick(w.r, steps...)()
		w.Pass(w.between(0, time.Second))
		w.compare()
	}
}

func second[T any](_ T, err error) error { return err }

func (w *libraryWorld) note(event ...any) { fmt.Fprintln(&w.story, event...) }

// send sends a request of the machine through a node.
func (w *libraryWorld) send(id core.NodeID, r core.Request) (core.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	n, err := w.Host(id).Machine(ctx, w.machine)
	if err != nil {
		return core.Reply{}, err
	}
	return n.Do(ctx, r)
}

// command sends a command through a random node. If it brings the library in, rule 2 applies.
func (w *libraryWorld) command(what string, data []byte, needsLibrary bool) error {
	id := pick(w.r, w.Running()...)
	_, err := w.send(id, core.Request{Kind: core.RequestCommand, Data: data})
	kind, _ := w.Load(w.odd)
	w.note(what, "at node", id, "with library:", needsLibrary, "result:", err)
	switch {
	case !needsLibrary || kind == "":
	case err == nil:
		w.t.Errorf("rule 2: %s has succeeded, and the program of node %d is: %s", what, w.odd, kind)
	case strings.Contains(err.Error(), fmt.Sprint("program of node ", w.odd)):
		w.judged["refusals"]++
	}
	return err
}

// described is the running script, and whether it and the previous one have the library.
type described struct {
	hash                   [sha256.Size]byte
	hasLibrary, hadLibrary bool
}

func (w *libraryWorld) script() (d described, err error) {
	reply, err := w.send(pick(w.r, w.Running()...), core.Request{
		Kind: core.RequestQuery, Level: core.Linearizable, Data: must(scripting.EncodeScript()),
	})
	if err != nil {
		return d, err
	}
	answer := must(value.ToAny(reply.Result.Value)).(map[string]any)
	if history := answer["history"].([]any); len(history) > 0 {
		d.hadLibrary = history[0].(map[string]any)["libraries"] != nil
	}
	d.hash, d.hasLibrary = sha256.Sum256([]byte(answer["source"].(string))), answer["libraries"] != nil
	return d, nil
}

func (w *libraryWorld) push() { _ = w.tryPush(w.r.IntN(2) > 0, w.r.IntN(5) == 0) }

func (w *libraryWorld) tryPush(hasLibrary, isPlan bool) error {
	from, err := w.script()
	if err != nil {
		return err
	}
	w.version++
	src := scripting.Source{Name: "stamping.lua", Text: []byte(stamping(w.version, hasLibrary))}
	if isPlan {
		return w.command("plan", must(scripting.EncodePlan(src, 8)), hasLibrary && !from.hasLibrary)
	}
	data := must(scripting.EncodePushIn(src, from.hash, 8))
	return w.command("push", data, hasLibrary && !from.hasLibrary)
}

func (w *libraryWorld) rollback() {
	if from, err := w.script(); err == nil {
		data := must(scripting.EncodeRollback(from.hash))
		_ = w.command("rollback", data, from.hadLibrary && !from.hasLibrary)
	}
}

func (w *libraryWorld) add() {
	for range 1 + w.r.IntN(4) {
		_ = w.command("add", must(scripting.EncodeCall("add")), false)
	}
}

// disturb isolates a node, or kills one while all run.
func (w *libraryWorld) disturb() {
	h := w.Host(pick(w.r, w.Running()...))
	if w.r.IntN(2) == 0 && len(w.Running()) == w.options.Nodes {
		w.note("kill", h.ID)
		h.Kill()
		return
	}
	w.note("isolate", h.ID)
	for _, other := range w.hosts {
		w.Cut(h.IP, other.IP)
		w.Cut(other.IP, h.IP)
	}
}

// swap restarts the odd node with a random program.
func (w *libraryWorld) swap() {
	w.Host(w.odd).Kill()
	kind := pick(w.r, "", "", "lacks", "wrong")
	w.Store(w.odd, kind)
	w.note("the program of node", w.odd, "is:", kind)
	w.mend()
}

// mend heals the network, and starts the nodes that do not run.
func (w *libraryWorld) mend() {
	w.note("mend")
	w.Heal()
	for id := range core.NodeID(w.options.Nodes) {
		if h := w.Host(id + 1); h.Node == nil {
			if err := h.tryStart(); err != nil {
				w.stopped(h, err)
			}
		}
	}
	w.Pass(2 * time.Second)
}

// stopped judges a node by rule 3.
func (w *libraryWorld) stopped(h *Host, err error) {
	w.note("node", h.ID, "has stopped:", err)
	w.judged["stops"]++
	kind, _ := w.Load(h.ID)
	if kind == nil || kind == "" || !errors.Is(err, scripting.ErrLibrary) ||
		!strings.Contains(err.Error(), "stamp v1") {
		w.t.Errorf("rule 3: node %d, whose program is %q, has stopped: %v", h.ID, kind, err)
	}
	h.process.Kill()
	h.Node = nil
}

// compare judges the replicas by rule 1.
func (w *libraryWorld) compare() {
	for _, id := range w.Running() {
		reply, err := w.send(id, core.Request{
			Kind: core.RequestQuery, Level: core.Stale, Data: must(scripting.EncodeCall("words")),
		})
		got := string(reply.Result.Value)
		switch want, isKnown := w.states[reply.Index]; {
		case err != nil:
		case strings.Contains(got, "wrong") || isKnown && got != want:
			w.t.Errorf("rule 1: node %d has %q at index %d, another had %q", id, got, reply.Index, want)
		case isKnown:
			w.judged["comparisons"]++
		default:
			w.states[reply.Index] = got
		}
	}
	w.Pass(0)
	for _, id := range w.Running() {
		select {
		case <-w.Host(id).Done():
			w.stopped(w.Host(id), w.Host(id).Close())
		default:
		}
	}
}

// finish judges by rule 4.
func (w *libraryWorld) finish() {
	w.Host(w.odd).Kill()
	w.Store(w.odd, "")
	w.mend()
	w.Await("rule 4: a push", func() error { return w.tryPush(true, false) })
	w.add()
	w.Pass(2 * time.Second)
	before := w.judged["comparisons"]
	w.compare()
	if w.judged["comparisons"]-before < w.options.Nodes-1 {
		w.t.Error("rule 4: the replicas have not caught up")
	}
}
