package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/files"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// checkSave checks --save, before a replay that may take long.
func checkSave(o Options) error {
	if o.save == "" {
		return nil
	}
	if o.OnMachine == "" && !o.salvage {
		return exit.Usagef("--save needs --on-machine with a named machine; tidelock recover continues " +
			"the default one from its log")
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

// save writes the state after play to a backup file.
func (p *player) save(o Options) error {
	dir := p.log.(stopped) // replay reads no running node
	history, err := datadir.HistoryOf(o.Dir, dir.group)
	if err != nil {
		return err
	}
	if p.machine.At.Index == 0 {
		return fmt.Errorf("%s has no entry of machine %s", o.Dir, o.machineName())
	}
	meta := p.machine.Describe(backup.Meta{
		Cluster: core.ClusterIDOf(dir.Cluster), Node: dir.Node, Group: dir.group, Name: o.OnMachine,
		Taken: time.Now().UnixNano(), History: history,
	})
	return files.Replace(o.save, func(to io.Writer) error { return p.machine.WriteBackup(to, meta) })
}
