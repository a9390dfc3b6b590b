package core_test

import (
	"encoding/hex"
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// atEpoch returns a membership of a group of the directory.
func atEpoch(epoch uint64, disks ...core.DiskID) core.Membership {
	m := placed(disks...).AtLevel(core.FeatureLevel3)
	m.Epoch = epoch
	return m
}

func TestEpochIsEncoded(t *testing.T) {
	m := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter, Disk: 7}}, Placed: true,
		Level: core.FeatureLevel3, Epoch: 300}
	const member = "0101000700000000000000"
	data, _ := m.AppendBinary(nil)
	if got, want := hex.EncodeToString(data), "810e03"+"ac02"+member; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, _, err := core.DecodeMembership(data); err != nil || got.Epoch != 300 || !got.Equal(m) {
		t.Errorf("got %v, %v, want %v", got, err, m)
	}
	for name, text := range map[string]string{
		"zero": "810e03" + "00" + member, "cut short": "810e03" + "ac",
		"no level": "810a" + "01" + member,
	} {
		data, _ := hex.DecodeString(text)
		if got, _, err := core.DecodeMembership(data); !errors.Is(err, core.ErrMembership) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, core.ErrMembership)
		}
	}
}

func TestEpochNeverDecreases(t *testing.T) {
	for _, c := range []struct {
		before, after uint64
		follows       bool
	}{{2, 2, true}, {2, 5, true}, {2, 1, false}, {2, 0, false}, {0, 1, false}} {
		err := atEpoch(c.after, 7, 8, 9).Follows(atEpoch(c.before, 7, 8, 9))
		if (err == nil) != c.follows {
			t.Errorf("epoch %d after %d: got %v", c.after, c.before, err)
		}
	}
}

func TestNodeReturnsToAGroupWithAnEpoch(t *testing.T) {
	all := atEpoch(1, 7, 8, 9)
	left := all.Enter(all.Members[:2]).Leave()
	if left.Gone(3) || left.Epoch != 1 {
		t.Fatalf("got %v, want epoch 1 and no retired id", left)
	}
	back := left.Enter(append(left.Members, core.Member{ID: 3, Role: core.Learner}))
	if err := errors.Join(back.Check(), back.Follows(left)); err != nil {
		t.Error(err)
	}
	left.Retired.IDs = []core.NodeID{3}
	if left.Check() == nil {
		t.Errorf("%v is valid", left)
	}
}
