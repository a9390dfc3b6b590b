package port

import "github.com/tidelock-raft/tidelock/transport/internal/lookup"

// Resolver looks up names and dials them, for packages outside of transport. Its lookups outlive
// their callers, and it keeps the last answer while they fail.
type Resolver = lookup.Resolver

// NewResolver returns a Resolver that asks resolve or, if that is nil, the resolver of the process.
func NewResolver(resolve lookup.Func) *Resolver { return lookup.New(resolve) }
