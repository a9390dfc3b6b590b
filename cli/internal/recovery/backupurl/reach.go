package backupurl

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// reachTime bounds the reading of the end of one machine's archive.
	reachTime = 5 * time.Second
	// maxReachReads bounds the machines whose archives a call of Ends.Compare reads at the same time.
	maxReachReads = 8
)

// Ends reads how far the archives of machines reach. Once the store has failed, it is not asked
// again. All comparisons must have the same URL. Compare may be called from several goroutines.
type Ends struct {
	mu      sync.Mutex
	root    archive.Bucket // nil: the URL was not parsed yet
	failure error

	locating  sync.Once
	ambiguity error // why a restore of the whole cluster from the URL would be refused
}

// Compare completes the comparisons that have a URL.
func (e *Ends) Compare(ctx context.Context, all []diagnose.ArchiveReach) {
	var reading sync.WaitGroup
	for first := range min(len(all), maxReachReads) {
		reading.Go(func() { // ends with the list
			for i := first; i < len(all); i += maxReachReads {
				if all[i].URL == "" {
					continue
				}
				if err := e.compare(ctx, &all[i]); err != nil {
					all[i].Error = fmt.Sprintf("%.512s", err)
				}
			}
		})
	}
	reading.Wait()
}

func (e *Ends) compare(ctx context.Context, r *diagnose.ArchiveReach) error {
	bucket, err := e.open(r.URL)
	if err != nil {
		return err
	}
	if r.Machine != core.DefaultMachine {
		bucket = Folder(bucket, r.Machine)
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	err = e.compareWith(ctx, bucket, r)
	isOfStore := ctx.Err() != nil || StoreFailure(err) != nil
	if err != nil && isOfStore {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.failure = err
	}
	return err
}

// open returns the bucket of a URL, or the failure of its store.
func (e *Ends) open(url string) (archive.Bucket, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.root == nil && e.failure == nil {
		s, _, err := Parse(url, os.Getenv)
		e.root, e.failure = s.Bucket, err
	}
	return e.root, e.failure
}

// compareWith completes a comparison from the bucket of its machine. A bucket without a backup of
// the history proves nothing: this host may lack the volume.
func (e *Ends) compareWith(
	ctx context.Context, bucket archive.Bucket, r *diagnose.ArchiveReach,
) error {
	end := &archive.End{Bucket: bucket, History: r.History}
	if err := archive.ReadEnds(ctx, []*archive.End{end}); err != nil {
		return err
	}
	if end.Backup.Name == "" {
		return fmt.Errorf("on this host, %s %w of history %v; if a volume is missing here, mount it "+
			"and look again before you recover", bucket, ErrNoBackup, r.History)
	}
	meta, err := ReadMeta(ctx, bucket, end.Backup.Name)
	if err != nil {
		return err
	}
	r.Compare(max(end.Index, meta.Snapshot.Index), max(end.LogTime, meta.Snapshot.Time))
	if r.Reach == diagnose.ReachFurther {
		e.findFile(ctx, r)
	}
	return nil
}

// findFile sets ArchiveReach.File if a restore from the URL alone would not take the compared
// history. It sets none if that history has several branches, between which a person must choose.
func (e *Ends) findFile(ctx context.Context, r *diagnose.ArchiveReach) {
	w := Want{}
	if r.Machine != core.DefaultMachine {
		w.Name = r.Machine
	}
	e.locating.Do(func() { _, e.ambiguity = Locate(ctx, r.URL, Want{}) })
	if l, err := Locate(ctx, r.URL, w); cmp.Or(e.ambiguity, err) == nil && isOf(l.Name, r.History) {
		return
	}
	w.History = r.History
	if l, err := Locate(ctx, r.URL, w); err == nil && w.Name == "" {
		r.File = OfFile(l.Schedule, l.Name)
	} else if err == nil {
		r.File = OfMachine(l.Schedule, w.Name+"/"+l.Name)
	}
}
