package sim

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// TestEveryFeatureIsUsed checks that drawn worlds begin in every version of the language, and that
// their checkers judge every kind of collection, users, keys and changes of the script.
func TestEveryFeatureIsUsed(t *testing.T) {
	var total Coverage
	counts := total.features[:featureAnswered] // see TestApplicationMeetsEverything for the others
	for seed := uint64(1); seed <= 200 && slices.Contains(counts, 0); seed++ {
		o := Draw(seed, Options{Nodes: 1, Clients: 3, Wait: 20 * Millisecond, Span: 3 * Second,
			Schedule: Schedule{}})
		if isApplication(o) || o.Script == nil && !slices.Contains(total.features[:featureValue], 0) {
			continue // it could only add to the languages
		}
		out := Run(o)
		if out.Failed() {
			t.Fatal(out)
		}
		total.Add(&out.Coverage)
	}
	// Few drawn worlds stay in the only language that replaces a held run, or return to the one
	// before it.
	for i, f := range []feature{featureHeldRunReplaced, featureHeldInOlder} {
		for seed := uint64(1); seed <= 50 && counts[f] == 0; seed++ {
			o := Options{Language: holdingLanguage - uint32(i), Nodes: 1, Span: 4 * Second}
			out := Run(drawTimers(seed, o))
			if out.Failed() {
				t.Fatal(out)
			}
			total.Add(&out.Coverage)
		}
	}
	for f, n := range counts {
		if n == 0 {
			t.Errorf("not reached: %s", featureNames[f])
		}
	}
}

func TestNewestLanguageIsTheDefault(t *testing.T) {
	script := Registers()
	for seed := range uint64(20) {
		if o := Draw(seed, Options{Script: &script}); o.Language != scripting.NewestLanguage {
			t.Errorf("seed %d: got language %d for a given script", seed, o.Language)
		}
	}
	id, _ := watched(t, Options{Seed: 1}).Leader().Machine.Running()
	if id.Language != scripting.NewestLanguage {
		t.Errorf("got language %d, want %d", id.Language, scripting.NewestLanguage)
	}
}

// TestWrongCollectionsAreFound changes one thing at a time in the record of a run.
func TestWrongCollectionsAreFound(t *testing.T) {
	wrong := core.Result{Value: []byte(encoded("another"))}
	find := func(a *appliedChecker, is func(*Operation) bool) (*Operation, *appliedEntry) {
		for _, op := range a.s.w.History {
			if op.Fate == Acked && op.Reply.Result.Failure == nil && is(op) {
				return op, a.at(op.Reply.Index)
			}
		}
		t.Fatal("there is no such operation")
		return nil, nil
	}
	named := func(name string) func(*Operation) bool {
		return func(op *Operation) bool { return op.Name == name }
	}
	for what, change := range map[string]func(a *appliedChecker) (Observer, string){
		"the answer to a query": func(a *appliedChecker) (Observer, string) {
			op, _ := find(a, named("board"))
			op.Reply.Result = wrong
			return newCollectionsChecker(a), "collections"
		},
		"the user of a query": func(a *appliedChecker) (Observer, string) {
			op, _ := find(a, named("cart"))
			op.User = "another"
			return newCollectionsChecker(a), "collections"
		},
		"the result of a command": func(a *appliedChecker) (Observer, string) {
			_, e := find(a, named("fill"))
			e.result = wrong
			return newCollectionsChecker(a), "collections"
		},
		"a command with a key is applied twice": func(a *appliedChecker) (Observer, string) {
			_, e := find(a, func(op *Operation) bool { return op.Key != "" })
			a.entries = append(a.entries, *e)
			return newOnceChecker(a), "exactly once"
		},
	} {
		w := watched(t, Options{Seed: 1, Script: new(collectionsIn(1))})
		if err := w.enableAccess(); err != nil {
			t.Fatal(err)
		}
		w.StartClients(DefaultWorkload(w))
		if err := w.Run(2 * Second); err != nil {
			t.Fatal(err)
		}
		w.StopClients()
		if err := w.converge(w.Hosts); err != nil {
			t.Fatal(err)
		}
		w.tell(func(o Observer) { o.Checkpoint() })
		violated(t, w, "", "an untouched world")
		i := slices.IndexFunc(w.observers, func(o Observer) bool {
			_, ok := o.(*appliedChecker)
			return ok
		})
		checker, rule := change(w.observers[i].(*appliedChecker))
		checker.Checkpoint()
		violated(t, w, rule, what)
	}
}
