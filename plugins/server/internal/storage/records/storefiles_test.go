package records

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestOnlyChangesByOthersAreDamage(t *testing.T) {
	replace := func(path string) error {
		return errors.Join(os.Remove(path), os.WriteFile(path, nil, 0o600))
	}
	for _, c := range []struct {
		name      string
		do        func(s *storeFiles, open vfs.File, path string) error
		isDamaged bool
	}{
		{"removed", func(_ *storeFiles, _ vfs.File, p string) error { return os.Remove(p) }, true},
		{"read and replaced", func(s *storeFiles, _ vfs.File, p string) error {
			return errors.Join(must(s.Open(p)).Close(), replace(p))
		}, true},
		{"renamed and replaced", func(s *storeFiles, _ vfs.File, p string) error {
			return errors.Join(s.Rename(p, p+"2"), replace(p+"2"))
		}, true},
		{"measured and removed", func(s *storeFiles, _ vfs.File, p string) error {
			err := os.WriteFile(p+"2", nil, 0o600)
			must(s.Size(p + "2"))
			return errors.Join(err, os.Remove(p+"2"))
		}, true},
		{"closed and replaced", func(_ *storeFiles, f vfs.File, p string) error {
			return errors.Join(f.Close(), replace(p))
		}, false},
		{"removed by the store", func(s *storeFiles, _ vfs.File, p string) error {
			return s.Remove(p)
		}, false},
		{"replaced by the store", func(s *storeFiles, _ vfs.File, p string) error {
			return vfs.WriteFile(s, p, nil)
		}, false},
		{"directory renamed by the store", func(s *storeFiles, _ vfs.File, p string) error {
			return s.Rename(filepath.Dir(p), filepath.Dir(p)+"2")
		}, false},
		{"temporary file removed", func(s *storeFiles, _ vfs.File, p string) error {
			return errors.Join(s.Rename(p, p+".tmp"), os.Remove(p+".tmp"))
		}, false},
		{"file elsewhere removed", func(s *storeFiles, _ vfs.File, _ string) error {
			return errors.Join(must(s.Create(s.dir+"2")).Close(), os.Remove(s.dir+"2"))
		}, false},
	} {
		s := newStoreFiles(filepath.Join(t.TempDir(), "store"))
		path := filepath.Join(s.dir, "part", "file")
		if err := s.MkdirAll(filepath.Dir(path)); err != nil {
			t.Fatal(err)
		}
		open := must(s.Create(path))
		if err := c.do(s, open, path); err != nil {
			t.Fatal(c.name, err)
		}
		err := s.check()
		if errors.Is(err, core.ErrCorrupt) != c.isDamaged || !c.isDamaged && err != nil {
			t.Errorf("%s: got %v", c.name, err)
		}
		open.Close() // it may be closed already
	}
}
