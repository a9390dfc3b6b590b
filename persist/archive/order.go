package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// maxReaders bounds the files whose index is read at the same time.
const maxReaders = 8

// Newest returns the verified backup with the highest index of each history in a bucket. It reads
// the beginning of every verified backup. unreadable has the errors of those for which that failed,
// by name; any of them may be newer.
func Newest(
	ctx context.Context, bucket Bucket,
) (newest []Backup, unreadable map[string]error, err error) {
	list, err := List(ctx, bucket)
	if err != nil {
		return nil, nil, err
	}
	if unreadable = readIndexes(ctx, bucket, list); len(unreadable) > 0 {
		left, err := List(ctx, bucket)
		if err != nil {
			return nil, nil, err
		}
		unreadable = stillThere(unreadable, left)
	}
	seen := map[string]bool{}
	for _, b := range byIndex(list) {
		if !seen[b.History] {
			newest, seen[b.History] = append(newest, b), true
		}
	}
	return newest, unreadable, ctx.Err()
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

// readIndexes sets the index of the verified backups in list that have none. It returns the errors
// by name.
func readIndexes(ctx context.Context, bucket Bucket, list []Backup) map[string]error {
	errs := make([]error, len(list))
	var reading sync.WaitGroup
	for first := range min(maxReaders, len(list)) {
		reading.Go(func() { // ends with the list
			for i := first; i < len(list); i += maxReaders {
				if b := &list[i]; b.Verified && b.Index == 0 {
					b.Index, errs[i] = readIndex(ctx, bucket, b.Name)
				}
			}
		})
	}
	reading.Wait()
	failed := map[string]error{}
	for i, err := range errs {
		if err != nil {
			failed[list[i].Name] = err
		}
	}
	return failed
}

// readIndex returns the index of the state in a backup.
func readIndex(ctx context.Context, bucket Bucket, name string) (core.Index, error) {
	url := bucket.String() + "/" + name
	file, err := bucket.Get(ctx, name)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", url, err)
	}
	defer file.Close()
	r, err := backup.NewReader(file, url)
	if err != nil {
		return 0, err
	}
	return r.Meta().Snapshot.Index, nil
}
