package monitor

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnHourOfSamplesIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMonitor(t, Config{KeepsRecent: true})
		m.CountConnections(func() (int, int) { return 0, 0 })
		<-time.After(time.Hour + 5*time.Minute + time.Second)
		var got struct {
			Series  []string
			Samples []reading
		}
		text, err := m.Recent()
		if err != nil || json.Unmarshal(text, &got) != nil || len(got.Samples) != recentSamples {
			t.Fatalf("got %.200s, %v", text, err)
		}
		first, last := got.Samples[0].Age, got.Samples[recentSamples-1].Age
		if first != 3601 || last != 1 {
			t.Errorf("got ages from %v to %v, want 3601 to 1", first, last)
		}
		heap := slices.Index(got.Series, "go_memstats_heap_alloc_bytes")
		if heap < 0 || got.Samples[0].Values[heap] == 0 ||
			!slices.Contains(got.Series, `tidelock_requests_total{kind="query"}`) {
			t.Errorf("got the series %q with %v", got.Series, got.Samples[0].Values)
		}
	})
}
