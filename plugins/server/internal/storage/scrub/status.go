package scrub

import (
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// listedFor is how long the status lists a repair.
	listedFor = 10 * time.Minute
	// MaxListed bounds each list of the status, as core.FilesStatus says.
	MaxListed = 8
	// maxTextBytes bounds each text of the status.
	maxTextBytes = 1 << 10
)

// repaired is damage that is gone.
type repaired struct {
	err error
	at  time.Time
}

// Status returns the results of the checks and the repairs.
func (s *Scrubber) Status() *core.FilesStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.status
	status.AgoMS, status.Unchecked = millisSince(s.checked), slices.Clone(status.Unchecked)
	status.PeriodMS = s.config.Period.Milliseconds()
	damaged := s.damaged
	if len(damaged) == 0 && s.removed != nil { // until a check finds it too
		damaged = []*damage{s.removed}
	}
	for _, d := range damaged[:min(len(damaged), MaxListed)] {
		listed := core.FileDamage{Error: shorten(d.err.Error()), AgoMS: millisSince(d.found)}
		if d.obstacle != nil {
			listed.Obstacle, listed.IsPermanent = shorten(d.obstacle.Error()), d.obstacle == errPermanent
		}
		status.Damaged = append(status.Damaged, listed)
	}
	for _, r := range s.repairs {
		if time.Since(r.at) < listedFor {
			listed := core.FileDamage{Error: shorten(r.err.Error()), AgoMS: millisSince(r.at)}
			status.Repairs = append(status.Repairs, listed)
		}
	}
	return &status
}

// endCheck records a check, unless the end of the node has interrupted it.
func (s *Scrubber) endCheck(took time.Duration, bytes int64, unchecked []string) {
	if s.pacer.ctx.Err() != nil {
		return
	}
	wall := s.config.Clock.Wall()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Checks++
	s.checked, s.status.Last, s.status.TookMS = time.Now(), wall, took.Milliseconds()
	s.status.Bytes, s.status.Unchecked = bytes, unchecked
}

// addRepair records a repair, and removes d from the damage, unless it is nil.
func (s *Scrubber) addRepair(err error, d *damage) {
	s.config.Log.Warn("a damaged file is repaired; check the disk", "err", err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Repaired++
	s.repairs = append(s.repairs, repaired{err, time.Now()})
	s.repairs = slices.Delete(s.repairs, 0, max(len(s.repairs)-MaxListed, 0))
	if d != nil {
		i := slices.Index(s.damaged, d)
		s.damaged = slices.Delete(s.damaged, i, i+1)
	}
}

func millisSince(t time.Time) int64 { return time.Since(t).Milliseconds() }

func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "?")
}
