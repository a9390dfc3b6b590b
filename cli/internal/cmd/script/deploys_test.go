package script

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var (
	firstSeed = flag.Uint64("deploys.first", 1, "the first seed of TestDeploysAgainstAModel")
	seedCount = flag.Uint64("deploys.seeds", usualSeeds, "the number of its seeds")
)

const (
	usualSeeds   = 40
	stepsPerSeed = 13
	maxTenants   = 3
	allTenants   = "t-*"
)

// failedSeeds have failed once, and run with the usual ones.
var failedSeeds = []uint64{
	90300083, 123000062, 123000068, 123001128, 123101776, 128100039, 128100206,
}

// wantedEvents must each occur within usualSeeds, so that refusing everything does not pass.
var wantedEvents = []string{
	"push by name", "push by pattern", "interrupted push", "harmful push refused",
	"skip refused by name", "skip refused by pattern", "skip warned of", "skip covered",
	"advised command", "rollback by name", "rollback by pattern", "interrupted rollback",
	"rollback with a function", "rollback of a new field", "rollback of a new tenant",
	"rollback refused", "sign-up", "restore", "conversion half done",
	"repeated migrate refused",
	"restore of a version that was rolled back", "restore of a number that was used again",
	"advised rollback", "withdrawn version in a history",
}

// TestDeploysAgainstAModel lets an operator push, roll back, sign tenants up and restore them, in
// an order that the seed draws. The model is the amount that each row stands for. The rules:
//
//   - After each command, each row has its amount and can be updated.
//   - A plan and a refusal change nothing.
//   - A harmful version is refused. A right one is installed, at the latest after the commands
//     that its refusal advises. These install no version that was rolled back.
//   - A push speaks of a skipped version only if there may be one.
//   - A push is refused for a migrate that would run twice, and for no other.
//   - A rollback is refused only if rows would not fit, or if no machine has kept the script.
func TestDeploysAgainstAModel(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // loading scripts makes much garbage
	events := map[string]int{}
	var seeds []uint64
	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	if *seedCount == usualSeeds {
		seeds = append(seeds, failedSeeds...)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed, events)
				for range stepsPerSeed {
					w.step()
				}
			})
		})
	}
	for _, event := range slices.Sorted(maps.Keys(events)) {
		t.Logf("%6d %s", events[event], event)
	}
	for _, event := range wantedEvents {
		if events[event] == 0 && *seedCount >= usualSeeds {
			t.Errorf("no seed had the event %q", event)
		}
	}
}

// world is a template and its tenants, with their model.
type world struct {
	*connecttest.Fleet
	t      *testing.T
	seed   uint64
	rand   *rand.Rand
	events map[string]int // of all seeds
	story  []string

	template string                    // the pattern may not match it
	amounts  map[string]map[string]int // by machine and key; the template has none
	releases map[string]*release       // by hash
	backups  []backup
	spoiled  string   // a tenant whose rows are wrong, because the operator has skipped the checks
	migrated []string // machines whose rows a rollback has left in a later scale
	signUps  int
	worked   int // steps of conversions so far
}

func newWorld(t *testing.T, seed uint64, events map[string]int) *world {
	w := &world{
		Fleet: new(connecttest.Fleet), t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)),
		events: events, amounts: map[string]map[string]int{}, releases: map[string]*release{},
	}
	w.template = draw(w, []string{"t-template", "t-template", "template"})
	first := firstRelease(w.oneIn(4))
	w.file(first)
	w.Add(t, w.template, "", first.source, directory.Ready)
	w.amounts[w.template] = nil
	w.signUp()
	w.signUp()
	w.backUp()
	return w
}

func draw[T any](w *world, from []T) T { return from[w.rand.IntN(len(from))] }

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func (w *world) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\n\nbroken: %s\nto repeat: make sim-deploys SEED=%d SEEDS=1",
		strings.Join(w.story, "\n"), fmt.Sprintf(format, args...), w.seed)
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.fail("%v", err)
	}
}

// file writes the file of a release, and returns its name.
func (w *world) file(r *release) string {
	w.releases[hashOf(scripting.Source{Text: []byte(r.source)})] = r
	name := fmt.Sprintf("v%d.lua", r.version)
	w.must(os.WriteFile(name, []byte(r.source), 0o600))
	return name
}

// machines returns the machines that a name or a pattern stands for.
func (w *world) machines(target string) []string {
	prefix, isPattern := strings.CutSuffix(target, "*")
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.amounts)), func(name string) bool {
		return name != target && !(isPattern && strings.HasPrefix(name, prefix))
	})
}

func (w *world) tenants() []string {
	return slices.DeleteFunc(w.machines("*"), func(name string) bool { return name == w.template })
}

func (w *world) runs(machine string) *release {
	running, _ := w.Machine(machine).Running()
	return w.releases[fmt.Sprintf("%x", running.Hash)]
}

func (w *world) query(machine, name string) any {
	data, err := scripting.EncodeCall(name)
	w.must(err)
	result := w.Machine(machine).Query(data)
	if result.Failure != nil {
		w.fail("the query %s fails on %s: %v", name, machine, result.Failure)
	}
	decoded, err := value.ToAny(result.Value)
	w.must(err)
	return decoded
}

