package replay_test

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/replay"
)

var (
	workloadSeed  = flag.Uint64("workload-seed", 1, "the first seed of each workload")
	workloadSeeds = flag.Uint64("workload-seeds", 1, "the number of seeds of each workload")
)

// plantedMistakes has a text of each script with a workload, and its replacement.
var plantedMistakes = map[string][2]string{
	"bank":        {"balance(to) + amount", "balance(to) + math.min(amount, 5)"},
	"billing":     {"invoices:set(id, invoice)", "invoices:set(id, { stauts = invoice.status })"},
	"checkout":    {"seats:set(seat, id)", "seats:set(id, seat)"},
	"election":    {"ctx.time() + lease_ms", "ctx.time() + lease_ms + 1"},
	"everything":  {"kv:set(k, v) note(k) emit(\"set\", v)", "kv:set(k, v) note(k) emit(\"set\", k)"},
	"flags":       {"flags:set(name, percent)", "flags:set(name, 50)"},
	"invoice":     {"open:set(number, cents)", "open:set(number, cents + 1)"},
	"kv":          {"kv:set(key, value)", "kv:set(key, { value })"},
	"leaderboard": {"at = ctx.time()", "ta = ctx.time()"},
	"lock":        {"fences:next_token()", "fences:next_token() - 1"},
	"poll":        {"set(voter, option)", "set(voter, 1)"},
	"queue":       {"priority or 0, attempts = 0", "priority or 0, attempts = 1"},
	"ratelimit":   {"taken_at = now", "taken = now"},
	"redis":       {"the wrong kind of value", "the wrong type of value"},
	"reminder":    {`timer.at(ms, "due"`, `timer.at(ms + 1, "due"`},
	"schedule":    {"jobs:set(name, job)", "jobs:set(name, { job })"},
	"shop":        {"orders:set(order.id, order)", "orders:set(order.id + 1, order)"},
}

// eachWorkload runs a subtest for each script with a workload.
func eachWorkload(t *testing.T, test func(t *testing.T, name string, f *luatest.File)) {
	paths, _ := filepath.Glob("../../examples/*/*_test.lua") // the pattern is valid
	seen := 0
	for _, path := range append(paths, "../machines/kv_test.lua", "../machines/redis/redis_test.lua",
		"../luatest/testdata/everything_test.lua") {
		f, err := luatest.Load(path)
		if err != nil {
			t.Fatal(err)
		}
		if name := strings.TrimSuffix(filepath.Base(path), luatest.Suffix); f.HasWorkload() {
			seen++
			t.Run(name, func(t *testing.T) { test(t, name, f) })
		}
	}
	if seen != len(plantedMistakes) {
		t.Errorf("got %d workloads, want %d", seen, len(plantedMistakes))
	}
}

// workloadTape returns a log of n calls of a workload, with its timers and answers.
func workloadTape(t *testing.T, f *luatest.File, language uint32, rng *rand.Rand, n int) *tape {
	p := newTape(t, f.Machine, language)
	w, err := f.Workload(rng)
	if err != nil {
		t.Fatal(err)
	}
	services, err := f.Services(rng)
	if err != nil {
		t.Fatal(err)
	}
	for range n {
		if rng.IntN(4) == 0 { // from a millisecond to minutes
			p.advance(rng.Int64N(10 << (3 * rng.IntN(6))))
		}
		call, err := w.Next(p.now)
		if err != nil {
			t.Fatal(err)
		}
		data := p.must(call.EncodeIn(p.language))
		_, isQuery := call.IsRequest()
		p.user, p.claims = w.User(), w.Claims()
		if !isQuery && !slices.Contains(p.machine.Queries(), call.Command) &&
			p.machine.Admit(data) == nil {
			if o := p.add(data); o.Failure.Code == "" {
				w.Recorder()([]byte(o.Value))
			}
		}
		for p.user, p.claims = "", ""; len(f.ServiceNames()) > 0 && rng.IntN(2) == 0; {
			p.answer(services, rng)
		}
	}
	return p
}

