package persisttest

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Keeper is an implementation of core.Snapshots to check.
type Keeper struct {
	// Open opens it in a directory, on this file system or on the host's. It is called again for
	// the same directory after a crash.
	Open func(fs vfs.FS, dir string) (core.Snapshots, error)
	// Volatile is set if Open starts without the earlier snapshots.
	Volatile bool
}

// RunSnapshots checks an implementation of core.Snapshots, one subtest for each rule.
func RunSnapshots(t *testing.T, k Keeper) {
	runChecks(t, SnapshotChecks(k), Subject{})
}

// SnapshotChecks returns all checks of a core.Snapshots. Their Run ignores its argument.
func SnapshotChecks(k Keeper) []Check {
	var list []Check
	for _, r := range snapshotRules {
		list = append(list, Check{Name: r.name, Rule: r.rule, Run: func(Subject) error {
			return quote.Brief(withBench(Subject{Open: noStore}, func(b *bench) error {
				return r.check(&snapshotBench{Keeper: k, bench: b})
			}))
		}})
	}
	return list
}

func noStore(vfs.FS, string) (core.Store, error) { return closed{}, nil }

var snapshotRules = []struct {
	name  string
	rule  string
	check func(*snapshotBench) error
}{
	{"ReadBack", "Open returns the body. Errors: ErrNoSnapshot, ErrCorrupt (the checksum does " +
		"not match).", checkReadBack},
	{"OnlyOnceCommitted", "It exists only after its writer was committed, complete and " +
		"durable.", checkUncommitted},
	{"CreateAnew", "It discards the remains of an earlier Create that was not committed.",
		checkCreateAnew},
	{"List", "List returns the committed bodies of a group, ascending by position.", checkList},
	{"Retain", "Retain removes the bodies of the group that are not at one of the positions.",
		checkRetain},
	{"CommitPowerCut", "Commit makes the body durable (content, then name, then directory) " +
		"and returns its size in bytes and its checksum (CRC-64/ECMA of the body).",
		checkCommitPowerCut},
	{"BodiesOfManyGroups", "A body is identified by group and position.", checkManyBodies},
	{"BodyOnFullDisk", "After ErrSync the node stops; after any other error, the call may be " +
		"repeated.", checkBodyOnFullDisk},
}

// snapshotBench is the environment of a check of snapshots.
type snapshotBench struct {
	Keeper
	bench *bench
}

func (s *snapshotBench) open() (core.Snapshots, error) {
	fs := vfs.NewFaulty(s.bench.disk, func(op vfs.Op) error {
		if s.bench.hook == nil {
			return nil
		}
		return s.bench.hook(op)
	})
	snapshots, err := s.Open(fs, s.bench.dir)
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	return snapshots, nil
}

var ecma = crc64.MakeTable(crc64.ECMA)

func randomBody(size int) []byte {
	rng := rand.New(rand.NewPCG(uint64(size), 3))
	body := make([]byte, size)
	for i := range body {
		body[i] = byte(rng.Uint32())
	}
	return body
}

// keep writes a body in pieces of various lengths and commits it.
func keep(s core.Snapshots, g core.GroupID, at core.Position, body []byte) error {
	w, err := s.Create(g, at)
	if err != nil {
		return fmt.Errorf("create: %w", err)
	}
	rest := body
	for n := 1; len(rest) > 0; n = n*3 + 1 {
		piece := rest[:min(n, len(rest))]
		if _, err := w.Write(piece); err != nil {
			w.Abort()
			return fmt.Errorf("write body: %w", err)
		}
		rest = rest[len(piece):]
	}
	size, sum, err := w.Commit()
	if wanted := crc64.Checksum(body, ecma); err == nil &&
		(size != int64(len(body)) || sum != wanted) {
		err = fmt.Errorf("got size %d, checksum %x, want %d, %x", size, sum, len(body), wanted)
	}
	if err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	return nil
}

