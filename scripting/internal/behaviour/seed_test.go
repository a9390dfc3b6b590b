package behaviour

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// raffle returns a version of a script that draws, or else of one that does not.
func raffle(version int, draws bool) Source {
	declaration := "local random = state.random()"
	if !draws {
		declaration = "local random = { token = function() return 'none' end }"
	}
	return Source{Name: "raffle.lua", Text: fmt.Appendf(nil, `%s
		local last = state.value("last")
		return { name = "raffle", version = %d,
		  commands = {
		    token = function() last:set(random:token()) return last:get() end,
		    undone = function()
		      local first
		      pcall(function() first = random:token() error("undo") end)
		      return first ~= random:token()
		    end,
		    dice = function(n, sides)
		      local counts = {}
		      for i = 1, sides do counts[i] = 0 end
		      for _ = 1, n do local i = random:integer(1, sides) counts[i] = counts[i] + 1 end
		      return math.min(unpack(counts)) > 0.9 * n / sides
		    end,
		  },
		  queries = { last = function() return last:get() end },
		}`, declaration, version)}
}

func newRaffle(t *testing.T, draws bool, seed Seed) *living {
	l := newLiving(t, raffle(1, draws))
	data, err := EncodeInstallIn(raffle(1, draws), NewestLanguage)
	l.want(WithSeed(must(t, data, err), seed), "{")
	return l
}

func TestWithSeedMakesEveryChangeRepeatable(t *testing.T) {
	for _, c := range []Change{{}, {Assume: "m"}, {IsRollback: true, Discard: []string{"rows"}}} {
		c.Source, c.Language = raffle(2, true), NewestLanguage
		var commands [2][]byte
		for i := range commands {
			data, err := c.Command()
			commands[i] = WithSeed(must(t, data, err), Seed{1})
		}
		if !bytes.Equal(commands[0], commands[1]) {
			t.Errorf("with assume %q and discard %q: the commands differ", c.Assume, c.Discard)
		}
	}
}

// TestTokenIsTheDocumentedHMAC computes a token from its definition, which never changes.
func TestTokenIsTheDocumentedHMAC(t *testing.T) {
	first, second := Seed{1}, Seed{2}
	l := newRaffle(t, true, first)
	l.want(WithSeed(EncodeSeed(), second), "true")
	key := sha256.Sum256(first[:])
	key = sha256.Sum256(append(key[:], second[:]...))
	e, mac := commandEntry(3, nil), hmac.New(sha256.New, key[:])
	for _, n := range []uint64{3, uint64(e.Term), uint64(e.Time), 1} {
		mac.Write(binary.BigEndian.AppendUint64(nil, n))
	}
	l.want(encode(t, "token"), `"`+base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:16])+`"`)
}

func TestMachinesThatDifferInOneSeedShareNoToken(t *testing.T) {
	a, twin, b := newRaffle(t, true, Seed{1}), newRaffle(t, true, Seed{1}), newRaffle(t, true, Seed{2})
	seen := map[string]bool{}
	for i := range 300 {
		if i%50 == 49 { // a seed that all know keeps them apart
			for _, l := range []*living{a, twin, b} {
				l.want(WithSeed(EncodeSeed(), Seed{}), "true")
			}
			if err := twin.Restore(bytes.NewReader(snapshotOf(t, a.Machine))); err != nil {
				t.Fatal(err)
			}
		}
		token := a.call("token")
		twin.want(encode(t, "token"), token)
		seen[token], seen[b.call("token")] = true, true
		if !regexp.MustCompile(`^"[\w-]{22}"$`).MatchString(token) {
			t.Fatalf("got the token %s", token)
		}
	}
	if len(seen) != 600 {
		t.Errorf("got %d different tokens, want 600", len(seen))
	}
}

func TestSnapshotPredictsOnlyUntilTheNextSeed(t *testing.T) {
	l, thief := newRaffle(t, true, Seed{1}), newLiving(t, raffle(1, true))
	if err := thief.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
		t.Fatal(err)
	}
	thief.index = l.index
	thief.want(encode(t, "token"), l.call("token"))
	l.want(EncodeSeed(), "true")
	thief.want(EncodeSeed(), "true")
	if got := thief.call("token"); got == l.call("token") {
		t.Errorf("got %s from both", got)
	}
}

