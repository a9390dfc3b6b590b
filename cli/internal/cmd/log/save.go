package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// checkSave checks --save, before a replay that may take long.
func checkSave(o Options) error {
	if o.save == "" {
		return nil
	}
	if o.OnMachine == "" && !o.salvage {
		return exit.Usagef("--save needs --on-machine with a named machine; for machine default, use " +
			"tidelock recover")
	}
	_, err := os.Lstat(o.save)
	switch {
	case err == nil:
		return exit.Usagef("--save: %s exists", o.save)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	}
	return err
}

// save writes the state to a backup file, if the replay is verified. of describes the machine.
func (p *replayed) save(o Options, of backup.Meta) (err error) {
	if dir := o.source.Path(); !o.source.IsURL() { // the log is read even without its history
		if of.History, err = datadir.HistoryOf(dir, of.Group); err != nil {
			return err
		}
	}
	if p.At.Index == 0 {
		return fmt.Errorf("%s has no entry of machine %s", o.source.Path(),
			cmp.Or(o.OnMachine, core.DefaultMachine))
	}
	of.Taken = time.Now().UnixNano()
	return files.Replace(o.save, func(to io.Writer) error {
		if err := p.WriteBackup(to, p.Describe(of)); err != nil {
			return err
		}
		return p.Verify(nil)
	})
}
