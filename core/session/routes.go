package session

import "github.com/tidelock-raft/tidelock/core"

// The keys of routes belong to access.NodeUser, so all visitors together have the share of one
// user. From core.LevelRouteKeys on, they differ from other keys in three ways:
//
//   - The claims of the stamp do not count. They name the visitor's address, which may change.
//   - The User of the core.CommandKey stands for the command. The node sets it to a hash of the
//     request, because the command also names the table of routes, which a push may change.
//   - A failure for which isTransient holds leaves the key free.
//
// Below that level, a repetition gets CodeKeyReused after any of these.

// identityOf returns what each repetition of a command with a key has to equal.
func identityOf(h *Header, command []byte, from *sender) hash {
	if from.claims.isOfRoute {
		return hashOf([]byte(h.Key.User))
	}
	return hashOf(command)
}

// isTransient reports whether the port for routes asks for a retry after a failure, or retries
// itself. f may be nil.
func isTransient(f *core.Failure) bool {
	return f != nil && (f.Code == "routes-changed" || f.Code == "machine-full" ||
		f.Code == "outbox_full")
}
