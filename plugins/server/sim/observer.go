package sim

import (
	"github.com/tidelock-raft/tidelock/core"
)

// Observer watches a World. Its methods are called when an event happens, in the order of events.
// They can read everything but must not change anything, and report violations by World.Fail. Embed
// Bystander to implement only some of them.
type Observer interface {
	// Started is called when a host has started with the data on its disk.
	Started(h *Host)
	// Stopped is called when a host stops.
	Stopped(h *Host, how StopKind)
	// Wiped is called when the disk of a host that is down was replaced, usually by an empty one.
	Wiped(h *Host)
	// Stepped is called after a step of a handler, which may have changed the status.
	Stepped(h *Host)
	// Sent is called when a host sends a message. The message is read-only.
	Sent(h *Host, m *core.Message)
	// Delivered is called when a message arrives.
	Delivered(h *Host, m *core.Message)
	// Writing is called before a batch is written to a store.
	Writing(h *Host, batch []core.Update)
	// Wrote is called when a store has reported that the batch is durable.
	Wrote(h *Host, batch []core.Update)
	// Applied is called when a machine has executed commands.
	Applied(h *Host, entries []core.Entry, results []core.Result)
	// Restored is called when a machine has been restored from a snapshot.
	Restored(h *Host)
	// Ended is called when the fate of an operation is known.
	Ended(op *Operation)
	// Checkpoint is called when the cluster has been healed and all replicas are up to date.
	Checkpoint()
}

// StopKind is the way in which a host stopped.
type StopKind uint8

// The kinds of stop.
const (
	StopKill   StopKind = 1 // the process ended; the disk keeps unsynced writes
	StopPower  StopKind = 2 // the power was cut; unsynced writes may be lost
	StopFailed StopKind = 3 // the node stopped itself: see Host.Err
)

// Bystander is an Observer whose methods do nothing.
type Bystander struct{}

var _ Observer = Bystander{}

// Started implements Observer.
func (Bystander) Started(*Host) {}

// Stopped implements Observer.
func (Bystander) Stopped(*Host, StopKind) {}

// Wiped implements Observer.
func (Bystander) Wiped(*Host) {}

// Stepped implements Observer.
func (Bystander) Stepped(*Host) {}

// Sent implements Observer.
func (Bystander) Sent(*Host, *core.Message) {}

// Delivered implements Observer.
func (Bystander) Delivered(*Host, *core.Message) {}

// Writing implements Observer.
func (Bystander) Writing(*Host, []core.Update) {}

// Wrote implements Observer.
func (Bystander) Wrote(*Host, []core.Update) {}

// Applied implements Observer.
func (Bystander) Applied(*Host, []core.Entry, []core.Result) {}

// Restored implements Observer.
func (Bystander) Restored(*Host) {}

// Ended implements Observer.
func (Bystander) Ended(*Operation) {}

// Checkpoint implements Observer.
func (Bystander) Checkpoint() {}
