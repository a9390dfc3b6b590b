package server

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

func TestReplicasMoveOnlyWithDiscovery(t *testing.T) {
	names := []string{"db"}
	for _, c := range []struct {
		discovery Discovery
		want      time.Duration
	}{
		{Discovery{}, 0},
		{Discovery{ReplaceAfter: time.Minute}, 0},
		{Discovery{Names: names}, defaults.ReplaceAfter},
		{Discovery{Names: names, ReplaceAfter: time.Minute}, time.Minute},
		{Discovery{Names: names, ReplaceAfter: -1}, -1},
	} {
		if got := (Config{Discovery: c.discovery}).replaceReplicasAfter(); got != c.want {
			t.Errorf("%+v: got %v, want %v", c.discovery, got, c.want)
		}
	}
}
