package scrub

import (
	"context"

	"golang.org/x/time/rate"
)

const (
	// bytesPerSecond bounds the reads of checks and repairs.
	bytesPerSecond = 8 << 20
	// minReadBytes is what a shorter read counts as, which bounds the reads per second to 512.
	minReadBytes = 16 << 10
	// burstBytes is what may be read without a pause, so that a small directory needs none.
	burstBytes = 1 << 20
)

// pacer keeps reads to bytesPerSecond.
type pacer struct {
	ctx     context.Context // has no deadline, before which the limiter would fail
	limiter *rate.Limiter
	read    int64 // bytes in total
}

func newPacer(ctx context.Context) pacer {
	return pacer{ctx: ctx, limiter: rate.NewLimiter(bytesPerSecond, burstBytes)}
}

// pace counts a read, and pauses if that is due. It returns the error of the context.
func (p *pacer) pace(bytes int) (err error) {
	p.read += int64(bytes)
	for left := max(bytes, minReadBytes); left > 0 && err == nil; left -= burstBytes {
		err = p.limiter.WaitN(p.ctx, min(left, burstBytes)) // it refuses more than a burst
	}
	return err
}
