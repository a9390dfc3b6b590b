package resolve

import (
	"context"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// warnOfDrop warns if a request has taken the newest state of a dropped machine from a URL, and
// nothing shows that this was its last state. Whoever may read only the folder of the machine gets
// no error, and no warning.
func (o opener) warnOfDrop(ctx context.Context, r source.Request, state backup.Meta) {
	s, file, err := backupurl.Parse(r.Path(), os.Getenv)
	isNewest := r.IsLatest || r.IsZero() && file == ""
	if err != nil || !isNewest || state.Name == "" {
		return
	}
	root := backupurl.RootOf(s, state.Name).Bucket
	if ok, _ := backupurl.IsSealed(ctx, root, state); ok {
		return
	}
	if ok, _ := backupurl.IsDropped(ctx, root, state, o.Into.ID, o.Directory); ok {
		quote.Fprintf(o.Err, "warning: machine %s was dropped, and nothing shows that its last writes "+
			"were archived; writes after %s may be missing\n", state.Name,
			moment.Format(state.Snapshot.Time))
	}
}

// watchDrop adds warnOfDrop to the opening of a machine.
func (o opener) watchDrop(m *Machine, r source.Request) {
	open := m.open
	m.open = func(ctx context.Context) (*Backup, error) {
		b, err := open(ctx)
		if err == nil {
			o.warnOfDrop(ctx, r, b.Meta)
		}
		return b, err
	}
}
