package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// diskBytes is the size of each disk with -disks.
	diskBytes = 64 << 20

	bulkName       = "bulk" // the machine that fills the disks
	bulkValueBytes = 100_000
	bulkWriters    = 4
	// fillTime bounds a fill under faults, which may leave the machine without a leader.
	fillTime = 20 * time.Second
)

// diskFaults are a lane of their own with -disks.
var diskFaults = []fault{
	{"a machine fills the disks", (*nemesis).fillByMachine},
	{"a program fills a disk", fillingFromOutside(anyNode)},
	{"a program fills most disks", fillingFromOutside(majority)},
}

// mountDisks gives each place a small disk.
func (c *cluster) mountDisks(places []testcluster.Place) error {
	for _, p := range places {
		if err := mountDisk(p.Dir, diskBytes); err != nil {
			return err
		}
		c.mounts = append(c.mounts, p.Dir)
	}
	return nil
}

// loseDisk removes the data of a node that is down.
func (c *cluster) loseDisk(n *testcluster.Node) error {
	if c.options.disks {
		return errors.Join(unmountDisk(n.Dir), mountDisk(n.Dir, diskBytes))
	}
	return os.RemoveAll(n.Dir)
}

// fillingFromOutside returns a fault that writes a file until no byte is free.
func fillingFromOutside(of choice) injection {
	return func(n *nemesis, r *rand.Rand) (func(), string) {
		list := of(n, r)
		file := func(one *testcluster.Node) string { return filepath.Join(one.Dir, "other-program") }
		for _, one := range list {
			f, err := os.Create(file(one))
			for block := make([]byte, 1<<20); err == nil; {
				_, err = f.Write(block)
			}
			_ = f.Close()
			if !vfs.IsFull(err) { // a nil file only returns an error
				n.cluster.finding(err)
			}
		}
		return func() {
			for _, one := range list {
				n.cluster.finding(os.RemoveAll(file(one)))
			}
		}, names(list)
	}
}

func hasBulk(d *directory.Directory) bool { return d.Find(bulkName, directory.Ready) != nil }

func (n *nemesis) createBulk() {
	n.until("create machine "+bulkName, hasBulk, func(ctx context.Context) {
		kv := scripting.NewestKV()
		_, _ = n.cluster.Admin.CreateMachine(ctx, client.NewMachine{
			Name: bulkName, Script: kv.Text, File: kv.Name,
		})
	})
}

func (n *nemesis) dropBulk() {
	n.until("drop machine "+bulkName, func(d *directory.Directory) bool { return !hasBulk(d) },
		func(ctx context.Context) { _ = n.cluster.Admin.DropMachine(ctx, bulkName) })
}

// fillByMachine creates a machine that grows until it is refused. Its keys may be deleted before it
// is dropped.
func (n *nemesis) fillByMachine(r *rand.Rand) (heal func(), whom string) {
	n.createBulk()
	taken, refusal := n.cluster.fill(fillTime, 4*diskBytes)
	if refusal != nil {
		n.refusals.Add(1)
	}
	if taken > diskBytes {
		n.cluster.finding(fmt.Errorf("machine %s took %d bytes, more than a disk has", bulkName, taken))
	}
	return func() {
		if r.IntN(2) == 0 {
			n.retry("delete the keys of "+bulkName, func() bool {
				_, err := n.cluster.operate("call", "--on-machine", bulkName, "del_prefix", "k")
				return err == nil
			})
		}
		n.dropBulk()
	}, fmt.Sprintf("%d MiB, refused: %t", taken>>20, refusal != nil)
}

// fill writes large values to bulk until it has been refused for two seconds, or has taken most
// bytes, or the time is up. It returns the bytes that were acknowledged, and the last refusal.
func (c *cluster) fill(limit time.Duration, most int64) (bytes int64, refusal error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	config := c.Config()
	config.Machine = bulkName
	bulk, err := client.New(config)
	if err != nil {
		c.finding(err)
		return 0, nil
	}
	defer bulk.Close()
	var taken atomic.Int64
	var refused atomic.Pointer[core.Failure]
	var writers sync.WaitGroup
	for range bulkWriters {
		writers.Go(func() { // ends with ctx at the latest
			value := make([]byte, bulkValueBytes)
			_, _ = rand.NewChaCha8([32]byte{}).Read(value) // it never fails; pebble would compress zeros
			for refusals := 0; refusals < 10 && taken.Load() < most && ctx.Err() == nil; {
				data, _ := scripting.EncodeCall("put", fmt.Sprint("k", rand.Uint64()), string(value))
				_, err := bulk.Do(ctx, client.Request{Kind: core.RequestCommand, Data: data})
				if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == core.CodeDiskFull {
					refused.Store(f)
					refusals++
				} else if err == nil {
					taken.Add(bulkValueBytes)
					refusals = 0
					continue
				}
				testcluster.Sleep(ctx, 200*time.Millisecond)
			}
		})
	}
	writers.Wait()
	if refused.Load() != nil {
		refusal = refused.Load()
	}
	return taken.Load(), refusal
}

// judgeDisks checks, after all faults are healed, that the disks have room again.
func (n *nemesis) judgeDisks(v *testcluster.Verdicts) {
	const want = diskBytes / 8
	n.createBulk()
	taken, err := n.cluster.fill(fillTime, want)
	if taken < want {
		err = errors.Join(fmt.Errorf("a new machine took only %d of %d bytes", taken, want), err)
	} else {
		err = nil
	}
	n.dropBulk()
	v.Judge("disks", err, "a machine was refused in %d fills; afterwards a new one takes %d MiB",
		n.refusals.Load(), want>>20)
}
