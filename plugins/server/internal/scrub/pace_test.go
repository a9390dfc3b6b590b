package scrub

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReadsKeepToTheRate(t *testing.T) {
	times := map[int]time.Duration{256 << 10: 128 * time.Second, 4 << 10: 512 * time.Second}
	for size, want := range times {
		synctest.Test(t, func(t *testing.T) {
			p, start := pacer{ctx: t.Context()}, time.Now()
			for p.read < 1<<30 {
				if err := p.pace(size); err != nil {
					t.Fatal(err)
				}
			}
			if got := time.Since(start); got != want {
				t.Errorf("1 GiB in reads of %d bytes: got %v, want %v", size, got, want)
			}
		})
	}
}
