package space

import (
	"log/slog"

	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// The rounds between two equal warnings, and between two equal errors.
const warnEvery, complainEvery = 3000, 50

// troubleLog logs a lack of room, without repeating itself in every round.
type troubleLog struct {
	log     *slog.Logger
	round   int
	failure string // the last one of the ballast

	warnAt, diskAt, memoryAt int // the rounds from which each message is logged again
}

func (l *troubleLog) endRound() { l.round++ }

// isDue reports whether a message may be logged, and if so sets the round of the next.
func (l *troubleLog) isDue(at *int, every int) bool {
	if l.round < *at {
		return false
	}
	*at = l.round + every
	return true
}

// ballast logs why the ballast cannot be made. err may be nil.
func (l *troubleLog) ballast(err error) {
	if err != nil && err.Error() != l.failure {
		l.failure = err.Error()
		l.log.Warn("the node cannot set space aside for a full disk", "err", err)
	}
}

// plan logs that the memory runs low, and messages that found no room.
func (l *troubleLog) plan(p *capacity.Plan) {
	if g := p.Declined.ForDisk; g != 0 && l.isDue(&l.diskAt, complainEvery) {
		l.log.Error("the disk has no space for the leader's entries or snapshot: this replica "+
			"falls behind", "group", g)
	}
	used, limit, soft := p.Memory.UsedBytes, p.Memory.LimitBytes, p.Memory.SoftLimitBytes
	switch {
	case limit > 0 && used > capacity.Warning.Of(limit) && l.isDue(&l.warnAt, warnEvery):
		l.log.Warn("more than half of the memory is in use: large machines will soon be refused growth",
			"used", used, "limit", limit)
	case soft > 0 && used > soft && l.isDue(&l.warnAt, warnEvery):
		l.log.Warn("more memory is in use than GOMEMLIMIT: the garbage collector slows the node down",
			"used", used, "limit", soft)
	}
	if g := p.Declined.ForMemory; g != 0 && l.isDue(&l.memoryAt, complainEvery) {
		l.log.Error("there is not enough memory for the leader's entries or snapshot: this replica "+
			"falls behind", "group", g, "used", used, "limit", limit)
	}
}
