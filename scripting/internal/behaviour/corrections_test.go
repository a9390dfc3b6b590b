package behaviour

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// club returns a version of a script whose convert fills in a default that commands may remove.
func club(version int) Source {
	convert := `convert = {
	  users = function(u) u.news = u.news or "weekly" return u end,
	  cards = function(c) c.news = c.news or "weekly" return c end },`
	if version == 1 {
		convert = ""
	}
	return Source{Name: "club.lua", Text: fmt.Appendf(nil, `
		local users = state.map("users")
		local cards = state.map("cards", { of = users })
		return { name = "club", version = %d, %s
		  commands = {
		    fill = function(n) for id = 1, n do users:set(id, {}) cards:of(id):set(1, {}) end end,
		    clear = function(id) users:set(id, { n = 1 }) cards:of(id):set_all { [1] = { n = 1 } } end,
		    move = function(a, b) return users:rename(a, b) end,
		    delete = function(id) users:delete(id) end,
		    loop = function(id) -- writes the next row before the loop yields it
		      local seen = {}
		      for key, u in users:pairs(id, id + 2) do
		        users:set(key + 1, { n = 1 })
		        seen[#seen + 1] = u.news or "none"
		      end
		      return seen
		    end,
		  },
		  queries = { news = function(id)
		    return { users:get(id).news or "none", cards:of(id):get(1).news or "none" }
		  end } }`, version, convert)}
}

func newClub(t *testing.T, language uint32) *living {
	l := &living{Machine: machineIn(t, club(1), language), t: t}
	l.call("fill", 3000)
	l.want(pushOver(t, l.Machine, club(2)), "{")
	return l
}

// settle ends the conversions, and checks that they leave no mark.
func (l *living) settle() {
	for l.IsWorking() {
		l.do(Fire())
	}
	for name, n := range spaceOf(l).Live().Sizes() {
		if strings.HasSuffix(name, "@written") && n > 0 {
			l.t.Errorf("%s has %d marks after the conversion", name, n)
		}
	}
}

const cleared, weekly = `["none","none"]`, `["weekly","weekly"]`

func TestConvertsOnceFromVersion8On(t *testing.T) {
	for language, want := range map[uint32]string{7: weekly, 8: cleared} {
		l := newClub(t, language)
		l.do(Fire())
		for _, id := range []int{2500, 2600, 2700} {
			l.call("clear", id)
		}
		l.call("move", 2600, 2900)
		l.call("delete", 2700)
		if err := l.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			l.wantAnswer(want, "news", 2500)
			l.wantAnswer(want, "news", 2900)
			l.wantAnswer(weekly, "news", 2501)
			l.settle()
		}
	}
}

func TestLoopConvertsTheRowsAsTheyWereWhenItBegan(t *testing.T) {
	newClub(t, oldLanguage).want(encode(t, "loop", 2000), `["weekly","weekly"`)
}

func TestMarksBelongToTheVersionThatWrote(t *testing.T) {
	l := newClub(t, oldLanguage)
	l.call("clear", 2000)
	l.want(pushOver(t, l.Machine, club(3)), "{")
	l.wantAnswer(weekly, "news", 2000) // version 3 converts what version 2 wrote
	l.call("clear", 2001)
	l.want(rollbackOf(t, l.Machine), "{")
	l.wantAnswer(cleared, "news", 2000)
	l.wantAnswer(cleared, "news", 2001)
	l.want(pushOver(t, l.Machine, club(3)), "{")
	l.wantAnswer(weekly, "news", 2001) // this may be another version 3
	l.settle()
}

func TestExportLeavesWrittenRows(t *testing.T) {
	l := newClub(t, oldLanguage)
	l.call("clear", 2000)
	scratch, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer scratch.Close()
	rows, _, err := SnapshotRows(bytes.NewReader(snapshotOf(t, l.Machine)), "users", 0, scratch)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for row, err := range rows {
		if err != nil {
			t.Fatal(err)
		}
		counts[show(t, row.Value)]++
	}
	if want := `map[{"n":1}:2 {"news":"weekly"}:5998]`; fmt.Sprint(counts) != want {
		t.Errorf("got %v, want %s", counts, want)
	}
}

func TestEmptyInnerMapsFromVersion8On(t *testing.T) {
	plain := Source{Name: "m.lua", Text: []byte(`local users = state.map("users")
		return { name = "m", version = 1, commands = { join = function(u) users:set(u, 1) end } }`)}
	badges := Source{Name: "m.lua", Text: []byte(`local users = state.map("users")
		local badges = state.map("badges", { of = users })
		return { name = "m", version = 2, commands = {
		  award = function(u, n, v) for i = 1, n do badges:of(u):set(i, v) end end,
		  leave = function(u) users:delete(u) end } }`)}
	for language, want := range map[uint32]string{7: "refused: rows of 'users' may have", 8: "{"} {
		l := &living{Machine: machineIn(t, plain, language), t: t}
		l.call("join", "ann")
		l.call("join", "bo")
		l.want(pushOver(t, l.Machine, badges), "{")
		l.call("award", "bo", 5000, true)
		l.call("award", "ann", 1, true)
		l.call("leave", "bo") // its rows are freed later
		l.want(rollbackOf(t, l.Machine), "refused: rows of 'users' ")
		l.call("award", "ann", 1)
		l.want(rollbackOf(t, l.Machine), want)
		if err := l.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
			t.Error(err)
		}
	}
}
