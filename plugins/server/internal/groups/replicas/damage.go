package replicas

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// replacedFor is how long the status names the damage of a replica that was replaced.
const replacedFor = 10 * time.Minute

// Damaged implements node.Config.OnDamage. The replica stays closed until it is deleted, or the
// node starts again.
func (s *Set) Damaged(g core.GroupID, err error) {
	r := s.others.get(g)
	at, hasPath := errors.AsType[*core.CorruptError](err)
	r.lacksSnapshot.Store(errors.Is(err, core.ErrNoSnapshot) ||
		hasPath && filepath.Ext(at.Path) == ".snap")
	r.damage.Store(new(err.Error()))
	r.isOpen.Store(false)
	r.log.Error("a replica is damaged, and stays closed", "group", g, "err", err)
}

// StopDamaged returns the damaged replica of a group, whose timers and calls it stops; or nil.
func (s *Set) StopDamaged(g core.GroupID) *Replica {
	r := s.others.get(g)
	if r == nil || r.damage.Load() == nil {
		return nil
	}
	r.stop()
	s.config.Meter(g, nil)
	return r
}

// EndRepair is EndDelete for a damaged replica, which the node will create again.
func (s *Set) EndRepair(r *Replica) {
	s.replaced.add(r.id, *r.damage.Load())
	s.EndDelete(r.id)
}

// whyClosed returns why a replica is not open, for the status.
func (r *Replica) whyClosed() string {
	if damage := r.damage.Load(); damage != nil {
		return fmt.Sprintf("it is damaged (%s), and is kept until a majority works without it", *damage)
	}
	if trouble := r.trouble.Load(); trouble != nil {
		return *trouble
	}
	return notOpenYet
}

// replacements holds the damage for which replicas were deleted within replacedFor.
type replacements struct{ byGroup sync.Map }

type replacement struct {
	damage string
	at     time.Time
}

func (l *replacements) add(g core.GroupID, damage string) {
	for other := range l.byGroup.Range {
		if l.damage(other.(core.GroupID)) == "" {
			l.byGroup.Delete(other)
		}
	}
	l.byGroup.Store(g, replacement{damage, time.Now()})
}

// damage returns that of the earlier replica of a group, or nothing.
func (l *replacements) damage(g core.GroupID) string {
	found, _ := l.byGroup.Load(g)
	if r, ok := found.(replacement); ok && time.Since(r.at) < replacedFor {
		return r.damage
	}
	return ""
}
