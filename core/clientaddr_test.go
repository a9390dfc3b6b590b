package core_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func withAPI(api string) core.Membership {
	return core.Membership{Placed: true, Level: core.FeatureLevel3, Members: []core.Member{
		{ID: 1, Role: core.Voter, Addr: "a", API: api, Disk: 9}, {ID: 2, Role: core.Learner, Addr: "b"},
	}}
}

func TestEncodingOfAddressesForClients(t *testing.T) {
	const want = "\x82\x06\x03" +
		"\x01\x81\x01a\x03h:1\x09\x00\x00\x00\x00\x00\x00\x00" + "\x02\x04\x01b"
	m := withAPI("h:1")
	data, _ := m.AppendBinary(nil)
	got, rest, err := core.DecodeMembership(data)
	if string(data) != want || err != nil || len(rest) > 0 || !got.Equal(m) {
		t.Errorf("got %q, and from it %+v, %v", data, got, err)
	}
	invalid := []string{strings.Replace(want, "\x03h:1", "\x00", 1), "\x82\x02" + want[3:]}
	for n := range len(want) {
		invalid = append(invalid, want[:n])
	}
	for _, text := range invalid {
		if _, _, err := core.DecodeMembership([]byte(text)); !errors.Is(err, core.ErrMembership) {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestMembershipHoldsOnlyAddressesThatFit(t *testing.T) {
	for _, c := range []struct {
		level  core.FeatureLevel
		length int
		fits   bool
	}{{3, core.MaxAddrBytes - 3, true}, {3, core.MaxAddrBytes - 2, false}, {0, 1, false}} {
		api := strings.Repeat("x", c.length)
		m := withAPI(api)
		m.Level = c.level
		set := m.WithAPIs(func(core.Member) string { return api })
		if (m.Check() == nil) != c.fits || set.Check() != nil || (set.Members[0].API == api) != c.fits {
			t.Errorf("%+v: got %v, and %v after WithAPIs", c, m.Check(), set.Check())
		}
	}
}
