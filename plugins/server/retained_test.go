package server

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestStoreWithItsOwnSnapshotsHasNoRetainedLogByDefault(t *testing.T) {
	for _, c := range []struct {
		store        string
		retain, want time.Duration
	}{
		{"wal", 0, time.Hour}, {"memory", 0, 0}, {"memory", time.Minute, time.Minute},
	} {
		n := must(Start(t.Context(), alone(t, Config{Store: Plugin{Name: c.store}, Retain: c.retain})))
		must(n.Call(t.Context(), "incr", "visits"))
		var log *core.RetainedLog
		until(t, "the status has the retained log", func() bool {
			log = n.Status().Groups[0].Retained
			return log != nil
		})
		if got := time.Duration(log.KeepMS) * time.Millisecond; got != c.want {
			t.Errorf("%s with Retain %v: got %v, want %v", c.store, c.retain, got, c.want)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}
