package records

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestRemovalUnderAStoreWithItsOwnSystemCalls(t *testing.T) {
	write := func(f *os.File) error { _, err := f.WriteString("data"); return err }
	idle := func(*os.File) error { return nil }
	for _, c := range []struct {
		name      string
		hasOther  bool
		then      func(*os.File) error // after the removal was seen
		isDamaged bool
	}{
		{"the only file", false, idle, true},
		{"written on", true, write, true},
		{"closed late", false, (*os.File).Close, false},
		{"kept for a reader", true, idle, false},
	} {
		dir := t.TempDir()
		s := newStoreFiles(dir)
		log, other := must(os.Create(filepath.Join(dir, "log"))), must(os.CreateTemp(dir, ""))
		err := write(log)
		if c.hasOther {
			err = write(other)
		}
		err = errors.Join(err, s.check(), s.check(), os.Remove(log.Name()), s.check(), c.then(log))
		if err != nil {
			t.Fatal(c.name, err)
		}
		if err := s.check(); errors.Is(err, core.ErrCorrupt) != c.isDamaged {
			t.Errorf("%s: got %v", c.name, err)
		}
		_, _ = log.Close(), other.Close() // log may be closed already
	}
}
