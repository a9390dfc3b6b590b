package behaviour

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const alarms = `
local ids, dropped = state.map("ids"), state.map("dropped")
return { name = "alarms", version = 1,
  commands = { ring = function() end, set = function(name)
    ids:set(name, timer.at(4e12, "ring")) dropped:set(name, 1)
  end },
  queries = { get = function(name) return ids:get(name) end } }`

// nextAlarms returns a version whose migrate does all that it can, and ends with a statement.
func nextAlarms(last string) Source {
	return Source{Name: "alarms.lua", Text: fmt.Appendf(nil, `
local count, ids = state.value("count", 0), state.map("ids", {order = "value", expires = true})
local notes = state.map("notes", {of = ids})
return { name = "alarms", version = 2, commands = { sound = function() end },
  migrations = { { name = "m", rollback = false, discards = { "ids", "dropped", "@timers" },
  migrate = function()
    if ids:len() == 0 then return end
    local first = timer.at(4e12, "sound")
    for name, id in ids:pairs() do
      assert(id ~= first, "an id is used twice")
      if not timer.cancel(id) then fail("lost_timer", name) end
      ids:set(name, timer.at(5, "sound")) ids:expire(name, 4e12) notes:of(name):set(1, 1)
      count:set((count:get() or 0) + 1) emit("moved", name)
    end
    %s
  end } } }`, last)}
}

func newAlarms(t *testing.T, language uint32) *living {
	l := &living{Machine: machineIn(t, Source{Name: "a.lua", Text: []byte(alarms)}, language), t: t}
	l.want(encode(t, "set", "early"), "")
	l.want(encode(t, "set", "late"), "")
	return l
}

func TestPlanLeavesNoTrace(t *testing.T) {
	const report = `{"after":{"count":1,"ids":2,"ids@expires":2,"ids@gone":0,"ids@row":2,"notes":2},` +
		`"before":{"dropped":2,"ids":2},`
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		l, twin := newAlarms(t, language), newAlarms(t, language)
		l.Observe(func(*core.Entry, []Write) { t.Error("a plan has told of writes") })
		l.OnEvents(func([]Event) { t.Error("a plan has told of events") })
		l.OnTimer(func() { t.Error("a plan has changed the next timer") })
		view, _ := l.View()
		get := encode(t, "get", "late")
		l.wantNoTrace(planOf(t, nextAlarms("")), report)
		l.wantNoTrace(planOf(t, nextAlarms(`fail("no", "way")`)), "no: migrate of 'm': way")
		l.wantNoTrace(planOf(t, nextAlarms("while true do end")), "limit: migrate of 'm': ")
		upgrade, err := EncodeUpgradePlan(NewestLanguage)
		want := map[bool]string{true: `{"after":{"dropped":2,"ids":2}`, false: "version: "}
		l.wantNoTrace(must(t, upgrade, err), want[language < NewestLanguage])
		l.wantNoTrace(planOf(t, l.Local()), want[language < NewestLanguage])
		if got, want := view.Query(get), twin.Query(get); !reflect.DeepEqual(got, want) {
			t.Errorf("language %d: an earlier view shows %v, want %v", language, got, want)
		}
		view.Release()
		l.Observe(nil)
		l.OnEvents(nil)
		l.OnTimer(nil)
		twin.index = l.index
		push, err := EncodePushIn(nextAlarms(""), sha256.Sum256([]byte(alarms)), NewestLanguage)
		for _, data := range [][]byte{encode(t, "set", "noon"), must(t, push, err), Fire()} {
			if got, want := l.do(data), twin.do(data); got != want || l.Digest() != twin.Digest() ||
				!bytes.Equal(snapshotOf(t, l.Machine), snapshotOf(t, twin.Machine)) {
				t.Errorf("language %d: got %s, want %s and equal states", language, got, want)
			}
		}
	}
}

func TestPlanIsAdmittedAsAPush(t *testing.T) {
	m := newAlarms(t, OldestLanguage)
	upgrade, err := EncodeUpgradePlan(NewestLanguage)
	hash := sha256.Sum256([]byte(alarms))
	for want, data := range map[string][]byte{
		fmt.Sprintf("script push --plan a.lua sha256:%x", hash[:6]): planOf(t, m.Local()),
		"script upgrade --plan": must(t, upgrade, err),
	} {
		ofPush, _ := m.ActionOf(pushOver(t, m.Machine, m.Local()), false)
		if action, note := m.ActionOf(data, false); action != ofPush || note != want {
			t.Errorf("got %v and %q, want %v and %q", action, note, ofPush, want)
		}
		if m.Admit(data) != nil || m.AdmitAt(core.LevelLanguage13, data) != nil ||
			m.AdmitAt(core.FeatureLevel9, data) == nil {
			t.Errorf("%s is not admitted at feature level 10 alone", want)
		}
	}
}

// TestWhatIsNoPlanKeepsItsResult covers the commands near a plan that an earlier log may hold.
func TestWhatIsNoPlanKeepsItsResult(t *testing.T) {
	l, src := newAlarms(t, 6), nextAlarms("")
	l.wantNoTrace(encode(t, "@plan", src.Name, src.Text, 7), "unknown_command: ")
	l.wantNoTrace(encode(t, names.Push, src.Name, src.Text, planMark+7), "bad_arguments: ")
	l.wantNoTrace(encode(t, names.Upgrade, planMark+7, make([]byte, 32), 1), "bad_arguments: ")
	for _, data := range [][]byte{
		encode(t, names.Install, src.Name, src.Text, planMark+7),
		encode(t, names.Upgrade, planMark+6, make([]byte, 32)),
	} {
		_, err := l.Apply(nil, []core.Entry{commandEntry(9, data)})
		if !errors.Is(err, ErrLanguage) || l.Admit(data) == nil {
			t.Errorf("got %v, want %v and no admission", err, ErrLanguage)
		}
	}
}
