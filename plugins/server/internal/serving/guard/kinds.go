package guard

import "github.com/tidelock-raft/tidelock/core"

// operations has the rule for each kind of request that needs one fixed right. Guard.intentOf reads
// the rights of the other kinds from their data, and refuses a kind that has no rule.
var operations = [256]struct {
	name       string // of the access.Operation that the user needs
	isPlaced   bool   // refused for groups other than the default one, which follow the directory
	needsFloor bool   // Floored checks it
}{
	core.RequestResync:   {name: "resync", needsFloor: true},
	core.RequestChange:   {name: "change", isPlaced: true},
	core.RequestTransfer: {name: "transfer"},
	core.RequestBackup:   {name: "backup", needsFloor: true},
	core.RequestProbe:    {name: "health"},
	core.RequestLog:      {name: "log", needsFloor: true},
	core.RequestAdmit:    {name: "admit", isPlaced: true},
}

// isForMachine reports whether requests of a kind are queries or commands.
func isForMachine(kind core.RequestKind) bool {
	return kind == core.RequestQuery || kind.IsCommand()
}
