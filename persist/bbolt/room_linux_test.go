package bbolt

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestWriteWaitsForRoom puts /dev/full in the place of the file for one Write.
func TestWriteWaitsForRoom(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	opened, err := Open(dir, Config{})
	check(err)
	s := opened.(store)
	meta := &core.SnapshotMeta{Membership: core.Membership{
		Members: []core.Member{{ID: 1, Role: core.Voter}}}}
	for range 4 { // frees pages, so that the file need not grow
		check(s.Write([]core.Update{{Group: 1, Install: meta}}))
	}
	full, err := os.OpenFile("/dev/full", os.O_RDWR, 0)
	check(err)
	defer full.Close()
	fd := int(s.tree.file.Fd())
	saved, err := syscall.Dup(fd)
	check(err)
	vote := []core.Update{{Group: 1, Hard: core.HardState{Term: 7}}}
	check(syscall.Dup3(int(full.Fd()), fd, syscall.O_CLOEXEC))
	if err := s.Write(vote); !errors.Is(err, core.ErrFull) || !s.Short() {
		t.Errorf("got %v, short %v", err, s.Short())
	}
	check(errors.Join(syscall.Dup3(saved, fd, syscall.O_CLOEXEC), syscall.Close(saved)))
	check(s.Write(vote))
	if s.Short() {
		t.Error("still short")
	}
	check(s.Close())
	opened, err = Open(dir, Config{})
	check(err)
	defer opened.Close()
	if st, err := opened.State(1); err != nil || st.Hard.Term != 7 {
		t.Errorf("got %+v, %v", st, err)
	}
}

func TestFailedSyncIsNeverRepeated(t *testing.T) {
	for _, err := range []error{syscall.ENOSPC, &os.PathError{Op: "sync", Err: syscall.ENOSPC}} {
		if errors.Is(markFull(err), core.ErrFull) {
			t.Errorf("%v is ErrFull", err)
		}
	}
}
