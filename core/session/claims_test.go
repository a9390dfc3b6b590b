package session

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

const acme, globex = `{"tenant":"acme"}`, `{"tenant":"globex"}`

// withClaims stamps an entry for the end user app:ann.
func withClaims(claims string, e core.Entry) core.Entry {
	s := access.Stamp{Content: access.OfSession, User: "app:ann", Claims: claims}
	e.Data = append(s.Append(nil), e.Data...)
	return e
}

// TestResultIsReturnedOnlyForItsClaims applies a log in one batch, and with a restore after each
// entry.
func TestResultIsReturnedOnlyForItsClaims(t *testing.T) {
	const withRole = `{"role":"clerk","tenant":"acme"}` // the issuer passes on another claim
	w := &writer{}
	rows := []struct {
		entry core.Entry
		want  string
	}{
		{withClaims(acme, w.open()), "id1"},
		{withClaims(acme, w.keyed("k", "a")), "1"},
		{withClaims(globex, w.keyed("k", "a")), CodeKeyReused},
		{withClaims("{}", w.keyed("k", "a")), CodeKeyReused},
		{withClaims(withRole, w.keyed("k", "a")), CodeKeyReused},
		{withClaims(acme, w.keyed("k", "a")), "1"},
		{withClaims("{}", w.keyed("failed", "f")), "refused"},
		{withClaims(acme, w.keyed("failed", "f")), CodeKeyReused},
		{withClaims(acme, w.keyed("free", "wait")), codeWaits},
		{withClaims(globex, w.keyed("free", "a")), "4"},
		{withClaims(acme, w.keyed("free", "a")), CodeKeyReused},

		{withClaims(acme, w.call(1, 1, 0, "a")), "5"},
		{withClaims(globex, w.call(1, 1, 0, "a")), CodeExpired},
		{withClaims(withRole, w.call(1, 1, 0, "a")), CodeExpired},
		{withClaims(globex, w.call(1, 2, 0, "a")), "6"}, // tenants may share a session
		{withClaims(acme, w.call(1, 2, 0, "a")), CodeExpired},
		{withClaims(acme, w.call(1, 1, 0, "a")), "5"},
		{withClaims(globex, w.call(1, 2, 1, "a")), "6"},
		{w.call(1, 2, 1, "a"), "6"}, // without access control, a session has no owner
	}
	var entries []core.Entry
	var want []string
	stepped := atLevel(core.LevelResultClaims, &tape{})
	for _, row := range rows {
		entries, want = append(entries, row.entry), append(want, row.want)
		if got := apply(t, stepped, row.entry)[0]; got != row.want {
			t.Errorf("entry %d: got %s, want %s", row.entry.Index, got, row.want)
		}
		stepped = restored(t, stepped, &tape{})
		stepped.SetLevel(core.LevelResultClaims)
	}
	together := atLevel(core.LevelResultClaims, &tape{})
	if got := apply(t, together, entries...); !slices.Equal(got, want) {
		t.Errorf("in one batch:\n got %v\nwant %v", got, want)
	}
	if !bytes.Equal(body(t, together), body(t, stepped)) || together.Digest() != stepped.Digest() {
		t.Error("the state depends on batches or restores")
	}
}

// A client sends a command again in a new session if the answer has a time for UnappliedFor.
func TestOtherClaimsDoNotShowThatACommandIsUnapplied(t *testing.T) {
	w, m := &writer{}, atLevel(core.LevelResultClaims, &tape{})
	m.RememberClosed(new(remembering))
	apply(t, m, withClaims(acme, w.open()), withClaims(acme, w.call(1, 1, 0, "a")))
	results, err := m.Apply(nil, []core.Entry{withClaims(globex, w.call(1, 1, 0, "a"))})
	if err != nil || results[0].Failure == nil || UnappliedFor(results[0].Failure) != 0 {
		t.Errorf("got %v, %v", results, err)
	}
}

// ofAcme returns the entries by which the tenant acme records a reply and a key.
func (w *writer) ofAcme() []core.Entry {
	return []core.Entry{
		withClaims(acme, w.open()), withClaims(acme, w.call(1, 1, 0, "a")),
		withClaims(acme, w.keyed("k", "a")),
	}
}

// The snapshot and the digest that version 0.8 has after writer.ofAcme.
const (
	goldenWithoutClaims = "TLOCKSE3\x01\aapp:ann\x01\x02\x80\xd0\xac\xf3\x0e\x00\x01\x01\x00\x011" +
		"\x01\aapp:ann\x01k\x03\x80\xf8\x82\xad\x16" +
		"\xca\x97\x81\x12\xca\x1b\xbd\xca\xfa\xc21\xb3\x9a#\xdcM\x00\x012" +
		`1{"enabled":false,"index":0,"users":0,"records":0}` + "1:a\n0:a\n"
	digestWithoutClaims uint64 = 0xdbf986d141bab17b
)

