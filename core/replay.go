package core

// ReplayStatus describes the comparison of a replica's replay with a digest that its node has kept
// from an earlier run. A replay that has given the same state has none.
type ReplayStatus struct {
	State string `json:"state"` // ReplayPending, ReplayDiffers or ReplayWarning
	Index Index  `json:"index"` // the entry at which the states are compared
	From  Index  `json:"from"`  // the snapshot at which the replay began; zero: the start of the log
}

// The values of ReplayStatus.State.
const (
	ReplayPending = "pending" // the replay has not reached Index, and queries wait
	ReplayDiffers = "differs" // the state differs, and the replica is quarantined
	ReplayWarning = "warning" // a digest that the machine defines differs, and the replica serves
)
