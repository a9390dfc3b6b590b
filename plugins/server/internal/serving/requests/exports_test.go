package requests

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// exportable is a state whose export is its content, and ends with its error.
type exportable struct{ frozen }

func (e *exportable) Inner() core.Snapshot { return e }

func (e *exportable) Export(w io.Writer, _ core.SnapshotMeta, _ core.BackupRequest) error {
	if _, err := w.Write(e.content); err != nil {
		return err
	}
	return e.err
}

func exportsOf(e *exportable) *Backups {
	return NewBackups(statusOf, func(core.GroupID) (core.SnapshotMeta, core.Snapshot, error) {
		return frozenMeta, e, nil
	})
}

func TestAbandonedExportsHoldUpNeitherBackupsNorExports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &exportable{frozen{content: make([]byte, 3*core.MaxBackupPiece)}}
		b := exportsOf(e)
		defer b.Close()
		for stream := range uint64(maxExports + 1) {
			r := b.ask(t, core.BackupRequest{Stream: stream, Passes: 1})
			if errors.Is(r.Err, core.ErrBusy) != (stream == maxExports) {
				t.Fatalf("export %d: got %v", stream, r.Err)
			}
			<-time.After(time.Millisecond)
		}
		if r := b.piece(t, 100, 0); r.Err != nil {
			t.Errorf("a backup: got %v", r.Err)
		}
		<-time.After(staleExport)
		if r := b.ask(t, core.BackupRequest{Stream: 101, Passes: 1}); r.Err != nil {
			t.Errorf("an export after a while: got %v", r.Err)
		}
		synctest.Wait()
		if r := b.piece(t, 0, 1); r.Result.Failure == nil || e.released.Load() != 1 {
			t.Errorf("the oldest export continues, or %d states are released", e.released.Load())
		}
	})
}

func TestFailedExportIsNoInterruptedBackup(t *testing.T) {
	failure := &core.Failure{Code: "bad_arguments"}
	for code, b := range map[string]*Backups{
		failure.Code: exportsOf(&exportable{frozen{err: failure}}), "error": backupsOf(new(frozen)),
	} {
		if f := b.ask(t, core.BackupRequest{Passes: 1}).Result.Failure; f == nil || f.Code != code {
			t.Errorf("got %v, want the code %s", f, code)
		}
		b.Close()
	}
}
