package behaviour

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// shop is a machine of a version: collections, and what migrate and rollback do.
func shop(version int, declare, more string) Source {
	return Source{Name: fmt.Sprintf("shop%d.lua", version), Text: fmt.Appendf(nil, `%s
return { name = "shop", version = %d,
  commands = { set = function(k, v) a:set(k, v) return v end,
    bad = function() a:set("x", 1) error("no") end },
  queries = { get = function(k) return a:get(k) end, version = function() return %d end },
  %s }`, declare, version, version, more)}
}

const mapA = `local a = state.map("a")`

func TestScriptComesThroughTheLog(t *testing.T) {
	one, other := shop(1, mapA, ""), shop(1, mapA, "invariant = function() end")
	l := newLiving(t, other)
	if l.Ready() || l.String() != "no script yet" {
		t.Errorf("an empty machine is %s", l)
	}
	l.wantNoTrace(encode(t, "set", 1, 2), "no_script: ")
	l.wantNoTrace(pushOver(t, l.Machine, one), "no_script: ")
	l.wantNoTrace(rollbackOf(t, l.Machine), "no_script: ")
	l.wantNoTrace(install(t, Source{Name: "x.lua", Text: []byte("return {\n")}), "refused: x.lua:1: ")
	if r := l.Query(encode(t, "get", 1)); r.Failure == nil || r.Failure.Code != NoScript {
		t.Errorf("a query without a script: %v", r.Failure)
	}
	empty := snapshotOf(t, l.Machine)
	l.want(install(t, one), `{"hash":"`+fmt.Sprintf("%x", sha256.Sum256(one.Text)))
	l.wantNoTrace(install(t, one), `{"hash":"`)
	l.wantNoTrace(install(t, other), "installed: shop v1")
	l.want(encode(t, "set", 1, 2), "2")
	runs, ok := l.Running()
	if !ok || runs.Name != "shop" || runs.Index != 5 || !bytes.Equal(l.Local().Text, other.Text) {
		t.Errorf("got %v, local %s", runs, l.Local().Name)
	}
	fresh := newLiving(t, Default())
	for _, body := range [][]byte{snapshotOf(t, l.Machine), empty, snapshotOf(t, l.Machine)} {
		if err := fresh.Restore(bytes.NewReader(body)); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(body, snapshotOf(t, fresh.Machine)) {
			t.Error("restored and written again, a snapshot differs")
		}
	}
	if fresh.String() != l.String() || fresh.Digest() != l.Digest() {
		t.Errorf("got %s %x, want %s %x", fresh, fresh.Digest(), l, l.Digest())
	}
}

func TestLanguageOfAnotherProgramStopsTheReplica(t *testing.T) {
	for _, name := range []string{names.Install, names.Push} {
		l := newLiving(t, Default())
		args := []any{"x.lua", shop(2, mapA, "").Text, NewestLanguage + 1}
		if name == names.Push {
			l.do(install(t, shop(1, mapA, "")))
			hash := scriptOf(l).Hash
			args = append(args, hash[:])
		}
		data, err := EncodeCall(name, args...)
		must(t, data, err)
		_, err = l.Apply(nil, []core.Entry{commandEntry(9, data)})
		if !errors.Is(err, ErrLanguage) {
			t.Errorf("%s: got %v, want ErrLanguage", name, err)
		}
		if f := l.Admit(data); f == nil || f.Code != Refused {
			t.Errorf("%s: a node would propose it: %v", name, f)
		}
	}
	l := newLiving(t, Default())
	if f := l.Admit(install(t, Default())); f != nil {
		t.Error(f)
	}
	if f := l.Admit(encode(t, "put", "@", "@")); f != nil {
		t.Error(f)
	}
}

