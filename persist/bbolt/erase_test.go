package bbolt

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestFailedCommitOfEraseIsFatal(t *testing.T) {
	s := mustOpen(t, t.TempDir()).(store)
	defer s.Close()
	s.tree.file.Close() // the mapping stays
	if err := s.Erase(func(int) error { return nil }); !errors.Is(err, core.ErrPoisoned) {
		t.Errorf("got %v, want ErrPoisoned", err)
	}
}

func TestNoWriteFollowsAFailedSyncOfErase(t *testing.T) {
	s := mustOpen(t, t.TempDir()).(store)
	defer s.Close()
	s.tree.failed = true // as eraseStep sets it
	if err := s.Write([]core.Update{update(0)}); !errors.Is(err, core.ErrPoisoned) {
		t.Errorf("got %v, want ErrPoisoned", err)
	}
}
