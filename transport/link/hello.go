package link

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Version is the version of the protocol between nodes, for all transports. Nodes of different
// versions refuse each other, and both log it.
const Version = 1

// Hello is the first message of a dialler. The transport defines its encoding.
type Hello struct {
	Version     uint16
	Cluster     core.ClusterID
	From, To    core.NodeID // the dialler, and the node that it expects
	Incarnation uint64      // random for each start of a node

	Identity core.PeerIdentity // zero: not sent, as by a node without a Verifier
	Ask      bool              // a probe, which only asks for the identity in the answer
}

// Answer is the reply to a Hello.
type Answer struct {
	Version     uint16         `json:"version"`
	Status      Status         `json:"status"`
	Cluster     core.ClusterID `json:"cluster,string"`
	Node        core.NodeID    `json:"node"`
	Incarnation uint64         `json:"incarnation,string"` // as in Hello

	Identity core.PeerIdentity `json:"identity,omitzero"`
}

// Status is the result of a handshake. The numbers are part of the protocols.
type Status uint16

// The statuses of an Answer.
const (
	Accepted Status = iota
	WrongVersion
	WrongCluster
	WrongNode
	SameNode
	NotVerified
	OtherHistory // this one and those below require Config.Verifier
	SetBack
	RunsTwice
	OtherMachine
)

var statusText = map[Status]string{
	Accepted: "accepted", WrongVersion: "another protocol version", WrongCluster: "another cluster",
	WrongNode: "another node has this address", SameNode: "both have the same node id",
	NotVerified: "identity not verified", OtherHistory: "the logs have different histories",
	SetBack:      "the disk was set back to an older state, or a copy of it runs",
	RunsTwice:    "another process runs as the same node",
	OtherMachine: "the nodes run different machines",
}

// reasons are the errors of a core.PeerVerifier for the statuses that it decides.
var reasons = map[Status]error{
	OtherHistory: core.ErrOtherHistory, SetBack: core.ErrSetBack, RunsTwice: core.ErrRunsTwice,
	OtherMachine: core.ErrOtherMachine,
}

// statusOf returns the status for an error of a core.PeerVerifier.
func statusOf(err error) Status {
	for status, reason := range reasons {
		if errors.Is(err, reason) {
			return status
		}
	}
	return NotVerified
}

// String returns a description of the status.
func (s Status) String() string {
	if text, ok := statusText[s]; ok {
		return text
	}
	return fmt.Sprintf("status(%d)", uint16(s))
}

// RefusedError is the error of a refused handshake. Node, Cluster, Version and Identity are those
// that the other side has sent.
type RefusedError struct {
	Status  Status
	Node    core.NodeID
	Cluster core.ClusterID
	Version uint16
	Want    uint16 // this node's protocol version

	Identity core.PeerIdentity // the peer's identity; zero: not sent
	History  core.HistoryID    // this node's history
}

// Error returns the reason and describes the other side.
func (e *RefusedError) Error() string {
	detail := ""
	switch e.Status {
	case WrongVersion:
		detail = fmt.Sprintf(": got %d, want %d", e.Version, e.Want)
	case OtherHistory:
		detail = fmt.Sprintf(": got %v, want %v", e.Identity.History, e.History)
	}
	return fmt.Sprintf("refused: %v%s (it is node %d of cluster %d, version %d)",
		e.Status, detail, e.Node, e.Cluster, e.Version)
}

// checkHello checks a hello and returns its status.
func (t *Transport) checkHello(h Hello) Status {
	switch {
	case h.Version != t.config.Version:
		return WrongVersion
	case h.Cluster != t.config.Cluster:
		return WrongCluster
	case h.To != t.config.Node || h.From == 0:
		return WrongNode
	case h.From == t.config.Node:
		return SameNode
	}
	return Accepted
}

// Hello returns the hello of this node to another.
func (t *Transport) Hello(to core.NodeID) Hello {
	return Hello{
		Version: t.config.Version, Cluster: t.config.Cluster, From: t.config.Node, To: to,
		Incarnation: t.incarnation, Identity: t.identityFor(to), Ask: t.probed != nil,
	}
}

// Check checks an answer that should come from node to. The error is, or wraps, a *RefusedError.
func (t *Transport) Check(a Answer, to core.NodeID) error {
	return t.noteCause(to, t.checkAnswer(a, to))
}

func (t *Transport) checkAnswer(a Answer, to core.NodeID) error {
	s := a.Status
	switch {
	case s != Accepted:
	case a.Version != t.config.Version:
		s = WrongVersion
	case a.Cluster != t.config.Cluster:
		s = WrongCluster
	case a.Node != to:
		s = WrongNode
	}
	verifier, reason := t.config.Verifier, reasons[s]
	switch {
	case t.probed != nil:
		if s == Accepted { // else another node, or one of another cluster, has the address
			*t.probed = a
		}
	case verifier == nil || a.Identity == (core.PeerIdentity{}):
	case reason != nil:
		verifier.Refused(to, a.Identity, reason)
	case s == Accepted:
		if err := verifier.VerifyPeer(to, a.Identity, nil); err != nil {
			return errors.Join(t.refusal(statusOf(err), a.Node, a.Cluster, a.Version, a.Identity), err)
		}
	}
	if s == Accepted {
		return nil
	}
	return t.refusal(s, a.Node, a.Cluster, a.Version, a.Identity)
}

func (t *Transport) refusal(
	s Status, n core.NodeID, c core.ClusterID, version uint16, is core.PeerIdentity,
) error {
	return &RefusedError{
		Status: s, Node: n, Cluster: c, Version: version, Want: t.config.Version, Identity: is,
		History: t.identityFor(n).History,
	}
}