func TestPushTakesOverAtOneIndex(t *testing.T) {
	l := newLiving(t, Default())
	l.do(install(t, shop(1, mapA, "")))
	l.do(encode(t, "set", "x", 1))
	old, err := l.View()
	if err != nil {
		t.Fatal(err)
	}
	two := shop(2, `local n, a = state.value("n", 7), state.map("a")`,
		`migrate = function(from) for k, v in a:pairs() do a:set(k, {v, from, n:get(), ctx.index()}) end
			emit("moved", from) end,
		rollback = function(to) for k, v in a:pairs() do a:set(k, {to, n:get()}) end end`)
	for _, version := range []string{"1", "1"} {
		if got := shown1(t, old.Query(encode(t, "version"))); got != version {
			t.Errorf("the view is of version %s", got)
		}
		if got := shown1(t, old.Query(encode(t, "get", "x"))); got != "1" {
			t.Errorf("in the view, x is %s", got)
		}
		if version == "1" && l.Version() == 1 {
			l.want(pushOver(t, l.Machine, two), `{"hash":"`)
		}
	}
	old.Release()
	l.want(encode(t, "set", "y", 3), "3")
	if got := shown1(t, l.Query(encode(t, "get", "x"))); got != `[1,1,7,3]` || l.Version() != 2 {
		t.Errorf("version %d: x is %s", l.Version(), got)
	}
	l.wantNoTrace(pushOver(t, l.Machine, two), "version: shop2.lua: version 2, want one above 2")
	l.want(rollbackOf(t, l.Machine), `{"hash":"`)
	if got := shown1(t, l.Query(encode(t, "get", "x"))); got != `[1,7]` || l.Version() != 1 {
		t.Errorf("version %d: x is %s", l.Version(), got)
	}
	l.wantNoTrace(rollbackOf(t, l.Machine), "no_history: ")
	// n is hidden now; a version that declares it finds it again, and does not begin it anew.
	three := shop(3, `local a, n = state.map("a"), state.value("n", 8)`,
		`migrate = function() a:set("n", n:get()) end`)
	l.want(pushOver(t, l.Machine, three), `{"hash":"`)
	if got := shown1(t, l.Query(encode(t, "get", "n"))); got != `7` {
		t.Errorf("n was hidden as 7 and is %s", got)
	}
}

// TestFailedPushLeavesNoTrace fails in every way that a push can.
func TestFailedPushLeavesNoTrace(t *testing.T) {
	l := newLiving(t, Default())
	l.do(install(t, shop(1, mapA+` local v = state.value("v", 1)`, "")))
	l.do(encode(t, "set", "x", 1))
	declare := `local b, a = state.map("b"), state.map("a")`
	migrate := func(body string) Source {
		return shop(2, declare,
			`migrate = function() b:set(1, 1) a:delete("x") emit("e", 1) `+body+` end`)
	}
	var crowd strings.Builder
	for i := range 1023 {
		fmt.Fprintf(&crowd, "state.map(\"m%d\") ", i)
	}
	for what, c := range map[string]struct {
		src  Source
		want string
	}{
		"error":   {migrate("error('no')"), "error: migrate: shop.lua:"},
		"fail":    {migrate("fail('mine', 'why')"), "mine: migrate: why"},
		"limit":   {migrate("while true do end"), "limit: migrate: "},
		"result":  {migrate("return function() end"), "error: migrate: "},
		"syntax":  {Source{Name: "s.lua", Text: []byte("return {{\n")}, "refused: s.lua:"},
		"version": {shop(1, declare, ""), "version: "},
		"name":    {Default(), "refused: kv.lua: this machine is kv, the one that runs is shop"},
		"kind":    {shop(2, mapA+` state.map("v")`, ""), "refused: 'v' is a map in one version"},
		"crowd":   {shop(2, mapA+crowd.String(), ""), "refused: state: too many collections"},
		"too long": {Source{Name: "s.lua", Text: make([]byte, bundle.MaxSource+1)},
			"bad_arguments: @push: "},
	} {
		t.Run(what, func(t *testing.T) {
			l.wantNoTrace(pushOver(t, l.Machine, c.src), c.want)
		})
	}
	data, err := EncodePush(migrate(""), sha256.Sum256(nil))
	l.wantNoTrace(must(t, data, err), "outdated: shop v1")
	l.want(encode(t, "set", "z", 1), "1")
	data, err = EncodeCall(names.Push, "x", "y", -1, 3)
	l.wantNoTrace(must(t, data, err), "bad_arguments: @push: a number is not an integer")
	data, err = EncodeCall(names.Rollback, "short")
	l.wantNoTrace(must(t, data, err), "bad_arguments: @rollback: a hash of 5 bytes, want 32")
	data, err = EncodeCall(names.Rollback, make([]byte, 32), 1)
	l.wantNoTrace(must(t, data, err), "bad_arguments: @rollback: there are more arguments")
	data, err = EncodeCall("@nothing")
	l.wantNoTrace(must(t, data, err), "unknown_command: shop has no '@nothing'")

	l.do(pushOver(t, l.Machine, shop(2, declare,
		`rollback = function() b:set(1, 1) a:delete("x") error("stay") end`)))
	l.wantNoTrace(rollbackOf(t, l.Machine), "error: rollback: shop.lua:")
}

