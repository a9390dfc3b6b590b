package relay

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestKindsThatAreRepeatedOrCopied(t *testing.T) {
	copies := []core.RequestKind{core.RequestBackup, core.RequestLog}
	repeated := append(copies, core.RequestQuery, core.RequestProbe)
	for i := range 256 {
		c := &call{op: opRequest, Request: core.Request{Kind: core.RequestKind(i)}}
		if got := c.isReading(); got != slices.Contains(repeated, c.Kind) {
			t.Errorf("kind %d: is repeated: got %t", i, got)
		}
		if got := c.purpose() == toCopy; got != slices.Contains(copies, c.Kind) {
			t.Errorf("kind %d: stays with one replica: got %t", i, got)
		}
	}
}
