package outbox

import (
	"fmt"
	"time"
)

const (
	// paceSlack is how much of the past a pace makes up for, so that a late timer or a read of several
	// calls costs no rate.
	paceSlack = 10 * time.Millisecond

	minRate, maxRate = 1.0 / (24 * 3600), 1e6 // requests a second
)

// pace spreads the requests to a service evenly, by the generic cell rate algorithm. A request is
// reserved before its call is read, and counted when it is sent, so slow reads make no burst. The
// zero value sets no limit. The lock of its gate guards it.
type pace struct {
	interval time.Duration
	next     time.Duration // the earliest time of the next request
	reserved int
}

// newPace returns the pace for so many requests a second. The interval includes paceSlack, so that
// no second has more.
func newPace(rate float64) (pace, error) {
	if rate == 0 {
		return pace{}, nil
	}
	if !(rate >= minRate && rate <= maxRate) {
		return pace{}, fmt.Errorf("rate is %g a second, want from one a day to %.0f a second", rate,
			maxRate)
	}
	return pace{interval: time.Duration(float64(time.Second+paceSlack)/rate) + 1}, nil
}

// reserve reserves up to want requests. If it returns zero, it also returns how long to wait.
func (p *pace) reserve(want int, now time.Duration) (n int, wait time.Duration) {
	if p.interval == 0 {
		return want, 0
	}
	first := max(p.next, now-paceSlack) + time.Duration(p.reserved)*p.interval
	if first > now {
		return 0, first - now
	}
	n = min(want, 1+int((now-first)/p.interval))
	p.reserved += n
	return n, 0
}

// send counts a reserved request.
func (p *pace) send(now time.Duration) {
	p.next = max(p.next, now-paceSlack) + p.interval
	p.reserved--
}
