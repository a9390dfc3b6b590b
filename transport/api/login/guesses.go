package login

import (
	"fmt"
	"maps"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// maxNames bounds the names that Guesses tracks separately. All further ones count as otherNames.
const maxNames = 1024

// otherNames is no name of a request with a password.
const otherNames = ""

// Limit allows Burst guesses at once, and then one in each Interval.
type Limit struct {
	Burst    int
	Interval time.Duration
}

// Exceeded returns the error for a guess beyond the limit.
func (l Limit) Exceeded() error {
	return core.WithRetryAfter(access.QuotaError(fmt.Sprintf(
		"too many wrong passwords: after %d, at most one in %v", l.Burst, l.Interval)), l.Interval)
}

// Guesses counts the passwords that were tried for each name. The zero value has none. It is not
// safe for concurrent use.
type Guesses struct {
	paidAt map[string]core.Instant // when each name regains its full burst
	swept  core.Instant
}

// Allows reports whether another guess for a name is within a limit.
func (g *Guesses) Allows(name string, l Limit, now core.Instant) bool {
	at, ok := g.paidAt[g.counted(name)]
	return !ok || time.Duration(at-now) <= time.Duration(l.Burst-1)*l.Interval
}

// Add counts a guess for a name.
func (g *Guesses) Add(name string, l Limit, now core.Instant) {
	if g.paidAt == nil {
		g.paidAt = map[string]core.Instant{}
	}
	g.sweep(now)
	name = g.counted(name)
	g.paidAt[name] = max(g.paidAt[name], now) + core.Instant(l.Interval)
}

// remove takes back a guess that was right.
func (g *Guesses) remove(name string, l Limit) {
	if _, ok := g.paidAt[name]; ok {
		g.paidAt[name] -= core.Instant(l.Interval)
	}
}

// counted returns the name under which guesses for a name count.
func (g *Guesses) counted(name string) string {
	if _, ok := g.paidAt[name]; ok || len(g.paidAt) < maxNames {
		return name
	}
	return otherNames
}

// sweep removes the names that have their whole burst, at most once in sweepTime.
func (g *Guesses) sweep(now core.Instant) {
	if now-g.swept >= sweepTime {
		g.swept = now
		maps.DeleteFunc(g.paidAt, func(_ string, at core.Instant) bool { return at <= now })
	}
}
