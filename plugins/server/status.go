package server

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/scrub"
	"github.com/tidelock-raft/tidelock/scripting"
)

// status returns the status of the node with the group of one replica, and with what core/node does
// not know.
func (p *parts) status(r *replicas.Replica) core.NodeStatus {
	c := &p.config
	s := p.node.StatusOf(r.ID())
	if s.Disk != nil {
		p.addSpace(s.Disk)
	}
	s.Memory = p.keeper.MemoryStatus()
	r.AddStatus(&s)
	for i := range s.Groups {
		p.keeper.AddStatus(&s.Groups[i])
		s.Groups[i].Retained = p.retainedStatus(r.ID())
	}
	if r == p.replicas.Default() {
		s.Script, s.Commands = p.scriptStatus(), p.node.Commands()()
	}
	s.Zone, s.Issuers = c.Zone, p.issuers.Status()
	s.ClusterName, s.Transport = c.Cluster, strings.Join(c.transportNames(), ",")
	s.Store, s.Dials = c.Store.Name, c.spareNames()
	s.Libraries = slices.Clone(p.libraries)
	s.API, s.Flags = c.clientsAt(), c.sharedFlags()
	s.Certificates = p.inspection.certificates(c, time.Now())
	if ports := p.ports.Load(); ports != nil {
		s.PeerPorts, s.Insecure = slices.Clone(*ports), c.Insecure
	}
	if a := &p.records.Recovery; a.History.ID == 0 || a.History.ID == p.records.History().ID {
		s.GivenUp = slices.Clone(a.Lost) // only the host of the newest log knows the new history
	}
	s.ClaimedBy, s.Logged = p.claims.Recent(), c.problems.Status()
	s.Files, s.Unconfirmed = filesStatus(p), unconfirmed(p)
	s.Backup, s.Unrestored = p.backupStatus(r.ID()), p.unrestoredStatus()
	for i := range s.Groups {
		p.replicas.AddLastTime(&s.Groups[i])
	}
	p.addRoutes(&s)
	if p.guard != nil && r == p.replicas.Default() {
		p.guard.AddClosed(&s)
	}
	p.addDiscovery(&s)
	if len(s.Groups) > 0 && p.awaitsInit() {
		s.Groups[0].UnreadyCause, s.Groups[0].Unready = core.UnreadyAwaitsInit, awaitsInitText
	}
	for i := range s.Peers {
		peer := &s.Peers[i]
		heard := p.records.Heard()[peer.Node]
		peer.API, peer.Disk, peer.Incarnation = p.cluster.APIAddr(peer.Node), heard.Disk, heard.Newest()
		peer.OlderCopy = heard.Older
	}
	return s
}

// filesStatus returns core.NodeStatus.Files.
func filesStatus(p *parts) *core.FilesStatus {
	s := p.scrubber.Status()
	s.Dropped = p.ended.Dropped()
	if err := p.ended.Unrecorded(); err != nil && len(s.Unchecked) < scrub.MaxListed {
		s.Unchecked = append(s.Unchecked, "the progress of the nodes: "+err.Error())
	}
	return s
}

// maxUnconfirmed bounds core.NodeStatus.Unconfirmed.
const maxUnconfirmed = 64

// unconfirmed returns core.NodeStatus.Unconfirmed.
func unconfirmed(p *parts) (names []string) {
	if p.witness.IsAccepted() || len(p.cluster.Members()) < 2 || !p.records.HasHeardPeers() {
		return nil
	}
	for _, g := range p.cluster.Directory().Groups {
		if slices.Equal(g.Replicas, []core.NodeID{p.config.ID}) && len(names) < maxUnconfirmed {
			names = append(names, g.Name)
		}
	}
	return names
}

// scriptStatus returns the running and the local script if they differ other than by a push,
// else nil.
func (p *parts) scriptStatus() *core.ScriptStatus {
	machine, ok := p.replicas.Default().Machine().(*scripting.Machine)
	if !ok || p.config.Machine.Options["script"] == "" {
		return nil
	}
	runs, installed := machine.Running()
	if !installed || machine.IsLocal(runs.Hash) || machine.IsLocalOutdated() {
		return nil
	}
	local := machine.Local()
	hash := sha256.Sum256(local.Text)
	return &core.ScriptStatus{
		Runs: runs.String(), Local: fmt.Sprintf("%s sha256:%x", local.Name, hash[:6]),
	}
}

// roomBytes returns the space that the disk has for further replicas.
func (p *parts) roomBytes() int64 {
	if spare, isKnown := p.disk.Spare(); isKnown {
		return spare
	}
	return math.MaxInt64
}
