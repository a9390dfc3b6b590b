package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// asideSuffix and Recovery.Confirm are appended to the names of what is set aside.
const asideSuffix = ".before-"

// carryOut changes the directories of this host. All get the plan before any is changed, and keep
// it until all are done. Each step can be repeated, also after later ones.
func (v *recovery) carryOut(p *recoveryPlan) error {
	writeLogs := func(d *localDir) error { return p.writeLogs(d, v.Stores) }
	for _, step := range []func(*localDir) error{
		p.writePending, p.copyStore, writeLogs, p.writeReplicas, p.writeOwner, p.writeAudit, finish,
	} {
		for _, d := range v.dirs {
			var err error
			if v.beforeStep != nil {
				err = v.beforeStep()
			}
			if err == nil && !d.isDone {
				err = step(d)
			}
			if err != nil {
				return fmt.Errorf("recover %s: %w; repeat the command once that is fixed", d.path, err)
			}
		}
	}
	return nil
}

func (p *recoveryPlan) writePending(d *localDir) error {
	return nodedir.Pending{Confirm: p.code, Plan: encode(p.planInput)}.Write(vfs.OS(), d.path)
}

// copyStore copies the store of a node that gives up a log.
func (p *recoveryPlan) copyStore(d *localDir) error {
	losesLog := func(g groupPlan) bool { return slices.Contains(g.Aside, d.owner.Node) }
	if !slices.ContainsFunc(p.groups, losesLog) {
		return nil
	}
	path := filepath.Join(d.path, d.owner.Store)
	return copyOnce(path+asideSuffix+p.code, path)
}

// writeLogs extends the logs that continue, and removes the others.
func (p *recoveryPlan) writeLogs(d *localDir, stores Stores) error {
	store, err := stores.open(d.owner, d.owner.Store, filepath.Join(d.path, d.owner.Store))
	if err != nil {
		return err
	}
	for i := 0; i < len(p.groups) && err == nil; i++ {
		if g := &p.groups[i]; slices.Contains(g.Kept, d.owner.Node) {
			err = p.extend(store, g)
		} else {
			err = p.empty(store, g, d.path)
		}
	}
	return closeAll(err, store)
}

// extend appends the new entries to a log, except those that an earlier attempt has appended.
func (p *recoveryPlan) extend(store core.Store, g *groupPlan) error {
	state, err := store.State(g.newest.Group)
	if err != nil {
		return err
	}
	entries := slices.DeleteFunc(p.entries(g), func(e core.Entry) bool {
		return e.Index <= state.Last.Index
	})
	if len(entries) == 0 {
		return nil
	}
	hard := core.HardState{Term: g.term, Commit: state.Hard.Commit}
	return store.Write([]core.Update{{Group: g.newest.Group, Hard: hard, Entries: entries}})
}

// entries returns the new entries of a group. Those of core.DefaultGroup begin its history, and
// tell the directory what has become of the other machines.
func (p *recoveryPlan) entries(g *groupPlan) (list []core.Entry) {
	add := func(kind core.EntryKind, data []byte) {
		at := core.Position{Term: g.term, Index: g.Last.Index + core.Index(len(list)) + 1}
		list = append(list, core.Entry{Position: at, Kind: kind, Time: g.Time, Data: data})
	}
	members, _ := g.members.AppendBinary(nil) // never fails
	if g.newest.Group != core.DefaultGroup {
		add(core.EntryMembership, members)
		return list
	}
	add(core.EntryNoop, encode(p.audit()))
	add(core.EntryMembership, members)
	for _, o := range p.groups[1:] {
		stamp := access.Stamp{Content: access.OfDirectory, User: access.NodeUser}
		add(core.EntrySession, append(stamp.Append(nil), directory.Encode(directory.Change{
			Op: directory.OpContinue, Group: o.newest.Group, Epoch: o.members.Epoch,
			Replicas: o.members.With(core.Voter | core.Learner), History: o.history,
		})...))
	}
	return list
}

