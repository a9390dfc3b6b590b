package core_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestEncodingOfTransientMembers(t *testing.T) {
	const members = "\x01\x81\x01a\x03h:1\x09\x00\x00\x00\x00\x00\x00\x00" + "\x02\x44\x01b"
	m := withAPI("h:1")
	m.Level, m.Members[1].Transient = core.LevelTransient, true
	data, _ := m.AppendBinary(nil)
	got, _, err := core.DecodeMembership(data)
	if string(data) != "\x82\x06\x09"+members || err != nil || !got.Equal(m) {
		t.Errorf("got %q, and from it %+v, %v", data, got, err)
	}
	_, _, err = core.DecodeMembership([]byte("\x82\x06\x08" + members))
	if !errors.Is(err, core.ErrMembership) {
		t.Errorf("at feature level 8: got %v", err)
	}
	if !strings.Contains(m.String(), " transient=2 ") {
		t.Errorf("got %v, want the transient member", m)
	}
	if m.WithoutTransients().Members[1].Transient || !m.Members[1].Transient {
		t.Errorf("WithoutTransients keeps a flag, or modifies %+v", m.Members)
	}
}

func TestOnlyAnAcceptingReplyStatesTransient(t *testing.T) {
	for _, is := range []bool{false, true} {
		m := core.Message{Kind: core.MsgAppendReply}
		m.SetPromise(7)
		m.SetTransient(is)
		got, isStated := m.Transient()
		if promise, _ := m.Promise(); got != is || !isStated || promise != 7 {
			t.Errorf("%v: got %v, %v, and the promise %d", is, got, isStated, promise)
		}
	}
	m := core.Message{Kind: core.MsgAppendReply, Reject: true, Hint: core.Position{Term: 5}}
	m.SetTransient(true)
	if _, isStated := m.Transient(); isStated || m.Hint != (core.Position{Term: 5}) {
		t.Errorf("a rejection: got %v", m)
	}
}
