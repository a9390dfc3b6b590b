package replicas

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The entry of a size limit makes a machine try its stopped conversions again. So the leader
// resumes one that has stopped for lack of memory by repeating the present limit. That must not
// undo a limit which an operator has set, and which is not applied yet. An attempt has three steps:
//
//  1. The leader notes its term, and proposes scripting.Fire.
//  2. Once that is applied, so are all earlier limits. The leader proposes the machine's limit.
//  3. AdmitSizeLimit refuses that if the term has changed, or another limit has come since step 1.
const (
	// resumePeriod is the time between two steps of an attempt, and between two attempts.
	resumePeriod = 500 * time.Millisecond
	// resumeNote marks the stamp of a repeated limit.
	resumeNote = "continue conversions"
)

// converter is a machine whose conversions may wait for memory.
type converter interface {
	WaitingConversions() (maps []string, least int64)
	Size() (bytes, limit int64)
}

var _ converter = (*scripting.Machine)(nil)

// resumption is the state of the attempts of one replica.
type resumption struct {
	term    atomic.Uint64 // that of step 1; zero: no repeated limit is admitted
	isAsked atomic.Bool   // a request is outstanding
	isFired atomic.Bool   // the entry of step 1 is applied, and step 2 is next
}

// The tokens of the requests of an attempt.
const fireToken, limitToken = 1, 2

// ResumeConversions makes the machines that this node leads continue their conversions once there
// is memory for them. stop ends that and waits.
func (s *Set) ResumeConversions() (stop func()) {
	return background.Go(func(ctx context.Context) {
		ticker := time.NewTicker(resumePeriod)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			s.resume(s.first)
			for r := range s.others.all {
				s.resume(r)
			}
		}
	})
}

// resume takes the next step of an attempt, if the replica leads and has a conversion that fits.
func (s *Set) resume(r *Replica) {
	if !r.isOpen.Load() || r.resumption.isAsked.Load() {
		return
	}
	m, ok := r.made.(converter)
	if !ok {
		return
	}
	isFired := r.resumption.isFired.Swap(false)
	maps, least := m.WaitingConversions()
	if len(maps) == 0 {
		return
	}
	g := s.config.Cluster.Group(r.id)
	if g.Role != "leader" || !s.config.HasRoomToResume(r.id, least) {
		return
	}
	q := core.Request{Group: r.id, Local: true, Caller: &r.resumption}
	if isFired {
		_, limit := m.Size()
		q.Kind, q.Data, q.Token = core.RequestStamped, r.repeatedLimit(limit), limitToken
	} else {
		r.resumption.term.Store(uint64(g.Term))
		q.Kind, q.Data, q.Token = core.RequestCommand, scripting.Fire(), fireToken
	}
	r.resumption.isAsked.Store(true)
	s.node.Submit([]core.Request{q})
}

// repeatedLimit returns the data of the request of step 2.
func (r *Replica) repeatedLimit(bytes int64) []byte {
	stamp := access.Stamp{Content: access.OfSizeLimit, User: access.NodeUser, Note: resumeNote}
	limit := session.SizeLimit{Machine: cmp.Or(r.name, core.DefaultMachine), Bytes: bytes}
	return append(stamp.Append(nil), directory.Encode(limit)...)
}

// Replied implements core.Caller. After a failure, the next attempt begins with step 1.
func (r *resumption) Replied(token uint64, reply core.Reply) {
	r.isFired.Store(token == fireToken && reply.Err == nil && reply.Result.Failure == nil)
	r.isAsked.Store(false)
}

// AdmitSizeLimit refuses a repeated size limit that may be out of date. A leader calls it for every
// stamped request that has no command, in the order of its log.
func (r *Replica) AdmitSizeLimit(q *engine.Proposal, p *access.Policy) *core.Failure {
	stamp, _, _ := p.DecodeStamp(q.Data)
	if stamp.Content != access.OfSizeLimit {
		return nil
	}
	if term := core.Term(r.resumption.term.Swap(0)); stamp.Note == resumeNote && term != q.Term {
		return &core.Failure{Code: scripting.Outdated, Message: "the size limit may have changed"}
	}
	return nil
}

// waitingConversions returns core.NodeStatus.WaitingConversions.
func (r *Replica) waitingConversions(m converter) []string {
	maps, _ := m.WaitingConversions()
	if name := r.keeper.HeldConversion(); name != "" {
		maps = append(maps, name)
	}
	return maps
}
