package outbox

import (
	"slices"
	"sync"
	"time"
)

// MaxPause is the longest pause that a service gets by Retry-After.
const MaxPause = time.Hour

// gate limits the requests of all machines of a node to one service. A Caller takes places before
// it reads calls, so a request never waits between its read and its attempt. Callers that find no
// free place are served in the order of their arrival. It is safe for concurrent use.
type gate struct {
	limit int // of the places; zero: Parallel for each Caller
	now   func() time.Duration

	mu      sync.Mutex
	pace    pace // only with a limit
	taken   int
	waiting []*turn
	from    time.Duration // the start of the pause
	until   time.Duration // its end
}

// turn is one Caller's use of a gate. Its methods are called on the Caller's goroutine.
type turn struct {
	gate     *gate
	host     Host
	held     int  // places
	unsent   int  // places whose requests are reserved at the pace
	hasAsked bool // take was called since the last call of settle
}

// pause lets no request start for a time.
func (g *gate) pause(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	if now >= g.until {
		g.from = now
	}
	g.until = max(g.until, now+min(d, MaxPause))
}

// paused returns what is left of the pause.
func (g *gate) paused() time.Duration {
	_, left := g.progress()
	return left
}

// progress returns how long the pause has lasted and what is left of it, or zeros.
func (g *gate) progress() (past, left time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.until == 0 {
		return 0, 0
	}
	if now := g.now(); now < g.until {
		return now - g.from, g.until - now
	}
	return 0, 0
}

// wakeFirst wakes the Caller whose turn it is, if it can get a place.
func (g *gate) wakeFirst() {
	if len(g.waiting) > 0 && g.taken < g.limit {
		g.waiting[0].host.Rouse()
	}
}

// take takes up to want places, but only an equal share of the free ones while others wait. If it
// returns zero, the Caller is woken in its turn.
func (t *turn) take(want int) int {
	g := t.gate
	if g.limit == 0 { // the requests of an earlier term may still have places
		n := min(want, Parallel-t.held)
		t.held += n
		return n
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	t.hasAsked = true
	if !slices.Contains(g.waiting, t) {
		g.waiting = append(g.waiting, t)
	}
	if g.taken == g.limit || g.waiting[0] != t {
		return 0
	}
	n, wait := g.pace.reserve(min(want, max(1, (g.limit-g.taken)/len(g.waiting))), g.now())
	if n == 0 {
		t.host.WakeAfter(wait)
		return 0
	}
	if g.pace.interval > 0 {
		t.unsent += n
	}
	g.waiting, g.taken, t.held = slices.Delete(g.waiting, 0, 1), g.taken+n, t.held+n
	g.wakeFirst()
	return n
}

// send counts the request of a place that was taken.
func (t *turn) send() {
	if g := t.gate; t.unsent > 0 {
		g.mu.Lock()
		defer g.mu.Unlock()
		t.unsent--
		g.pace.send(g.now())
	}
}

// giveUnused returns n places that have sent no request.
func (t *turn) giveUnused(n int) {
	if g, unsent := t.gate, min(n, t.unsent); unsent > 0 {
		g.mu.Lock()
		t.unsent, g.pace.reserved = t.unsent-unsent, g.pace.reserved-unsent
		g.mu.Unlock()
	}
	t.give(n)
}

// give returns n places.
func (t *turn) give(n int) {
	t.held -= n
	if g := t.gate; g.limit > 0 && n > 0 {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.taken -= n
		g.wakeFirst()
	}
}

// settle gives up the turn unless the Caller has just asked for a place. Otherwise one that no
// longer leads would block the others.
func (t *turn) settle() {
	g, hasAsked := t.gate, t.hasAsked
	t.hasAsked = false
	if hasAsked || g.limit == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if at := slices.Index(g.waiting, t); at >= 0 {
		g.waiting = slices.Delete(g.waiting, at, at+1)
		g.wakeFirst()
	}
}
