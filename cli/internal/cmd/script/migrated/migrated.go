// Package migrated tells a push whether it would migrate data a second time. A machine records that
// a rollback has left a migration in its data, and then tries the next migrate twice; see
// reserved.Losses. It does not record an undo, so this package looks for that in the log.
package migrated

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// IsNote reports whether a note of reserved.Losses says that migrate is not known to be repeatable
// on data that is migrated already.
func IsNote(note any) bool {
	text, _ := note.(string)
	return reserved.RepeatsMigration(text)
}

// IsUndone reports whether the retained log of a machine shows that undos have taken back all
// migrations that rollbacks have left. losses is the query that has had the note.
func IsUndone(ctx context.Context, o connect.Options, losses []byte) (isUndone bool, err error) {
	err = source.Retry(func() error {
		request := source.Request{Source: source.OfCluster(o), NeedsEntries: true}
		request.IsLatest = true
		log, err := request.Open(ctx, source.Machine{Name: o.OnMachine}, moment.Options{Warnings: o.Err})
		if err != nil {
			return err
		}
		defer log.Close()
		isUndone, err = newPast(log.Spans, moment.Options{Warnings: o.Err}).isUndone(ctx, losses)
		return err
	})
	return isUndone, err
}

// past is the entries first to last of a log, which has no gap between them.
type past struct {
	spans       []moment.Span
	options     moment.Options
	first, last core.Index
}

// push is an entry that has run migrate.
type push struct {
	index   core.Index
	version int
	end     core.Index // the last entry before its version was rolled back; zero: it stands
}

func newPast(spans []moment.Span, o moment.Options) *past {
	p := &past{spans: spans, options: o, last: moment.Last(spans)}
	p.first = p.last + 1
	for _, s := range spans {
		if base := s.Meta.Snapshot.Index; moment.Reach(spans, base) == p.last {
			p.first = min(p.first, max(base, 1)+1)
		}
	}
	return p
}

func (p *past) isUndone(ctx context.Context, losses []byte) (bool, error) {
	if ok, err := p.mayHaveUndo(ctx); !ok {
		return false, err
	}
	pushes, err := p.findPushes(ctx, losses)
	for _, one := range pushes {
		if ok, err := p.hasUndone(ctx, one); !ok {
			return false, err
		}
	}
	return len(pushes) > 0, err
}

// mayHaveUndo spares the replays of a log without an undo.
func (p *past) mayHaveUndo(ctx context.Context) (bool, error) {
	for e, err := range moment.Entries(ctx, p.spans, p.first, p.last) {
		if err != nil || bytes.Contains(e.Data, []byte(reserved.Undo)) {
			return err == nil, err
		}
	}
	return false, nil
}

// findPushes returns the pushes that were rolled back, unless a function rollback has reversed
// them. It returns none if the data may have been migrated otherwise: before the log begins, before
// the machine got its script, or by an undo.
func (p *past) findPushes(ctx context.Context, losses []byte) (all []push, _ error) {
	r, m, err := p.open(ctx, p.first)
	if err != nil {
		return nil, err
	}
	defer r.Close() // nothing of it lasts
	origin, _ := m.Running()
	running, wasMigrated := origin, hasNote(m, losses)
	err = r.PlayTo(p.last, func(e *core.Entry) error {
		before, callsFunction, records := running, callsRollback(m, e), m.Tap().RecordCount()
		err := r.Play(e)
		running, _ = m.Running()
		isRecorded := m.Tap().RecordCount() > records
		isReversed := callsFunction && !isRecorded
		switch last := len(all) - 1; {
		case running.Name != before.Name:
			origin, wasMigrated, all = running, false, nil
		case running.Version > before.Version && slices.Contains(m.Functions(), "migrate"):
			all = append(all, push{index: e.Index, version: running.Version})
		case running.Version == before.Version && isRecorded: // by the undo of a rollback
			wasMigrated = true
		case running.Version < before.Version && isReversed && last >= 0 &&
			all[last].version == before.Version:
			all = all[:last]
		}
		for i := range all {
			if all[i].end == 0 && all[i].version > running.Version {
				all[i].end = e.Index - 1
			}
		}
		return err
	})
	if err != nil || wasMigrated || origin.Version > running.Version {
		return nil, err
	}
	return slices.DeleteFunc(all, func(one push) bool { return one.end == 0 }), nil
}

// callsRollback reports whether an entry would call the function rollback of the running script.
func callsRollback(m *scripting.Machine, e *core.Entry) bool {
	running, _ := m.Running()
	command, err := scripting.EncodeRollback(running.Hash)
	return err == nil && bytes.HasSuffix(e.Data, command) && slices.Contains(m.Functions(), "rollback")
}

// hasNote reports whether a machine may answer the query losses with the note.
func hasNote(m *scripting.Machine, losses []byte) bool {
	result := m.Query(losses)
	return result.Failure != nil || reserved.RepeatsMigration(string(result.Value))
}

// hasUndone reports whether undos have taken back the migration of a push, and the rows that its
// version has written in the migrated form.
func (p *past) hasUndone(ctx context.Context, of push) (bool, error) {
	r, m, err := p.open(ctx, of.index)
	if err != nil {
		return false, err
	}
	defer r.Close() // nothing of it lasts
	undo := replay.NewUndo(m, replay.Selection{From: of.index, To: of.end})
	err = r.PlayTo(p.last, func(e *core.Entry) error {
		undo.Next(e)
		return r.Play(e)
	})
	return err == nil && undo.HasReversedMigration(), err
}

// open returns the state before an entry.
func (p *past) open(
	ctx context.Context, before core.Index,
) (*moment.Replay, *scripting.Machine, error) {
	r, err := moment.Open(ctx, p.spans, moment.Moment{Before: before}, p.options)
	if err != nil {
		return nil, nil, err
	}
	m, ok := r.Inner().(*scripting.Machine)
	if !ok {
		return nil, nil, errors.Join(errors.New("the machine runs no Lua script"), r.Close())
	}
	return r, m, nil
}
