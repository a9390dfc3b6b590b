package prose

import "github.com/tidelock-raft/tidelock/core/quote"

// packageName matches the names of packages at the beginning of an error. A node, also one of 0.9,
// sends the cause of a refusal only as text, so there is no sentinel to compare it with.
var packageName = quote.Pattern(`^((api|core|directory|engine|raft|scripting|server|session): )+`)

// withoutPackage returns the message of a node without those names. Nothing else depends on them.
func withoutPackage(message string) string { return packageName().ReplaceAllString(message, "") }
