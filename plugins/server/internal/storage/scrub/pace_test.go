package scrub

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReadsKeepToTheRate(t *testing.T) {
	times := map[int]time.Duration{
		64 << 20: 128 * time.Second, 256 << 10: 128 * time.Second, 4 << 10: 512 * time.Second,
	}
	for size, want := range times {
		synctest.Test(t, func(t *testing.T) {
			p, start := newPacer(t.Context()), time.Now()
			for p.read < 1<<30 {
				if err := p.pace(size); err != nil {
					t.Fatal(err)
				}
			}
			const burstTime = burstBytes * time.Second / bytesPerSecond
			if got := (time.Since(start) + burstTime).Round(time.Millisecond); got != want {
				t.Errorf("1 GiB in reads of %d bytes: got %v, want %v", size, got, want)
			}
		})
	}
}
