package core

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// ChangeOp is an operation on one node in a Change.
type ChangeOp string

// The operations of a change.
const (
	ChangeAdd     ChangeOp = "add"     // a new node joins, and votes once it has caught up
	ChangePromote ChangeOp = "promote" // a learner votes once it has caught up; forced, at once
	ChangeDemote  ChangeOp = "demote"  // a voter becomes a learner
	ChangeRemove  ChangeOp = "remove"  // a member leaves permanently: its id is never reused
	ChangeAddress ChangeOp = "address" // a member gets another address
	// ChangeReplace demotes a voter that does not answer, and makes the learner By a voter in the
	// same joint change. The learner must have caught up.
	ChangeReplace ChangeOp = "replace"
)

// ChangeStep is one operation of a Change.
type ChangeStep struct {
	Op      ChangeOp `json:"op"`
	Node    NodeID   `json:"node"`
	Addr    Addr     `json:"addr,omitempty"`    // for ChangeAdd and ChangeAddress
	Learner bool     `json:"learner,omitempty"` // with ChangeAdd: the node stays a learner
	By      NodeID   `json:"by,omitempty"`      // for ChangeReplace
	// Now, with ChangePromote, makes the learner a voter at once, and is refused unless it has caught
	// up.
	Now bool `json:"now,omitempty"`
	// Transient needs LevelTransient. With ChangeAdd, it sets Member.Transient until the node answers.
	// With ChangeRemove, the step is refused unless the node is a silent learner that is Transient.
	Transient bool `json:"transient,omitempty"`
}

// Change is the data of a RequestChange: steps that take effect together.
type Change struct {
	Steps []ChangeStep `json:"steps"`
	Force bool         `json:"force,omitempty"` // accept a risk, if the change can be committed
	Plan  bool         `json:"plan,omitempty"`  // only report what would happen

	// Places, without steps, turns on voting by disk: see Membership.Placed. Nodes of earlier
	// versions cannot be members afterwards.
	Places bool `json:"places,omitempty"`
	// Level, without steps, raises the feature level, and implies Places. Nodes that do not support
	// the level cannot be members afterwards.
	Level FeatureLevel `json:"level,omitempty"`
	// Epoch is required in a group whose membership has one, and must not be lower than it. With or
	// without steps, it becomes the epoch of the membership. Only nodes set it.
	Epoch uint64 `json:"epoch,omitempty"`
	// User is the requesting user. The node sets it while access control is on; clients must not.
	User string `json:"user,omitempty"`
}

// Transfer is the data of a RequestTransfer, and the answer to it.
type Transfer struct {
	To NodeID `json:"to"` // the next leader; zero: the voter with the longest log
	// User is the requesting user. The node sets it while access control is on; clients must not.
	User string `json:"user,omitempty"`
}

// Admission is the data of a RequestAdmit: Disk is the first disk that node Node ever had.
type Admission struct {
	Node NodeID `json:"node"`
	Disk DiskID `json:"disk"`
}

// Strength describes how many failures a membership tolerates.
type Strength struct {
	Voters   int `json:"voters"`
	Majority int `json:"majority"`
	Answer   int `json:"answer"` // voters that count and answer the leader now, itself included
	Spare    int `json:"spare"`  // how many of those may fail before nothing can be committed
}

// ChangeReport is the answer to a RequestChange, in JSON.
type ChangeReport struct {
	Before  Strength       `json:"before"`
	After   Strength       `json:"after"`
	Joint   bool           `json:"joint"`             // the change passes through a joint membership
	Refused string         `json:"refused,omitempty"` // why; Force helps unless a Spare is negative
	Members []MemberStatus `json:"members"`           // the members after the change
}

// ErrChange is returned by DecodeChange and DecodeTransfer for invalid data.
var ErrChange = errors.New("core: invalid change of membership")

// MaxChangeBytes bounds an encoded Change or Transfer.
const MaxChangeBytes = 64 << 10

// DecodeChange reads the JSON of a Change. The error wraps ErrChange.
func DecodeChange(src []byte) (c Change, err error) {
	if err = decodeStrictly(src, &c); err != nil {
		return Change{}, err
	}
	upgrades := c.Places || c.Level != 0
	if upgrades && len(c.Steps) > 0 {
		return Change{}, fmt.Errorf("%w: an upgrade cannot also change members", ErrChange)
	}
	if len(c.Steps) == 0 && !upgrades && c.Epoch == 0 || len(c.Steps) > MaxMembers {
		return Change{}, fmt.Errorf("%w: %d steps, want 1 to %d", ErrChange, len(c.Steps), MaxMembers)
	}
	return c, nil
}

// DecodeTransfer reads the JSON of a Transfer. The error wraps ErrChange.
func DecodeTransfer(src []byte) (t Transfer, err error) {
	err = decodeStrictly(src, &t)
	return t, err
}

// DecodeAdmission reads the JSON of an Admission. The error wraps ErrChange.
func DecodeAdmission(src []byte) (a Admission, err error) {
	err = decodeStrictly(src, &a)
	return a, err
}

func decodeStrictly(src []byte, into any) error {
	if len(src) > MaxChangeBytes {
		return fmt.Errorf("%w: %d bytes, limit %d", ErrChange, len(src), MaxChangeBytes)
	}
	decoder := json.NewDecoder(bytes.NewReader(src))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return fmt.Errorf("%w: %w", ErrChange, err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return fmt.Errorf("%w: the request has more than one JSON value", ErrChange)
	}
	return nil
}
