// Package seeds makes the states that restored and recovered machines begin with: from a backup
// that a client has uploaded, or from the snapshot and the log of a surviving replica. Such a state
// is the first snapshot of a new group, which package server then creates.
//
// Nothing survives a restart of the node. The folder has
//
//	STREAM.upload  the pieces of a backup that have arrived
//	GROUP.seed     an empty file, while a snapshot of the group may exist without a log
//
// Read next: upload.go, state.go, plan.go.
package seeds

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

const (
	// patience is how long an upload waits for its next request, and a state for its group.
	patience = 5 * time.Minute
	// maxJobs bounds the states that are made at the same time. Each is in memory.
	maxJobs = 2

	seedSuffix = ".seed"
)

// Config configures a Keeper. The fields from ServicesOf on may be nil.
type Config struct {
	Dir        string // the directory, created on demand
	Store      core.Store
	Snapshots  core.Snapshots
	NewMachine func(core.GroupID) (core.StateMachine, error) // without a script
	FreeBytes  func() (n int64, isKnown bool)                // of the disk, beyond its reserve
	Directory  func() *directory.Directory                   // the newest; it must not block
	ServicesOf func(core.StateMachine) []string              // those that its script calls
	WebhooksOf func(core.StateMachine) []string              // those that its routes name

	// CheckMemory returns an error once the memory has no room for more of a state that is loaded.
	CheckMemory func() error
	// MemoryOf returns the bytes that a state takes in memory, without its kept results.
	MemoryOf func(*session.Contract) int64

	LibrariesOf func(core.StateMachine) []core.LibraryStatus // those that a replica needs
}

// Keeper holds the uploads and the initial states of a node. Its methods may be called from several
// goroutines.
type Keeper struct {
	config  Config
	ctx     context.Context // of the jobs
	stop    context.CancelFunc
	running sync.WaitGroup

	uploadMu sync.Mutex // held while a piece is written
	uploads  map[uint64]*upload

	mu    sync.Mutex
	jobs  map[string]*job
	seeds map[core.GroupID]seed
}

// job is a call of Once in progress.
type job struct {
	done   chan struct{}
	result any
	err    error
}

// seed is the first snapshot of a group.
type seed struct {
	first core.SnapshotMeta // without members
	key   string            // identifies the job that created it
	made  time.Time

	isAbandoned bool // that job has failed, but may have proposed the group

	services  []string // that its script calls
	webhooks  []string
	libraries []core.LibraryStatus
	memory    int64 // bytes that the state takes
}

// Open returns a Keeper, and removes the leftovers of an earlier incarnation. No group may be open
// yet.
func Open(c Config) (*Keeper, error) {
	k := &Keeper{
		config: c, uploads: map[uint64]*upload{}, jobs: map[string]*job{},
		seeds: map[core.GroupID]seed{},
	}
	files, err := os.ReadDir(c.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("look for uploads: %w", err)
	}
	for _, f := range files {
		number, isSeed := strings.CutSuffix(f.Name(), seedSuffix)
		if g, invalid := strconv.ParseUint(number, 10, 64); isSeed && invalid == nil {
			err = k.discard(core.GroupID(g))
		} else if strings.HasSuffix(f.Name(), uploadSuffix) {
			err = os.Remove(filepath.Join(c.Dir, f.Name()))
		}
		if err != nil {
			return nil, fmt.Errorf("remove leftovers of an unfinished restore: %w", err)
		}
	}
	k.ctx, k.stop = context.WithCancel(context.Background())
	return k, nil
}

// Close ends the jobs, and waits for them.
func (k *Keeper) Close() error {
	k.mu.Lock()
	k.stop()
	k.mu.Unlock()
	k.running.Wait()
	return nil
}

// Once calls run, or waits for the running call with the same key. run continues after ctx has
// ended, so a request that is repeated gets its result. Errors: those of run and ctx, core.ErrBusy,
// core.ErrClosed.
func (k *Keeper) Once(
	ctx context.Context, key string, run func(context.Context) (any, error),
) (any, error) {
	j, err := k.join(key, run)
	if err != nil {
		return nil, err
	}
	select {
	case <-j.done:
		return j.result, j.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: the state is still being built: %w", core.ErrUnknownOutcome,
			ctx.Err())
	}
}