// answer appends the answer to a pending call, if there is one.
func (p *tape) answer(services *luatest.Services, rng *rand.Rand) {
	listed := p.machine.Query(scripting.EncodeCallsQuery(scripting.CallsQuery{Limit: 16}))
	calls, _, err := scripting.DecodeCalls(listed.Value)
	if err != nil {
		p.t.Fatal(err, listed.Failure)
	}
	if len(calls) == 0 {
		return
	}
	c := calls[rng.IntN(len(calls))]
	r, err := services.Respond(c.Service,
		luatest.Received{Key: c.Key(), Body: c.Body, Request: c.Request})
	if err != nil {
		p.t.Fatal(err)
	}
	if scripting.IsFinalStatus(r.Status) {
		p.add(scripting.EncodeAnswerWith(c.ID, r.Status, r.Body, r.Headers))
	}
}

// editedFiles returns a script after an edit of its files, of which the main one is the first.
func editedFiles(t *testing.T, src scripting.Source, edit func([]bundle.File)) scripting.Source {
	t.Helper()
	files, err := bundle.Unbundle(src.Text)
	if err != nil {
		t.Fatal(err)
	}
	edit(files)
	return scripting.Source{Name: src.Name, Text: bundle.Bundle(files)}
}

// editedFirst returns a script in which the first match of a pattern is replaced.
func editedFirst(t *testing.T, src scripting.Source, pattern, template string) scripting.Source {
	t.Helper()
	return editedFiles(t, src, func(files []bundle.File) {
		re := regexp.MustCompile(pattern)
		for i, f := range files {
			if at := re.FindSubmatchIndex(f.Text); at != nil {
				files[i].Text = slices.Concat(f.Text[:at[0]], re.Expand(nil, []byte(template), f.Text, at),
					f.Text[at[1]:])
				return
			}
		}
		t.Fatalf("%s has no %s", src.Name, pattern)
	})
}

// harmlessEdits returns scripts that do what another does.
func harmlessEdits(t *testing.T, src scripting.Source) map[string]scripting.Source {
	const declared, index = `state\.map\("(\w+)"`, `added = { "absent" }`
	first := regexp.MustCompile(declared + `(\)|, \{( indexes = \{)?)`).FindSubmatch(src.Text)
	indexed := `state.map("$1", { indexes = { ` + index + ` } })`
	if len(first[3]) > 0 {
		indexed = `$0 ` + index + `,`
	} else if string(first[2]) != ")" {
		indexed = `$0 indexes = { ` + index + ` },`
	}
	return map[string]scripting.Source{
		"no change": src,
		"a comment": editedFiles(t, src, func(files []bundle.File) {
			for i := range files {
				files[i].Text = slices.Concat(bytes.Repeat([]byte("-- More.\n"), 100), files[i].Text)
			}
		}),
		"an index": editedFirst(t, src, declared+`(\)|, \{( indexes = \{)?)`, indexed),
		"convert": editedFirst(t, src, `\bversion = (\d+),`,
			`version = 1$1, migrations = { { name = "same", rollback = false,
			  convert = { `+string(first[1])+` = function(row) return row end } } },`),
	}
}

// affectedBy returns the entries that end differently if a machine has the real state before them
// and another script. It has no part of package replay. The script must have the same collections.
func (p *tape) affectedBy(src scripting.Source, from core.Index) (indexes []core.Index) {
	real, other := p.open(p.src), p.open(src)
	defer real.Close()
	defer other.Close()
	realScript, _ := real.Tap().Running()
	otherScript, _ := other.Tap().Running()
	for _, e := range p.entries {
		if e.Index < from {
			p.repeat(real, &e)
			continue
		}
		var body bytes.Buffer
		s, err := real.Snapshot()
		if err == nil {
			_, err = s.WriteTo(&body)
			s.Release()
		}
		if err == nil {
			spliced := slices.Concat(otherScript.Head, body.Bytes()[len(realScript.Head):])
			err = other.Restore(bytes.NewReader(spliced))
		}
		if err != nil {
			p.t.Fatal(err)
		}
		p.repeat(real, &e)
		got := p.apply(other, &e)
		if got.Value != e.want.Value || got.Failure != e.want.Failure ||
			!slices.Equal(real.Digests(nil)[1:], other.Digests(nil)[1:]) { // without the script's
			indexes = append(indexes, e.Index)
		}
	}
	return indexes
}

