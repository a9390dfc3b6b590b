package raft

import "github.com/tidelock-raft/tidelock/core"

// MarkDamaged calls Raft.MarkDamaged.
//
// Deprecated: use the method.
func MarkDamaged(r *Raft, i core.Index) { r.MarkDamaged(i) }

// LastDamaged calls Raft.LastDamaged.
//
// Deprecated: use the method.
func LastDamaged(r *Raft) core.Index { return r.LastDamaged() }
