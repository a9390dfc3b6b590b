package directory

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// restored waits for the machines bank and shop, and has nodes 1 to 3.
func restored(t *testing.T) *Directory {
	d := Awaiting(7, []*Group{
		{ID: 5, Name: "shop", History: core.History{ID: 50}, Replicas: ids(4, 5, 6), Like: "bank"},
		{ID: 15, Name: "bank", History: core.History{ID: 60}, Replicas: ids(4)},
	})
	for _, id := range ids(1, 2, 3) {
		d = after(t, d, Change{Op: OpAnnounce, Node: id, Disk: core.DiskID(100 + id)})
	}
	return d
}

func wantUnrestored(t *testing.T, d *Directory, want ...string) {
	t.Helper()
	var got []string
	for _, g := range d.Unrestored {
		got = append(got, g.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the unrestored machines %v, want %v", got, want)
	}
	checkRoundTrip(t, d)
}

func TestMachineIsUnrestoredUntilItIsReady(t *testing.T) {
	d := restored(t)
	if g := d.Awaited("shop"); len(d.Groups) > 0 || g.State != Unrestored || g.History.ID != 50 ||
		len(g.Replicas) != 3 || g.Like != "bank" {
		t.Errorf("got %s", Encode(d))
	}
	wantUnrestored(t, d.WithFloor(20, true), "bank", "shop")
	d = after(t, d, creation(10, "shop"))
	wantUnrestored(t, d, "bank", "shop")
	wantUnrestored(t, after(t, d, Change{Op: OpFail, Group: 10}), "bank", "shop")
	d = after(t, d, reportOf(10, 1, 1, 2, 3))
	wantUnrestored(t, d, "bank")
	if all := d.Machines(); len(all) != 2 || all[0].State != Unrestored || all[1].State != Ready {
		t.Errorf("got the machines %s", Encode(all))
	}
	shop, _ := d.Unmark("shop")
	bank, _ := d.Unmark("bank")
	wantUnrestored(t, after(t, d, shop, Change{Op: OpDrop, Group: 10}), "bank")
	wantUnrestored(t, after(t, d, bank))
}

// Earlier versions digest the parts as they are, and reject fields that they do not know.
func TestMarksHaveTheFormatOfDroppedGroups(t *testing.T) {
	d := Awaiting(7, []*Group{{ID: 5, Name: "shop", History: core.History{ID: 1}, Replicas: ids(4)}})
	const head = `{"index":7,"groups":1}`
	const mark = `{"id":5,"name":"shop","state":"dropped","history":{"history":"0000000000000001"},` +
		`"epoch":0,"settled":0,"changed_ns":0,"replicas":[0],"leader":0,` +
		`"removed":[{"node":0,"epoch":0}]}`
	digest := strictjson.DigestOfText([]byte(head)) ^ strictjson.DigestOfText([]byte(mark))
	if got := string(encodeLines(d)); got != head+"\n"+mark || d.Digest() != digest {
		t.Errorf("got %s with the digest %d, want %s\n%s with %d", got, d.Digest(), head, mark, digest)
	}
}
