package core_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// placed returns voters 1, 2, … with these disks.
func placed(disks ...core.DiskID) core.Membership {
	m := core.Membership{Placed: true}
	for i, d := range disks {
		m.Members = append(m.Members, core.Member{ID: core.NodeID(i + 1), Role: core.Voter, Disk: d})
	}
	return m
}

func TestPlacesNameTheirBrokenInvariant(t *testing.T) {
	learner := placed(1, 2, 3)
	learner.Members[2].Role = core.Learner
	plain := placed(1, 2)
	plain.Placed = false
	joint := placed(1, 2, 0)
	joint.Members[0].Role |= core.Outgoing
	joint.Members[2].Role |= core.Outgoing
	for _, c := range []struct {
		name string
		m    core.Membership
		want string // "" for a valid one
	}{
		{"full", placed(1, 2, 3), ""},
		{"one empty", placed(1, 0, 3), ""},
		{"no majority", placed(1, 0), "1 of 2 voters have a disk"},
		{"no majority of the outgoing", joint, "1 of 2 voters have a disk"},
		{"learner", learner, "does not vote by disk"},
		{"not placed", plain, "does not vote by disk"},
		{"64 bits", placed(1 << 63), "does not vote by disk"},
	} {
		err := c.m.Check()
		if c.want == "" && err != nil || c.want != "" && !errors.Is(err, core.ErrMembership) ||
			err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

// TestPlacesAreEncodedBehindTheirMembers also shows that a membership that is not placed has the
// bytes that it had in earlier versions.
func TestPlacesAreEncodedBehindTheirMembers(t *testing.T) {
	m := core.Membership{Members: []core.Member{
		{ID: 1, Role: core.Voter, Addr: "a"}, {ID: 2, Role: core.Voter},
		{ID: 3, Role: core.Learner}, {ID: 4, Role: core.Outgoing},
	}, Retired: core.Retired{Floor: 5}}
	plain := "\x84\x01\x01\x01\x01a\x02\x01\x00\x03\x04\x00\x04\x02\x00\x05\x00"
	if data, _ := m.AppendBinary(nil); string(data) != plain {
		t.Errorf("not placed: %q", data)
	}
	m = m.Place(func(o core.Member) core.DiskID { return core.DiskID(o.ID) << 48 })
	text := "\x84\x03\x01\x01\x01a\x00\x00\x00\x00\x00\x00\x01\x00" +
		"\x02\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x03\x04\x00" +
		"\x04\x02\x00\x00\x00\x00\x00\x00\x00\x04\x00\x05\x00"
	data, _ := m.AppendBinary(nil)
	if string(data) != text {
		t.Errorf("placed: %q", data)
	}
	got, rest, err := core.DecodeMembership(data)
	if err != nil || len(rest) > 0 || !got.Equal(m) {
		t.Errorf("got %v and %d bytes, %v; want %v", got, len(rest), err, m)
	}
	want := "voters=1,2 outgoing=4 learners=3 " +
		"places=1:1000000000000,2:2000000000000,4:4000000000000 " +
		"retired<=5"
	if got.String() != want {
		t.Errorf("got %s", got)
	}
	for cut := range data {
		if _, _, err := core.DecodeMembership(data[:cut]); err == nil {
			t.Errorf("cut at byte %d: no error", cut)
		}
	}
}

// majorities calls each with every set of voters that decides by m, as the disks of the nodes.
func majorities(m core.Membership, each func([]core.DiskID)) {
	for set := range 1 << len(m.Members) {
		disks := make([]core.DiskID, 16)
		agreed, of := map[core.Role]int{}, map[core.Role]int{}
		for i, member := range m.Members {
			for _, half := range []core.Role{core.Voter, core.Outgoing} {
				if member.Role&half == 0 {
					continue
				}
				of[half]++
				if set&(1<<i) != 0 && member.Disk != 0 {
					agreed[half]++
					disks[member.ID] = member.Disk
				}
			}
		}
		if 2*agreed[core.Voter] > of[core.Voter] && (of[core.Outgoing] == 0 ||
			2*agreed[core.Outgoing] > of[core.Outgoing]) {
			each(disks)
		}
	}
}

// changePlaces draws another membership: one or two places get another disk or none, one node gets
// another role, or both.
func changePlaces(m core.Membership, random *rand.Rand) core.Membership {
	next := slices.Clone(m.Members)
	if random.IntN(3) == 0 {
		next[random.IntN(len(next))].Role = []core.Role{core.Voter, core.Learner}[random.IntN(2)]
	}
	for range random.IntN(3) {
		if i := random.IntN(len(next)); next[i].Role&core.Voter != 0 {
			next[i].Disk = core.DiskID(random.IntN(4))
		}
	}
	if random.IntN(2) == 0 {
		return m.Enter(next)
	}
	return m.Succeeded(next)
}

// TestMajoritiesMeetWhilePlacesChange draws changes and looks at every majority before and after
// one that Follows allows: some disk is in both, unless voters came or went without a joint
// membership, which is for quorum.Joint.Meets to refuse.
func TestMajoritiesMeetWhilePlacesChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	m, changed := placed(1, 1, 1, 0, 1), 0
	for range 20_000 {
		next := changePlaces(m, random)
		if next.Check() != nil || next.Follows(m) != nil ||
			!next.Joint() && !m.Joint() && !slices.Equal(m.With(core.Voter), next.With(core.Voter)) {
			continue
		}
		majorities(m, func(before []core.DiskID) {
			majorities(next, func(after []core.DiskID) {
				for id := range before {
					if before[id] != 0 && before[id] == after[id] {
						return
					}
				}
				t.Fatalf("%v of %v do not meet %v of %v", before, m, after, next)
			})
		})
		if !next.Equal(m) {
			changed++
		}
		if m = next; m.Joint() {
			m = m.Leave()
		}
	}
	if changed < 1000 {
		t.Errorf("only %d changes were allowed", changed)
	}
}

func TestPlacesChangeOneByOne(t *testing.T) {
	full := placed(1, 2, 3)
	plain := full.Succeeded(nil)
	plain.Placed, plain.Retired = false, core.Retired{}
	for _, member := range full.Members {
		member.Disk = 0
		plain.Members = append(plain.Members, member)
	}
	moved := placed(1, 2, 0)
	moved.Members[0].Addr = "elsewhere"
	for _, c := range []struct {
		name         string
		before, next core.Membership
		want         string // "" if it may follow
	}{
		{"upgrade", plain, full, ""},
		{"upgrade with an address", plain, moved, "cannot be combined"},
		{"vacate", full, placed(1, 2, 0), ""},
		{"fill", placed(1, 2, 0), full, ""},
		{"at once", full, placed(1, 2, 4), "in one step"},
		{"two", placed(1, 2, 3, 0, 0), placed(1, 2, 3, 4, 5), "in one step"},
		{"with an address", full, moved, "cannot be combined"},
		{"back", full, plain, "cannot be turned off"},
	} {
		err := c.next.Follows(c.before)
		if c.want == "" && err != nil || c.want != "" && !errors.Is(err, core.ErrMembership) ||
			err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