func TestUndoneDrawIsNotRepeated(t *testing.T) {
	newRaffle(t, true, Seed{1}).want(encode(t, "undone"), "true")
}

func TestIntegersCoverTheirRangeEvenly(t *testing.T) {
	newRaffle(t, true, Seed{1}).want(encode(t, "dice", 12000, 6), "true")
}

func TestScriptThatDrawsNeedsASeedOnce(t *testing.T) {
	l := newRaffle(t, false, Seed{})
	second := raffle(2, true)
	second.Text = append(second.Text[:len(second.Text)-1], `migrations = { { name = "m",
		discards = { "last" }, migrate = function() last:set(random:token()) end,
		rollback = function() end } } }`...)
	l.want(EncodeSeed(), "false")
	l.wantNoTrace(pushOver(t, l.Machine, second), "refused: the script draws")
	plan, err := EncodePlan(second, NewestLanguage)
	l.wantNoTrace(must(t, plan, err), "{")
	l.want(l.pushNewest(second), "{")
	if got := l.ask("last"); len(got) != 24 || !l.Draws() {
		t.Errorf("migrate drew %s; Draws is %t", got, l.Draws())
	}
	back, err := Change{
		Source: raffle(1, false), Language: NewestLanguage, Replaces: scriptOf(l).Hash,
		IsRollback: true, Discard: []string{"last"},
	}.Command()
	l.want(must(t, back, err), "{") // the key stays, out of reach
	if err := l.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil || l.Draws() {
		t.Fatalf("got %v; Draws is %t", err, l.Draws())
	}
	l.want(pushOver(t, l.Machine, raffle(3, true)), "{")
}

func TestEachInstallHasItsOwnSeed(t *testing.T) {
	for draws, isEqual := range map[bool]bool{true: false, false: true} {
		a, _ := EncodeInstallIn(raffle(1, draws), NewestLanguage)
		b, _ := EncodeInstallIn(raffle(1, draws), NewestLanguage)
		if bytes.Equal(a, b) != isEqual {
			t.Errorf("draws %t: two commands are equal: %t", draws, !isEqual)
		}
	}
}

func TestSeedIsUnknownToVersion7(t *testing.T) {
	l := &living{Machine: machineIn(t, raffle(1, false), 7), t: t}
	l.wantNoTrace(EncodeSeed(), "unknown_command: ")
}

func TestReadersDoNotSeeTheKey(t *testing.T) {
	l := newRaffle(t, true, Seed{1})
	if got := l.ask(names.Collections); strings.Contains(got, "random") {
		t.Errorf("got the collections %s", got)
	}
	l.wantAnswer("there is no collection", names.Rows, "@random", "", "", 1)
	for range 2 { // the first makes the machine keep changes
		l.ask(names.Changes)
	}
	l.want(EncodeSeed(), "true")
	l.call("token")
	if got := l.ask(names.Changes); strings.Contains(got, "random") ||
		!strings.Contains(got, "last") {
		t.Errorf("got the changes %s", got)
	}
	if a, _ := l.ActionOf(EncodeSeed(), false); a.Name != "script" || !l.IsPublic(EncodeSeed()) {
		t.Errorf("got the action %v; want one that only administrators and nodes have", a)
	}
}

func TestMachineOfNewDrawsOnlyWithASeed(t *testing.T) {
	for seed, want := range map[Seed]string{{}: "state.random has no key", {1}: ""} {
		m, err := New(raffle(1, true), Config{Language: NewestLanguage, Seed: seed})
		if err != nil {
			t.Fatal(err)
		}
		r := apply(t, m, []core.Entry{commandEntry(1, encode(t, "token"))})[0]
		if got := shown1(t, r); (r.Failure == nil) != (want == "") || !strings.Contains(got, want) {
			t.Errorf("seed %x: got %s, want %q", seed[:1], got, want)
		}
	}
}

func TestCheckWarnsOnlyOfDrawsInAQuery(t *testing.T) {
	src := Source{Name: "m.lua", Text: []byte(`local random = state.random()
		local function code() return math.random(1e6) end -- tidelock: ignore public-random
		return { name = "m", version = 1, commands = { c = function() return code(), ctx.random(9) end },
		  queries = { q = function() return random:token() end } }`)}
	if got := Check(src); len(got) != 1 || !strings.HasPrefix(got[0].Message, "the query q must not") {
		t.Errorf("got %v", got)
	}
}
