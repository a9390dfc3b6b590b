package core

// CheckedStore is a Store that checks and repairs its files while it is open.
//
// Check and Repair may run in parallel with all methods, and Repair with itself. Both call pace
// with the number of bytes that they have read, and return its error. They hold no lock during that
// call, because it may sleep.
type CheckedStore interface {
	Store

	// Check reads all that the next start would read, from the disk instead of the page cache where
	// that is possible. It returns the damage, and changes no file. Unfinished writes, unused space
	// and files that the store removes meanwhile are no damage. Errors: ErrClosed, and those of the
	// file system, after which a part is not checked.
	Check(pace func(bytes int) error) ([]Damage, error)

	// Repair replaces what Check has found damaged, as far as the store can; another Check shows what
	// is left. The caller first removes the damaged entries from their logs. Errors: ErrCorrupt if it
	// needs a damaged entry, ErrFull, ErrClosed, ErrPoisoned, and those of the file system.
	Repair(pace func(bytes int) error) error
}

// OwningStore is a Store that knows its files. Up to release 0.8, the state machine shared the
// directory of the store. Only beside such a store can a node tell whether it has files there.
type OwningStore interface {
	Store
	// OwnsFile reports whether the store may have made an entry of this name in its directory.
	OwnsFile(name string) bool
}

// Damage is damage in the files of a CheckedStore.
type Damage struct {
	Err error // matches ErrCorrupt, and names the file

	// Group and Index name an entry that cannot be read, and zero means none. If a group has several,
	// Check returns at least the last.
	Group GroupID
	Index Index
}

// FilesStatus describes the checks that a running node makes of its files. The counters begin at
// its start.
type FilesStatus struct {
	Checks uint64 `json:"checks"` // that have ended
	// AgoMS is the time since the end of the last check; before the first, since the start.
	AgoMS  int64 `json:"ago_ms"`
	Last   int64 `json:"last_ns,omitempty"` // the Unix time of that end; zero: none yet
	TookMS int64 `json:"took_ms"`           // the duration of the last check, with its pauses
	Bytes  int64 `json:"bytes"`             // that it has read of the log and the snapshots
	// PeriodMS is the time between two checks.
	PeriodMS int64 `json:"period_ms,omitempty"`

	Found    uint64 `json:"found"`    // cases of damage
	Repaired uint64 `json:"repaired"` // among Found

	// These lists have at most 8 elements each.
	Damaged   []FileDamage `json:"damaged,omitempty"`   // not repaired, oldest first
	Repairs   []FileDamage `json:"repairs,omitempty"`   // of the last 10 minutes, oldest first
	Unchecked []string     `json:"unchecked,omitempty"` // what the last check has left out, and why

	// Dropped describes a damaged last write before a crash, which a start has dropped although it
	// may have been acknowledged. It stays until the node is stopped in order.
	Dropped string `json:"dropped,omitempty"`
}

// FileDamage is damage that a running node has found in its files.
type FileDamage struct {
	Error string `json:"error"`  // names the file
	AgoMS int64  `json:"ago_ms"` // since it was found; in FilesStatus.Repairs, since the repair

	Obstacle    string `json:"obstacle,omitempty"`  // why it is not repaired yet
	IsPermanent bool   `json:"permanent,omitempty"` // the node has no way to repair it
}
