package pebble

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// erasePause is the time between two looks at the work that Erase waits for.
const erasePause = 10 * time.Millisecond

// removalTime bounds the wait for pebble to remove its unused tables.
const removalTime = time.Minute

var _ core.ErasingStore = store{}

// Erase implements core.ErasingStore. It replaces the logs, which pebble would reuse, and compacts
// all tables, so that the deletions meet their keys. Pebble sets the speed of that.
func (s store) Erase(pace func(bytes int) error) error {
	err := s.replaceLogs()
	if err == nil {
		err = s.compactAll(pace)
	}
	if err == nil {
		err = s.awaitRemoval(pace)
	}
	if failure := s.tree.failed(); failure != nil {
		err = fmt.Errorf("%w: %w", core.ErrPoisoned, failure)
	}
	if err != nil {
		return fmt.Errorf("erase removed entries in %s: %w", s.tree.dir, err)
	}
	return nil
}

// replaceLogs removes all logs. The one that follows them is a new file.
func (s store) replaceLogs() error {
	s.tree.files.setErasing(true)
	defer s.tree.files.setErasing(false)
	logs, err := s.tree.pathsOf(".log")
	if err != nil {
		return err
	}
	return s.dropLogs(logs...)
}

func (f *files) setErasing(is bool) {
	f.reusing.Lock()
	defer f.reusing.Unlock()
	f.isErasing = is
}

// pathsOf returns the files of the database that have an extension.
func (t *tree) pathsOf(extension string) (paths []string, _ error) {
	names, err := t.files.List(t.dir)
	for _, name := range names {
		if filepath.Ext(name) == extension {
			paths = append(paths, filepath.Join(t.dir, name))
		}
	}
	return paths, err
}

// compactAll compacts all keys. If pace fails, the compaction goes on.
func (s store) compactAll(pace func(int) error) error {
	t, done := s.tree, make(chan error, 1)
	t.shrinker.running.Add(1)
	go func() { // ends with the compaction; stopShrinking waits for it
		defer t.shrinker.running.Done()
		done <- t.run(func() error { return t.db.Compact([]byte{0}, []byte{0xff}, false) })
	}()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(erasePause):
		}
		if err := pace(0); err != nil {
			return err
		}
	}
}

// awaitRemoval waits until pebble has removed the tables that it no longer uses, which it does in
// the background. A table that is being written counts as one until it is in use.
func (s store) awaitRemoval(pace func(int) error) error {
	left, err := s.tree.pathsOf(tableSuffix)
	for deadline := time.Now().Add(removalTime); err == nil; {
		var used map[string]int64
		if used, err = s.tableSizes(); err != nil {
			break
		}
		var present []string
		present, err = s.tree.pathsOf(tableSuffix)
		left = slices.DeleteFunc(left, func(path string) bool {
			return used[path] > 0 || !slices.Contains(present, path)
		})
		if err == nil && len(left) == 0 {
			return s.tree.syncDir()
		}
		if err == nil && time.Now().After(deadline) {
			return fmt.Errorf("the store has not deleted the old file %s within %v", left[0], removalTime)
		}
		time.Sleep(erasePause)
		err = cmp.Or(err, s.tree.failed(), pace(0))
	}
	return err
}

// syncDir makes removals durable. After an error the store writes no more.
func (t *tree) syncDir() error {
	if err := t.files.syncDir(t.dir); err != nil && !errors.Is(err, errDisabled) {
		return t.fail(err)
	}
	return nil
}
