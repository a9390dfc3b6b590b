package machine

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// parseOf reads --of.
func parseOf(c *cli.Context, r source.Request) (string, error) {
	name := c.String("of")
	switch {
	case !c.IsSet("of"):
	case r.IsZero() && c.NArg() < 2:
		return "", exit.Usagef("--of needs a backup, or a moment: --at TIME or --before INDEX")
	case name != core.DefaultMachine:
		if err := directory.CheckName(name); err != nil {
			return "", exit.Usagef("--of: %w", err)
		}
	}
	return name, nil
}

// checkUnused refuses the name of an existing machine before a replay, which may take long.
func checkUnused(ctx context.Context, to *client.Client, name string) error {
	d, err := to.Machines(ctx)
	if err == nil && d.Find(name, directory.Ready) != nil {
		return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf("machine %s exists; to "+
			"put an earlier state of it beside it, give a new name and --of %[1]s", name)}
	}
	return err
}

// restoredAt is the result of a restore to a moment in JSON.
type restoredAt struct {
	created
	Of     string     `json:"of"`
	Index  core.Index `json:"index"` // of the last entry in the state
	Time   string     `json:"time"`
	Digest uint64     `json:"digest,string"` // that the machine Of had then
}

func (r created) at(s moment.Saved) restoredAt {
	state := s.Meta.Snapshot
	return restoredAt{
		r, cmp.Or(s.Meta.Name, core.DefaultMachine), state.Index, moment.Format(state.Time), s.Digest,
	}
}

// Text implements connect.Result.
func (r restoredAt) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK machine=%s replicas=%s of=%s index=%d time=%s digest=%d\n",
		r.Machine, joined(r.Replicas), r.Of, r.Index, r.Time, r.Digest)
	return err
}

func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }
