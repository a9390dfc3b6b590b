package devcluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// clock is a clock whose time of day can be set forward. It implements timekeeper.Settable.
type clock struct {
	core.Clock
	offset atomic.Int64

	mu        sync.Mutex
	listeners []func()
}

func (c *clock) Wall() int64 { return c.Clock.Wall() + c.offset.Load() }

func (c *clock) OnSet(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listeners = append(c.listeners, f)
}

func (c *clock) advance(d time.Duration) {
	c.offset.Add(int64(d))
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.listeners {
		f()
	}
}

// disk is a file system whose files sync with a delay.
type disk struct {
	vfs.FS
	delay  atomic.Int64 // a time.Duration
	isUsed atomic.Bool  // a file was opened for writing
}

func (d *disk) Create(path string) (vfs.File, error) { return d.wrap(d.FS.Create(path)) }

func (d *disk) OpenReadWrite(path string) (vfs.File, error) {
	return d.wrap(d.FS.OpenReadWrite(path))
}

func (d *disk) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	d.isUsed.Store(true)
	return file{f, d}, nil
}

type file struct {
	vfs.File
	disk *disk
}

func (f file) Sync() error {
	time.Sleep(time.Duration(f.disk.delay.Load()))
	return f.File.Sync()
}
