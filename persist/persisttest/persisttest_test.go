package persisttest_test

import (
	"errors"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
)

// fails reports whether a store fails the check of this name.
func fails(t *testing.T, checks []persisttest.Check, name string, s persisttest.Subject) bool {
	t.Helper()
	for _, c := range checks {
		if c.Name == name {
			err := c.Run(s)
			if errors.Is(err, persisttest.ErrNotApplicable) {
				t.Fatalf("%s: %v", name, err)
			}
			if err != nil && len(err.Error()) > 1000 {
				t.Errorf("%s: got a message of %d bytes, want at most 1000: %.1000v", name,
					len(err.Error()), err)
			}
			return err != nil
		}
	}
	t.Fatalf("no check is called %s", name)
	return false
}

func openWAL(fs vfs.FS, dir string) (core.Store, error) {
	return wal.Open(fs, dir, wal.Config{SegmentBytes: 1, Inline: true, Salt: 1,
		Logger: slog.New(slog.DiscardHandler)})
}

// pretending opens a log on a disk on which these kinds of operation have no effect.
func pretending(kinds ...vfs.OpKind) persisttest.Subject {
	return persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		return openWAL(vfs.NewFaulty(fs, func(op vfs.Op) error {
			if slices.Contains(kinds, op.Kind) {
				return vfs.ErrPretend
			}
			return nil
		}), dir)
	}}
}

// wrapped opens a log behind a wrapper.
func wrapped(wrap func(core.Store) core.Store) persisttest.Subject {
	return persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		s, err := openWAL(fs, dir)
		if err != nil {
			return nil, err
		}
		return wrap(s), nil
	}}
}

// poisonedWhenFull is wrapped for a log that does not recognize a full disk in a failed write.
func poisonedWhenFull(wrap func(core.Store) core.Store) persisttest.Subject {
	return persisttest.Subject{Open: func(fs vfs.FS, dir string) (core.Store, error) {
		return wrapped(wrap).Open(opaque{fs}, dir)
	}}
}

// opaque is a file system whose new files hide why a write has failed.
type opaque struct{ vfs.FS }

type opaqueFile struct{ vfs.File }

func (o opaque) Create(path string) (vfs.File, error) {
	f, err := o.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return opaqueFile{f}, nil
}

func (f opaqueFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err != nil {
		err = errors.New("the write has failed")
	}
	return n, err
}

func inMemory(wrap func(core.Store) core.Store) persisttest.Subject {
	return persisttest.Subject{Volatile: true, Open: func(vfs.FS, string) (core.Store, error) {
		return wrap(memory.New()), nil
	}}
}

type losesSecond struct{ core.Store }

func (s losesSecond) Write(batch []core.Update) error { return s.Store.Write(batch[:1]) }

type forgetsTruncation struct{ core.Store }

func (s forgetsTruncation) Write(batch []core.Update) error {
	for i, u := range batch {
		st, err := s.State(u.Group)
		n := len(u.Entries)
		if err != nil || n == 0 || u.Install != nil || u.Entries[n-1].Index >= st.Last.Index {
			continue
		}
		tail, err := s.Entries(nil, u.Group, u.Entries[n-1].Index+1, st.Last.Index+1, 1<<30)
		if err != nil {
			continue
		}
		batch = slices.Clone(batch)
		batch[i].Entries = append(slices.Clone(u.Entries), tail...)
	}
	return s.Store.Write(batch)
}

type wrongError struct{ core.Store }

func (s wrongError) Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	got, err := s.Store.Entries(dst, g, lo, hi, maxBytes)
	if errors.Is(err, core.ErrCompacted) {
		err = core.ErrUnavailable
	}
	return got, err
}

type losesDst struct{ core.Store }

func (s losesDst) Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	return s.Store.Entries(dst[:0], g, lo, hi, maxBytes)
}

type unbounded struct{ core.Store }

func (s unbounded) Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, _ int,
) ([]core.Entry, error) {
	return s.Store.Entries(dst, g, lo, hi, 1<<30)
}

type reusesData struct {
	core.Store
	buf []byte
}

func (s *reusesData) Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	n := len(dst)
	got, err := s.Store.Entries(dst, g, lo, hi, maxBytes)
	s.buf = s.buf[:0]
	for i := n; i < len(got); i++ {
		from := len(s.buf)
		s.buf = append(s.buf, got[i].Data...)
		got[i].Data = s.buf[from:]
	}
	return got, err
}

type goesOn struct{ core.Store }

func (s goesOn) Write(batch []core.Update) error {
	err := s.Store.Write(batch)
	if errors.Is(err, core.ErrPoisoned) {
		return nil
	}
	return err
}

type oneByOne struct{ core.Store }

func (s oneByOne) Write(batch []core.Update) error {
	for i := range batch {
		if err := s.Store.Write(batch[i : i+1]); err != nil {
			return err
		}
	}
	return nil
}

type closesTwice struct{ core.Store }

func (s closesTwice) Close() error {
	s.Store.Close()
	return nil
}

