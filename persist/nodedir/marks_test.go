package nodedir

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestOnlyMarkedEntriesCount(t *testing.T) {
	both := []Written{{Group: 7, Term: 1, Index: 3}, {Group: 8, Term: 1, Index: 4}}
	runs := Runs{Last: 1, Written: both, NeedsMarks: true}
	for _, c := range []struct {
		name string
		then func(fsys vfs.FS) error
		want []Written
	}{
		{"marked", func(vfs.FS) error { return nil }, both},
		{"another group is unmarked", func(fsys vfs.FS) error { return Unmark(fsys, ".", 9) }, both},
		{"unmarked twice", func(fsys vfs.FS) error {
			return errors.Join(Unmark(fsys, ".", 7), Unmark(fsys, ".", 7))
		}, both[1:]},
		{"unmarked while the file is damaged", func(fsys vfs.FS) error {
			return errors.Join(vfs.WriteFile(fsys, RunsName, nil), Unmark(fsys, ".", 7),
				runs.Write(fsys, "."))
		}, nil},
		{"read and written again", func(fsys vfs.FS) error {
			unmarked := Unmark(fsys, ".", 7)
			read, err := ReadRuns(fsys, ".")
			return errors.Join(unmarked, err, read.Write(fsys, "."))
		}, both[1:]},
		{"written by an earlier version", func(fsys vfs.FS) error {
			return errors.Join(Unmark(fsys, ".", 7), Runs{Last: 1, Written: both}.Write(fsys, "."))
		}, both},
	} {
		fsys := vfs.NewMemory(1)
		if err := errors.Join(runs.Write(fsys, "."), runs.Mark(fsys, "."), c.then(fsys)); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got, err := ReadRuns(fsys.CrashWith(vfs.Cut{}), ".")
		if err != nil || !slices.Equal(got.Written, c.want) {
			t.Errorf("%s: got %v, %v, want %v", c.name, got.Written, err, c.want)
		}
	}
}
