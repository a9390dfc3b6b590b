package space

import "github.com/tidelock-raft/tidelock/core"

// HasRoomToResume is capacity.Guard.HasRoomToResume.
func (k *Keeper) HasRoomToResume(g core.GroupID, bytes int64) bool {
	c := Command{Group: g, Machine: k.config.Machine(g)}
	k.mu.Lock()
	defer k.mu.Unlock()
	return c.Machine.Counted != nil && k.guard.HasRoomToResume(&c, bytes)
}

// HasDiskToConvert is capacity.Guard.HasDiskToConvert.
func (k *Keeper) HasDiskToConvert(g core.GroupID, bytes int64) bool {
	c := Command{Group: g, Machine: k.config.Machine(g)}
	k.mu.Lock()
	defer k.mu.Unlock()
	return c.Machine.Counted == nil || k.guard.HasDiskToConvert(&c, bytes)
}
