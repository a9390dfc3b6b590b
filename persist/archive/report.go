package archive

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// A step has stalled after one period without progress, within these bounds.
	minStall, maxStall = 5 * time.Second, 5 * time.Minute
	// Backups are overdue after two periods and this time without a new one.
	overdueSlack = 5 * time.Second
)

// report is the status of a Scheduler. It detects on its own that backups are late, because a
// scheduler that hangs in a call cannot. Its methods may be called from several goroutines.
type report struct {
	every time.Duration
	log   *slog.Logger

	mu      sync.Mutex
	status  core.BackupStatus // Error is that of the last step
	newest  Backup            // zero: none is known
	renewed time.Time         // when newest last changed, or the start
	moved   time.Time         // the last progress of the running step; zero: none is running
	retried error             // why a request was repeated since moved; nil: none was
	late    string            // why backups are late; empty: they are not
	doubted string            // why backups that succeed may be useless; empty: no reason is known
}

func newReport(s Schedule, log *slog.Logger) *report {
	status := core.BackupStatus{Destination: s.Bucket.String(), EveryMS: s.Every.Milliseconds()}
	return &report{every: s.Every, log: log, status: status, renewed: time.Now()}
}

func (r *report) current() core.BackupStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.status
	s.Error = cmp.Or(s.Error, r.late, r.doubted)
	if b := r.newest; b.Name != "" {
		s.Last, s.Name, s.Bytes = b.Time.UnixNano(), b.Name, b.Bytes
	}
	return s
}

// progress records that a step has begun or made progress.
func (r *report) progress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moved, r.retried = time.Now(), nil
}

// retries records that the bucket repeats a request.
func (r *report) retries(failure error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retried = failure
}

func (r *report) stepEnded(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moved, r.status.Error = time.Time{}, ""
	if err != nil {
		r.log.Error("backup failed", "err", err)
		r.status.Failures++
		r.status.Error = fmt.Sprintf("%.1024s", err)
	}
	r.check()
}

// found records the backups of the node's branch in a listing.
func (r *report) found(list []Backup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was, b := r.newest, newestOf(list)
	r.newest = b
	if b.Name != "" && b.Name != was.Name {
		r.renewed = time.Now()
	}
}

// saved records a backup that this node has made.
func (r *report) saved(b Backup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newest, r.renewed = b, time.Now()
}

// doubt sets an error that remains although backups succeed.
func (r *report) doubt(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.doubted = fmt.Sprintf("%.1024s", why)
}

// conflicts records the result of Auditor.Conflict, and logs the beginning of a conflict.
func (r *report) conflicts(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if why != "" && r.status.Conflict == "" {
		r.log.Warn("the backups conflict, so a restore would refuse to choose one", "reason", why)
	}
	r.status.Conflict = fmt.Sprintf("%.1024s", why)
}

func (r *report) stallTime() time.Duration { return min(max(r.every, minStall), maxStall) }

// watch calls check until ctx ends.
func (r *report) watch(ctx context.Context) {
	ticker := time.NewTicker(r.stallTime() / 5)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		r.checkNow()
	}
}

func (r *report) checkNow() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.check()
}

// check sets late, and logs when backups become late. The caller holds mu.
func (r *report) check() {
	late := ""
	if idle := time.Since(r.moved); !r.moved.IsZero() && idle > r.stallTime() {
		late = fmt.Sprintf("the backup has stalled: no progress for %v", idle.Round(time.Second))
		if r.retried != nil {
			late += fmt.Sprintf("; retrying after: %.1024s", r.retried)
		}
	} else if age := time.Since(r.renewed); age > 2*r.every+overdueSlack {
		late = fmt.Sprintf("backups are overdue: none for %v, want one every %v",
			age.Round(time.Second), r.every)
	}
	if late != "" && r.late == "" {
		r.log.Error("backup is late", "err", late)
	}
	r.late = late
}

// watchedBucket is a Bucket whose transfers and deletions count as progress.
type watchedBucket struct {
	Bucket
	report *report
}

// Put implements Bucket.
func (b watchedBucket) Put(ctx context.Context, name string, r io.Reader) error {
	return b.Bucket.Put(ctx, name, watchedFile{io.NopCloser(r), b.report})
}

// Get implements Bucket.
func (b watchedBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	file, err := b.Bucket.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return watchedFile{file, b.report}, nil
}

// Delete implements Bucket.
func (b watchedBucket) Delete(ctx context.Context, name string) error {
	defer b.report.progress()
	return b.Bucket.Delete(ctx, name)
}

type watchedFile struct {
	io.ReadCloser
	report *report
}

// Read implements io.Reader.
func (f watchedFile) Read(p []byte) (int, error) {
	defer f.report.progress()
	return f.ReadCloser.Read(p)
}