type clearsHard struct{ core.Store }

func (s clearsHard) Write(batch []core.Update) error {
	batch = slices.Clone(batch)
	for i := range batch {
		if batch[i].Hard.Term == 0 && !batch[i].Remove {
			batch[i].Hard.Term = 1
		}
	}
	return s.Store.Write(batch)
}

type keepsBatch struct {
	core.Store
	last []core.Update
}

func (s *keepsBatch) Write(batch []core.Update) error {
	err := s.Store.Write(batch)
	s.last = batch
	return err
}

func (s *keepsBatch) Groups() ([]core.GroupID, error) {
	for _, u := range s.last {
		if _, err := s.State(u.Group); err != nil && u.Install != nil {
			return []core.GroupID{u.Group}, nil
		}
	}
	return s.Store.Groups()
}

type store = core.Store

// brokenStores has stores by their defect.
var brokenStores = map[string]struct {
	check   string // one that must fail
	subject persisttest.Subject
}{
	"acknowledges before the sync": {"PowerCutAfterWrite", pretending(vfs.OpSync)},
	"is torn by a power cut":       {"PowerCut", pretending(vfs.OpSync)},
	"never syncs a directory":      {"PowerCutAfterWrite", pretending(vfs.OpSyncDir)},
	"shows what was never synced":  {"KillThenPowerCut", pretending(vfs.OpSync)},
	"never writes":                 {"Reopen", pretending(vfs.OpWrite, vfs.OpSync)},
	"goes on after a failed sync":  {"Poisoned", wrapped(func(s store) store { return goesOn{s} })},
	"loses the second update":      {"Twin", inMemory(func(s store) store { return losesSecond{s} })},
	"writes half of a batch": {"InvalidUpdates",
		inMemory(func(s store) store { return oneByOne{s} })},
	"forgets to truncate": {"EntriesReplace",
		inMemory(func(s store) store { return forgetsTruncation{s} })},
	"returns the wrong error": {"EntriesRange",
		inMemory(func(s store) store { return wrongError{s} })},
	"forgets dst": {"EntriesAppend", inMemory(func(s store) store { return losesDst{s} })},
	"ignores maxBytes": {"EntriesBounded",
		inMemory(func(s store) store { return unbounded{s} })},
	"uses memory again": {"DataStays",
		inMemory(func(s store) store { return &reusesData{Store: s} })},
	"can be closed twice": {"Close", inMemory(func(s store) store { return closesTwice{s} })},
	"changes what it was not told": {"FieldsInOrder",
		inMemory(func(s store) store { return clearsHard{s} })},
	"keeps what is the caller's": {"BatchIsCallers",
		inMemory(func(s store) store { return &keepsBatch{Store: s} })},
	"lists in disorder": {"Groups", inMemory(func(s store) store { return unsorted{s} })},
	"knows every group": {"State", inMemory(func(s store) store { return inventsGroups{s} })},
	"forgets the term before the first": {"Term",
		inMemory(func(s store) store { return forgetsStartTerm{s} })},
	"shows half of an update": {"ReadersBesideWrite",
		inMemory(func(s store) store { return &showsHalves{Store: s, seen: make(chan struct{})} })},
	"installs once":                    {"Install", changing(ignoreInstall)},
	"forgets the vote when installing": {"Install", changing(installClearsHard)},
	"keeps what was removed":           {"Remove", changing(ignoreRemove)},
	"compacts too far":                 {"Compact", changing(compactTooFar)},
	"goes on when the disk is full": {"FullDisk",
		poisonedWhenFull(func(s store) store { return goesOn{s} })},
	"does not wait for the disk": {"SlowDisk",
		wrapped(func(s store) store { return &asynchronous{Store: s} })},
	"takes no lock": {"Lock", persisttest.Subject{Open: func(fs vfs.FS, dir string) (store, error) {
		return openWAL(lockless{fs}, dir)
	}}},
	"limits its transactions": {"RealSizes",
		inMemory(func(s store) store { return limited{s} })},
	"forgets who was removed":       {"Twin", changing(forgetsRetired)},
	"forgets a vote in its term":    {"Faithful", changing(ignoreVote)},
	"keeps the vote of an old term": {"Faithful", changing(keepVote)},
	"cuts a vote to 32 bits":        {"Faithful", changing(cutVote)},
	"cuts a size to 32 bits": {"Faithful",
		changingMeta(func(m *core.SnapshotMeta) { m.Size = int64(uint32(m.Size)) })},
	"forgets the floor of retired ids": {"Faithful",
		changingMeta(func(m *core.SnapshotMeta) { m.Membership.Retired.Floor = 0 })},
	"forgets addresses for clients": {"Faithful", changingMeta(func(m *core.SnapshotMeta) {
		m.Membership = m.Membership.WithAPIs(func(core.Member) string { return "" })
	})},
	"does not sync a vote": {"PowerCutAfterWrite", persisttest.Subject{Open: openLazyVoter}},
	"repeats a failed sync": {"Poisoned", persisttest.Subject{
		Open: func(fs vfs.FS, dir string) (store, error) { return openWAL(insisting{fs}, dir) },
	}},
	"hides damage from readers": {"Rot", wrapped(func(s store) store { return hidesDamage{s} })},
	"begins anew when damaged":  {"Rot", persisttest.Subject{Open: shrugs}},

	"ignores failed syncs":              {"Poisoned", onHeedlessDisk(false)},
	"ignores the second failed sync":    {"Poisoned", onHeedlessDisk(true)},
	"ignores them in another goroutine": {"Poisoned", persisttest.Subject{Open: openHeedlessDelegate}},

	"erases nothing":                {"Erase", erasing("does nothing")},
	"loses writes after Erase":      {"Erase", erasing("loses later writes")},
	"loses writes during Erase":     {"Erase", erasing("copies without a lock")},
	"loses large entries in Erase":  {"Erase", erasing("omits large entries")},
	"syncs no file in Erase":        {"ErasePowerCut", erasing("syncs no file")},
	"syncs no directory in Erase":   {"ErasePowerCut", erasing("syncs no directory")},
	"ignores failed syncs in Erase": {"ErasePowerCut", erasing("ignores errors")},

	"lacks a table for one group":       {"ManyGroups", withTables(directory.MaxNodeReplicas, false)},
	"limits the groups of a batch":      {"ManyGroups", refusing(isWide)},
	"frees no table":                    {"Drops", withTables(4096, true)},
	"cannot drop a long log":            {"Drops", refusing(dropsLongLog)},
	"keeps the vote of a dropped group": {"Drops", inMemory(keepsVotes)},
	"does not sync a drop": {"Drops",
		persisttest.Subject{Open: openLazyDropper, Small: true}},

	"stays full":           {"FullDisk", onceFull("stays full")},
	"stays short of space": {"FullDisk", onceFull("stays short")},
	"changes with ErrFull": {"FullDisk", onceFull("changes")},
	"calls every error ErrFull": {"FullDisk",
		poisonedWhenFull(func(s store) store { return callsAllFull{s} })},
}

