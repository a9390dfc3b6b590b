package persisttest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// groupRules are the rules for a node whose machines come and go.
var groupRules = []rule{
	{"ManyGroups", "Store keeps the hard state, the log and the snapshot metadata of many groups.",
		func(b *bench) error { return b.onRealDisk(checkManyGroups) }},
	{"Drops", "delete the group; no other field is set", checkDrops},
}

const (
	nodeGroups  = 1024 + 1  // directory.MaxNodeReplicas, and core.DefaultGroup
	maxGroupID  = 1<<53 - 1 // directory.MaxGroupID
	groupsBatch = 64        // groups that one Write creates or drops
	dropRounds  = 80        // times that groupsBatch groups are replaced
)

// groupIDs returns n distinct ids, from number lo on. Half are small, so that some are prefixes of
// others. The rest are spread up to maxGroupID, like those of machines.
func groupIDs(lo, n int) []core.GroupID {
	ids := make([]core.GroupID, n)
	for i := range ids {
		ids[i] = core.GroupID((lo+i)/2 + 1)
		if (lo+i)%2 == 1 {
			ids[i] = ids[i] * 0x9e3779b97f4a7c15 & maxGroupID
		}
	}
	return ids
}

// created returns the update that creates a group with data of its own.
func created(g core.GroupID) core.Update {
	u := begin(g)
	u.Hard = core.HardState{Term: 2, Vote: core.NodeID(g), Commit: 1}
	u.Entries = []core.Entry{entry(1, 1, "first"), entry(2, 2, fmt.Sprint("of group ", g))}
	return u
}

// grown returns an update that follows created.
func grown(g core.GroupID) core.Update {
	return core.Update{Group: g, Hard: core.HardState{Term: 3, Commit: 2}, Entries: entries(3, 3, 4),
		Snapshot: meta(core.Position{Term: 2, Index: 2}, 3), Compact: 1}
}

func dropped(g core.GroupID) core.Update { return core.Update{Group: g, Remove: true} }

// writeEach writes one batch with the steps for each group, and applies it to the model.
func (b *bench) writeEach(
	m model, ids []core.GroupID, steps ...func(core.GroupID) core.Update,
) error {
	var batch []core.Update
	for _, step := range steps {
		for _, g := range ids {
			batch = append(batch, step(g))
		}
	}
	if err := b.store.Write(batch); err != nil {
		return fmt.Errorf("write %d updates to a store of %d groups: %w", len(batch), len(m), err)
	}
	m.applyAll(batch)
	return nil
}

// keeps compares the store with a large model, and again after a restart.
func (b *bench) keeps(m model) error {
	if err := b.holds(m); err != nil || b.Volatile {
		return err
	}
	err := b.restart()
	if err == nil {
		err = b.holds(m)
	}
	if err != nil {
		return fmt.Errorf("after a restart: %w", err)
	}
	return nil
}

// checkManyGroups creates as many groups as a node may hold, writes to all in one batch, and
// replaces some.
func checkManyGroups(b *bench) error {
	m, ids := model{}, groupIDs(0, nodeGroups)
	for some := range slices.Chunk(ids, groupsBatch) {
		if err := b.writeEach(m, some, created); err != nil {
			return fmt.Errorf("a node may hold %d groups: %w", nodeGroups, err)
		}
	}
	if err := b.writeEach(m, ids, grown); err != nil {
		return err
	}
	if err := b.keeps(m); err != nil {
		return err
	}
	if err := b.writeEach(m, ids[:groupsBatch], dropped); err != nil {
		return err
	}
	if err := b.writeEach(m, groupIDs(nodeGroups, groupsBatch), created); err != nil {
		return err
	}
	return b.keeps(m)
}

func checkDrops(b *bench) error {
	for _, check := range []func(*bench) error{dropOften, dropAndReturn, dropLongLog} {
		if err := b.onRealDisk(check); err != nil {
			return err
		}
	}
	return dropThenCutPower(b)
}

// dropOften creates several times as many groups as a node may hold, but few at a time.
func dropOften(b *bench) error {
	m := model{}
	if err := b.writeEach(m, groupIDs(0, 2*groupsBatch), created, grown); err != nil {
		return err
	}
	for n := 1; n <= dropRounds; n++ { // the first groups stay
		old := groupIDs(n*groupsBatch, groupsBatch)
		err := b.writeEach(m, old, dropped)
		if err == nil {
			err = b.lacks(old[0])
		}
		if err == nil {
			err = b.writeEach(m, groupIDs((n+1)*groupsBatch, groupsBatch), created, grown)
		}
		if err != nil {
			return fmt.Errorf("after %d groups were dropped: %w", n*groupsBatch, err)
		}
	}
	return b.keeps(m)
}

// lacks checks that no method knows a group that had the updates created and grown.
func (b *bench) lacks(g core.GroupID) error {
	_, state := b.store.State(g)
	_, read := b.store.Entries(nil, g, 2, 3, 1<<20)
	_, term := b.store.Term(g, 2)
	return errors.Join(want("state of a dropped group", state, core.ErrNoGroup),
		want("entries of a dropped group", read, core.ErrNoGroup),
		want("term of a dropped group", term, core.ErrNoGroup))
}

// dropAndReturn drops groups and creates them again, as for a replica that moves away and back.
// They must not inherit a vote, an entry or a snapshot.
func dropAndReturn(b *bench) error {
	type steps = []func(core.GroupID) core.Update
	m, all := model{}, groupIDs(0, groupsBatch)
	for _, batch := range []struct {
		what   string
		groups []core.GroupID
		steps  steps
	}{
		{"create groups", all, steps{created, grown}},
		{"drop one group", all[:1], steps{dropped}},
		{"create it again", all[:1], steps{begin}},
		{"drop and create a group in one batch", all[1:2], steps{dropped, begin}},
		{"write to a group and drop it in one batch", all[:1], steps{created, dropped}},
		{"drop all groups", all[1:], steps{dropped}},
		{"create them again", all, steps{begin}},
	} {
		err := b.writeEach(m, batch.groups, batch.steps...)
		if err == nil {
			err = b.keeps(m)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", batch.what, err)
		}
	}
	return nil
}

// dropLongLog drops more entries than many databases can delete in one transaction.
func dropLongLog(b *bench) error {
	if b.Small {
		return nil
	}
	long := begin(1)
	long.Entries = sized(1, 1, realBatch, 8)
	for _, u := range []core.Update{long, dropped(1)} {
		if err := b.store.Write([]core.Update{u}); err != nil {
			return fmt.Errorf("create and drop a group of %d entries: %w", realBatch, err)
		}
	}
	return b.keeps(model{})
}

// dropThenCutPower checks that a drop is synced, if the store runs on the simulated disk. PowerCut
// reports a store that does not.
func dropThenCutPower(b *bench) error {
	if err := b.crashable(); errors.Is(err, ErrNotApplicable) {
		return nil
	} else if err != nil {
		return err
	}
	m, ids := model{}, groupIDs(0, groupsBatch)
	if err := b.writeEach(m, ids, created); err != nil {
		return err
	}
	for _, g := range ids[:crashBatches] { // a power cut may keep what is not synced
		err := b.writeEach(m, []core.GroupID{g}, dropped)
		if err == nil {
			err = b.reopen(b.disk.Crash())
		}
		if err == nil {
			err = b.holds(m)
		}
		if err != nil {
			return fmt.Errorf("drop a group and cut the power: %w", err)
		}
	}
	return nil
}
