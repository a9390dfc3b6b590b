package records

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestFilesAreKnownByWhatTheyAre and not by their path alone.
func TestFilesAreKnownByWhatTheyAre(t *testing.T) {
	for _, c := range []struct {
		name    string
		do      func(dir string) error
		removed bool
	}{
		{"untouched", func(string) error { return nil }, false},
		{"moved, with a link", func(dir string) error {
			return errors.Join(os.Rename(dir, dir+"2"), os.Symlink(dir+"2", dir))
		}, false},
		{"renamed", func(dir string) error { return os.Rename(dir, dir+"2") }, true},
		{"replaced by a copy", func(dir string) error {
			return errors.Join(os.Rename(dir, dir+"2"), os.CopyFS(dir, os.DirFS(dir+"2")))
		}, true},
		{"removed and made anew", func(dir string) error {
			return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700),
				os.WriteFile(filepath.Join(dir, "f"), nil, 0o600))
		}, true},
		{"replaced by a file", func(dir string) error {
			return errors.Join(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600))
		}, true},
	} {
		dir := filepath.Join(t.TempDir(), "d")
		held := heldFiles{}
		err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "f"), nil, 0o600),
			held.open(filepath.Join(dir, "f")), c.do(dir))
		if err != nil {
			t.Fatal(err)
		}
		if err := held.check(); errors.Is(err, core.ErrCorrupt) != c.removed || !c.removed && err != nil {
			t.Errorf("%s: got %v", c.name, err)
		}
		held.close()
	}
}