// checkBody checks that a body is read as it was written.
func checkBody(s core.Snapshots, g core.GroupID, at core.Position, body []byte) error {
	r, err := s.Open(g, at)
	if err != nil {
		return fmt.Errorf("open %v of group %d: %w", at, g, err)
	}
	defer r.Close()
	if r.Size() != int64(len(body)) || r.Checksum() != crc64.Checksum(body, ecma) {
		return fmt.Errorf("got size %d, checksum %x, want %d, %x",
			r.Size(), r.Checksum(), len(body), crc64.Checksum(body, ecma))
	}
	got, err := io.ReadAll(io.NewSectionReader(r, 0, 1<<40))
	if err != nil || !bytes.Equal(got, body) {
		return mismatch(err, "read %d bytes: got %d, equal %v",
			len(body), len(got), bytes.Equal(got, body))
	}
	rng := rand.New(rand.NewPCG(5, 5))
	for range 50 {
		off := rng.IntN(len(body) + 1)
		buf := make([]byte, rng.IntN(200_000))
		n, err := r.ReadAt(buf, int64(off))
		wanted := min(len(buf), len(body)-off)
		if n != wanted || !bytes.Equal(buf[:n], body[off:off+n]) ||
			(err != nil) != (n < len(buf)) || err != nil && err != io.EOF {
			return mismatch(err, "read %d bytes at %d of %d: got %d, want %d",
				len(buf), off, len(body), n, wanted)
		}
	}
	return nil
}

func at(i core.Index) core.Position { return core.Position{Term: core.Term(i)/10 + 1, Index: i} }

func checkReadBack(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	for i, size := range []int{0, 1, 1000, 65_535, 65_536, 65_537, 131_072, 1_000_003} {
		body := randomBody(size)
		if err := errors.Join(keep(k, 1, at(core.Index(i+1)), body),
			checkBody(k, 1, at(core.Index(i+1)), body)); err != nil {
			return fmt.Errorf("body of %d bytes: %w", size, err)
		}
	}
	for _, p := range []core.Position{at(100), {Term: 9, Index: 1}} {
		_, err := k.Open(1, p)
		if err := want("open of an unknown snapshot", err, core.ErrNoSnapshot); err != nil {
			return err
		}
	}
	_, err = k.Open(2, at(1))
	return want("open of another group's snapshot", err, core.ErrNoSnapshot)
}

func checkUncommitted(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	for _, end := range []func(core.SnapshotWriter){core.SnapshotWriter.Abort,
		func(core.SnapshotWriter) {}} {
		w, err := k.Create(1, at(7))
		if err != nil {
			return err
		}
		if _, err := w.Write(randomBody(100_000)); err != nil {
			return err
		}
		end(w)
		_, err = k.Open(1, at(7))
		if err := want("open of an uncommitted snapshot", err, core.ErrNoSnapshot); err != nil {
			return err
		}
		if list, err := k.List(1); err != nil || len(list) > 0 {
			return mismatch(err, "list with an uncommitted snapshot: got %v, want none", list)
		}
	}
	return nil
}

func checkCreateAnew(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	w, err := k.Create(1, at(7))
	if err != nil {
		return err
	}
	if _, err := w.Write(randomBody(300_000)); err != nil {
		return err
	}
	body := randomBody(1000)
	return errors.Join(keep(k, 1, at(7), body), checkBody(k, 1, at(7), body))
}

func checkList(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	for _, i := range []core.Index{300, 20, 1, 100} {
		if err := errors.Join(keep(k, 1, at(i), randomBody(10)), keep(k, 2, at(i+5), nil)); err != nil {
			return err
		}
	}
	return listed(k, 1, at(1), at(20), at(100), at(300))
}

func listed(k core.Snapshots, g core.GroupID, wanted ...core.Position) error {
	got, err := k.List(g)
	if err != nil || !slices.Equal(got, wanted) {
		return mismatch(err, "list of group %d: got %v, want %v", g, got, wanted)
	}
	return nil
}

func checkRetain(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	for i := range core.Index(5) {
		if err := errors.Join(keep(k, 1, at(i), randomBody(10)), keep(k, 2, at(i), nil)); err != nil {
			return err
		}
	}
	err = errors.Join(k.Retain(1, at(3), at(1), at(99)), listed(k, 1, at(1), at(3)),
		checkBody(k, 1, at(3), randomBody(10)), k.Retain(1), listed(k, 1),
		listed(k, 2, at(0), at(1), at(2), at(3), at(4)))
	if err != nil {
		return err
	}
	_, err = k.Open(1, at(3))
	return want("open of a removed snapshot", err, core.ErrNoSnapshot)
}

// checkCommitPowerCut cuts the power before every operation, and after the failure of every sync. A
// committed body must be complete, an uncommitted one complete or missing.
func checkCommitPowerCut(s *snapshotBench) error {
	if err := s.commitUntil(errPower); err != nil {
		return err
	}
	return s.commitUntil(syscall.EIO)
}

