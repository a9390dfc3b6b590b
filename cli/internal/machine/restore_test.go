package machine

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

func TestRestoreWarnsOfATemplateThatWasNotRecorded(t *testing.T) {
	for recorded, want := range map[string]string{
		"t": "", "": "warning: the template t of machine m",
	} {
		var out strings.Builder
		warnOfTemplate(&out, &directory.Group{Name: "m", Like: recorded}, "t")
		if got, _, _ := strings.Cut(out.String(), " was not"); got != want {
			t.Errorf("%q: got %q, want %q", recorded, got, want)
		}
	}
}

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
