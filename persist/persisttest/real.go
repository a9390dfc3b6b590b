package persisttest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
)

// A store that makes its own system calls cannot run on vfs.Memory. The checks in this file watch
// it on the host's file system instead, as far as the system allows.

const (
	realBatches = 12 // length of a history on the host's file system
	// realAttempts is how often a store must fail there. Its files are copied while it is open, so
	// work in the background can spoil a copy.
	realAttempts = 3
)

// onRealDisk runs a check in a new directory of the host's file system.
func (b *bench) onRealDisk(check func(*bench) error) error {
	return b.onCopy(image{}, check)
}

// onCopy runs a check in a new directory with the files of an image.
func (b *bench) onCopy(files image, check func(*bench) error) error {
	dir, err := os.MkdirTemp("", "persisttest-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return err
	}
	if err := files.write(dir); err != nil {
		return err
	}
	fresh := &bench{Subject: b.Subject, dir: dir}
	if err := fresh.open(); err != nil {
		return err
	}
	defer func() { fresh.store.Close() }() // in whatever state it is
	return check(fresh)
}

// insist runs a check on the host's file system, and again if it fails.
func (b *bench) insist(check func(*bench) error) (err error) {
	for range realAttempts {
		if err = b.onRealDisk(check); err == nil || errors.Is(err, ErrNotApplicable) {
			break
		}
	}
	return err
}

// checkRealSyncs opens, after each Write, a copy of the files without the pages that the system has
// not written to the disk yet. It does not see whether names and lengths are synced.
func checkRealSyncs(b *bench) error {
	if err := showsDirtyPages(filepath.Dir(b.dir)); err != nil {
		return notApplicable("the store does not use Env.FS, and %v", err)
	}
	h := newHistory(1)
	var synced image
	for n, batch := range h.batches[:realBatches] {
		err := b.write(batch...)
		if err == nil {
			synced, err = synced.next(b.dir, dirtyPages)
		}
		if err != nil {
			return err
		}
		if len(synced) == 0 {
			return notApplicable("the store has no files in its directory")
		}
		err = b.onCopy(synced, func(cut *bench) error {
			got, err := describe(cut.store)
			if err == nil && got != h.states[h.counts[n+1]] {
				err = errors.New("the batch is missing")
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("power cut after batch %d, which drops the pages that were not synced: %w",
				n, err)
		}
	}
	return nil
}

// fileFault is a way in which the open files of a store fail.
type fileFault string

const (
	writesFail fileFault = "every write to its files fails"
	syncsFail  fileFault = "every sync of its files fails"
	diskIsFull fileFault = "the disk of its files is full"
)

// checkRealErrors makes the open files of a store fail during one Write.
func checkRealErrors(b *bench) error {
	unreached := 0
	for _, fault := range []fileFault{writesFail, syncsFail} {
		err := b.insist(func(b *bench) error { return b.suffer(fault) })
		if errors.Is(err, ErrNotApplicable) {
			if unreached++; unreached == 2 {
				return err
			}
		} else if err != nil {
			return fmt.Errorf("while %s: %w", fault, err)
		}
	}
	return nil
}

// suffer checks that a Write under a fault either reports the fault or reaches the files anyway.
func (b *bench) suffer(fault fileFault) error {
	before, err := tenEntries(b)
	if err != nil {
		return err
	}
	next := core.Update{Group: 1, Entries: entries(3, 11, 13)}
	after := before.clone()
	after.apply(next)
	hadRoom := !isShort(b.store)
	var failed error
	var left image
	err = withFault(b.dir, fault, func() (err error) {
		failed = b.store.Write([]core.Update{next})
		left, err = image{}.next(b.dir, nil)
		return err
	})
	if err != nil {
		return err
	}
	if errors.Is(failed, core.ErrFull) && fault == diskIsFull {
		if err = b.isUnchanged(before.describe()); err == nil {
			err = b.repeat([]core.Update{next}, hadRoom)
		}
		if err != nil {
			return fmt.Errorf("the disk is full, and Write has returned ErrFull: %w", err)
		}
		return b.keeps(after)
	}
	if failed != nil {
		return errors.Join(poisoned(b.store, failed, newHistory(1)),
			b.onCopy(left, func(c *bench) error { return c.holdsEither(before, after) }))
	}
	if b.onCopy(left, func(c *bench) error { return c.holds(after) }) != nil {
		//lint:ignore ST1005 it begins with the name of a method
		return errors.New("Write returned nil, and the batch is not in the files")
	}
	return notApplicable("the store does not use Env.FS, and no error reaches it: it maps its " +
		"files, or opens them for each Write")
}
