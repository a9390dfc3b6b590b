package httpapi

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestSlowSurveyDelaysOnlyAScrapeWithoutRecentCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f findingCounts
		defer f.close() // or the last survey would outlast the test
		const s = time.Second
		for i, c := range []struct {
			pause, takes, limit time.Duration
			wantWait            time.Duration
			want                int // the step whose survey gives the counts, from 1; zero: none
		}{
			{0, 3 * s, 2 * s, 2 * s, 0},
			{0, 0, 8 * s, s, 1}, // it joins the first survey
			{0, 0, 8 * s, 0, 3},
			{15 * s, 5 * s, 8 * s, countWait, 3},
			{15 * s, 5 * s, 8 * s, countWait, 4},
			{time.Hour, 5 * s, 8 * s, 5 * s, 6},
			{0, time.Hour, 8 * s, countWait, 6},
		} {
			<-time.After(c.pause)
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			counts := f.get(ctx, func(ctx context.Context) ([]diagnose.Count, int) {
				select {
				case <-time.After(c.takes):
					return []diagnose.Count{{Findings: i + 1}}, 0
				case <-ctx.Done():
					return nil, 0
				}
			})
			cancel()
			got := 0
			if counts != nil {
				got = counts[0].Findings
			}
			if waited := time.Since(began); got != c.want || waited != c.wantWait {
				t.Errorf("step %d: got %d after %v, want %d after %v", i+1, got, waited, c.want, c.wantWait)
			}
		}
	})
}

func TestScrapesReuseTheCountsOfALargeSurvey(t *testing.T) {
	for size, want := range map[int]int{20 << 10: 40, 1 << 20: 20, 2 << 20: 10, 100 << 20: 10} {
		synctest.Test(t, func(t *testing.T) {
			var f findingCounts
			surveys := 0
			for range 40 {
				counts := f.get(t.Context(), func(context.Context) ([]diagnose.Count, int) {
					surveys++
					return []diagnose.Count{{}}, size
				})
				if counts == nil {
					t.Fatal("a scrape got no counts")
				}
				<-time.After(15 * time.Second)
			}
			if surveys != want {
				t.Errorf("%d bytes: got %d surveys for 40 scrapes, want %d", size, surveys, want)
			}
		})
	}
}
