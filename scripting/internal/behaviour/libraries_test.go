package behaviour

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func init() {
	for version := 1; version <= names.MaxLibraries+1; version++ {
		plugins.RegisterLibrary("probe", version, probe(version))
	}
}

// probe returns a library with a function for each way in which a call can end.
func probe(answer int) core.Library {
	l := core.Library{Functions: map[string]core.LibraryFunction{}}
	add := func(name string, steps int64, call func(dst, args []byte) ([]byte, error)) {
		l.Functions[name] = core.LibraryFunction{Price: func([]byte) int64 { return steps }, Call: call}
		l.Examples = append(l.Examples, core.LibraryExample{Function: name, Arguments: []any{""}})
	}
	text := func(args []byte) []byte {
		r := value.NewReader(args)
		r.Array()
		t, _ := r.Next()
		return t.Bytes
	}
	fails := func(err error) func(_, _ []byte) ([]byte, error) {
		return func(_, _ []byte) ([]byte, error) { return nil, err }
	}
	add("answer", 1000, func(dst, _ []byte) ([]byte, error) {
		return value.AppendNumber(dst, float64(answer)), nil
	})
	add("hex", 1, func(dst, args []byte) ([]byte, error) {
		return value.AppendString(dst, fmt.Sprintf("%x", args)), nil
	})
	add("raw", 1, func(dst, args []byte) ([]byte, error) { return append(dst, text(args)...), nil })
	add("twice", -5, func(dst, args []byte) ([]byte, error) {
		return value.AppendString(value.AppendString(dst, text(args)), text(args)), nil
	})
	add("dear", 1<<63-1, fails(errors.New("it has run")))
	add("wrong", 1, fails(errors.New("want a string")))
	add("malformed", 1, fails(fmt.Errorf("argument 1: %w", core.MalformedError("not a date"))))
	add("panics", 1, func(dst, _ []byte) ([]byte, error) { panic(&dst) })
	add("priceless", 1, fails(errors.New("it has run")))
	l.Functions["priceless"] = core.LibraryFunction{
		Price: func([]byte) int64 { panic("no") }, Call: l.Functions["priceless"].Call,
	}
	return l
}

// probing returns a script whose command run returns an expression.
func probing(version int, head, expression string) Source {
	return Source{Name: "p.lua", Text: fmt.Appendf(nil, `%s
return { name = "p", version = %d, commands = { run = function() return %s end } }`,
		head, version, expression)}
}

const loadsProbe = `local p = library("probe", 1)`

