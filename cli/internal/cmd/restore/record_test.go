package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
)

func TestAdviceToBeginAnewNamesTheOriginalState(t *testing.T) {
	for url, want := range map[string]string{
		"file:///b/1.snap": "tidelock restore file:///b/1.snap --at latest",
		"":                 "add one of its backups to the URL",
	} {
		got := (&record{URL: url}).anew()
		if !strings.Contains(got, want) || !strings.Contains(got, "now leads to this attempt") {
			t.Errorf("got %s\nwant %q", got, want)
		}
	}
}

func TestRestoreWarnsOfASourceThatMayStillRun(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		backup archive.Dir
		age    time.Duration
		warns  bool
	}{{"/b", time.Second, true}, {"/b", time.Hour, false}, {"/other", time.Second, false}} {
		var r online
		var said strings.Builder
		r.Err, r.Backup = &said, &archive.Schedule{Bucket: c.backup}
		r.warnOfLiveSource(&record{URL: "file:///b/1.snap", newest: now.Add(-c.age).UnixNano()}, now)
		if (said.Len() > 0) != c.warns {
			t.Errorf("%+v: got %q", c, &said)
		}
	}
}
