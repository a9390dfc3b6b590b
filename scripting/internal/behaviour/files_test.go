package behaviour

import (
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestFilesAndTimersAreListed(t *testing.T) {
	l := installedIn(t, Source{Name: "a.lua", Text: []byte(`return { name = "alarm", version = 3,
		commands = { ring = function(who) end, set = function(n)
			for i = n, 1, -1 do timer.at(2 ^ 45 + i, "ring", i) end
		end } }`)}, NewestLanguage)
	expect := func(query []byte, parts ...string) {
		t.Helper()
		got := shown1(t, l.Query(query))
		for _, want := range parts {
			if !strings.Contains(got, want) {
				t.Errorf("got %.300s, want %s", got, want)
			}
		}
	}
	expect(encode(t, names.Files), `{"files":[{"name":"alarm.lua","text":"return {`, `"version":3}`)
	expect(encode(t, names.Timers, 100), `{"count":0,"timers":[]}`)
	l.do(encode(t, "set", 101))
	expect(encode(t, names.Timers, 100),
		`{"count":101,"timers":[{"call":["ring",1],"due":35184372088833,`,
		`["ring",100],"due":35184372088932,"id":"35184372088932-2-1"}]}`)
}