func TestHistoryIsBounded(t *testing.T) {
	l := newLiving(t, Default())
	l.do(install(t, shop(1, mapA, "")))
	for version := 2; version <= 12; version++ {
		l.want(pushOver(t, l.Machine, shop(version, mapA, "")), `{"hash":"`)
	}
	for range MaxPast {
		l.want(rollbackOf(t, l.Machine), `{"hash":"`)
	}
	l.wantNoTrace(rollbackOf(t, l.Machine), "no_history: ")
	if l.Version() != 4 {
		t.Errorf("got version %d, want 4", l.Version())
	}
	padding := "--" + strings.Repeat("x", bundle.MaxSource-2000) + "\n"
	for version := 5; version <= 12; version++ {
		l.want(pushOver(t, l.Machine, shop(version, padding+mapA, "")), `{"hash":"`)
	}
	if got := len(scriptOf(l).Previous); got != MaxPastBytes/bundle.MaxSource {
		t.Errorf("got %d long scripts in the history", got)
	}
	if err := newLiving(t, Default()).Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
		t.Error(err)
	}
}

func TestQueryDescribesScript(t *testing.T) {
	l := newLiving(t, Default())
	ask := func(data []byte, err error) string {
		return shown1(t, l.Query(must(t, data, err)))
	}
	if got := ask(EncodeScript()); !strings.HasPrefix(got, "no_script: ") {
		t.Errorf("got %s", got)
	}
	one, two := shop(1, mapA, ""), shop(2, `local b = state.map("b") local a = state.map("b2")`,
		`migrate = function() for i = 1, 5 do b:set(i, ctx.time()) end end`)
	l.do(install(t, one))
	l.do(encode(t, "set", "x", 1))
	hash1 := sha256.Sum256(one.Text)
	l.do(pushOver(t, l.Machine, two))
	got := ask(EncodeScript())
	for _, want := range []string{
		`"version":2`, `"index":3`, fmt.Sprintf(`"language":%d,`, OldestLanguage), `"source":"local b`,
		fmt.Sprintf(`"history":[{"hash":"%x","index":1,"language":5,"version":1}]`, hash1),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("script: got %s, want %s", got, want)
		}
	}
}

// TestLifeIsReplicated runs random histories with installs, pushes and rollbacks in them on a
// machine that lives through all of it, and on one that is restored now and then.
func TestLifeIsReplicated(t *testing.T) {
	pushes := 0
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 9))
		long, restored := newLiving(t, Default()).Machine, newLiving(t, busySource()).Machine
		for index := core.Index(1); index < 150; index++ {
			data := randomLife(t, rng, long)
			batch := []core.Entry{commandEntry(index, data)}
			was := long.Version()
			want := apply(t, long, batch)
			if long.Version() != was {
				pushes++
			}
			if got := apply(t, restored, batch); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, index %d: restored %v, replayed %v", seed, index, got, want)
			}
			if long.Digest() != restored.Digest() {
				t.Fatalf("seed %d, index %d: digests differ", seed, index)
			}
			if rng.IntN(8) != 0 {
				continue
			}
			body := snapshotOf(t, long)
			if !bytes.Equal(body, snapshotOf(t, restored)) {
				t.Fatalf("seed %d, index %d: snapshots differ", seed, index)
			}
			if rng.IntN(2) == 0 {
				restored = newLiving(t, Default()).Machine
			}
			if err := restored.Restore(bytes.NewReader(body)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if pushes < 100 {
		t.Errorf("only %d pushes and rollbacks took place", pushes)
	}
}

