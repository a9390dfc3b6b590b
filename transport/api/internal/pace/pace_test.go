package pace

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

func TestPausesKeepToTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pacer
		for range 2 {
			for i := range 40 {
				want := min(time.Duration(i)*time.Second, longest)
				if got := p.Pause(bytesPerSecond); got != want {
					t.Errorf("refusal %d: got %v, want %v", i, got, want)
				}
			}
			_ = sleep.For(t.Context(), longest+time.Second)
		}
	})
}