// randomSlip returns a script with one other operator, or false if that does not load.
func randomSlip(t *testing.T, src scripting.Source, rng *rand.Rand) (scripting.Source, bool) {
	slips := map[string]string{
		" + ": " - ", " - ": " + ", " == ": " ~= ", " ~= ": " == ", " < ": " > ", " > ": " < ",
		" <= ": " < ", " >= ": " > ", " and ": " or ", " or ": " and ", " not ": " ",
	}
	operator := regexp.MustCompile(` (\+|-|[=~<>]=|<|>|and|or|not) `)
	slipped := editedFiles(t, src, func(files []bundle.File) {
		f := &files[rng.IntN(len(files))]
		code := regexp.MustCompile(`--.*`).ReplaceAllFunc(f.Text, func(comment []byte) []byte {
			return make([]byte, len(comment))
		})
		if all := operator.FindAllIndex(code, -1); len(all) > 0 {
			at := all[rng.IntN(len(all))]
			f.Text = slices.Concat(f.Text[:at[0]], []byte(slips[string(f.Text[at[0]:at[1]])]),
				f.Text[at[1]:])
		}
	})
	m, err := scripting.New(slipped, scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err == nil {
		_ = m.Close()
	}
	return slipped, err == nil
}

// findsExactly checks that a comparison reports the entries of affectedBy, and counts them.
func (p *tape) findsExactly(what string, src scripting.Source, from core.Index) int {
	p.t.Helper()
	r, want := p.compare(src, from), p.affectedBy(src, from)
	if got := slices.Compact(r.indexes); r.err != nil || !slices.Equal(got, want) {
		p.t.Errorf("%s: got %v and the entries %v, want %v\n%s", what, r.err, got, want,
			strings.Join(r.details, "\n"))
	}
	return len(want)
}

func TestWorkloadsDifferOnlyWhereAMistakeActs(t *testing.T) {
	eachWorkload(t, func(t *testing.T, name string, f *luatest.File) {
		mistake, harmless := plantedMistakes[name], harmlessEdits(t, f.Machine)
		planted := editedFirst(t, f.Machine, regexp.QuoteMeta(mistake[0]), mistake[1])
		var entries, byMistake, bySlips int
		for seed := *workloadSeed; seed < *workloadSeed+*workloadSeeds; seed++ {
			rng := rand.New(rand.NewPCG(seed, 0))
			p := workloadTape(t, f, scripting.NewestLanguage, rng, 80)
			from := core.Index(1 + rng.IntN(10))
			for what, src := range harmless {
				if r := p.compare(src, from); r.err != nil || r.Differ > 0 || r.Calls == 0 {
					t.Errorf("%s: got %v, %d of %d calls: %q", what, r.err, r.Differ, r.Calls, r.details)
				}
			}
			entries += len(p.entries[from-1:])
			byMistake += p.findsExactly("the planted mistake", planted, from)
			// affectedBy loads the script for each entry, and few slips in redis act in so few calls.
			if src, ok := randomSlip(t, f.Machine, rng); ok && name != "redis" {
				bySlips += p.findsExactly("a random slip", src, from)
			}
			if t.Failed() {
				t.Fatalf("with -workload-seed %d", seed)
			}
		}
		t.Logf("of %d entries, the mistake affects %d, and slips %d", entries, byMistake, bySlips)
		if byMistake == 0 || byMistake == entries {
			t.Error("the mistake must affect some entries, and not all")
		}
	})
}

func TestExplainChangesNoWorkload(t *testing.T) {
	eachWorkload(t, func(t *testing.T, name string, f *luatest.File) {
		for seed := *workloadSeed; seed < *workloadSeed+*workloadSeeds; seed++ {
			n := 40
			if name == "redis" { // each entry loads the script four times
				n = 8
			}
			p := workloadTape(t, f, scripting.NewestLanguage, rand.New(rand.NewPCG(seed, 1)), n)
			p.isNeutral()
			p.explain(replay.Options{Limit: 2})
			if t.Failed() {
				t.Fatalf("with -workload-seed %d", seed)
			}
		}
	})
}