// empty removes a log and sets its snapshots aside. A node creates its replicas of other machines
// again by itself. That of core.DefaultGroup gets the members, so that the node needs no flags.
func (p *recoveryPlan) empty(store core.Store, g *groupPlan, dir string) error {
	id := g.newest.Group
	_, err := store.State(id)
	if err == nil {
		err = store.Write([]core.Update{{Group: id, Remove: true}})
	}
	if err != nil && !errors.Is(err, core.ErrNoGroup) {
		return err
	}
	err = setSnapshotsAside(store, dir, id, asideSuffix+p.code)
	if err != nil || id != core.DefaultGroup {
		return err
	}
	var first core.SnapshotMeta
	for _, m := range g.members.Members {
		first.Membership.Members = append(first.Membership.Members,
			core.Member{ID: m.ID, Role: m.Role, Addr: m.Addr})
	}
	return store.Write([]core.Update{{Group: id, Install: &first, Hard: core.HardState{Term: g.term}}})
}

// writeReplicas gives the replicas that continue their new ids, and forgets the others.
func (p *recoveryPlan) writeReplicas(d *localDir) error {
	replicas, err := readReplicas(d.path)
	if len(replicas) == 0 {
		return err
	}
	for _, g := range p.groups[1:] {
		at := slices.IndexFunc(replicas, func(r nodedir.Replica) bool {
			return r.Group == g.newest.Group
		})
		switch {
		case at < 0:
		case slices.Contains(g.Kept, d.owner.Node):
			r := &replicas[at]
			r.History, r.Disk, r.Epoch = g.history, p.disk(r.Group, d.owner.Node), g.members.Epoch
		default:
			replicas = slices.Delete(replicas, at, at+1)
		}
	}
	return nodedir.Replicas{Replicas: replicas}.Write(vfs.OS(), d.path)
}

// writeOwner writes the new identity, and forgets what the node has known of its peers.
func (p *recoveryPlan) writeOwner(d *localDir) error {
	owner := d.owner
	owner.Cluster, owner.History = p.cluster, p.groups[0].history
	owner.Disk, owner.Lost, owner.Removed = p.disk(core.DefaultGroup, owner.Node), false, false
	owner.Forming, owner.RestoredIndex = false, 0
	if p.Copy != "" {
		owner.CopyOf = core.ClusterIDOf(p.Nodes[0].Cluster)
	}
	if err := setOwner(vfs.OS(), d.path, owner); err != nil {
		return err
	}
	runs, err := nodedir.ReadRuns(vfs.OS(), d.path)
	if err != nil || len(runs.Heard) == 0 {
		return err
	}
	for id := range runs.Heard {
		runs.Heard[id] = nodedir.PeerRun{} // that the node has peers stays true
		if !p.has(id) {
			delete(runs.Heard, id)
		}
	}
	return runs.Write(vfs.OS(), d.path)
}

// audit returns the audit without its time, which differs between hosts.
func (p *recoveryPlan) audit() nodedir.Audit {
	g := &p.groups[0]
	return nodedir.Audit{
		Recovered: true, Survivors: g.members.With(core.Voter | core.Learner), Lost: p.lost,
		Before: membersText(p.before), After: membersText(g.members), History: g.history,
		Last: g.Last, Confirm: p.code,
	}
}

func (p *recoveryPlan) writeAudit(d *localDir) error {
	a := p.audit()
	a.Time = time.Now().UTC().Format(time.RFC3339)
	return replaceAudit(vfs.OS(), d.path, encode(a), asideSuffix+p.code)
}

// finish lets the node start.
func finish(d *localDir) error {
	for _, name := range []string{markName, nodedir.AwaitsName, nodedir.PendingName} {
		err := vfs.OS().Remove(filepath.Join(d.path, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return vfs.OS().SyncDir(d.path)
}

// replaceAudit writes an audit into a data directory. That of an earlier recovery gets the suffix.
func replaceAudit(fsys vfs.FS, dir string, audit []byte, suffix string) error {
	path := filepath.Join(dir, nodedir.AuditName)
	old, err := nodedir.ReadAudit(fsys, dir)
	if err != nil && !errors.Is(err, core.ErrCorrupt) {
		return err
	}
	if old != nil {
		was, _ := nodedir.DecodeAudit(old)
		is, _ := nodedir.DecodeAudit(audit)
		if was.Last == is.Last && was.Before == is.Before && was.After == is.After {
			return fsys.SyncDir(dir) // an earlier attempt has written it
		}
	}
	if old != nil || err != nil {
		if err := fsys.Rename(path, path+suffix); err != nil {
			return err
		}
	}
	return nodedir.WriteAudit(fsys, dir, audit)
}
