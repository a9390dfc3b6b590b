package raft

// HasAmnesia reports whether the replica refuses votes because it may have lost its disk.
func (r *Raft) HasAmnesia() bool { return r.amnesia && !r.placed() }