func (k *Keeper) join(key string, run func(context.Context) (any, error)) (*job, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.ctx.Err() != nil:
		return nil, core.ErrClosed
	case k.jobs[key] != nil:
		return k.jobs[key], nil
	case len(k.jobs) == maxJobs:
		return nil, core.ErrBusy
	}
	j := &job{done: make(chan struct{})}
	k.jobs[key] = j
	k.running.Go(func() { // ended by Close at the latest
		j.result, j.err = run(k.ctx)
		k.mu.Lock()
		defer k.mu.Unlock()
		delete(k.jobs, key)
		if j.err != nil {
			k.abandon(key)
		}
		close(j.done)
	})
	return j, nil
}

// First returns the first snapshot of a group, without members, if this incarnation has made one.
func (k *Keeper) First(g core.GroupID) (core.SnapshotMeta, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s, ok := k.seeds[g]
	return s.first, ok
}

// Services returns those that the script in the first snapshot of a group calls.
func (k *Keeper) Services(g core.GroupID) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seeds[g].services
}

// Webhooks returns those that the script in the first snapshot of a group receives.
func (k *Keeper) Webhooks(g core.GroupID) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seeds[g].webhooks
}

// Libraries returns those that the scripts in the first snapshot of a group load.
func (k *Keeper) Libraries(g core.GroupID) []core.LibraryStatus {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seeds[g].libraries
}

// Memory returns the bytes that the state in the first snapshot of a group takes in memory.
func (k *Keeper) Memory(g core.GroupID) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seeds[g].memory
}

// Arrival is a state that this node has made, and that the replicas of its group may not have yet.
type Arrival struct {
	Group         core.GroupID
	Bytes, Memory int64 // on the disk, and in memory
	IsUnplaced    bool  // its job is still to commit the group
}

// Arrivals returns the states whose groups are being placed or created, in no order.
func (k *Keeper) Arrivals() (list []Arrival) {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.config.Directory()
	for id, s := range k.seeds {
		g := d.Group(id)
		isUnplaced := g == nil && !s.isAbandoned && k.jobs[s.key] != nil
		if isUnplaced || g != nil && g.State == directory.Creating {
			list = append(list, Arrival{id, s.first.Size, s.memory, isUnplaced})
		}
	}
	return list
}

// Created returns the group whose state was made under a key, unless it is dropped, or else nil.
func (k *Keeper) Created(d *directory.Directory, key string) *directory.Group {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, s := range k.seeds {
		if g := d.Group(id); s.key == key && g != nil && g.State != directory.Dropped {
			return g
		}
	}
	return nil
}

// Sweep removes the uploads and the states that were not used in time.
func (k *Keeper) Sweep(d *directory.Directory) error {
	errs := k.expireUploads()
	k.mu.Lock()
	var expired []core.GroupID
	for id, s := range k.seeds {
		g := d.Group(id)
		if time.Since(s.made) > patience && (g == nil || g.State != directory.Creating) {
			expired = append(expired, id)
		}
	}
	k.mu.Unlock()
	for _, g := range expired {
		errs = errors.Join(errs, k.discard(g))
	}
	return errs
}

// discard forgets the state of a group, and removes it unless the group has begun. A group with a
// damaged log has begun.
func (k *Keeper) discard(g core.GroupID) error {
	k.mu.Lock()
	delete(k.seeds, g)
	k.mu.Unlock()
	switch _, err := k.config.Store.State(g); {
	case errors.Is(err, core.ErrNoGroup):
		if err := k.config.Snapshots.Retain(g); err != nil {
			return err
		}
	case err != nil && !errors.Is(err, core.ErrCorrupt):
		return err
	}
	return os.RemoveAll(k.markOf(g))
}

// mark records durably that a group may get a snapshot without a log.
func (k *Keeper) mark(g core.GroupID) error {
	if err := vfs.OS().MkdirAll(k.config.Dir); err != nil {
		return err
	}
	if err := os.WriteFile(k.markOf(g), nil, 0o600); err != nil {
		return err
	}
	return vfs.OS().SyncDir(k.config.Dir)
}

func (k *Keeper) markOf(g core.GroupID) string {
	return filepath.Join(k.config.Dir, fmt.Sprint(uint64(g), seedSuffix))
}
