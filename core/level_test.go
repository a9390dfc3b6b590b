package core_test

import (
	"encoding/hex"
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestLevelIsEncodedOnlyAboveTwo(t *testing.T) {
	one := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
	two := one.Place(func(core.Member) core.DiskID { return 7 })
	for i, c := range []struct {
		m    core.Membership
		want string
	}{
		{one, "01" + "010100"},
		{two.AtLevel(core.FeatureLevel2), "8102" + "0101000700000000000000"},
		{two.AtLevel(core.FeatureLevel3), "810603" + "0101000700000000000000"},
		{two.AtLevel(core.FeatureLevel4), "810604" + "0101000700000000000000"},
	} {
		data, _ := c.m.AppendBinary(nil)
		got, _, err := core.DecodeMembership(data)
		if hex.EncodeToString(data) != c.want || err != nil || !got.Equal(c.m) ||
			got.FeatureLevel() != core.FeatureLevel(i+1) {
			t.Errorf("level %d: got %x, which is %v, %v; want %s", i+1, data, got, err, c.want)
		}
	}
}

func TestInvalidLevelsAreRefused(t *testing.T) {
	const member = "0101000700000000000000"
	for _, text := range []string{
		"8106", "810600" + member, "810602" + member, "81060b" + member, "810403" + "010100",
	} {
		data, _ := hex.DecodeString(text)
		if m, _, err := core.DecodeMembership(data); !errors.Is(err, core.ErrMembership) {
			t.Errorf("%s: got %v, %v", text, m, err)
		}
	}
}

func TestLevelNeverDecreases(t *testing.T) {
	two := placed(1, 2, 3)
	three := two.AtLevel(core.FeatureLevel3)
	if err := three.Follows(two); err != nil {
		t.Error(err)
	}
	if two.Follows(three) == nil {
		t.Error("level 2 follows level 3")
	}
	if got := three.Enter(three.Members[:2]).Leave(); got.FeatureLevel() != core.FeatureLevel3 {
		t.Errorf("after a removal: got %v", got)
	}
}
