package api

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestKindsThatChangeNothing(t *testing.T) {
	want := []core.RequestKind{core.RequestQuery, core.RequestBackup, core.RequestProbe,
		core.RequestLog}
	for i := range 256 {
		if k := core.RequestKind(i); isReading(k) != slices.Contains(want, k) {
			t.Errorf("kind %d: got %t", k, isReading(k))
		}
	}
}