// randomLife is a call of the life cycle or of the machine, which may fail or not.
func randomLife(t *testing.T, rng *rand.Rand, m *Machine) []byte {
	declare := []string{mapA, mapA + ` local b = state.map("b")`, `local b = state.map("b") ` + mapA,
		mapA + ` local b, n = state.map("b"), state.value("n", 3)`}[rng.IntN(4)]
	more := []string{"", `migrate = function(from) for i = 1, 3 do a:set(i, math.random(9)) end end`,
		`migrate = function(from) a:set(ctx.index(), from) if from % 3 == 0 then error("3") end end`,
		`rollback = function(to) a:set("to", to) if to % 4 == 0 then fail("no", "4") end end`,
		`migrate = function() local function f() return 1 + f() end return f() end`,
	}[rng.IntN(5)]
	if strings.Contains(declare, `"b"`) && more == "" {
		more = `migrate = function(from) b:set(from, a:len()) emit("t", from) end`
	}
	next := shop(m.Version()+rng.IntN(3), declare, more)
	switch rng.IntN(12) {
	case 0:
		return install(t, shop(1+rng.IntN(2), declare, ""))
	case 1, 2, 3:
		return pushOver(t, m, next)
	case 4:
		return rollbackOf(t, m)
	case 5:
		return encode(t, "bad")
	case 6:
		data, err := EncodePush(next, sha256.Sum256(nil))
		return must(t, data, err)
	case 7:
		data, err := EncodePushIn(next, scriptOf(m).Hash, NewestLanguage)
		return must(t, data, err)
	case 8:
		data, err := EncodeUpgrade(scriptOf(m).Hash, NewestLanguage)
		return must(t, data, err)
	}
	return encode(t, "set", rng.IntN(5), rng.IntN(100))
}

// TestScriptDoesNotSeeItsFile installs one text under two names and restores it: what the script
// learns about its file as it loads is the same everywhere.
func TestScriptDoesNotSeeItsFile(t *testing.T) {
	text := []byte(`local _, said = pcall(function() error("x") end)
return { name = "m", version = 1, commands = { said = function() return said end } }`)
	a, b, c := newLiving(t, Default()), newLiving(t, Default()), newLiving(t, Default())
	a.do(install(t, Source{Name: "a.lua", Text: text}))
	b.do(install(t, Source{Name: "b.lua", Text: text}))
	if err := c.Restore(bytes.NewReader(snapshotOf(t, a.Machine))); err != nil {
		t.Fatal(err)
	}
	for _, l := range []*living{a, b, c} {
		l.want(encode(t, "said"), `"m.lua:1: x"`)
	}
	odd := Source{Name: "odd.lua", Text: []byte(`local _, said = pcall(function() error("x") end)
return { name = said:match("^[^.]+") .. "1", version = 1, commands = { f = function() end } }`)}
	c = newLiving(t, Default())
	c.wantNoTrace(install(t, odd), "refused: odd.lua:2: the name must not depend on what the file")
}

func TestLocalScriptIsOutdatedByAPush(t *testing.T) {
	l := installedIn(t, shop(1, mapA, ""), NewestLanguage)
	before := l.IsLocalOutdated()
	l.do(pushOver(t, l.Machine, shop(2, mapA, "")))
	if before || !l.IsLocalOutdated() {
		t.Errorf("got %t before the push and %t after it", before, l.IsLocalOutdated())
	}
}
