package resolve

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
)

func TestStateOfAnEarlierHistoryReachesATimeOnlyAtTheChosenEntry(t *testing.T) {
	at := moment.Moment{At: time.Unix(100, 0)}
	for _, c := range []struct {
		moment    moment.Moment
		chosen    core.Index
		isRefused bool
	}{
		{at, 0, true}, {at, 8, true}, {at, 7, false},
		{moment.Moment{IsLatest: true}, 0, false}, {moment.Moment{}, 0, false},
	} {
		var l lister
		l.Err, l.request.Moment = io.Discard, c.moment
		isClosed := false
		b := &Backup{Closer: closer(func() { isClosed = true })}
		b.Meta.Snapshot.Index = 7
		got, err := l.substitute(b, "it has no backup", c.chosen)
		if errors.Is(err, exit.ErrUsage) != c.isRefused || isClosed != c.isRefused ||
			(got == nil) != c.isRefused {
			t.Errorf("%+v: got %v, and closed %v", c, err, isClosed)
		}
	}
}
