package deploys

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var (
	firstSeed = flag.Uint64("deploys.first", 1, "the first seed of TestDeploysAgainstAModel")
	seedCount = flag.Uint64("deploys.seeds", usualSeeds, "the number of its seeds")
)

var errBroken = errors.New("a rule is broken")

const (
	usualSeeds = largeEvery - 1
	largeEvery = 100 // one in so many seeds has a map of largeRows
	template   = "t-template"
	allTenants = "t-*"
)

// TestDeploysAgainstAModel runs a year for each seed. The rules:
//
//   - After each step, each row is what its user has written, in the form of the running script.
//   - A command is refused exactly if the model has a cause, and names one of the causes.
//   - A plan and a refusal change nothing, on any machine of a pattern.
//   - A follower that takes over has the digest of its leader.
//   - Each conversion ends.
func TestDeploysAgainstAModel(t *testing.T) {
	var seeds []uint64
	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	wanted := []string{
		"push that migrates", "push that skips a version", "push from language 12", "push with --assume",
		"rollback that migrates", "rollback that discards", "rollback to a borrowed script",
		"rollback to language 12", "restore", "killed leader", "interrupted client",
	}
	for _, c := range []cause{
		edited, diverged, unknownWork, retired, loses, leaves, undeclared, seedsRows, noWayBack,
		rollbackLoss,
	} {
		wanted = append(wanted, "refused: "+string(c))
	}
	if isUsual := *firstSeed == 1 && *seedCount == usualSeeds; !isUsual && *seedCount < 1000 {
		wanted = nil
	}
	runYears(t, seeds, wanted...)
}

func TestDeploysOnALargeMap(t *testing.T) {
	runYears(t, []uint64{largeEvery, 2 * largeEvery, 3 * largeEvery}, "write during a conversion",
		"rollback during a conversion", "refused: "+string(tooLarge))
}

// runYears runs seeds. Each wanted event must occur, so that refusing everything does not pass.
func runYears(t *testing.T, seeds []uint64, wanted ...string) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // loading scripts makes much garbage
	t.Chdir(t.TempDir())
	events := map[string]int{}
	for _, seed := range seeds {
		synctest.Test(t, func(t *testing.T) { newWorld(t, seed, events).year() })
	}
	for _, event := range slices.Sorted(maps.Keys(events)) {
		t.Logf("%6d %s", events[event], event)
	}
	for _, event := range wanted {
		if events[event] == 0 {
			t.Errorf("no seed had the event %q", event)
		}
	}
}

// world is a template and its tenants, with their models.
type world struct {
	*connecttest.Fleet
	t      *testing.T
	seed   uint64
	rand   *rand.Rand
	events map[string]int // of all seeds
	story  []string

	models   map[string]*model
	large    string   // the tenant with the large map, if any; most commands go to it
	first    *release // the first one with a list
	releases []*release
	byHash   map[[sha256.Size]byte]*release
	backups  []backup
	serial   int // the last number in the name of a release, migration or tenant
}

// backup is a tenant at an earlier time.
type backup struct {
	name     string
	model    *model
	snapshot []byte
}

func draw[T any](w *world, from ...T) T { return from[w.rand.IntN(len(from))] }

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func (w *world) number() int {
	w.serial++
	return w.serial
}

func (w *world) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

// fail ends the test. Within a request it panics, as the client would wait for a goroutine that has
// ended; run recovers.
func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Errorf("%s\n\nbroken: %.3000s\nto repeat: make sim-deploys SEED=%d SEEDS=1",
		strings.Join(w.story, "\n"), fmt.Sprintf(format, args...), w.seed)
	if w.Around != nil {
		panic(errBroken)
	}
	w.t.FailNow()
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.fail("%v", err)
	}
}

// publish numbers a release, and writes its file.
func (w *world) publish(r release) *release {
	r.serial = w.number()
	text := []byte(r.text())
	w.must(os.WriteFile(r.file(), text, 0o600))
	w.byHash[sha256.Sum256(text)] = &r
	w.tell("release %v, fee %v, carts %v: %v", &r, r.hasFee, r.hasCarts, r.list())
	return &r
}

// machines returns the machines that a name or allTenants stands for.
func (w *world) machines(target string) []string {
	if target != allTenants {
		return []string{target}
	}
	return slices.Sorted(maps.Keys(w.models))
}

func (w *world) tenants() []string {
	return slices.DeleteFunc(w.machines(allTenants), func(n string) bool { return n == template })
}

func (w *world) runs(name string) *release {
	running, _ := w.Machine(name).Running()
	return w.byHash[running.Hash]
}

func (w *world) call(name, command string, args ...any) {
	if err := w.Call(name, command, args...); err != nil {
		w.fail("%s%v fails on %s: %v", command, args, name, err)
	}
}

func (w *world) query(m *scripting.Machine, name string, args ...any) []byte {
	data, err := scripting.EncodeCall(name, args...)
	w.must(err)
	result := m.Query(data)
	if result.Failure != nil {
		w.fail("the query %s fails on %v: %v", name, m, result.Failure)
	}
	return result.Value
}

func (w *world) snapshot(m *scripting.Machine) []byte {
	snapshot, err := m.Snapshot()
	w.must(err)
	defer snapshot.Release()
	var data bytes.Buffer
	_, err = snapshot.WriteTo(&data)
	w.must(err)
	return data.Bytes()
}

