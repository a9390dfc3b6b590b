package server

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// failingStore fails each Write.
type failingStore struct {
	core.Store
	err error
}

func (s failingStore) Write([]core.Update) error { return s.err }

type waitingStore struct{ failingStore }

func (waitingStore) Short() bool { return false }

func TestFullDiskIsNamed(t *testing.T) {
	odd := errors.New("error 13")
	batch := []core.Update{{Entries: []core.Entry{{Data: make([]byte, 1<<20)}}}}
	for i, c := range []struct {
		store      core.Store
		free, size uint64
		want       error
		isFull     bool
	}{
		{failingStore{}, 19 << 20, 1 << 40, nil, false},
		{failingStore{}, 17 << 20, 1 << 40, nil, true},
		{failingStore{}, 4 << 20, 32 << 20, nil, false},
		{failingStore{}, 0, 0, nil, false},
		{failingStore{err: odd}, 1 << 30, 1 << 40, odd, false},
		{failingStore{err: syscall.EDQUOT}, 1 << 30, 1 << 40, syscall.EDQUOT, true},
		{waitingStore{}, 0, 1 << 40, nil, false},
		{waitingStore{failingStore{err: core.ErrFull}}, 0, 1 << 40, core.ErrFull, false},
		{waitingStore{failingStore{err: odd}}, 0, 1 << 40, odd, true},
	} {
		g := diskGuard{"d", func(string) (uint64, uint64) { return c.free, c.size }}
		err := g.write(c.store, batch)
		isFull := err != nil && strings.HasPrefix(err.Error(), "the disk of d is full: ")
		if isFull != c.isFull || (c.want != nil || !isFull) && !errors.Is(err, c.want) {
			t.Errorf("case %d: got %v", i, err)
		}
	}
}
