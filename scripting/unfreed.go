package scripting

// The memory of deleted rows, past versions and dropped indexes is freed by later commits, once no
// view needs it. That differs between replicas and changes no result. An idle machine has no
// commits; see Compact.
const (
	minUnfreed   = 4096  // rows and versions that may wait for the next commands
	freedPerFire = 32768 // some milliseconds
)

// Unfreed returns the number of deleted rows and past versions whose memory this replica has yet to
// free, or zero if they are few. Compact and Fire free some, unless a View needs them. Unfreed may
// be called from any goroutine.
func (m *Machine) Unfreed() int { return m.active.Unfreed() }

// Unfreed counts the rows and versions whose memory is yet to be freed; see Machine.Unfreed. It may
// be called from any goroutine.
func (a *active) Unfreed() int { return int(a.unfreed.Load()) }

// publishUnfreed updates the result of Unfreed.
func (a *active) publishUnfreed() {
	now := int64(a.space.Cuts.Unfreed())
	if now < minUnfreed {
		now = 0
	}
	if now != a.unfreed.Load() {
		a.unfreed.Store(now)
	}
}
