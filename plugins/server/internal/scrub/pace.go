package scrub

import (
	"context"
	"time"
)

const (
	// bytesPerSecond bounds the reads of checks and repairs.
	bytesPerSecond = 8 << 20
	// minReadBytes is what a shorter read counts as, which bounds the reads per second to 512.
	minReadBytes = 16 << 10
	// burstBytes is what is read between two pauses, so that a small directory needs no timer.
	burstBytes = 1 << 20
)

// pacer keeps reads to bytesPerSecond.
type pacer struct {
	ctx  context.Context
	read int64 // bytes in total
	owed int64 // bytes since the last pause
}

// pace counts a read, and pauses if that is due. It returns the error of the context.
func (p *pacer) pace(bytes int) error {
	p.read += int64(bytes)
	if p.owed += int64(max(bytes, minReadBytes)); p.owed < burstBytes {
		return p.ctx.Err()
	}
	timer := time.NewTimer(time.Duration(p.owed) * time.Second / bytesPerSecond)
	defer timer.Stop()
	p.owed = 0
	select {
	case <-timer.C:
	case <-p.ctx.Done():
	}
	return p.ctx.Err()
}
