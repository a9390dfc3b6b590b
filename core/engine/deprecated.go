package engine

import "github.com/tidelock-raft/tidelock/core"

// SaveEarly calls Engine.SaveEarly.
//
// Deprecated: use the method.
func SaveEarly(e *Engine, id core.GroupID, waiting []Work) { e.SaveEarly(id, waiting) }

// Expect calls Engine.Expect.
//
// Deprecated: use the method.
func Expect(e *Engine, d Digest, holds bool) { e.Expect(d, holds) }
