package machine

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/persist/backup"
)

func TestRestoreWarnsOfALogThatIsAhead(t *testing.T) {
	for ahead, want := range map[time.Duration]string{
		-time.Hour: "", time.Second: "", time.Hour: "warning: the log of machine m was 1h0m0s ahead",
	} {
		meta := backup.Meta{Taken: 1e18}
		meta.Snapshot.Time = meta.Taken + int64(ahead)
		var out strings.Builder
		warnOfTime(&out, "m", meta, false)
		if got, _, _ := strings.Cut(out.String(), " of the clock"); got != want {
			t.Errorf("%v: got %q, want %q", ahead, got, want)
		}
	}
}
