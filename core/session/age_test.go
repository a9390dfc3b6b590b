package session

import (
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// aged returns an entry with a key and its age, at a time in minutes.
func (w *writer) aged(minutes int64, key string, a KeyAge) core.Entry {
	e := w.in(Header{Op: OpKeyed, Key: core.CommandKey{Key: key}, Age: a}, "a")
	e.Time = minutes * int64(time.Minute)
	return e
}

func TestKeyThatMayBeForgottenIsRefused(t *testing.T) {
	const minute = 60_000
	w, m := &writer{}, Wrap(&tape{})
	m.SetLevel(core.LevelKeyAge)
	got := apply(t, m,
		w.aged(100, "k", KeyAge{Since: 100 * minute}),
		w.aged(159, "k", KeyAge{MS: 59 * minute, Since: 100 * minute}), // old, but known
		w.aged(161, "k", KeyAge{MS: 61 * minute}),
		w.aged(161, "k", KeyAge{MS: 61 * minute, Since: 900 * minute}), // the client's clock is ahead
		w.aged(161, "k", KeyAge{MS: minute, Since: 100 * minute}),      // it has waited in a queue
		w.aged(161, "l", KeyAge{MS: 57 * minute, Since: 104 * minute}),
		w.aged(162, "k", KeyAge{Since: 162 * minute}), // the refusals have left the key free
	)
	want := []string{"1", "1", CodeKeyForgotten, CodeKeyForgotten, CodeKeyForgotten, "2", "3"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAgeOfAKeyChangesNothingBelowItsLevel(t *testing.T) {
	w, m := &writer{}, Wrap(&tape{})
	m.SetLevel(core.LevelKeyAge - 1)
	before := m.Digest()
	got := apply(t, m, w.aged(1, "k", KeyAge{MS: 1}))
	if got[0] != CodeHeader || m.Digest() != before {
		t.Errorf("got %v and the digest %x, want %s and %x", got, m.Digest(), CodeHeader, before)
	}
}

func TestFormatOfTheAgeOfAKey(t *testing.T) {
	const key = "\x04TLOCKEY\x01u\x01k"
	h := Header{Op: OpKeyed, Key: core.CommandKey{User: "u", Key: "k"}, Age: KeyAge{MS: 5, Since: 300}}
	data, _ := h.AppendBinary(nil)
	if want := "\x04TLKEYAGE\x05\xac\x02" + key; string(data) != want {
		t.Errorf("got %q, want %q", data, want)
	}
	if got, command, err := Decode(append(data, 'a')); got != h || string(command) != "a" {
		t.Errorf("got %+v, %q and %v", got, command, err)
	}
	if got, _, _ := DecodeKey(data); got != h.Key {
		t.Errorf("got the key %+v, want %+v", got, h.Key)
	}
	for _, bad := range []string{"", "\x05", "\x05\x05", "\x00\x00" + key,
		"\x05\xff\xff\xff\xff\xff\xff\xff\x7f" + key} {
		if _, _, err := Decode([]byte(keyAgeMark + bad)); err == nil {
			t.Errorf("%q: got no error", bad)
		}
	}
}

func TestRefusalHasItsTime(t *testing.T) {
	const now = 1_800_000_000e9
	if at, ok := TimeOfRefusal(KeyAge{Since: 1}.Refusal(now)); !ok || at.UnixNano() != now {
		t.Errorf("got %v and %v", at, ok)
	}
}
