package transporttest

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Node describes a node to open.
type Node struct {
	ID      core.NodeID
	Cluster core.ClusterID
	Addr    core.Addr // empty: any; else the address of an earlier node that was closed

	// Only OptionChecks set the remaining fields.
	Verifier core.PeerVerifier
	TLS      secure.Files
	Timeouts Timeouts

	broker core.Addr // if not empty, a relay to use in place of Suite.broker
}

// Open opens a node's transport and returns it with its address. Nodes of one suite must be able to
// reach each other.
type Open func(n Node, inbox core.Inbox) (core.Transport, core.Addr, error)

// Suite runs the checks against one kind of transport.
type Suite struct {
	Open     Open
	Patience time.Duration // bounds the wait for an expected event; default 20 s
	Quiet    time.Duration // the wait for an event that must not happen; default 150 ms

	appliesOptions bool      // Open applies all fields of a Node
	broker         core.Addr // where nodes meet, if they listen on no port; empty: unknown
}

// defaultPatience is the default of Suite.Patience.
const defaultPatience = 20 * time.Second

// Check tests one rule.
type Check struct {
	Name string
	Rule string // what it demands, after core/transport.go
	run  func(w *world) error
}

// Checks returns the checks that every Suite runs. They cause no faults except by closing nodes.
func Checks() []Check {
	return []Check{
		{"Order", "Send hands messages for one node over, in order.", checkOrder},
		{"Faithful", "Between connected nodes, each message arrives as it was sent, and no other.",
			checkFaithful},
		{"Duplex", "Transport carries messages between nodes.", checkDuplex},
		{"Concurrent", "Send may be called from several goroutines.", checkConcurrent},
		{"NeverBlocks", "Send never blocks: what does not fit is dropped.", checkNeverBlocks},
		{"Bounded", "The queue for each address is bounded.", checkBounded},
		{"CallersSlice", "The slice is the caller's again when Send returns.", checkCallersSlice},
		{"ReadOnlyForEver", "A burst of messages arrives whole, and what they point to is read-only " +
			"for ever.", checkReadOnly},
		{"SlowPeer", "The queue for each address is bounded: a slow node holds up no other.",
			checkSlowPeer},
		{"Big", "The largest message of Raft arrives unchanged; a larger one may be dropped.", checkBig},
		{"ManyPeers", "Transport carries messages between nodes, however many they are.",
			checkManyPeers},
		{"FullInbox", "Deliver returns how many of them, counted from the first, found room; " +
			"a transport drops the rest or waits before it reads on.", checkFullInbox},
		{"Unreachable", "Unreachable tells that messages to this address were or will be lost: " +
			"a connection broke or could not be made.", checkUnreachable},
		{"Reconnect", "A Transport may lose messages, but carries those that follow.", checkReconnect},
		{"Reborn", "A Transport carries the messages of a node that was started anew, and no others.",
			checkReborn},
		{"ForeignCluster", "It never accepts one from another cluster.", checkForeignCluster},
		{"WrongNode", "Send hands messages for one node over; no other gets them.", checkWrongNode},
		{"Impostor", "It never invents one: no node can send messages of another.", checkImpostor},
		{"CloseIsFinal", "After Close has returned, no method of Inbox runs.", checkCloseIsFinal},
		{"CloseTwice", "A second Close returns ErrClosed.", checkCloseTwice},
		{"SendAfterClose", "Send does nothing after Close.", checkSendAfterClose},
	}
}

// Checks returns the checks that Run runs: those of the function Checks and, for the suite of a
// Plugin, OptionChecks.
func (s Suite) Checks() []Check {
	if s.appliesOptions {
		return append(Checks(), OptionChecks()...)
	}
	return Checks()
}

// Run runs the checks of the suite as subtests. It skips, with the reason, each check that has
// exercised nothing, and those that the suite leaves out.
func (s Suite) Run(t *testing.T) {
	for _, c := range s.Checks() {
		t.Run(c.Name, func(t *testing.T) {
			if err := s.Verify(c); s.appliesOptions && errors.Is(err, ErrNotApplicable) {
				t.Skip("not checked:", err)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
	if !s.appliesOptions {
		for _, c := range OptionChecks() {
			t.Run(c.Name, func(t *testing.T) {
				t.Skip("not checked: only the suite of transporttest.Plugin has this check")
			})
		}
	}
}

// Verify runs one check. The error has the broken rule and what was observed, or is
// ErrNotApplicable.
func (s Suite) Verify(c Check) error {
	s.Patience = cmp.Or(s.Patience, defaultPatience)
	s.Quiet = cmp.Or(s.Quiet, 150*time.Millisecond)
	w := &world{suite: s}
	defer w.close()
	err := c.run(w)
	if reason, ok := errors.AsType[unchecked](err); ok {
		return reason
	}
	if err != nil && !errors.Is(err, ErrNotApplicable) {
		return fmt.Errorf("broken rule: %s\n%w", c.Rule, quote.Brief(err))
	}
	return err
}
