package session

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func (w *writer) byNode(of access.Content, content any) core.Entry {
	s := access.Stamp{Content: of, User: access.NodeUser}
	return w.entry(core.EntrySession, append(s.Append(nil), access.Encode(content)...))
}

func (w *writer) floor(history core.HistoryID, index core.Index, isEnabled bool) core.Entry {
	return w.byNode(access.OfFloor, access.Floor{History: history, Index: index, Enabled: isEnabled})
}

// asBorn stamps an entry of a session for a group without users.
func asBorn(user string, born, checked core.Index, e core.Entry) core.Entry {
	s := access.Stamp{Content: access.OfSession, Checked: checked, User: user, Born: born}
	e.Data = append(s.Append(nil), e.Data...)
	return e
}

// transcript is a log with its results.
type transcript struct {
	writer
	entries []core.Entry
	results []string
}

func (l *transcript) add(e core.Entry, want string) {
	l.entries, l.results = append(l.entries, e), append(l.results, want)
}

func TestGroupRefusesWhatWasCheckedBelowItsFloor(t *testing.T) {
	var l transcript
	l.add(l.floor(7, 0, false), "")
	l.add(l.plain("a"), "1")
	l.add(l.floor(7, 50, true), "")
	l.add(l.plain("a"), core.CodeUnauthenticated)
	l.add(as("ann", 49, "", l.plain("a")), access.CodeOutdated)
	l.add(as("ann", 50, "", l.plain("a")), "2")
	l.add(as(access.NodeUser, 0, "", l.plain("a")), "3")
	l.add(l.floor(7, 40, false), "") // it comes late
	l.add(as("ann", 49, "", l.plain("a")), access.CodeOutdated)
	l.add(l.floor(8, 20, true), "") // the cluster was recovered to an older state
	l.add(as("ann", 20, "", l.plain("a")), "4")
	l.add(l.floor(0, 90, false), access.CodeInvalid)
	l.add(l.floor(8, 21, false), "")
	l.add(l.plain("a"), "5")
	applyBothWays(t, l.entries, l.results)
}

func TestSessionsAndKeysOfAGroupWithoutUsersBelongToAUser(t *testing.T) {
	var l transcript
	long := strings.Repeat("u", access.MaxName) + ":" + strings.Repeat("s", access.MaxSubject)
	byEndUser := func(e core.Entry) core.Entry {
		s := access.Stamp{Content: access.OfSession, Checked: 40, User: long, Claims: "{}", Born: 1 << 63}
		e.Data = append(s.Append(nil), e.Data...)
		return e
	}
	l.add(l.in(Header{Op: OpKeyed, Key: core.CommandKey{User: "9/ann", Key: "k"}}, "a"), "1")
	l.add(l.floor(7, 10, true), "")
	l.add(asBorn("ann", 9, 10, l.open()), "id3")
	l.add(asBorn("ann", 9, 10, l.call(3, 1, 0, "a")), "2")
	l.add(asBorn("ann", 9, 10, l.keyed("k", "a")), "3") // not that of the anonymous client
	l.add(asBorn("bob", 9, 10, l.call(3, 1, 0, "a")), CodeExpired)
	l.add(l.floor(7, 20, true), "") // another user is removed
	l.add(asBorn("ann", 9, 20, l.call(3, 1, 0, "a")), "2")
	l.add(asBorn("ann", 9, 20, l.keyed("k", "a")), "3")
	l.add(l.floor(7, 30, true), "") // ann is removed, and added again
	l.add(asBorn("ann", 9, 20, l.keyed("k", "a")), access.CodeOutdated)
	l.add(asBorn("ann", 31, 31, l.call(3, 1, 0, "a")), CodeExpired)
	l.add(asBorn("ann", 31, 31, l.keyed("k", "a")), "4")
	l.add(byEndUser(l.open()), "id14")
	l.add(byEndUser(l.keyed("k", "a")), "5")
	l.add(byEndUser(l.keyed("k", "a")), "5")
	applyBothWays(t, l.entries, l.results)
}