// check compares all machines with their models.
func (w *world) check() {
	for _, name := range w.machines(allTenants) {
		m := w.models[name]
		if w.runs(name) != m.runs {
			w.fail("%s runs %v, want %v", name, w.runs(name), m.runs)
		}
		got, err := value.ToAny(w.query(w.Machine(name), "all"))
		w.must(err)
		if want := m.all(); !reflect.DeepEqual(got, any(want)) {
			a, b := fmt.Sprint(got), fmt.Sprint(want)
			at := 0
			for at < min(len(a), len(b)) && a[at] == b[at] {
				at++
			}
			at = max(at-200, 0)
			w.fail("wrong data on %s, which runs %v:\ngot  %.600s\nwant %.600s", name, m.runs, a[at:],
				b[at:])
		}
		var timers struct {
			Count int `json:"count"`
		}
		w.must(scripting.DecodeAnswer(w.query(w.Machine(name), "@timers", 0), &timers))
		if timers.Count != len(m.alarms) {
			w.fail("%s has %d timers, want those of %v", name, timers.Count, m.alarms)
		}
	}
}

// outcome is what a command must do to one machine.
type outcome struct {
	to     *release // nil: it is left alone
	causes []cause  // why the command must be refused

	mayBeTooLarge bool // the model does not know how far a conversion has come
}

// change returns a machine after it has gone to a release, or the causes to refuse that.
type change func(m *model, to *release) (*model, []cause)

// command runs a push or a rollback, and compares it with the outcomes, which are by machine. It
// reports whether the command has succeeded.
func (w *world) command(outcomes map[string]outcome, c change, words ...string) bool {
	causes, mayBeTooLarge := []cause(nil), false
	for _, name := range slices.Sorted(maps.Keys(outcomes)) {
		causes = append(causes, outcomes[name].causes...)
		mayBeTooLarge = mayBeTooLarge || outcomes[name].mayBeTooLarge
	}
	isPlan, cutAt := w.oneIn(12), draw(w, 0, 0, 0, 0, 0, 0, 1, 1, 2)
	if isPlan {
		words = append(words, "--plan")
	}
	got, wasCut := w.run(cutAt, words, func(name string) {
		if isPlan || causes != nil || w.runs(name) != outcomes[name].to {
			w.fail("%s has gone to %v; causes %q", name, w.runs(name), causes)
		}
		w.models[name], _ = c(w.models[name], w.runs(name))
	})
	if wasCut && got.Code != exit.OK {
		return false
	}
	if mayBeTooLarge && got.Code != exit.OK {
		causes = append(causes, tooLarge)
	}
	if causes != nil {
		at := slices.IndexFunc(causes, func(c cause) bool {
			return strings.Contains(got.Out+got.Err, string(c))
		})
		if got.Code != exit.Failed && got.Code != exit.Refused || at < 0 {
			w.fail("the command must be refused for one of %q", causes)
		}
		w.events["refused: "+string(causes[at])]++
		return false
	}
	if got.Code != exit.OK {
		w.fail("the command fails without a cause")
	}
	for name, o := range outcomes {
		if !isPlan && o.to != nil && w.runs(name) != o.to {
			w.fail("the command has succeeded, but %s runs %v", name, w.runs(name))
		}
	}
	return !isPlan
}

// run runs tidelock script, and calls changed for each machine whose script has changed. Users
// write meanwhile, and conversions go on while the client waits. If cutAt is positive, the leader
// is killed or the client is interrupted at the command of that number.
func (w *world) run(
	cutAt int, words []string, changed func(name string),
) (got connecttest.Outcome, wasCut bool) {
	ctx, interrupt := context.WithCancel(w.t.Context())
	defer interrupt()
	w.tell("$ tidelock script %s", strings.Join(words, " "))
	last := time.Now()
	w.Around = func(name, call string, do func() error) (err error) {
		defer func() {
			if p := recover(); p == errBroken {
				interrupt()
				err = errBroken
			} else if p != nil {
				panic(p)
			}
		}()
		if time.Since(last) > 0 {
			last = time.Now()
			w.convert()
		}
		if call != "@push" && call != "@rollback" {
			return do()
		}
		if w.oneIn(3) {
			w.raise(name)
		}
		defer func() {
			if w.runs(name) != w.models[name].runs {
				changed(name)
			}
		}()
		if cutAt--; cutAt != 0 {
			return do()
		}
		wasCut = true
		return w.cut(name, interrupt, do)
	}
	// With one request at a time, their order is that of the seed.
	if slices.Contains(words, allTenants) {
		words = append(words, "--parallel=1")
	}
	got = w.Run(ctx, script.New, append([]string{"script"}, words...)...)
	w.Around = nil
	if w.t.Failed() {
		w.t.FailNow()
	}
	w.tell("%.2000s%.2000sexit code %d", got.Out, got.Err, got.Code)
	return got, wasCut
}

// cut loses the answer to a command, and perhaps the command.
func (w *world) cut(name string, interrupt func(), do func() error) error {
	takeOver := w.Follow(w.t, name)
	isDone := w.oneIn(2)
	if isDone {
		_ = do() // the caller compares the machine with the model
	}
	if w.oneIn(3) {
		w.tell("the client is interrupted at %s; done: %v", name, isDone)
		w.events["interrupted client"]++
		interrupt()
	} else {
		w.tell("the leader of %s is killed; done: %v", name, isDone)
		w.events["killed leader"]++
		w.must(takeOver())
	}
	return &client.UnknownOutcome{Err: io.ErrUnexpectedEOF}
}
