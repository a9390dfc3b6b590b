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

// status returns the status of the node, with what core/node does not know.
func (p *parts) status(n core.Service) core.NodeStatus {
	s := n.Status()
	if s.Disk != nil {
		s.Disk.FreeBytes, s.Disk.SizeBytes = vfs.Space(p.Dir)
	}
	s.Script, s.LongCommands = p.scriptStatus(), p.long.status(time.Now())
	s.LostKeys = p.lostKeys.status(p.made)
	if m, ok := p.made.(*scripting.Machine); ok {
		s.StoppedConversions = m.StoppedConversions()
	}
	if p.calls != nil {
		s.Services = p.calls.Status(p.records.history())
	}
	s.ClusterName, s.Transport = p.Cluster, strings.Join(p.transportNames(), ",")
	s.API, s.Flags = p.clientsAt(), p.sharedFlags()
	s.Certificates = p.certificates(time.Now())
	if ports := p.ports.Load(); ports != nil {
		s.PeerPorts, s.Insecure = slices.Clone(*ports), p.Insecure
	}
	if p.scheduler != nil {
		s.Backup = new(p.scheduler.Status())
	}
	if m, ok := p.made.(readier); ok && !m.Ready() {
		for i := range s.Groups {
			if g := &s.Groups[i]; g.Leader != 0 && g.Unready == "" {
				g.Unready = "no script is installed yet"
			}
		}
	}
	for i := range s.Peers {
		s.Peers[i].API = p.apiAddr(s.Peers[i].Node)
	}
	return s
}

// scriptStatus returns the running and the local script if they differ other than by a push,
// else nil.
func (p *parts) scriptStatus() *core.ScriptStatus {
	machine, ok := p.made.(*scripting.Machine)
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
