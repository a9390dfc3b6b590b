package replay_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/replay"
)

func TestCandidateDrawsTheNumbersOfTheRunningScript(t *testing.T) {
	src := scripting.Source{Name: "d.lua", Text: []byte(`return { name = "d", version = 1,
	  commands = { roll = function() return math.random() end } }`)}
	for _, language := range []uint32{12, 13} {
		p := newTape(t, src, language)
		p.call("roll")
		m, e := p.open(src), p.entries[0]
		m.SetLevel(core.LevelLanguage13)
		c := replay.Compare(m, src)
		c.Next(&e.Entry)
		p.repeat(m, &e)
		if r, err := c.End(new(p.next())); err != nil || r.Calls != 1 || r.Differ != 0 {
			t.Errorf("version %d: got %+v, %v", language, r, err)
		}
	}
}
