package log

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
)

// openLog returns a log that has every entry from the first selected one up to the present. Any of
// them may have written a row that the undo would overwrite.
func (o undoOptions) openLog(ctx context.Context, options moment.Options) (*source.Log, error) {
	s := o.selection
	request := source.Request{Source: o.source, NeedsEntries: true}
	request.Before = s.From
	log, err := request.OpenToPresent(ctx, o.Options, options)
	if errors.Is(err, source.ErrNotJoined) {
		return nil, &rerun.RefusalError{Reason: err.Error()}
	} else if err != nil {
		return nil, err
	}
	if err = checkRetained(log, s.From, o.again); err == nil {
		err = o.checkGap(log)
	}
	if err == nil {
		err = checkRetained(log, s.To, o.again)
	}
	if err != nil {
		log.Close()
		return nil, err
	}
	return log, nil
}

// checkGap refuses a log that lacks entries after the first selected one.
func (o undoOptions) checkGap(log *source.Log) error {
	all := intervalsOf(log.Spans, 1)
	next := slices.IndexFunc(all, func(r interval) bool { return r.first > o.selection.From })
	if next <= 0 {
		return nil
	}
	reason := fmt.Sprintf("the log has a gap: the entries %d to %d are missing, and may have written "+
		"the same rows", all[next-1].last+1, all[next].first-1)
	if next == len(all)-1 && o.source.IsURL() {
		reason += " (if the archive is only behind, repeat the command later)"
	}
	if advice := o.again.inArchive(log); advice != "" {
		return exit.Usagef("%s%s", reason, advice)
	}
	return &rerun.RefusalError{Reason: reason}
}

// findRows plays only the selected entries, so that the refusal of a log can name their collection.
// If that fails, the refusal has a placeholder.
func (u *undoing) findRows(ctx context.Context) {
	before := moment.Moment{Before: max(u.selection.From, 2)}
	options := moment.Options{Meter: u.meter}
	request := source.Request{Source: u.source, Moment: before}
	log, err := request.Open(ctx, source.Machine{Name: u.OnMachine}, options)
	if err != nil {
		return
	}
	defer log.Close()
	if u.replay, err = moment.Open(ctx, log.Spans, before, options); err != nil {
		return
	}
	defer u.replay.Close() // nothing of it lasts
	if m, ok := u.replay.Inner().(*scripting.Machine); ok {
		u.spans, u.undo = log.Spans, rerun.NewUndo(m, u.selection)
		_ = u.replay.PlayTo(u.selection.To, u.play) // the entries before a gap will do
	}
}

func (o undoOptions) pastSuffix() string { return pastSuffix(o.source, o.Options, o.suffix) }

// pastSuffix is connect.HintSuffix for a command that reads the past of a source, which it takes in
// --from.
func pastSuffix(s source.Source, o connect.Options, suffix string) string {
	path := s.Path()
	if path == "" {
		return suffix
	}
	if !strings.Contains(path, "/") { // which tells a directory from a context
		path = "./" + path
	}
	return " --from " + quote.Shell(path) + connect.MachineSuffix(o)
}
