package directory

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func resizing(epoch uint64, replicas ...core.NodeID) Change {
	return Change{Op: OpResize, Group: 10, Epoch: epoch, Replicas: replicas, Leader: replicas[0]}
}

func TestResizeOnlyAddsOrOnlyRemoves(t *testing.T) {
	d := fixture(t)
	grown := after(t, d, resizing(1, 1, 2, 3, 4, 5))
	shrunk := after(t, d, resizing(1, 2), reportOf(10, 2, 2))
	if g := shrunk.Group(10); g.IsMoving() || !slices.Equal(g.Holders, ids(2)) || len(g.Removed) != 2 {
		t.Errorf("got %s, want it on node 2, with two removals", Encode(g))
	}
	for _, c := range []struct {
		d      *Directory
		change Change
		code   string
	}{
		{d, resizing(1, 1, 2, 3), CodeInvalid},
		{d, resizing(1, 4), CodeInvalid},
		{d, resizing(1, 1, 2, 4, 5), CodeInvalid},
		{d, resizing(0, 1), CodeOutdated},
		{d, resizing(1, 1, 2, 3, 4, 9), CodeOutdated},
		{grown, resizing(2, 1), CodePending},
		{after(t, d, moveAndBack), resizing(1, 1), CodePending},
		{shrunk, resizing(2, 1, 2, 4), CodePending},
	} {
		if _, f := next(c.d, c.change); f == nil || f.Code != c.code {
			t.Errorf("%s: got %v, want %s", Encode(c.change), f, c.code)
		}
	}
}

func TestSetIsChecked(t *testing.T) {
	for fields, want := range map[string]string{
		`"set","name":"a","max_size":0`:                "",
		`"set","name":"default","max_size":1024`:       "",
		`"set","name":"a"`:                             "nothing to set",
		`"set","name":"a","max_size":1023`:             "must be from 1KiB",
		`"create","name":"a","max_size":-1`:            "must be from 1KiB",
		`"set","name":"a","max_size":9007199254740992`: "must be from 1KiB",
		`"set","name":"default","replicas":3`:          "every node holds",
		`"set","name":"A","replicas":3`:                "lower-case",
		`"restore","name":"a","max_size":1024`:         "takes no max_size",
	} {
		_, err := DecodeRequest([]byte(`{"verb":` + fields + `}`))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestWantedReplicasStayUntilTheyAreReachedOrAccepted(t *testing.T) {
	d := new(*fixture(t))
	d.Groups = slices.Clone(d.Groups)
	g := *d.Group(10)
	g.Wanted = 5
	d.set(g)
	grow := resizing(1, 1, 2, 3, 4, 5)
	for name, c := range map[string]struct {
		changes []Change
		want    int
	}{
		"growing":   {[]Change{grow}, 5},
		"grown":     {[]Change{grow, reportOf(10, 2, 1, 2, 3, 4, 5)}, 0},
		"cancelled": {[]Change{grow, {Op: OpCancel}, reportOf(10, 3, 1, 2, 3)}, 5},
		"shrunk":    {[]Change{resizing(1, 2), reportOf(10, 2, 2)}, 0},
		"accepted":  {[]Change{{Op: OpAccept, Group: 10, Epoch: 1}}, 0},
		"postponed": {[]Change{{Op: OpAccept, Group: 10, Epoch: 1, Wanted: 7}}, 7},
	} {
		if got := after(t, d, c.changes...).Group(10).Wanted; got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
