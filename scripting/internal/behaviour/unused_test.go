package behaviour

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// namedScript returns a script whose value starts with its version, and whose migrate fails.
func namedScript(name string, version int) Source {
	return Source{Name: name + ".lua", Text: fmt.Appendf(nil, `local rows = state.map("rows")
local v, bank = state.value("v", %[2]d), service("bank")
return { name = %[1]q, version = %[2]d,
  commands = { put = function(x) rows:set(1, x) end, set = function(x) v:set(x) end,
    later = function() timer.at(ctx.time() + 1000, "put") end, pay = function() bank:call(1) end,
    regret = function() rows:set(1, 1) fail("no") end },
  queries = { v = function() return "v=" .. v:get() end } }`, name, version)}
}

func TestUnusedMachineTakesAnyScript(t *testing.T) {
	for _, next := range []Source{namedScript("b", 1), namedScript("b", 9), namedScript("a", 1)} {
		l := installedIn(t, namedScript("a", 3), NewestLanguage)
		l.call("regret")
		failing := "," + oneWay("migrate = function() error() end") + "}"
		next.Text = append(next.Text[:len(next.Text)-1], failing...)
		plan, err := EncodePlan(next, NewestLanguage)
		l.wantNoTrace(must(t, plan, err), "{")
		l.want(l.pushNewest(next), "{")
		l.restart()
		l.wantAnswer(fmt.Sprint("v=", l.Version()), "v")
		l.wantNoTrace(rollbackOf(t, l.Machine), NoHistory)
	}
	for _, builtIn := range []Source{NewestKV(), NewestRedis()} {
		l := installedIn(t, builtIn, NewestLanguage)
		l.want(l.pushNewest(namedScript("b", 1)), "{")
		got := strings.Replace(fmt.Sprint(spaceOf(l).Names()), " @random", "", 1) // a key stays
		if got != "[rows v @calls]" {
			t.Errorf("after %s, got the collections %s", builtIn.Name, got)
		}
	}
}

func TestUsedMachineKeepsItsScript(t *testing.T) {
	for _, calls := range [][][]any{
		{{"put", 1}}, {{"set", 1}}, {{"later"}}, {{"pay"}},
		{{"put", 1}, {"put"}}, {{"set", 1}, {"set", 3}},
	} {
		l := installedIn(t, namedScript("a", 3), NewestLanguage)
		for _, call := range calls {
			l.call(call[0].(string), call[1:]...)
		}
		for range 2 {
			l.wantNoTrace(l.pushNewest(namedScript("b", 1)), "refused: b.lua: this machine is b")
			l.wantNoTrace(l.pushNewest(namedScript("a", 1)), Version)
			l.limitTo(1 << 20)
			l.restart()
		}
	}
}

func TestFirstScriptNeedsLanguage10(t *testing.T) {
	l := installedIn(t, namedScript("a", 3), 9)
	push, err := EncodePushIn(namedScript("b", 1), scriptOf(l).Hash, 9)
	l.wantNoTrace(must(t, push, err), "refused: b.lua: this machine is b")
	l.call("put", 1)
	l.call("put")
	if strings.Contains(string(snapshotOf(t, l.Machine)), emptiedMark) {
		t.Error("a snapshot in version 9 of the language has the mark")
	}
	l = installedIn(t, namedScript("a", 3), 10)
	push, err = EncodePushIn(namedScript("b", 1), scriptOf(l).Hash, 10)
	l.want(must(t, push, err), "{")
}

func TestEmptiedMachineOfAnOlderLanguageKeepsItsScript(t *testing.T) {
	l := installedIn(t, namedScript("a", 3), 9)
	l.call("put", 1)
	l.call("put")
	l.wantNoTrace(l.pushNewest(namedScript("b", 1)), "refused: b.lua: this machine is b")
	upgrade, err := EncodeUpgrade(scriptOf(l).Hash, NewestLanguage)
	l.want(must(t, upgrade, err), "{")
	for range 2 {
		l.wantNoTrace(l.pushNewest(namedScript("b", 1)), "refused: b.lua: this machine is b")
		l.restart()
	}
	l = installedIn(t, KV(), OldestLanguage)
	l.want(l.pushNewest(namedScript("b", 1)), "{")
}
