package scripting

// The memory of deleted rows, past versions and dropped indexes is freed by later commits, once no
// view needs it. That differs between replicas and changes no result. An idle machine has no
// commits, so the timekeeper of a replica proposes @fire while much is left.
const (
	minUnfreed   = 4096  // rows and versions that may wait for the next commands
	freedPerFire = 32768 // some milliseconds
)

// Unfreed returns the number of deleted rows and past versions whose memory this replica has yet to
// free, or zero if they are few. Fire frees some, unless a View needs them. The function of OnTimer
// is called when the result is no longer zero. Unfreed may be called from any goroutine.
func (a *active) Unfreed() int { return int(a.unfreed.Load()) }

// publishUnfreed updates the result of Unfreed, and reports whether it has risen from zero.
func (s *sweeper) publishUnfreed() bool {
	was, now := s.unfreed.Load(), int64(s.space.Cuts.Unfreed())
	if now < minUnfreed {
		now = 0
	}
	if now != was {
		s.unfreed.Store(now)
	}
	return was == 0 && now != 0
}
