package session

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestCommandWithKeyIsAppliedOnce repeats commands in one batch, in several, and after a restore.
func TestCommandWithKeyIsAppliedOnce(t *testing.T) {
	for _, how := range []string{"together", "one by one", "restored in between"} {
		w, inner := &writer{}, &tape{}
		m := Wrap(inner)
		entries := []core.Entry{
			w.open(), w.keyed("k", "a"), w.keyed("k", "a"),
			w.keyed("k", "b"), // other arguments
			w.keyed("l", "a"), // another key
			w.in(Header{Op: OpKeyed, Key: core.CommandKey{User: "bob", Key: "k"}}, "b"), // another user
			w.keyed("m", "f"), w.keyed("m", "f"), // a failure is recorded as well
			w.call(1, 1, 0, "a"), w.keyed("k", "a"),
		}
		want := []string{"id1", "1", "1", CodeKeyReused, "2", "3", "refused", "refused", "5", "1"}
		var got []string
		if how == "together" {
			got = apply(t, m, entries...)
		}
		for i := 0; i < len(entries) && how != "together"; i++ {
			got = append(got, apply(t, m, entries[i])...)
			if how == "restored in between" {
				inner = &tape{}
				m = restored(t, m, inner)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", how, got, want)
		}
		// A command with a key belongs to no session.
		if want := []string{"0:a", "0:a", "0:b", "0:f", "1:a"}; !slices.Equal(inner.commands, want) {
			t.Errorf("%s: applied %v, want %v", how, inner.commands, want)
		}
	}
}

// TestKeyExpires repeats a command an hour after its first use, in the same batch or in another. A
// repetition does not extend the hour.
func TestKeyExpires(t *testing.T) {
	for _, isBatch := range []bool{false, true} {
		w, m := &writer{}, Wrap(&tape{})
		first := w.keyed("k", "a")
		w.index += KeyTime/1e9 - 1
		entries := []core.Entry{first, w.keyed("k", "a"), w.keyed("k", "a"), w.keyed("k", "b"),
			w.keyed("k", "a")}
		want := []string{"1", "1", "2", CodeKeyReused, "2"}
		var got []string
		if isBatch {
			got = apply(t, m, entries...)
		}
		for i := 0; i < len(entries) && !isBatch; i++ {
			got = append(got, apply(t, m, entries[i])...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("batch %v: got %v, want %v", isBatch, got, want)
		}
		if twin := restored(t, m, &tape{}); twin.keys.bytes != m.keys.bytes || len(m.keys.queue) != 1 {
			t.Errorf("batch %v: %d bytes, restored %d", isBatch, m.keys.bytes, twin.keys.bytes)
		}
	}
}

// TestKeysLeaveNoTrace checks that a table whose keys have expired is as if it never had any.
func TestKeysLeaveNoTrace(t *testing.T) {
	w, m := &writer{}, Wrap(&nothing{})
	before, sums := body(t, m), m.Digests(nil)
	for i := range 1000 {
		apply(t, m, w.keyed(fmt.Sprint(i), "a"))
	}
	if bytes.HasPrefix(body(t, m), []byte(magic)) || len(m.Digests(nil)) != len(sums)+1 {
		t.Error("a snapshot with keys has the format of one without")
	}
	w.index += KeyTime / 1e9
	apply(t, m, w.in(Header{Op: OpClose, Session: 1}, ""))
	k := &m.keys
	if got := body(t, m); !bytes.Equal(got, before) || !slices.Equal(m.Digests(nil), sums) {
		t.Errorf("got %q, %v, want %q, %v", got, m.Digests(nil), before, sums)
	}
	if k.bytes != 0 || k.older != 0 || k.digest != 0 || len(k.byName) != 0 || cap(k.queue) != 0 {
		t.Errorf("got %+v", k)
	}
}

// TestKeysAreLimited fills the table: new keys are refused with the limits, known ones are not.
func TestKeysAreLimited(t *testing.T) {
	full := fmt.Sprintf("at most %d, with %d bytes", MaxKeys, MaxKeysBytes)
	check := func(t *testing.T, m *Machine, e core.Entry, want string) {
		t.Helper()
		results, err := m.Apply(nil, []core.Entry{e})
		if err != nil {
			t.Fatal(err)
		}
		f := results[0].Failure
		if want == "" && f != nil || want != "" && (f == nil || f.Code != CodeKeysFull ||
			!strings.Contains(f.Message, want)) {
			t.Errorf("got %v, want %q", f, want)
		}
	}
	t.Run("in number", func(t *testing.T) {
		w, m := &writer{}, Wrap(&nothing{})
		at := func(e core.Entry) core.Entry { e.Time = 1; return e }
		apply(t, m, at(w.open()), at(w.keyed("old", "a")))
		m.most.keys = 1 // quicker than so many keys
		check(t, m, at(w.keyed("new", "a")), "at most 1, with")
		check(t, m, at(w.keyed("old", "a")), "")
		check(t, m, at(w.call(1, 1, 0, "a")), "") // sessions are not affected
		late := w.keyed("new", "a")
		late.Time = KeyTime + 2
		check(t, m, late, "")
	})
	t.Run("in bytes", func(t *testing.T) {
		w := &writer{index: evictEvery - 1}
		m := Wrap(&fixed{result: core.Result{Value: make([]byte, MaxValueBytes)}})
		for i := range 5 {
			check(t, m, w.keyed(fmt.Sprint(i), "a"), "") // the limit is checked per block
		}
		w.index = 2*evictEvery - 1
		check(t, m, w.keyed("new", "a"), full)
		check(t, m, w.keyed("0", "a"), "")
		w.index += KeyTime / 1e9
		check(t, m, w.keyed("new", "a"), "")
	})
}

// goldenKeys is a snapshot with a key, as it was written when the format was made.
const goldenKeys = "TLOCKSE2\x00\x02" +
	"\x03ann\x01k\x01\x80\xa8\xd6\xb9\x07" +
	"\xca\x97\x81\x12\xca\x1b\xbd\xca\xfa\xc21\xb3\x9a#\xdcM\x00\x011" +
	"\x03ann\x01l\x02\x80\xd0\xac\xf3\x0e" +
	"%/\x10\xc86\x10\xeb\xca\x1a\x05\x9c\v\xae\x82U\xeb\x01\arefused\x01f" +
	"0:a\n0:f\n"

func TestFormatOfKeysIsAsRecorded(t *testing.T) {
	w, m := &writer{}, Wrap(&tape{})
	apply(t, m, w.keyed("k", "a"), w.keyed("l", "f"))
	if got := string(body(t, m)); got != goldenKeys {
		t.Errorf("got  %q\nwant %q", got, goldenKeys)
	}
	for n := range len(goldenKeys) - len("0:a\n0:f\n") {
		if err := Wrap(&tape{}).Restore(strings.NewReader(goldenKeys[:n])); err == nil {
			t.Errorf("a snapshot cut at %d was restored", n)
		}
	}
	long := strings.Repeat("k", core.MaxKeyLength)
	apply(t, m, w.in(Header{Op: OpKeyed, Key: core.CommandKey{User: long, Key: long}}, "a"))
	restored(t, m, &tape{})
}

// TestReleasedRejectionsStay checks entries that the first released version rejected, also those
// that begin with the operation of keys.
func TestReleasedRejectionsStay(t *testing.T) {
	w, inner := &writer{}, &tape{}
	m := Wrap(inner)
	for b := range math.MaxUint8 + 1 {
		for _, rest := range []string{"", "\x00\x00\x00a", "\x03ann\x01ka", "\x01\x01\x00a"} {
			if b >= int(OpOpen) && b <= int(OpClose) {
				continue
			}
			e := w.entry(core.EntrySession, append([]byte{byte(b)}, rest...))
			if got := apply(t, m, e); got[0] != CodeHeader {
				t.Errorf("%q: got %v", e.Data, got)
			}
		}
	}
	if len(inner.commands) > 0 || !bytes.HasPrefix(body(t, m), []byte(magic)) {
		t.Errorf("applied %q", inner.commands)
	}
}

// TestSetBackLetsKeysAndSessionsExpire in a new history whose time is earlier.
func TestSetBackLetsKeysAndSessionsExpire(t *testing.T) {
	w, m := &writer{}, Wrap(&tape{})
	at := func(time int64, e core.Entry) core.Entry { e.Time = time; return e }
	apply(t, m, at(900*KeyTime, w.open()), at(900*KeyTime, w.keyed("k", "a")))
	m.SetBack(KeyTime)
	if again := restored(t, m, &tape{}); again.Digest() != m.Digest() {
		t.Errorf("got the digest %d, and %d from a snapshot", m.Digest(), again.Digest())
	}
	got := apply(t, m, at(2*KeyTime, w.keyed("k", "a")), at(2*KeyTime+1, w.keyed("k", "a")))
	if !slices.Equal(got, []string{"1", "2"}) || m.table.oldest != nil {
		t.Errorf("got %v, and the session %+v", got, m.table.oldest)
	}
}

// TestCommandThatWaitsLeavesItsKeyFree also restores a snapshot that has the key twice.
func TestCommandThatWaitsLeavesItsKeyFree(t *testing.T) {
	w := &writer{}
	entries := []core.Entry{
		w.keyed("k", "wait"), w.keyed("k", "wait"), w.keyed("k", "a"), w.keyed("k", "a"),
		w.keyed("k", "wait"),
	}
	want := []string{codeWaits, codeWaits, "3", "3", CodeKeyReused}
	together, single := Wrap(&tape{}), Wrap(&tape{})
	if got := apply(t, together, entries...); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for i, e := range entries {
		if got := apply(t, single, e); got[0] != want[i] {
			t.Errorf("entry %d: got %v, want %v", i, got, want[i])
		}
		single = restored(t, single, &tape{})
	}
	if single.Digest() != together.Digest() {
		t.Error("the digest depends on batches")
	}
}

// A key stays in the table until the next entry, which then runs its command again.
func TestKeeperDoesNotKnowAKeyThatTheNextEntryExpires(t *testing.T) {
	w, m, k := &writer{}, Wrap(&tape{}), NewKeeper(MaxKeysBytes)
	first := w.keyed("k", "a")
	apply(t, m, first)
	for age, want := range map[int64]bool{0: true, KeyTime - 60e9: true, KeyTime: false} {
		if got := k.Knows(m, core.RequestKeyed, first.Data, first.Time+age); got != want {
			t.Errorf("after %d s: got %v, want %v", age/1e9, got, want)
		}
	}
}
