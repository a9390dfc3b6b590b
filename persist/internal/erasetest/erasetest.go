// Package erasetest checks implementations of core.ErasingStore on the host's file system.
package erasetest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	markBytes = 32
	// A round appends so many entries, and then removes all but kept.
	appended, kept = 120, 10
)

// Run checks that no file keeps a removed entry after Erase, and that the others stay. Entries are
// removed in each way, before and after a restart, and the store is used during Erase.
func Run(t *testing.T, open func(dir string) (core.Store, error)) {
	s := &subject{t: t, dir: t.TempDir(), open: open}
	s.reopen()
	defer func() { s.check(s.store.Close()) }()
	s.install(1)
	s.install(2)
	s.append(2, 1, 5) // an idle group among the entries of a busy one
	for round := range 4 {
		for range 1 + round { // so that files are reused
			s.append(1, s.last+1, appended)
			s.last += appended
			s.compact(s.last - kept)
		}
		if round == 2 {
			s.reopen()
		}
		s.erase(round%2 == 1)
		s.want(1, 1, s.last-kept, false)
		s.want(1, s.last-kept+1, s.last, true)
		s.want(2, 1, 5, true)
	}
	s.check(s.store.Write([]core.Update{{Group: 2, Remove: true}}))
	s.erase(false)
	s.want(2, 1, 5, false)
	s.reopen()
	s.want(1, s.last-kept+1, s.last, true)
}

type subject struct {
	t     *testing.T
	dir   string
	open  func(string) (core.Store, error)
	store core.Store
	last  core.Index // of group 1
}

func (s *subject) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *subject) reopen() {
	if s.store != nil {
		s.check(s.store.Close())
	}
	var err error
	s.store, err = s.open(s.dir)
	s.check(err)
}

func meta(at core.Index) *core.SnapshotMeta {
	m := &core.SnapshotMeta{Position: core.Position{Term: core.Term(min(at, 1)), Index: at}}
	m.Membership.Members = []core.Member{{ID: 1, Role: core.Voter}}
	return m
}

func (s *subject) install(g core.GroupID) {
	s.check(s.store.Write([]core.Update{{Group: g, Install: meta(0)}}))
}

// data returns that of an entry. It cannot be compressed, and some take several pages.
func data(g core.GroupID, i core.Index) []byte {
	buf := make([]byte, 200)
	if i%16 == 0 {
		buf = make([]byte, 9000)
	}
	_, _ = rand.NewChaCha8([32]byte{byte(g), byte(i), byte(i >> 8)}).Read(buf) // it never fails
	return buf
}

func (s *subject) append(g core.GroupID, first core.Index, n int) {
	u := core.Update{Group: g}
	for i := first; i < first+core.Index(n); i++ {
		at := core.Position{Term: 1, Index: i}
		u.Entries = append(u.Entries, core.Entry{Position: at, Kind: core.EntryCommand, Data: data(g, i)})
		if len(u.Entries) == 30 || i == first+core.Index(n-1) {
			s.check(s.store.Write([]core.Update{u}))
			u.Entries = nil
		}
	}
}

func (s *subject) compact(to core.Index) {
	s.check(s.store.Write([]core.Update{{Group: 1, Snapshot: meta(to), Compact: to}}))
}

// erase erases the store, if isBusy beside writes and reads.
func (s *subject) erase(isBusy bool) {
	var others sync.WaitGroup
	var failure error
	others.Go(func() {
		for n := 0; isBusy && n < 20 && failure == nil; n++ {
			_, err := s.store.Entries(nil, 1, s.last, s.last+1, 1)
			vote := core.Update{Group: 1, Hard: core.HardState{Term: 1}}
			failure = errors.Join(err, s.store.Write([]core.Update{vote}))
		}
	})
	err := s.store.(core.ErasingStore).Erase(func(int) error { return nil })
	others.Wait()
	s.check(errors.Join(err, failure))
}

// want checks that the entries from lo to hi can be read, or else that no file has them.
func (s *subject) want(g core.GroupID, lo, hi core.Index, areKept bool) {
	s.t.Helper()
	for i := lo; areKept && i <= hi; i++ {
		got, err := s.store.Entries(nil, g, i, i+1, 1)
		s.check(err)
		if !bytes.Equal(got[0].Data, data(g, i)) {
			s.t.Fatalf("entry %d of group %d has changed", i, g)
		}
	}
	if areKept {
		return
	}
	marks := map[[markBytes]byte]core.Index{}
	for i := lo; i <= hi; i++ {
		all := data(g, i)
		marks[[markBytes]byte(all)], marks[[markBytes]byte(all[len(all)-markBytes:])] = i, i
	}
	files, err := os.ReadDir(s.dir)
	s.check(err)
	for _, f := range files {
		content, _ := os.ReadFile(filepath.Join(s.dir, f.Name())) // it may have been removed meanwhile
		for content = bytes.TrimRight(content, "\x00"); len(content) >= markBytes; content = content[1:] {
			if i, found := marks[[markBytes]byte(content)]; found {
				s.t.Fatalf("%s has the removed entry %d of group %d", f.Name(), i, g)
			}
		}
	}
}
