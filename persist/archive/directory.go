package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

// A backup of core.DefaultMachine lists the machines of its time, which may be a period ago. So the
// nodes also record each creation and drop, in the folder "directory":
//
//	9f3c61d2a07be845-412-node2.json         the ready and the unrestored machines
//	9f3c61d2a07be845-412-node2.json.sha256  as sha256sum prints it; without it a list does not count
//
// The name contains the history of the cluster, the index of the directory, and the node.
const (
	directoryFolder = "directory"
	// maxDirectoryBytes bounds a list.
	maxDirectoryBytes = 64 << 20
	// directoryPause bounds the time between two checks for a change of the machines.
	directoryPause = time.Second
)

var listName = quote.Pattern(`^([0-9a-f]{16})-([0-9]{1,19})-node[0-9]+\.json$`)

// machineList describes a list of machines in a bucket.
type machineList struct {
	name       string
	index      core.Index
	isVerified bool
}

// RunDirectory records each list of machines that current returns, until ctx ends. A list has the
// index at which it was in force; zero: there is none. ReadDirectory reads the newest.
func (s *Scheduler) RunDirectory(
	ctx context.Context, n Node, current func() (at core.Index, list []byte),
) {
	ctx = s.logRetries(ctx, nil)
	var saved core.Index
	pause := min(s.schedule.Every/4, directoryPause)
	for wait := pause; sleep.For(ctx, wait) == nil; {
		at, list := current()
		wait = pause
		if at <= saved {
			continue
		}
		status := n.Status()
		if _, members := rankOf(&status); members == 0 {
			continue
		}
		if err := s.saveList(ctx, &status, at, list); err == nil {
			saved = at
		} else {
			wait = min(s.schedule.Every/4, maxPause)
			if ctx.Err() == nil {
				s.log.Warn("cannot back up the list of machines; the node will retry", "err", err)
			}
		}
	}
}

// saveList stores a list and deletes the older ones, unless the bucket has one that is as new.
func (s *Scheduler) saveList(
	ctx context.Context, status *core.NodeStatus, at core.Index, data []byte,
) error {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	if err := s.checkDestination(ctx); err != nil {
		return err
	}
	folder := folderAt(s.schedule.Bucket, directoryFolder)
	lists, newest, err := findLists(ctx, folder, historyOf(status))
	if err != nil || newest.index >= at {
		return err
	}
	name := fmt.Sprintf("%s-%d-node%d.json", historyOf(status), at, status.Node)
	if err = folder.Put(ctx, name, bytes.NewReader(data)); err == nil {
		err = folder.Put(ctx, name+sumExtension, bytes.NewReader(sumLine(data, name)))
	}
	if err != nil {
		return fmt.Errorf("write %s/%s: %w", folder, name, err)
	}
	for _, old := range lists {
		if old.index < at && err == nil {
			err = remove(ctx, folder, old.name)
		}
	}
	return err
}

func sumLine(data []byte, name string) []byte {
	return fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(data), name)
}

// findLists returns the lists of a history, and the newest that is verified, or the zero value.
func findLists(
	ctx context.Context, folder Bucket, history string,
) (lists []machineList, newest machineList, _ error) {
	sizes, err := sizesOf(ctx, folder)
	for name := range sizes {
		parts := listName().FindStringSubmatch(name)
		if parts == nil || parts[1] != history {
			continue
		}
		index, _ := strconv.ParseUint(parts[2], 10, 64) // 19 digits fit
		l := machineList{name, core.Index(index), sizes[name+sumExtension] > 0}
		lists = append(lists, l)
		if l.isVerified && l.index > newest.index {
			newest = l
		}
	}
	return lists, newest, err
}

// ReadDirectory returns the newest list of machines that RunDirectory has recorded for a history of
// a cluster, or nil. Errors: core.ErrCorrupt, and those of the bucket.
func ReadDirectory(ctx context.Context, bucket Bucket, history core.HistoryID) ([]byte, error) {
	folder := folderAt(bucket, directoryFolder)
	_, newest, err := findLists(ctx, folder, history.String())
	if err != nil || newest.index == 0 {
		return nil, err
	}
	data, err := readSmall(ctx, folder, newest.name)
	if err != nil {
		return nil, err
	}
	sum, err := readSmall(ctx, folder, newest.name+sumExtension)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(sum, sumLine(data, newest.name)) {
		return nil, corrupt(folder.String()+"/"+newest.name, errors.New("checksum mismatch"))
	}
	return data, nil
}

// DirectoryIndex returns the index of the list that ReadDirectory reads, or zero.
func DirectoryIndex(ctx context.Context, b Bucket, history core.HistoryID) (core.Index, error) {
	_, newest, err := findLists(ctx, folderAt(b, directoryFolder), history.String())
	return newest.index, err
}

// readSmall returns up to maxDirectoryBytes of a file.
func readSmall(ctx context.Context, bucket Bucket, name string) (data []byte, _ error) {
	file, err := bucket.Get(ctx, name)
	if err == nil {
		defer file.Close()
		data, err = io.ReadAll(io.LimitReader(file, maxDirectoryBytes))
	}
	if err != nil {
		return nil, fmt.Errorf("read %s/%s: %w", bucket, name, err)
	}
	return data, nil
}