// kept returns the release that a machine runs, and then those of its history.
func (w *world) kept(machine string) []*release {
	all := []*release{w.runs(machine)}
	for _, past := range answer(w.query(machine, "@script").(map[string]any)).list("history") {
		all = append(all, w.releases[fmt.Sprint(past["hash"])])
	}
	return all
}

func (w *world) call(machine, command string, args ...any) {
	if err := w.Call(machine, command, args...); err != nil {
		w.fail("the command %s fails on %s, which runs %v: %v", command, machine, w.runs(machine), err)
	}
}

// work does one step of the conversions of a machine, and reports whether more remain.
func (w *world) work(machine string) bool {
	if w.Machine(machine).IsWorking() {
		w.call(machine, "@fire")
		w.worked++
	}
	return w.Machine(machine).IsWorking()
}

// check compares all rows with the model, and updates one row of each machine.
func (w *world) check() {
	for _, name := range w.tenants() {
		if name == w.spoiled || slices.Contains(w.migrated, name) {
			continue
		}
		amounts, want := w.amounts[name], ""
		keys := slices.Sorted(maps.Keys(amounts))
		for _, key := range keys {
			want += fmt.Sprintf("%s=%d,%[2]d ", key, amounts[key])
		}
		if got := w.query(name, "amounts"); got != want {
			w.fail("wrong amounts on %s, which runs %v: got %v, want %s", name, w.runs(name), got, want)
		}
		if len(keys) > 0 {
			key := draw(w, keys)
			w.call(name, "add", key, 1)
			amounts[key]++
		}
	}
}

// state describes the scripts of all machines and, if withRows is set, their rows.
func (w *world) state(withRows bool) (text string) {
	for _, name := range w.machines("*") {
		text += fmt.Sprintf("%s: %v; ", name, w.runs(name))
		if withRows {
			text += fmt.Sprintf("digest %x; ", w.Machine(name).Digest())
		}
	}
	return text
}

// run runs tidelock, and checks all machines. If cutAt is positive, the client is interrupted or
// killed at the change of that number, before or after the machine has made it.
func (w *world) run(cutAt int, words ...string) connecttest.Outcome {
	if slices.Contains(words, allTenants) {
		words = append(words, "--parallel=1") // the order of the requests is that of the seed
	}
	ctx, interrupt := context.WithCancel(w.t.Context())
	defer interrupt()
	isKill, isLate, isGone := w.oneIn(2), w.oneIn(2), false
	w.Around = func(machine, call string, do func() error) error {
		switch {
		case isGone:
			return client.ErrUnavailable
		case call == "@progress":
			w.work(machine)
		case call == "@push" || call == "@rollback":
			if cutAt--; cutAt == 0 {
				interrupt()
				isGone = isKill
				if !isLate {
					return ctx.Err()
				}
			}
		}
		return do()
	}
	scripts, rows, worked := w.state(false), w.state(true), w.worked
	got := w.Run(ctx, New, words...)
	w.tell("$ tidelock %s\n%.2000s%sexit code %d", strings.Join(words, " "), got.Out, got.Err,
		got.Code)
	if slices.Contains(words, "--plan") || words[1] == "push" && got.Code == exit.Refused {
		if w.state(false) != scripts || w.worked == worked && w.state(true) != rows {
			w.fail("a plan or refusal has changed a machine: got %s, want %s", w.state(true), rows)
		}
	}
	if w.migrated == nil && strings.Contains(got.Out+got.Err, stayedMigrated) {
		w.fail("false alarm: each rollback has taken its migration back")
	}
	w.check()
	return got
}

// advised returns the distinct command lines that an output advises for going on. Where it leaves
// the choice to the operator, the version in question is taken to be right.
func advised(got connecttest.Outcome) (lines []string) {
	for line := range strings.Lines(got.Out + got.Err) {
		_, commands, ok := strings.Cut(strings.TrimSpace(line), "first run: ")
		commands = strings.TrimSuffix(commands, `"}`) // of an error in JSON
		if _, right, isChoice := strings.Cut(commands, "; only if "); isChoice {
			_, commands, ok = strings.Cut(right, "--plan: ")
			commands += " && " + strings.Replace(commands, "--plan", "--wait", 1)
		}
		if ok && !slices.Contains(lines, commands) {
			lines = append(lines, commands)
		}
	}
	return lines
}

// shell runs commands that are joined by &&, and may each end with > FILE. All must succeed.
func shell(line string, run func(words ...string) connecttest.Outcome) error {
	for command := range strings.SplitSeq(line, " && ") {
		command, file, _ := strings.Cut(command, " > ")
		got := run(strings.Fields(strings.ReplaceAll(command, "'", ""))[1:]...)
		if got.Code != exit.OK {
			return fmt.Errorf("the advised command fails: %s\n%s%s", command, got.Out, got.Err)
		}
		if file != "" {
			if err := os.WriteFile(file, []byte(got.Out), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}
