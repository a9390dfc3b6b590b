// Package archive keeps backups in a Bucket, and makes them on a schedule. A backup is two files:
//
//	20260102T030405.678Z-9f3c61d2a07be845-node2.snap         in the format of persist/backup
//	20260102T030405.678Z-9f3c61d2a07be845-node2.snap.sha256  as sha256sum prints it
//
// The name contains the time in UTC, the history of the cluster, and the node. The second file is
// written after the first was read back and verified; without it a backup does not count for the
// schedule. Files with other names are never touched.
//
// The time in a name only determines when the next backup is due. The index and the time of the
// last entry in the file determine which backup of a history is the newest: see Newest.
//
// Each machine other than core.DefaultMachine has a folder for its backups: see machines.go.
// Another folder lists the machines that exist: see directory.go. With Schedule.LogLag, the log is
// archived beside the backups: see run.go and Scheduler.RunLog. A drop waits for it: see drop.go.
// A node notices that the bucket has lost a backup: see lost.go. It does not write to the bucket of
// another cluster: see owner.go.
//
// To read the archived log, ReadCoverage finds its spans, and Span.Entries returns their entries.
// Commands do so in cli/internal/recovery/moment/source.
//
// Read next: schedule.go, and package s3.
package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

const (
	// Extension ends the name of a backup.
	Extension    = ".snap"
	sumExtension = ".sha256"
	timeLayout   = "20060102T150405.000Z"
	// maxFiles bounds the files of a bucket.
	maxFiles = 1_000_000
)

var backupName = quote.Pattern(`^([0-9T.]+Z)-([0-9a-f]{16})-node[0-9]+\.snap$`)

// Backup describes a backup in a bucket.
type Backup struct {
	Name     string
	Time     time.Time
	History  string // differs between clusters, even if they have the same name
	Bytes    int64
	Verified bool
	Index    core.Index // of its state; zero: the file was not read, as in List, or is unreadable
	LogTime  int64      // core.Entry.Time at Index

	isCold bool // reading its index has failed with ErrCold
}

// newBackup returns the description of a backup that a node begins now.
func newBackup(s *core.NodeStatus) Backup {
	b := Backup{Time: time.Now().UTC().Truncate(time.Millisecond), History: historyOf(s)}
	b.Name = fmt.Sprintf("%s-%s-node%d%s", b.Time.Format(timeLayout), b.History, s.Node, Extension)
	return b
}

// historyOf returns Backup.History for a node. Clusters of earlier versions only have an id.
func historyOf(s *core.NodeStatus) string { return historyIDOf(s).String() }

func historyIDOf(s *core.NodeStatus) core.HistoryID {
	if s.History != nil && s.History.ID != 0 {
		return s.History.ID
	}
	return core.HistoryID(s.Cluster)
}

// List returns the backups in a bucket by the time in their names, the latest first. That is not
// the order of their states if a clock was wrong: see Newest.
func List(ctx context.Context, bucket Bucket) (list []Backup, err error) {
	sizes, err := sizesOf(ctx, bucket)
	if err != nil {
		return nil, err
	}
	for name, size := range sizes {
		parts := backupName().FindStringSubmatch(name)
		if parts == nil {
			continue
		}
		if taken, err := time.Parse(timeLayout, parts[1]); err == nil {
			list = append(list, Backup{
				Name: name, Time: taken, History: parts[2], Bytes: size,
				Verified: sizes[name+sumExtension] > 0,
			})
		}
	}
	slices.SortFunc(list, func(a, b Backup) int { return cmp.Compare(b.Name, a.Name) })
	return list, nil
}

// sizesOf returns the sizes of the files of a bucket, by name.
func sizesOf(ctx context.Context, bucket Bucket) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := bucket.List(ctx, func(name string, bytes int64) error {
		sizes[name] = bytes
		if len(sizes) > maxFiles {
			return fmt.Errorf("more than %d files", maxFiles)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", bucket, err)
	}
	return sizes, nil
}

// Fetch copies a backup to w, checks its format and its checksums, and returns its size. Errors:
// core.ErrCorrupt, and those of the bucket and of w.
func Fetch(ctx context.Context, bucket Bucket, name string, w io.Writer) (int64, error) {
	b := Backup{Name: name}
	err := fetch(ctx, bucket, &b, w)
	return b.Bytes, err
}

// fetch is Fetch, and sets what the file says in b.
func fetch(ctx context.Context, bucket Bucket, b *Backup, w io.Writer) error {
	url := bucket.String() + "/" + b.Name
	file, err := bucket.Get(ctx, b.Name)
	if err != nil {
		return fmt.Errorf("read %s: %w", url, err)
	}
	defer file.Close()
	r, err := backup.NewReader(io.TeeReader(file, w), url)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	b.Bytes, b.Index, b.LogTime = r.Bytes(), r.Meta().Snapshot.Index, r.Meta().Snapshot.Time
	return err
}

// save stores what write writes, reads it back, and marks it as verified. It completes b.
func save(ctx context.Context, bucket Bucket, b *Backup, write func(io.Writer) error) error {
	name := b.Name
	want, err := upload(ctx, bucket, name, write)
	if err != nil {
		return fmt.Errorf("write %s/%s: %w", bucket, name, err)
	}
	hash := sha256.New()
	if err := fetch(ctx, bucket, b, hash); err != nil {
		return fmt.Errorf("verify: %w", err)
	}
	if got := hash.Sum(nil); !bytes.Equal(got, want) {
		return fmt.Errorf("verify %s/%s: got SHA-256 %x, want %x", bucket, name, got, want)
	}
	line := fmt.Sprintf("%x  %s\n", want, name)
	if err := bucket.Put(ctx, name+sumExtension, strings.NewReader(line)); err != nil {
		return fmt.Errorf("write %s/%s: %w", bucket, name+sumExtension, err)
	}
	b.Verified = true
	return nil
}

// upload stores what write writes, and returns its SHA-256.
func upload(
	ctx context.Context, bucket Bucket, name string, write func(io.Writer) error,
) ([]byte, error) {
	r, w := io.Pipe()
	defer context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })()
	hash, written := sha256.New(), make(chan error, 1)
	go func() { // ends at the latest when r is closed
		err := write(io.MultiWriter(w, hash))
		w.CloseWithError(err)
		written <- err
	}()
	err := bucket.Put(ctx, name, r)
	_ = r.Close()
	err = cmp.Or(err, <-written)
	return hash.Sum(nil), err
}

// remove deletes both files of a backup. If it is interrupted, the backup is no longer verified.
func remove(ctx context.Context, bucket Bucket, name string) error {
	for _, file := range []string{name + sumExtension, name} {
		if err := bucket.Delete(ctx, file); err != nil {
			return fmt.Errorf("delete %s/%s: %w", bucket, file, err)
		}
	}
	return nil
}