// TestBrokenStoresAreFound runs in virtual time, where no timer expires while a goroutine can run.
func TestBrokenStoresAreFound(t *testing.T) {
	proved := map[string]bool{}
	for what, c := range brokenStores {
		proved[c.check] = true
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if !fails(t, persisttest.Checks(), c.check, c.subject) {
					t.Errorf("passes %s", c.check)
				}
				<-time.After(time.Hour) // the goroutines of a failed check end
			})
		})
	}
	for _, c := range persisttest.Checks() {
		if !proved[c.Name] {
			t.Errorf("no broken store proves the check %s", c.Name)
		}
	}
}

// TestWrappedStorePasses checks that a wrapper without a defect passes.
func TestWrappedStorePasses(t *testing.T) {
	subject := wrapped(func(s core.Store) core.Store { return s })
	subject.Small = true
	persisttest.Run(t, subject)
}

func TestBrokenKeepersAreFound(t *testing.T) {
	pretending := func(kind vfs.OpKind) persisttest.Keeper {
		return persisttest.Keeper{Open: func(fs vfs.FS, dir string) (core.Snapshots, error) {
			return snapfile.Open(vfs.NewFaulty(fs, func(op vfs.Op) error {
				if op.Kind == kind {
					return vfs.ErrPretend
				}
				return nil
			}), dir)
		}}
	}
	for kind, check := range map[vfs.OpKind]string{
		vfs.OpSync: "CommitPowerCut", vfs.OpSyncDir: "CommitPowerCut", vfs.OpWrite: "ReadBack",
	} {
		checks := persisttest.SnapshotChecks(pretending(kind))
		if !fails(t, checks, check, persisttest.Subject{}) {
			t.Errorf("with no %v: passes %s", kind, check)
		}
	}
	checks := persisttest.SnapshotChecks(persisttest.Keeper{
		Open: func(fs vfs.FS, dir string) (core.Snapshots, error) {
			return snapfile.Open(heedless{FS: fs}, dir)
		},
	})
	if !fails(t, checks, "CommitPowerCut", persisttest.Subject{}) {
		t.Error("ignores failed syncs, and passes CommitPowerCut")
	}
}

// TestRulesAreTheContract checks that every rule is a sentence of core.
func TestRulesAreTheContract(t *testing.T) {
	source, err := os.ReadFile("../../core/store.go")
	if err != nil {
		t.Fatal(err)
	}
	contract := regexp.MustCompile(`\s*(//|\n)\s*`).ReplaceAllString(string(source), " ")
	contract = regexp.MustCompile(`\s+`).ReplaceAllString(contract, " ")
	snapshots := persisttest.SnapshotChecks(persisttest.Keeper{})
	for _, c := range append(persisttest.Checks(), snapshots...) {
		if !strings.Contains(contract, c.Rule) {
			t.Errorf("%s: core/store.go does not say %q", c.Name, c.Rule)
		}
	}
}