func TestCallsOfLibraries(t *testing.T) {
	for expression, want := range map[string]string{
		`p.hex()`:                                 `"90"`,
		`p.hex(1, nil, json.null)`:                `"9101"`,
		`p.hex(nil, {b = true, a = {}}, "x")`:     `"93c082a16190a162c3a178"`,
		`select("#", p.raw(""))`:                  `0`,
		`select("#", p.raw("\192\1\192"))`:        `3`,
		`select(2, p.raw("\192\1\192"))`:          `1`,
		`p.raw("\146\192\1")`:                     `[null,1]`,
		`{p.twice("a"), (p.twice("b"))}`:          `["a","b"]`,
		`#p.hex(("x"):rep(2^21))`:                 `4194316`,
		`select(2, pcall(p.malformed)).code`:      `"bad_arguments"`,
		`p.wrong()`:                               `error: p.lua:2: probe.wrong: want a string`,
		`p.malformed()`:                           `bad_arguments: probe.malformed: argument 1: not a`,
		`p.panics()`:                              `error: p.lua:2: probe.panics: the library has pan`,
		`p.priceless()`:                           `error: p.lua:2: probe.priceless: the library has`,
		`pcall(p.dear)`:                           `limit: p.lua:2: more than`,
		`p.raw("\193")`:                           `error: p.lua:2: probe.raw: result 1: value: inval`,
		`p.raw(("\1"):rep(8001))`:                 `error: p.lua:2: probe.raw: more than 8000 results`,
		`p.twice(("x"):rep(2^22))`:                `error: p.lua:2: probe.twice: the results have more`,
		`p.hex(("x"):rep(2^22), ("y"):rep(2^22))`: `error: p.lua:2: probe.hex: argument 2: more than 8`,
		`p.hex(1, type)`:                          `error: p.lua:2: probe.hex: argument 2: a function`,
		`p:hex()`:                                 `error: p.lua:2: call probe.hex with a dot`,
		`rawset(p, "hex", 1)`:                     `error: `,
		`library("probe", 1)`:                     `error: p.lua:2: library may be used only while`,
	} {
		l := &living{Machine: machineIn(t, probing(1, loadsProbe, expression), 8), t: t}
		if got := l.do(encode(t, "run")); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
}

// TestArgumentsOfLibrariesCountAsMemory passes one string many times, which costs no memory in Lua.
func TestArgumentsOfLibrariesCountAsMemory(t *testing.T) {
	const head = loadsProbe + ` local t = {("x"):rep(4096)} for i = 2, 1000 do t[i] = t[1] end`
	m := machineIn(t, probing(1, head, `p.answer(t)`), 8)
	for index := range core.Index(2) { // the second call could find the buffer of the first
		apply(t, m, []core.Entry{commandEntry(index+1, encode(t, "run"))})
		if _, memory := m.Spent(); memory < 999*4096 || memory > 1001*4096 {
			t.Errorf("got %d bytes, want about %d", memory, 1000*4096)
		}
	}
}

// TestPricesOfLibrariesAreFrozen holds what logs and the programs of users rely on.
func TestPricesOfLibrariesAreFrozen(t *testing.T) {
	m := machineIn(t, probing(1, loadsProbe, `p.answer(1, "a"), p.twice(("x"):rep(1024))`), 8)
	apply(t, m, []core.Entry{commandEntry(1, encode(t, "run"))})
	steps, memory := m.Spent()
	got := fmt.Sprintln(steps, memory, m.Libraries())
	if want := "1108 3159 [{probe 1 5e0ea1d955123e78}]\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLoadingOfLibraries(t *testing.T) {
	for head, want := range map[string]string{
		loadsProbe + ` assert(p == library("probe", 1) and p ~= library("probe", 2))`: "",
		`for v = 1, 32 do assert(library("probe", v).answer() == v) end`:              "",
		`assert(#library("crypto", 1).sha256("") == 32)`:                              "",
		`library = library or {} library.books = 1`:                                   "",
		`function library() return 1 end assert(library() == 1)`:                      "",

		`for v = 1, 33 do library("probe", v) end`: "p.lua:1: more than 32 libraries",
		`library("geo", 1)`:                        "p.lua:1: this binary has no library geo v1; it h",
		`pcall(library, "probe", 99)`:              "p.lua:1: this binary has no library probe v99",
		`library("probe")`:                         "p.lua:1: library: the version must be an integer",
		`library("probe", 1.5)`:                    "p.lua:1: library: the version must be an integer",
		`library(1, 1)`:                            "p.lua:1: library: the name must be letters",
	} {
		_, err := New(probing(1, head, "1"), Config{Language: 8})
		if (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", head, err, want)
		}
	}
	if _, err := New(probing(1, loadsProbe, "1"), Config{Language: 7}); err == nil {
		t.Error("version 7 of the language has libraries")
	}
	found := Check(probing(1, loadsProbe, "p.hexx(p.hex(utf8))"))
	if got := fmt.Sprint(found); len(found) != 2 || !strings.Contains(got, "has no function hexx") ||
		!strings.Contains(got, `library("utf8", 1)`) {
		t.Errorf("got the findings %s", got)
	}
}

// otherPrograms are those that must not run a script with version 1 of probe.
var otherPrograms = map[string]func(string, int) (core.Library, error){
	"no such library": func(string, int) (core.Library, error) {
		return core.Library{}, errors.New("no such library")
	},
	"has the hash": func(string, int) (core.Library, error) { return probe(7), nil },
}

// TestReplicaWithoutLibraryStops holds that no command makes replicas with different programs
// differ: one of them stops, and its leader would not have proposed the command.
func TestReplicaWithoutLibraryStops(t *testing.T) {
	plain, linked := probing(1, "", "0"), probing(2, loadsProbe, "p.answer()")
	broken := probing(2, loadsProbe+" error(p.answer())", "0")
	ok := func(data []byte, err error) []byte { return must(t, data, err) }
	l := newLiving(t, plain)
	empty := snapshotOf(t, l.Machine)
	l.want(ok(EncodeInstallIn(plain, 8)), `{"hash":`)
	first, firstHash := snapshotOf(t, l.Machine), scriptOf(l).Hash
	l.wantNoTrace(pushOver(t, l.Machine, broken), "refused: p.lua")
	l.want(pushOver(t, l.Machine, linked), `{"hash":`)
	second := snapshotOf(t, l.Machine)
	l.want(pushOver(t, l.Machine, probing(3, "", "0")), `{"hash":`)
	third, thirdHash := snapshotOf(t, l.Machine), scriptOf(l).Hash
	for name, c := range map[string]struct{ state, command []byte }{
		"install":          {empty, ok(EncodeInstallIn(linked, 8))},
		"push":             {first, ok(EncodePushIn(linked, firstHash, 8))},
		"push that fails":  {first, ok(EncodePushIn(broken, firstHash, 8))},
		"plan":             {first, ok(EncodePlan(linked, 8))},
		"prepare":          {first, ok(EncodePrepare(linked, firstHash))},
		"rollback":         {third, ok(EncodeRollback(thirdHash))},
		"prepare rollback": {third, ok(EncodePrepare(Source{}, thirdHash))},
	} {
		for why, open := range otherPrograms {
			m := newLiving(t, plain).Machine
			m.UseLibraries(open)
			if err := m.Restore(bytes.NewReader(c.state)); err != nil {
				t.Fatal(err)
			}
			if got := m.Libraries(); got != nil {
				t.Errorf("%s: a new replica needs %v, which this one does without", name, got)
			}
			if f := m.Admit(c.command); f == nil || !strings.Contains(f.Message, why) {
				t.Errorf("%s: Admit returns %v, want %s", name, f, why)
			}
			results, err := m.Apply(nil, []core.Entry{commandEntry(9, c.command)})
			if !errors.Is(err, ErrLibrary) || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: got %v and %v, want ErrLibrary with %s", name, results, err, why)
			}
			err = m.Restore(bytes.NewReader(second))
			if !errors.Is(err, ErrLibrary) || errors.Is(err, core.ErrCorrupt) {
				t.Errorf("restore: got %v, want ErrLibrary", err)
			}
		}
	}
	restored := newLiving(t, plain)
	if err := restored.Restore(bytes.NewReader(third)); err != nil {
		t.Fatal(err)
	}
	restored.index = l.index
	for _, each := range []*living{l, restored} {
		if got := each.Libraries(); len(got) != 1 {
			t.Errorf("a new replica needs %v, want the library of the earlier script", got)
		}
		each.want(rollbackOf(t, each.Machine), `{"hash":`)
		each.want(encode(t, "run"), "1")
	}
	if !bytes.Equal(snapshotOf(t, l.Machine), snapshotOf(t, restored.Machine)) {
		t.Error("a restored machine differs after a rollback to a script with a library")
	}
}

