package records

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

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

// closingStore reports its Close.
type closingStore struct {
	core.Store
	closed chan struct{}
}

func (s closingStore) Close() error {
	close(s.closed)
	return nil
}

func TestStoreIsClosedOnlyWithRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Uint64
		g := diskGuard{"d", func(string) (uint64, uint64) { return free.Load(), 1 << 40 }}
		s := closingStore{closed: make(chan struct{})}
		if err := g.close(s); err != nil {
			t.Error(err)
		}
		select {
		case <-s.closed:
			t.Error("closed on a full disk")
		case <-time.After(time.Minute):
		}
		free.Store(1 << 30)
		<-s.closed
	})
}
