package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/persist/backup"
)

// maxReaders bounds the requests to a bucket that one task makes at the same time.
const maxReaders = 8

// Newest returns the newest verified backup of each history in a bucket, which normally has the
// highest index. If a cluster has gone back in time, it is that of the branch that has gone on; and
// while it is unclear which one that is, the result has several backups of the history.
//
// It reads the beginning of every verified backup. unreadable has the errors of those for which
// that failed, by name; any of them may be newer. ErrNoAnswer is returned as err. If the last
// backup of a history was not verified by its node, Newest verifies it.
func Newest(
	ctx context.Context, bucket Bucket,
) (newest []Backup, unreadable map[string]error, err error) {
	list, err := listUsable(ctx, bucket)
	if err != nil {
		return nil, nil, err
	}
	if unreadable = readIndexes(ctx, bucket, list); len(unreadable) > 0 {
		if err := noAnswerIn(unreadable); err != nil {
			return nil, nil, err
		}
		left, err := List(ctx, bucket)
		if err != nil {
			return nil, nil, err
		}
		unreadable = stillThere(unreadable, left)
	}
	byHistory := map[string][]Backup{}
	for _, b := range byTime(list) {
		byHistory[b.History] = append(byHistory[b.History], b)
	}
	for _, b := range byIndex(list) {
		if all := byHistory[b.History]; all != nil {
			newest, byHistory[b.History] = append(newest, tipsOf(all)...), nil
		}
	}
	return newest, unreadable, ctx.Err()
}

// listUsable is List, but verifies the last backup of each history if its node has not. The node
// may have been lost just before, and the file then has writes that no other has.
func listUsable(ctx context.Context, bucket Bucket) ([]Backup, error) {
	list, err := List(ctx, bucket)
	isSeen := map[string]bool{}
	for i, b := range list {
		if !isSeen[b.History] && !b.Verified {
			err := fetch(ctx, bucket, &b, io.Discard)
			if errors.Is(err, ErrNoAnswer) {
				return nil, err
			}
			if b.Verified = err == nil; b.Verified {
				list[i] = b
			}
		}
		isSeen[b.History] = true
	}
	return list, err
}

// noAnswerIn returns one of the errors that is ErrNoAnswer, or nil.
func noAnswerIn(errs map[string]error) error {
	for _, err := range errs {
		if errors.Is(err, ErrNoAnswer) {
			return err
		}
	}
	return nil
}

// stillThere returns the errors without those of backups that a running node has deleted.
func stillThere(errs map[string]error, list []Backup) map[string]error {
	kept := map[string]error{}
	for _, b := range list {
		if err := errs[b.Name]; err != nil && b.Verified {
			kept[b.Name] = err
		}
	}
	return kept
}

// byIndex returns the backups of list that have an index, the highest first. Equal ones keep their
// order.
func byIndex(list []Backup) []Backup {
	list = slices.DeleteFunc(slices.Clone(list), func(b Backup) bool { return b.Index == 0 })
	slices.SortStableFunc(list, func(a, b Backup) int { return cmp.Compare(b.Index, a.Index) })
	return list
}

// readIndexes sets Index and LogTime of the verified backups in list that have no index, and are
// not known to be cold. It returns the errors by name. After ErrNoAnswer, it may leave some unread.
func readIndexes(ctx context.Context, bucket Bucket, list []Backup) map[string]error {
	errs := make([]error, len(list))
	_ = inParallel(len(list), func(i int) error { // errs has its error
		if b := &list[i]; b.Verified && b.Index == 0 && !b.isCold {
			meta, err := readMeta(ctx, bucket, b.Name)
			b.Index, b.LogTime, errs[i] = meta.Snapshot.Index, meta.Snapshot.Time, err
			b.isCold = errors.Is(err, ErrCold)
		}
		if errors.Is(errs[i], ErrNoAnswer) {
			return errs[i]
		}
		return nil
	})
	failed := map[string]error{}
	for i, err := range errs {
		if err != nil {
			failed[list[i].Name] = err
		}
	}
	return failed
}

// inParallel calls do for 0 … n-1 in up to maxReaders goroutines, each of which ends at its first
// error. It returns one of those.
func inParallel(n int, do func(i int) error) error {
	errs := make([]error, min(maxReaders, n))
	var running sync.WaitGroup
	for first := range errs {
		running.Go(func() { // ends with the list
			for i := first; i < n && errs[first] == nil; i += maxReaders {
				errs[first] = do(i)
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// readMeta returns the description at the beginning of a backup.
func readMeta(ctx context.Context, bucket Bucket, name string) (backup.Meta, error) {
	url := bucket.String() + "/" + name
	file, err := bucket.Get(ctx, name)
	if err != nil {
		return backup.Meta{}, fmt.Errorf("read %s: %w", url, err)
	}
	defer file.Close()
	r, err := backup.NewReader(file, url)
	if err != nil {
		return backup.Meta{}, err
	}
	return r.Meta(), nil
}