// TestOnlyListedLibrariesLoad holds that a misspelt library stops no replica, and that languages
// without libraries refuse their list as they always have.
func TestOnlyListedLibrariesLoad(t *testing.T) {
	src := probing(1, loadsProbe, "1")
	listed, err := EncodeInstallIn(src, 8)
	unlisted, list := names.CutLibraries(must(t, listed, err))
	l := newLiving(t, src)
	l.wantNoTrace(unlisted, "refused: p.lua:1: the library probe v1 is not built in")
	l.wantNoTrace(names.WithLibraries(encode(t, names.Install, "p.lua", "", 7), list),
		"bad_arguments: @install: there are more arguments")
	l.want(listed, `{"hash":`)
	query, err := EncodeScript()
	want := fmt.Sprintf(`"libraries":[{"hash":%q,"name":"probe","version":1}]`, list[0].Hash)
	if got := shown1(t, l.Query(must(t, query, err))); !strings.Contains(got, want) {
		t.Errorf("got %s, want it with %s", got, want)
	}
}

func TestBuiltInNamesAreReserved(t *testing.T) {
	if got, err := Libraries(); err != nil || len(got) != names.MaxLibraries+1 {
		t.Errorf("got %d libraries and %v, want only those of this test", len(got), err)
	}
	_, err := scriptOf(newMachine(t, Default())).Open("crypto", 1)
	if err == nil || !strings.Contains(err.Error(), "reserved") {
		t.Errorf("got %v for a registered library with the name of a built-in one", err)
	}
}

func BenchmarkLibraryCall(b *testing.B) {
	const head = `local c, s = library("crypto", 1), ("x"):rep(1024)`
	for name, expression := range map[string]string{
		"none": "#s", "equal": `c.equal("a", "b")`, "hmac": `#c.hmac("sha256", "key", s)`,
	} {
		b.Run(name, func(b *testing.B) {
			m := machineIn(b, probing(1, head, expression), 8)
			entries := []core.Entry{commandEntry(1, encode(b, "run"))}
			var results []core.Result
			for b.ReportAllocs(); b.Loop(); entries[0].Index++ {
				results, _ = m.Apply(results[:0], entries)
			}
			steps, _ := m.Spent()
			b.ReportMetric(float64(steps), "steps/op")
		})
	}
}
