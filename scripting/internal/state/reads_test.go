package state

import (
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestRecordIsValidAfterEachRead uses only what release 0.4 has.
func TestRecordIsValidAfterEachRead(t *testing.T) {
	s := New([]string{"row", "page", "last", "many"})
	var r Record
	v := s.Live().RecordingRows(&r)
	v.Get(0, StringKey(nil, "k"))
	v.Page(nil, 1, "", "", 1)
	v.Last(2)
	if r.All != 0b111 || r.Whole != 0b110 || string(r.Rows) != "\x00\x02\x02k" {
		t.Errorf("got %03b, %03b and %q", r.All, r.Whole, r.Rows)
	}
	for i := range int64(maxRecorded) {
		if r.Whole != 0b110 {
			t.Fatalf("got %04b after %d more keys", r.Whole, i)
		}
		v.Get(3, IntegerKey(nil, i))
	}
	if r.Whole != 0b1110 {
		t.Errorf("got %04b after too many keys", r.Whole)
	}
}

// traced returns what a function reads of the present state.
func traced(s *Space, read func(*View)) *Trace {
	var r Trace
	read(Tracing(s.Live(), &r))
	r.Finish()
	return &r
}

func readAll(v *View) { VisitRange(v, Order{}, "", "") }

func TestAppendAndShiftTouchRanges(t *testing.T) {
	s := New([]string{"a"})
	for i, write := range []func(){
		func() { s.Append(0, StringKey(nil, "1"), value.AppendBool(nil, true)) },
		func() { s.Append(0, StringKey(nil, "2"), value.AppendBool(nil, true)) },
		func() { s.Shift(0, "", func(Pair) bool { return true }) },
	} {
		r := traced(s, readAll)
		write()
		if r.Whole == 0 && new(Checker).IsUntouched(s.Live(), r.Ranges) {
			t.Errorf("write %d is missed", i)
		}
	}
}

// TestKeysAreNotKeptWithoutFollowers empties a collection before a batch is full.
func TestKeysAreNotKeptWithoutFollowers(t *testing.T) {
	s := New([]string{"a"})
	traced(s, readAll)
	for range 3 {
		for i := range int64(maxNotedCut + 1) {
			s.Set(0, IntegerKey(nil, i), value.AppendBool(nil, true))
		}
		s.Cuts.Clear(0)
		s.Commit()
	}
	put(s, "k", 1)
	if s.collections[0].log.len() > 0 {
		t.Error("a write is kept")
	}
}

func TestTraceOfLongKeysIsSmall(t *testing.T) {
	s, key := New([]string{"a"}), StringKey(nil, strings.Repeat("k", value.MaxKey))
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	r := traced(s, func(v *View) {
		for range maxVisits {
			v.Get(0, key)
		}
	})
	runtime.GC()
	runtime.ReadMemStats(&after)
	if got := int64(after.HeapAlloc - before.HeapAlloc); got > 4<<20 || r.All != 1 {
		t.Errorf("it holds %d bytes", got)
	}
}