func TestResultsFromBeforeTheUpgradeServeAllClaims(t *testing.T) {
	w, replayed, loaded := &writer{}, atLevel(core.FeatureLevel8, &tape{}), Wrap(&tape{})
	apply(t, replayed, w.ofAcme()...)
	if got := string(body(t, replayed)); got != goldenWithoutClaims {
		t.Errorf("got  %q\nwant %q", got, goldenWithoutClaims)
	}
	if err := loaded.Restore(strings.NewReader(goldenWithoutClaims)); err != nil {
		t.Fatal(err)
	}
	for _, m := range []*Machine{replayed, loaded} {
		if got := m.Digest(); got != digestWithoutClaims {
			t.Errorf("got the digest %#x, want %#x", got, digestWithoutClaims)
		}
		for _, level := range []core.FeatureLevel{core.FeatureLevel8, core.FeatureLevel9} {
			m.SetLevel(level)
			got := apply(t, m,
				withClaims(globex, w.call(1, 1, 0, "a")), withClaims(globex, w.keyed("k", "a")),
				withClaims(acme, w.call(1, 1, 0, "a")), withClaims(acme, w.keyed("k", "a")))
			if want := []string{"1", "2", "1", "2"}; !slices.Equal(got, want) {
				t.Errorf("level %d: got %v, want %v", level, got, want)
			}
		}
	}
}

func TestSnapshotWithClaimsKeepsItsFormat(t *testing.T) {
	const claims = "\x02\xa0\xc5\xe0\xca\xfa\x8a\xc0\xa8\xb9\x01" // of acme
	m := atLevel(core.LevelResultClaims, &tape{})
	apply(t, m, new(writer).ofAcme()...)
	want := strings.NewReplacer("\x00\x011", claims+"\x00\x011", "\x00\x012", claims+"\x00\x012").
		Replace(goldenWithoutClaims)
	if got := string(body(t, m)); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	for n := range len(want) - len("1:a\n0:a\n") {
		if err := Wrap(&tape{}).Restore(strings.NewReader(want[:n])); err == nil {
			t.Errorf("a snapshot cut at %d was restored", n)
		}
	}
}

func TestDigestsCoverTheClaims(t *testing.T) {
	ofClaims := func(claims string) *Machine {
		w, m := &writer{}, atLevel(core.LevelResultClaims, &tape{})
		apply(t, m, w.open(), withClaims(claims, w.call(1, 1, 0, "a")),
			withClaims(claims, w.keyed("k", "a")))
		return m
	}
	a, b := ofClaims(acme), ofClaims(globex)
	if a.table.digest == b.table.digest || a.keys.digest == b.keys.digest {
		t.Errorf("got %v and %v", a.Digests(nil), b.Digests(nil))
	}
}

func TestOrderOfAListIsIgnoredFromItsLevelOn(t *testing.T) {
	const first, second = `{"groups":["b","a"]}`, `{"groups":["a","b"]}`
	w, m := &writer{}, atLevel(core.LevelUnorderedClaims-1, &tape{})
	got := apply(t, m, w.open(), withClaims(first, w.keyed("old", "a")),
		withClaims(second, w.keyed("old", "a")))
	m.SetLevel(core.LevelUnorderedClaims)
	got = append(got, apply(t, m, withClaims(first, w.keyed("old", "a")),
		withClaims(first, w.keyed("new", "a")), withClaims(second, w.keyed("new", "a")),
		withClaims(`{"groups":["a"]}`, w.keyed("new", "a")),
		withClaims(second, w.call(1, 1, 0, "a")), withClaims(first, w.call(1, 1, 0, "a")))...)
	want := []string{"id1", "1", CodeKeyReused, "1", "2", "2", CodeKeyReused, "3", "3"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestSortedClaims has results that must never change, because their hashes are replicated.
func TestSortedClaims(t *testing.T) {
	for text, want := range map[string]string{
		`{"b":[2,1],"a":[]}`:              `{"b":[1,2],"a":[]}`,
		`{"realm":{"roles":["y","x"]}}`:   `{"realm":{"roles":["x","y"]}}`,
		`{"a":[{"k":[3,2]},{"k":[4,1]}]}`: `{"a":[{"k":[1,4]},{"k":[2,3]}]}`,
		`{"a":["z\",[b","\\","]"]}`:       `{"a":["\\","]","z\",[b"]}`,
		`{"a":"[2,1]","b":[1,1,"1"]}`:     `{"a":"[2,1]","b":["1",1,1]}`,

		`{"a":[2,1`: `{"a":[1,2`, `["\`: `["\`, `[`: `[`, `],[`: `],[`,
	} {
		if got, rest := cutSorted(text); got+rest != want {
			t.Errorf("%s: got %s, want %s", text, got+rest, want)
		}
	}
}
