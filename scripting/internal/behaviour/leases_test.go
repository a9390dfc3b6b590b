package behaviour

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

func leaseScript(version int, options string) Source {
	return Source{Name: "l.lua", Text: fmt.Appendf(nil, `
local rows, tokens = state.map("rows", { %s }), state.value("tokens")
return { name = "l", version = %d, migrations = {},
  commands = {
    take = function(key, ms) rows:set(key, true) rows:expire(key, ms and ctx.time() + ms) end,
    fill = function() for i = 1, 200 do rows:set(i, true) rows:expire(i, ctx.time() + 1e6) end end,
    drop = function(key) rows:delete(key) end,
    move = function(from, to) rows:rename(from, to) end,
    clear = function() rows:remove { all = true } end,
    cut = function() rows:remove { to = 150 } end,
    keys = function() return table.concat(rows:keys(), " ") end,
    token = function() return tostring(tokens:next_token()) end,
    spoil = function(v) tokens:set(v) end,
  },
}`, options, version)}
}

// modelLease is a row of the dumb twin of a map with leases.
type modelLease struct {
	until, period int64 // zero: it does not expire
	term          core.Term
	restores      int // before its period began
}

func TestLeaseEndsOnlyAfterAWholePeriodOfOneLeader(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		l := installedIn(t, leaseScript(1, "leases = true"), NewestLanguage)
		model, now, term := map[int]modelLease{}, l.now(), core.Term(3)
		restores := 0
		do := func(name string, args ...any) string {
			l.index++
			e := timedEntry(int64(l.index), now, encode(t, name, args...))
			e.Term = term
			return shown1(t, apply(t, l.Machine, []core.Entry{e})[0])
		}
		for step := range 300 {
			now += r.Int64N(30)
			if r.IntN(10) == 0 {
				now, term = now+r.Int64N(300), term+1
			}
			if r.IntN(40) == 0 {
				now, term, restores = now+r.Int64N(300), term.NextEra(), restores+1
			}
			for key, m := range model {
				if m.until != 0 && m.until <= now && (m.term == term || m.restores != restores) {
					delete(model, key)
				} else if m.until != 0 && m.until <= now {
					model[key] = modelLease{now + m.period, m.period, term, restores}
				}
			}
			switch key, to, ms := r.IntN(8), r.IntN(8), 1+r.Int64N(200); r.IntN(8) {
			case 0:
				do("drop", key)
				delete(model, key)
			case 1:
				do("take", key)
				model[key] = modelLease{}
			case 2:
				do("move", key, to)
				if m, ok := model[key]; ok {
					delete(model, key)
					model[to] = m
				}
			case 3:
				l.restart()
			default:
				do("take", key, ms)
				model[key] = modelLease{now + ms, ms, term, restores}
			}
			var keys []string
			for key := range model {
				keys = append(keys, fmt.Sprint(key))
			}
			slices.Sort(keys)
			if got, want := do("keys"), `"`+strings.Join(keys, " ")+`"`; got != want {
				t.Fatalf("seed %d, step %d: got the rows %s, want %s", seed, step, got, want)
			}
		}
	}
}

func TestTermsOfLeasesGoWithTheirRowsAndTheirOption(t *testing.T) {
	l := installedIn(t, leaseScript(1, "leases = true"), NewestLanguage)
	want := func(after string, n int) {
		t.Helper()
		if got := spaceOf(l).Live().Sizes()["rows@lease"]; got != n {
			t.Errorf("after %s: got %d terms, want %d", after, got, n)
		}
	}
	l.call("fill")
	l.call("cut")
	want("a range", 50)
	l.call("fill")
	l.call("clear")
	want("all rows", 0)
	l.call("fill")
	l.want(l.pushNewest(leaseScript(2, "expires = true")), "{")
	want("a push", 0)
	l.restart()
}

func TestTokensRiseAlsoInAMachineThatStartsAgain(t *testing.T) {
	old := installedIn(t, leaseScript(1, ""), NewestLanguage)
	call := encode(t, "token")
	var got []string
	for _, r := range apply(t, old.Machine, []core.Entry{
		timedEntry(2, 1_800_000_000_000, call), timedEntry(3, 1_800_000_000_000, call),
	}) {
		got = append(got, shown1(t, r))
	}
	again := installedIn(t, leaseScript(1, ""), NewestLanguage)
	later := []core.Entry{timedEntry(2, 1_800_000_000_001, call)}
	got = append(got, shown1(t, apply(t, again.Machine, later)[0]))
	want := []string{`"1800000000000000"`, `"1800000000000001"`, `"1800000000001000"`}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, v := range []any{"7", 0.5, 1<<53 - 1} {
		again.index = 5
		again.call("spoil", v)
		if got := again.call("token"); !strings.Contains(got, "want an integer below 2^53") {
			t.Errorf("after %v: got %s", v, got)
		}
	}
}

func TestLeasesNeedVersion13(t *testing.T) {
	_, err := New(Source{Name: "l.lua", Text: []byte(`state.map("m", { leases = true })
return { name = "l", version = 1, commands = {} }`)}, Config{Language: 12})
	if err == nil || !strings.Contains(err.Error(), "no option 'leases'") {
		t.Errorf("got %v in version 12", err)
	}
	if _, err := New(leaseScript(1, "leases = true"), Config{Language: 13}); err != nil {
		t.Error(err)
	}
}