func (s *snapshotBench) commitUntil(cause error) error {
	for n := 1; n < maxOps; n++ {
		disk := vfs.NewMemory(uint64(n))
		cut, hook := faultAt(n, cause, disk)
		fresh := &snapshotBench{Keeper: s.Keeper, bench: &bench{disk: disk, hook: hook, dir: s.bench.dir}}
		committed := map[core.Index]bool{}
		k, err := fresh.open()
		for i := core.Index(1); i <= 3 && err == nil; i++ {
			err = keep(k, 1, at(i), randomBody(70_000*int(i)))
			committed[i] = err == nil
		}
		if s.Volatile {
			return errVolatile
		}
		if cut.at == n {
			return errOwnFiles
		}
		fresh.bench.disk, fresh.bench.hook = fresh.bench.disk.Crash(), nil
		if err := fresh.survived(committed); err != nil {
			return fmt.Errorf("%v: %w", cut, err)
		}
		if cut.at > 0 {
			return nil
		}
	}
	return fmt.Errorf("more than %d operations", maxOps)
}

func (s *snapshotBench) survived(committed map[core.Index]bool) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	list, err := k.List(1)
	if err != nil {
		return err
	}
	for i := core.Index(1); i <= 3; i++ {
		body := randomBody(70_000 * int(i))
		if slices.Contains(list, at(i)) {
			err = checkBody(k, 1, at(i), body)
		} else if committed[i] {
			err = fmt.Errorf("snapshot %v was committed but is missing", at(i))
		} else {
			err = errors.Join(keep(k, 1, at(i), body), checkBody(k, 1, at(i), body))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkManyBodies keeps a body for as many groups as a node may hold. Then it drops groups as a
// node does, by a Retain without positions, and replaces them.
func checkManyBodies(s *snapshotBench) error {
	k, err := s.open()
	if err != nil {
		return err
	}
	ids := groupIDs(0, nodeGroups+groupsBatch)
	bodyOf := func(g core.GroupID) []byte { return fmt.Append(nil, "body of ", g) }
	for i, g := range ids {
		if i >= nodeGroups {
			old := ids[i-nodeGroups]
			if err := errors.Join(k.Retain(old), listed(k, old), k.Retain(old)); err != nil {
				return fmt.Errorf("drop group %d: %w", old, err)
			}
		}
		if err := keep(k, g, at(7), bodyOf(g)); err != nil {
			return fmt.Errorf("a node may hold %d groups: body number %d: %w", nodeGroups, i+1, err)
		}
	}
	for _, g := range ids[groupsBatch:] {
		r, err := k.Open(g, at(7))
		if err != nil {
			return fmt.Errorf("open the body of group %d: %w", g, err)
		}
		got, err := io.ReadAll(io.NewSectionReader(r, 0, r.Size()))
		if err = errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, bodyOf(g)) {
			return mismatch(err, "got %.40q, want %q", got, bodyOf(g))
		}
	}
	return nil
}

// checkBodyOnFullDisk fills the disk before every operation for a body. That must be reported and
// leave the older body intact. Once there is room, the body is written again.
func checkBodyOnFullDisk(s *snapshotBench) error {
	if s.Volatile {
		return errVolatile
	}
	older, body := randomBody(10), randomBody(140_000)
	for n := 1; n < maxOps; n++ {
		full, isArmed := fullAt(n), new(atomic.Bool)
		fresh := &snapshotBench{Keeper: s.Keeper, bench: &bench{disk: vfs.NewMemory(1), dir: s.bench.dir}}
		fresh.bench.hook = func(op vfs.Op) error {
			if !isArmed.Load() {
				return nil
			}
			return full.hook(op)
		}
		k, err := fresh.open()
		if err == nil {
			err = keep(k, 1, at(1), older)
		}
		if err != nil {
			return err
		}
		isArmed.Store(true)
		err = keep(k, 1, at(2), body)
		isArmed.Store(false)
		if full.left() == n {
			return errOwnFiles
		}
		if err != nil && !errors.Is(err, core.ErrSync) {
			err = keep(k, 1, at(2), body)
		}
		if err == nil {
			err = errors.Join(checkBody(k, 1, at(1), older), checkBody(k, 1, at(2), body))
		}
		if err != nil && !errors.Is(err, core.ErrSync) {
			return fmt.Errorf("disk full at %v, then room again: %w", full.failedOp(), err)
		}
		if full.left() > 0 {
			return nil
		}
	}
	return fmt.Errorf("more than %d operations", maxOps)
}
