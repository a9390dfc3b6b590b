package core

import "fmt"

// OlderCopy is the evidence that the data of a node were replaced by an older copy of themselves.
// The zero value means that there is none.
type OlderCopy struct {
	Node    NodeID `json:"node"`
	Disk    DiskID `json:"disk"`    // the id of the copy, which the lost data had too
	Witness NodeID `json:"witness"` // the node that has found it

	// LostEntries says that the copy has answered a leader, and lacked entries that the disk had
	// acknowledged. No copy may use Disk again. Otherwise the copy was refused when it connected,
	// because it lacked an incarnation number that Witness knew, and the newest copy may return.
	LostEntries bool `json:"lost_entries,omitzero"`

	// Group and Index are the last entry that the disk had acknowledged; zero: unknown.
	Group GroupID `json:"group,omitzero"`
	Index Index   `json:"index,omitzero"`
}

// String says what the witness has found.
func (c OlderCopy) String() string {
	switch {
	case !c.LostEntries:
		return fmt.Sprintf("node %d has seen a later state of disk %v", c.Witness, c.Disk)
	case c.Index == 0:
		return fmt.Sprintf("node %d knows that disk %v lacks entries that it had acknowledged",
			c.Witness, c.Disk)
	}
	return fmt.Sprintf("node %d has found that disk %v lacks entry %d of group %d, which it had "+
		"acknowledged", c.Witness, c.Disk, c.Index, c.Group)
}
