package peers

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// A report is a MsgReadIndexReply without a term, which Raft ignores in all versions. Its Data is
// reportPrefix and a report in JSON. The zero byte distinguishes it from a report of package space.
const reportPrefix = "\x00witness"

const (
	// maxReportBytes bounds a report, which has at most one core.OlderCopy for each member.
	maxReportBytes = 64 << 10
	// maxPendingReports bounds the reports that wait for Run. Others are dropped, and sent again.
	maxPendingReports = 2 * core.MaxMembers
)

// report is what a node regularly tells the other members.
type report struct {
	from core.NodeID

	Own  nodedir.PeerRun  `json:"own"`            // the incarnation of the sender
	Lost []core.OlderCopy `json:"lost,omitempty"` // the disks that are known to have lost entries
}

// WitnessConfig describes the node of a Witness. All fields are required.
type WitnessConfig struct {
	Records *records.Records // of a node that has begun its incarnation
	Cluster *cluster.State
	Dir     string // the data directory
	Log     *slog.Logger
	End     func(reason error) // stops the node

	Standing *Standing // shared with the verifier
}

// Witness detects copies of a data directory that were taken while its node ran, and keeps the
// evidence. Its methods may be called from several goroutines.
//
//  1. A node raises its incarnation number while it writes, and reports it. The verifier of a peer
//     then refuses a copy with a lower number.
//  2. A copy with the newest number may still lack the last entries, which a leader finds. That
//     node records the evidence, and reports it to all members. They record it too, and drop the
//     messages of the copy. The copy records it, and stops.
type Witness struct {
	config    WitnessConfig
	self      core.NodeID
	own       nodedir.PeerRun
	transport core.Transport
	pending   chan report

	isAccused  atomic.Bool // a report has named this directory
	isAccepted atomic.Bool // a peer has sent a message
}

// NewWitness returns a witness, which needs Connect before any method but Inbox.
func NewWitness(c WitnessConfig) *Witness {
	owner := c.Records.Identity()
	return &Witness{
		config: c, self: owner.Node, pending: make(chan report, maxPendingReports),
		own: nodedir.PeerRun{Disk: owner.Disk, Run: c.Records.Incarnation()},
	}
}

// Connect sets the transport.
func (w *Witness) Connect(t core.Transport) { w.transport = t }

// IsAccepted reports whether any peer has sent a message since the start, and so has found no sign
// that the data directory is an older copy.
func (w *Witness) IsAccepted() bool { return w.isAccepted.Load() }

// Found implements node.Config.OnOlderCopy.
func (w *Witness) Found(c core.OlderCopy) {
	if c.Group != core.DefaultGroup { // its replica has an id of its own
		c.Disk = w.config.Records.Heard()[c.Node].Disk
	}
	if w.accuse(c) {
		w.Report()
	}
}

// accuse records evidence about a peer, and reports whether it is new.
func (w *Witness) accuse(c core.OlderCopy) bool {
	isNew, err := w.config.Records.Accuse(c)
	if isNew {
		w.config.Log.Error("the data directory of a node is an older copy: it is refused until "+
			"tidelock rejoin has run there", "peer", uint64(c.Node), "evidence", c.String())
	}
	if records.IsFatal(err) {
		w.config.End(err)
	} else if err != nil {
		w.config.Log.Warn("the node cannot save that a peer runs on an older copy of its data "+
			"directory, and may forget that at a restart", "error", err)
	}
	return isNew
}

// Report sends a report to the other members.
func (w *Witness) Report() {
	members, heard := w.config.Cluster.Members(), w.config.Records.Heard()
	r := report{Own: w.own}
	r.Own.Reached = w.config.Records.Progress()
	for _, m := range members {
		if c := heard[m.ID].Older; c.LostEntries {
			r.Lost = append(r.Lost, c)
		}
	}
	data, _ := json.Marshal(r) // numbers always encode
	data = append([]byte(reportPrefix), data...)
	for _, m := range members {
		if _, wasAccepted := heard[m.ID]; wasAccepted && !w.config.Cluster.IsRemoved() {
			w.transport.Send(m.Addr, []core.Message{{
				Kind: core.MsgReadIndexReply, Group: core.DefaultGroup, From: w.self, To: m.ID,
				Reject: true, Data: data,
			}})
		}
	}
}

// Run records the reports of other nodes, until ctx ends.
func (w *Witness) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-w.pending:
			w.record(r)
		}
	}
}

func (w *Witness) record(r report) {
	w.config.Records.HearProgress(r.from,
		nodedir.PeerRun{Disk: r.Own.Disk, Run: r.Own.Run, Reached: r.Own.Reached})
	for _, c := range r.Lost {
		if w.isAboutSelf(c) {
			w.config.End(revoke(w.config.Records, c, records.SetBack(w.config.Dir, c)))
		} else if c.LostEntries {
			w.accuse(c)
		}
	}
}

func (w *Witness) isAboutSelf(c core.OlderCopy) bool {
	return c.LostEntries && c.Node == w.self && c.Disk == w.own.Disk
}

// revoke records that the directory of this node must not be used, and returns the reason to stop.
func revoke(r *records.Records, c core.OlderCopy, reason error) error {
	if failed := r.Revoke(c); failed != nil {
		return fmt.Errorf("do not start this node again (%w): %w", failed, reason)
	}
	return reason
}

// Inbox returns an inbox that takes the reports, drops the messages from and to a disk that has
// lost entries and those to a node that is held, and passes all others to next.
func (w *Witness) Inbox(next core.Inbox) core.Inbox { return witnessInbox{next, w} }

type witnessInbox struct {
	core.Inbox
	witness *Witness
}

// Deliver implements core.Inbox.
func (in witnessInbox) Deliver(msgs []core.Message) (taken int) {
	w, from, isDropped := in.witness, core.NodeID(0), false
	if len(msgs) > 0 && !w.isAccepted.Load() {
		w.isAccepted.Store(true)
	}
	for i := range msgs {
		m := &msgs[i]
		if m.From != from {
			from, isDropped = m.From, w.config.Records.Heard()[m.From].Older.LostEntries
			isDropped = isDropped || w.config.Standing.isHeld()
		}
		// Reports always pass: two older copies may each have found the other.
		if (m.Term != 0 || !w.hear(m)) && !isDropped && !w.isAccused.Load() {
			continue
		}
		if taken < i {
			if taken += in.Inbox.Deliver(msgs[taken:i]); taken < i {
				return taken
			}
		}
		taken = i + 1
	}
	if taken < len(msgs) {
		taken += in.Inbox.Deliver(msgs[taken:])
	}
	return taken
}

// hear passes a report on to Run, and reports whether the message is one.
func (w *Witness) hear(m *core.Message) bool {
	data, isReport := bytes.CutPrefix(m.Data, []byte(reportPrefix))
	if !isReport || m.Kind != core.MsgReadIndexReply {
		return false
	}
	r := report{from: m.From}
	if len(data) > maxReportBytes || json.Unmarshal(data, &r) != nil {
		return true
	}
	for _, c := range r.Lost {
		if w.isAboutSelf(c) {
			w.isAccused.Store(true) // before the next message, which could end the wait of a start
		}
	}
	select {
	case w.pending <- r:
	default:
	}
	return true
}