func directoryLog() (l transcript) {
	change := func(c directory.Change) { l.add(l.byNode(access.OfDirectory, c), "") }
	l.add(l.change(access.AddUser, "root"), "")
	l.add(l.change(access.Enable, ""), "")
	change(directory.Change{Op: directory.OpEnable})
	change(directory.Change{Op: directory.OpAnnounce, Node: 1, Disk: 5, Zone: "a"})
	change(directory.Change{Op: directory.OpCreate, New: &directory.Group{
		ID: 9, Name: "shop", History: core.History{ID: 3}, Replicas: []core.NodeID{1}, Leader: 1,
		Seed: &directory.Seed{Node: 1, Disk: 5, History: 7, Install: []byte("script")},
	}})
	l.add(l.change(access.AddUser, "ann"), access.FloorFollows)
	l.add(l.change(access.SetPassword, "ann"), access.FloorFollows)
	l.add(l.change(access.GrantRole, "ann"), access.FloorFollows)
	l.add(l.change(access.RemoveUser, "bob"), access.CodeNotFound)
	l.add(l.change(access.RevokeRole, "ann"), access.FloorFollows)
	l.add(l.change(access.RemoveUser, "ann"), access.FloorFollows)
	l.add(l.change(access.Disable, ""), access.FloorFollows)
	l.add(l.change(access.SetPassword, "root"), access.FloorFollows)
	return l
}

func TestOnlyChangesThatTakeAwayRaiseTheFloor(t *testing.T) {
	m := Wrap(&tape{})
	var got []core.Index
	for _, e := range directoryLog().entries {
		apply(t, m, e)
		got = append(got, m.Directory().Floor)
	}
	if want := []core.Index{0, 0, 2, 2, 2, 2, 7, 7, 7, 10, 11, 12, 12}; !slices.Equal(got, want) ||
		m.Directory().Access {
		t.Errorf("got %v and access %v, want %v and false", got, m.Directory().Access, want)
	}
}

func TestSnapshotHasTheDirectory(t *testing.T) {
	l := directoryLog()
	m := applyBothWays(t, l.entries, l.results)
	whole, d := body(t, m), m.Directory()
	if g := d.Group(9); !bytes.HasPrefix(whole, []byte("TLOCKSE4")) || d.Floor != 12 || g == nil ||
		string(g.Seed.Install) != "script" {
		t.Fatalf("got %q with %s", whole[:8], directory.Encode(d))
	}
	for n := range bytes.LastIndexByte(whole, '}') + 1 {
		if err := Wrap(&tape{}).Restore(bytes.NewReader(whole[:n])); !errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("%d of %d bytes: got %v", n, len(whole), err)
		}
	}
	if err := m.Restore(bytes.NewReader(body(t, Wrap(&tape{})))); err != nil ||
		m.Directory().IsEnabled() {
		t.Errorf("a snapshot without a directory: got %v and %+v", err, m.Directory())
	}
}

func TestDirectoryAndFloorAreInDigests(t *testing.T) {
	seen := map[uint64]int{}
	for i, entry := range []func(*writer) core.Entry{
		func(w *writer) core.Entry { return w.floor(0, 0, false) }, // changes nothing
		func(w *writer) core.Entry { return w.floor(7, 5, false) },
		func(w *writer) core.Entry { return w.floor(7, 6, false) },
		func(w *writer) core.Entry { return w.floor(8, 5, false) },
		func(w *writer) core.Entry { return w.floor(7, 5, true) },
		func(w *writer) core.Entry {
			return w.byNode(access.OfDirectory, directory.Change{Op: directory.OpEnable})
		},
	} {
		m := Wrap(&tape{})
		apply(t, m, entry(new(writer)))
		digest := restored(t, m, &tape{}).Digest()
		if earlier, ok := seen[digest]; ok || digest != m.Digest() {
			t.Errorf("state %d: digests %x and %x; seen %v at %d", i, m.Digest(), digest, ok, earlier)
		}
		seen[digest] = i
	}
}
