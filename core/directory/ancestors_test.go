package directory

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestAncestorsKeepTheFirstAndTheNewest(t *testing.T) {
	var saved []core.HistoryID
	for h := range core.HistoryID(40) {
		saved = new(Directory).AncestorsAfter(h+1, saved)
	}
	if len(saved) != maxAncestors || saved[0] != 40 || saved[14] != 26 || saved[15] != 1 {
		t.Errorf("after 40 restores: got %v", saved)
	}
	d := &Directory{Groups: []*Group{{History: core.History{ID: 41, After: 40}, Ancestors: saved}}}
	if got := d.AncestorsAfter(27, nil); !slices.Equal(got, []core.HistoryID{27, 26, 1}) {
		t.Errorf("a copy from an old backup: got %v", got)
	}
}

func TestRecoveryOfAllMachinesRecordsAncestors(t *testing.T) {
	for _, ofCopy := range [][]core.HistoryID{nil, {77}} { // nil: the feature level may be lower
		d := after(t, new(Directory), Change{Op: OpEnable})
		for _, id := range ids(1, 2, 3) {
			d = after(t, d, Change{Op: OpAnnounce, Node: id, Disk: 101})
		}
		d = after(t, d, creation(10, "shop", func(g *Group) { g.History.ID = 77 }),
			reportOf(10, 1, 1, 2, 3), creation(20, "copy", func(g *Group) { g.Ancestors = ofCopy }))
		for i := range core.HistoryID(2) {
			d = after(t, d, Change{
				Op: OpContinue, Group: 10, Epoch: d.Group(10).Epoch + 1, Replicas: ids(1, 2, 3),
				History: core.History{ID: 78 + i, After: 77 + i},
			})
		}
		if got, want := d.Group(10).Lineage(), []core.HistoryID{79, 78, 77}; !slices.Equal(got,
			want[:2+len(ofCopy)]) {
			t.Errorf("beside a copy with the ancestors %v: got %v", ofCopy, got)
		}
	}
}

func TestAncestorsInRequestsAreChecked(t *testing.T) {
	many := slices.Repeat([]core.HistoryID{1}, maxAncestors+1)
	for want, r := range map[string]Request{
		"takes no ancestors": {Verb: Create, Name: "a", Ancestors: []core.HistoryID{1}},
		"at most 16":         {Verb: Restore, Name: "a", Ancestors: many},
	} {
		if _, err := DecodeRequest(Encode(r)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
