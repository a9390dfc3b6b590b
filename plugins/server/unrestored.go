package server

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// maxUnrestored bounds core.NodeStatus.Unrestored.
const maxUnrestored = 64

// noteRestored removes the machines that exist from nodedir.UnrestoredName, and keeps the rest for
// the status. Once none is left, it no longer reads the file.
func (p *parts) noteRestored() error {
	if before := p.unrestored.Load(); before != nil && len(*before) == 0 {
		return nil
	}
	listed, err := nodedir.ReadUnrestored(p.config.fs(), p.config.Dir)
	if err != nil {
		return err
	}
	d := p.cluster.Directory()
	missing := slices.DeleteFunc(slices.Clone(listed), func(name string) bool {
		return directory.CheckName(name) != nil || d.Find(name, directory.Ready) != nil
	})
	p.unrestored.Store(&missing)
	if len(missing) == len(listed) {
		return nil
	}
	return nodedir.WriteUnrestored(p.config.fs(), p.config.Dir, missing)
}

// unrestoredStatus returns core.NodeStatus.Unrestored.
func (p *parts) unrestoredStatus() []string {
	names := p.unrestored.Load()
	if names == nil || len(*names) == 0 {
		return nil
	}
	return slices.Clone((*names)[:min(len(*names), maxUnrestored)])
}

// isUnrestored reports whether the backup that the node was restored from has a machine that the
// cluster still lacks.
func (p *parts) isUnrestored(machine string) bool {
	names := p.unrestored.Load()
	return names != nil && slices.Contains(*names, machine)
}
