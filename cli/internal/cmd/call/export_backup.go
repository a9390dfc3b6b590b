package call

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
)

// fromBackup exports from the file of --snapshot. It keeps the rows in a temporary file, and writes
// them once the checksums of the backup are verified.
func (o options) fromBackup(ctx context.Context) (exported, error) {
	scratch, err := files.NewScratch()
	if err != nil {
		return exported{}, err
	}
	defer scratch.Close()
	c := &collection{name: o.collection, machine: o.named, scratch: scratch.File}
	if err := o.load(c); err != nil {
		return exported{}, err
	}
	return o.write(ctx, c.source)
}

// load reads the collection from the file of --snapshot.
func (o options) load(c *collection) error {
	var in io.Reader
	name := "standard input"
	switch {
	case o.snapshot == "-" && program.IsTerminal(o.In):
		return exit.Usagef("--snapshot: standard input is a terminal; redirect it from a backup")
	case o.snapshot == "-":
		in = o.Input()
	default:
		file, err := os.Open(o.snapshot)
		if err != nil {
			return fmt.Errorf("--snapshot: %w", err)
		}
		defer file.Close()
		in, name = file, o.snapshot
	}
	o.meter.Step("reading the backup", files.Size(in), progress.Bytes)
	file := bufio.NewReader(io.TeeReader(in, o.meter))
	head, _ := file.Peek(backupset.HeadBytes) // a later read fails too
	if !backupset.Begins(head) {
		return c.read(file, name)
	}
	member, err := backupset.Seek(file, cmp.Or(o.OnMachine, core.DefaultMachine), name)
	if err != nil {
		return err
	}
	return c.read(member, name)
}

// collection is a machine that restores only the rows of one collection.
type collection struct {
	core.StateMachine // nil: sessions call only Restore
	name              string
	machine           string // that the backup must be of; empty: any
	scratch           *os.File

	source
	time int64 // the time of the state, in milliseconds
}

// read reads and verifies a whole backup.
func (c *collection) read(r io.Reader, path string) error {
	body, err := backup.NewReader(r, path)
	if err != nil {
		return err
	}
	meta := body.Meta()
	if got := cmp.Or(meta.Name, core.DefaultMachine); got != cmp.Or(c.machine, got) {
		return exit.Usagef("%s is a backup of machine %s, not of %s", path, got, c.machine)
	}
	c.time = meta.Snapshot.Time / 1e6
	err = session.Wrap(c).Restore(body)
	c.Index = meta.Snapshot.Index
	if _, damage := io.Copy(io.Discard, body); damage != nil {
		return damage
	}
	if errors.Is(err, core.ErrCorrupt) {
		return fmt.Errorf("only the state of a script can be exported, and the machine is %q",
			cmp.Or(meta.Machine, meta.Plugin))
	}
	return err
}

// Restore implements core.StateMachine.
func (c *collection) Restore(r io.Reader) (err error) {
	c.rows, c.ExportHead, err = scripting.SnapshotRows(r, c.name, c.time, c.scratch)
	return err
}
