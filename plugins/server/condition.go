package server

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
)

// statusOf returns the status of the node with only this group, if the node has a replica of it.
func (p *parts) statusOf(g core.GroupID) (core.NodeStatus, bool) {
	r := p.replicaOf(g)
	if r == nil {
		return core.NodeStatus{}, false
	}
	s := p.status(r)
	return s, len(s.Groups) > 0
}

// status returns the status of the node with the group of one replica, and with what core/node does
// not know.
func (p *parts) status(r *replica) core.NodeStatus {
	s := p.node.StatusOf(r.id)
	if s.Disk != nil {
		s.Disk.FreeBytes, s.Disk.SizeBytes = vfs.Space(p.Dir)
	}
	r.addStatus(&s)
	if r == p.first {
		s.Script = p.scriptStatus()
	} else {
		s.History = new(r.history())
	}
	s.Zone, s.Issuers = p.Zone, p.issuerStatus()
	s.ClusterName, s.Transport = p.Cluster, strings.Join(p.transportNames(), ",")
	s.API, s.Flags = p.clientsAt(), p.sharedFlags()
	s.Certificates = p.certificates(time.Now())
	if ports := p.ports.Load(); ports != nil {
		s.PeerPorts, s.Insecure = slices.Clone(*ports), p.Insecure
	}
	s.Backup = p.backupStatus(r.id)
	for i := range s.Peers {
		s.Peers[i].API = p.cluster.APIAddr(s.Peers[i].Node)
	}
	return s
}

// addStatus adds what is known of the machine to a status that has only the group of the replica.
func (r *replica) addStatus(s *core.NodeStatus) {
	s.LongCommands, s.LostKeys = r.long.status(time.Now()), r.lostKeys.status(r.made)
	if m, ok := r.made.(*scripting.Machine); ok {
		s.StoppedConversions = m.StoppedConversions()
	}
	if r.calls != nil {
		s.Services = r.calls.Status(r.history())
	}
	m, mayWait := r.made.(readier)
	for i := range s.Groups {
		g := &s.Groups[i]
		if g.Name = r.name; mayWait && !m.Ready() && g.Leader != 0 && g.Unready == "" {
			g.Unready = "no script is installed yet"
		}
	}
}

// scriptStatus returns the running and the local script if they differ other than by a push,
// else nil.
func (p *parts) scriptStatus() *core.ScriptStatus {
	machine, ok := p.first.made.(*scripting.Machine)
	if !ok || p.Machine.Options["script"] == "" {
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
