package server

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// maxUnrestored bounds core.NodeStatus.Unrestored.
const maxUnrestored = 64

// noteRestored removes the lines from nodedir.UnrestoredName that the directory has made needless,
// and keeps the rest in memory. Once none is left, it no longer reads the file.
func (p *parts) noteRestored() error {
	if before := p.unrestored.Load(); before != nil && len(*before) == 0 {
		return nil
	}
	lines, err := nodedir.ReadUnrestored(p.config.fs(), p.config.Dir)
	if err != nil {
		return err
	}
	d := p.cluster.Directory()
	left := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		if name, isDropped := strings.CutPrefix(line, nodedir.DroppedPrefix); isDropped {
			_, isMarked := d.Unmark(name)
			return !isMarked && d.IsEnabled() // else the node has not loaded its state
		}
		if !nodedir.MomentIn(line).IsZero() {
			return d.IsEnabled() && len(d.WithUnrestored(lines).Unrestored) == 0
		}
		return directory.CheckName(line) != nil || d.Find(line, directory.Ready) != nil
	})
	p.unrestored.Store(&left)
	if len(left) == len(lines) {
		return nil
	}
	return nodedir.WriteUnrestored(p.config.fs(), p.config.Dir, left)
}

// notes returns the lines of nodedir.UnrestoredName.
func (p *parts) notes() []string {
	if lines := p.unrestored.Load(); lines != nil {
		return *lines
	}
	return nil
}

// wasDropped reports whether a machine was dropped after the backup that lists it as unrestored.
func (p *parts) wasDropped(machine string) bool {
	return slices.Contains(p.notes(), nodedir.DroppedPrefix+machine)
}

// isUnrestored reports whether the directory or this node's file lists a machine as unrestored.
func (p *parts) isUnrestored(machine string) bool {
	return p.cluster.Directory().Awaited(machine) != nil || slices.Contains(p.notes(), machine)
}

// unrestoredStatus returns core.NodeStatus.Unrestored.
func (p *parts) unrestoredStatus() (names []string) {
	all := p.cluster.Directory().WithUnrestored(p.notes()).Unrestored
	for _, g := range all[:min(len(all), maxUnrestored)] {
		names = append(names, g.Name)
	}
	return names
}
