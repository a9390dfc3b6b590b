package script

import (
	"strconv"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// usesSecond is an interpreter whose functions use collection 1.
type usesSecond struct {
	Interpreter
	s *Script
}

func (usesSecond) Reset() {}

func (u usesSecond) Invoke(Kind, string, *Call) core.Result {
	u.s.Uses(1)
	return core.Result{}
}

func TestPrefetchLearnsKeysOfCollectionsInUse(t *testing.T) {
	space := state.New([]string{"unused", "used"})
	for i := range 2 * (cachedRows + 1) {
		space.Set(i%2, state.StringKey(nil, strconv.Itoa(i/2)), value.AppendBool(nil, true))
	}
	space.Commit()
	var reads state.Reads
	s := New()
	s.Interpreter, s.View = usesSecond{s: s}, space.Live().Recording(&reads)
	s.Commands = map[string]Signature{"f": {Variadic: true}}
	data := []byte("\x94\xa1f\xa2no\xa17\x93\x01\xa18\xa19") // f("no", "7", {1, "8", "9"})
	c, err := OpenCall(data)
	for range sampleEvery {
		s.Answer(Command, &c, err)
	}
	if got := s.ahead.guesses["f"]; got == nil || *got != (guess{0, 2, 2}) || reads != 0 {
		t.Fatalf("got the guess %v and recorded reads %b", got, reads)
	}
	s.Prefetch(s.View, &c)
	if string(s.ahead.keys) != "\x027\x028\x029" {
		t.Errorf("got the keys %q", s.ahead.keys)
	}
	for n := range data { // calls that end early
		c, _ := OpenCall(data[:n])
		s.Prefetch(s.View, &c)
	}
	s.EndPrefetch(s.View)
	if s.ahead.n != 0 {
		t.Errorf("%d keys are left", s.ahead.n)
	}
}
