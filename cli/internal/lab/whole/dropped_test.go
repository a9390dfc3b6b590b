package whole

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// slowDir is an archive.Dir whose uploads take a time.
type slowDir struct {
	archive.Dir
	delay *atomic.Int64
}

func (d slowDir) Folder(path string) archive.Bucket {
	return slowDir{d.Dir.Folder(path).(archive.Dir), d.delay}
}

func (d slowDir) Put(ctx context.Context, name string, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Duration(d.delay.Load())):
		return d.Dir.Put(ctx, name, strings.NewReader(string(data)))
	}
}

// dropping is a cluster with scheduled backups.
type dropping struct {
	operator
	fleet  *fleet
	bucket slowDir
}

func withDropping(t *testing.T, lag time.Duration, test func(*testing.T, dropping)) {
	bucket := slowDir{archive.Dir(t.TempDir() + "/backups"), new(atomic.Int64)}
	bucket.delay.Store(int64(100 * time.Millisecond))
	withFleet(t, 3, func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: bucket, Every: time.Hour, LogLag: lag}
	}, func(t *testing.T, f *fleet) { test(t, dropping{operator{f.Cluster}, f, bucket}) })
}

// erase deletes the folder of a machine, and checks that it does not come back.
func (d dropping) erase(name string, meanwhile func()) {
	d.t.Helper()
	folder := string(d.bucket.Dir) + "/machines/" + name
	d.Check(os.RemoveAll(folder))
	d.Pass(time.Minute)
	meanwhile()
	d.Pass(time.Minute)
	if files, err := os.ReadDir(folder); err == nil {
		d.t.Errorf("the folder of %s is back, with %v", name, files)
	}
}

// restoresWhole checks that machine restore succeeds without a warning.
func (d dropping) restoresWhole(ids, args string) {
	d.t.Helper()
	got := d.run(ids, "machine restore "+args)
	if !strings.Contains(got, "OK") || strings.Contains(got, "warning") {
		d.t.Errorf("restore %s: got %s\nwant OK, and no warning", args, got)
	}
}

func TestDropArchivesEveryAcknowledgedWrite(t *testing.T) {
	withDropping(t, 10*time.Second, func(t *testing.T, d dropping) {
		for i := range 8 {
			name, replicas, isYoung, isHTTP := fmt.Sprint("m", i), 1+i&2, i&1 != 0, i&4 != 0
			d.says("123", fmt.Sprint("machine create ", name, " --script kv --replicas ", replicas), "OK")
			if !isYoung {
				d.says("123", "put k old --on-machine "+name, "OK")
				d.Pass(20 * time.Second)
			}
			d.says("123", "put k v2.last --on-machine "+name, "OK")
			began := time.Now()
			if isHTTP {
				if status, body := d.fleet.http(1, "DELETE", "/v1/machines/"+name, ""); status != 200 {
					t.Fatalf("%s: got %d %s", name, status, body)
				}
			} else {
				got := d.run("123", "machine drop "+name+" --confirm "+name)
				if !strings.Contains(got, "stay in "+d.bucket.String()+"/machines/"+name) ||
					strings.Contains(got, "warning") {
					t.Errorf("%s: got %s\nwant the place of the backups, and no warning", name, got)
				}
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("the drop of %s took %v", name, took)
			}
			d.restoresWhole("123", name+" "+d.bucket.String())
			d.says("123", "get k --on-machine "+name, "v2.last")
		}
	})
}

func TestDropArchivesTheWritesOfALostLeader(t *testing.T) {
	withDropping(t, time.Minute, func(t *testing.T, d dropping) {
		g := d.CreateMachine("shop", teller, 3)
		d.Pass(20 * time.Second)
		d.says("123", "call keep k v2.last --on-machine shop", "index=")
		d.Host(g.Leader).Kill()
		ids := strings.ReplaceAll("123", fmt.Sprint(g.Leader), "")
		d.says(ids, "machine drop shop --confirm shop", "OK")
		d.restoresWhole(ids, "copy "+d.bucket.String()+" --of shop --replicas 1")
		d.says(ids, "query get k --on-machine copy", "v2.last")
		d.erase("shop", d.Host(g.Leader).Start)
	})
}

func TestDropEndsBesideAStalledArchive(t *testing.T) {
	withDropping(t, 10*time.Second, func(t *testing.T, d dropping) {
		d.CreateMachine("shop", teller, 3)
		d.Pass(20 * time.Second)
		d.bucket.delay.Store(int64(30 * time.Second))
		d.says("123", "call keep k v2.last --on-machine shop", "index=")
		d.Pass(6 * time.Second) // the upload has begun
		began := time.Now()
		d.says("123", "machine drop shop --confirm shop", "may lack the last writes")
		if took := time.Since(began); took > 12*time.Second {
			t.Errorf("the drop took %v", took)
		}
		d.erase("shop", func() {})
	})
}

func TestDropWarnsOfAStalledArchiveAtAnotherNode(t *testing.T) {
	withDropping(t, 10*time.Second, func(t *testing.T, d dropping) {
		holder := d.CreateMachine("shop", teller, 1).Replicas[0]
		d.Pass(20 * time.Second)
		d.bucket.delay.Store(int64(time.Hour))
		d.says("123", "call keep k v2.last --on-machine shop", "index=")
		d.says(fmt.Sprint(holder%3+1), "machine drop shop --confirm shop",
			fmt.Sprintf("warning: node %d: the archive of the dropped machine may lack", holder))
	})
}

// A status has only the last few lines of a node's log.
func TestEachOfManyDropsWarnsOfAStalledArchive(t *testing.T) {
	withDropping(t, 10*time.Second, func(_ *testing.T, d dropping) {
		const machines = 30
		for i := range machines {
			d.CreateMachine(fmt.Sprint("shop", i), teller, 3)
		}
		d.Pass(20 * time.Second)
		d.bucket.delay.Store(int64(time.Hour))
		for i := range machines {
			d.says("123", fmt.Sprint("call keep k v2.last --on-machine shop", i), "index=")
		}
		var drops sync.WaitGroup
		for i := range machines {
			drops.Go(func() {
				d.says("123", fmt.Sprintf("machine drop shop%d --confirm shop%[1]d", i),
					"may lack the last writes")
			})
		}
		drops.Wait()
	})
}

func TestDropEndsABackupInProgress(t *testing.T) {
	withDropping(t, 0, func(t *testing.T, d dropping) {
		d.bucket.delay.Store(int64(30 * time.Second))
		d.CreateMachine("shop", teller, 3)
		d.Pass(12 * time.Second)
		d.says("123", "machine drop shop --confirm shop", "OK")
		d.erase("shop", func() {})
	})
}

func TestNodeThatMissesADropUploadsNothing(t *testing.T) {
	for id := core.NodeID(1); id <= 3; id++ {
		withDropping(t, 10*time.Second, func(t *testing.T, d dropping) {
			d.CreateMachine("shop", teller, 3)
			d.Pass(20 * time.Second)
			d.says("123", "call keep k v2.last --on-machine shop", "index=")
			d.Pass(time.Second)
			d.sever(id, id%3+1, (id+1)%3+1)
			d.Pass(2 * time.Second)
			d.says(fmt.Sprintf("%d%d", id%3+1, (id+1)%3+1), "machine drop shop --confirm shop", "OK")
			d.erase("shop", func() {})
		})
	}
}

func TestNodeStopsWhileADropWaitsForTheArchive(t *testing.T) {
	withDropping(t, 10*time.Second, func(t *testing.T, d dropping) {
		host := d.Host(d.CreateMachine("shop", teller, 1).Replicas[0])
		d.Pass(20 * time.Second)
		d.bucket.delay.Store(int64(time.Hour))
		d.says("123", "call keep k v2.last --on-machine shop", "index=")
		d.says("123", "machine drop shop --confirm shop --wait 1s", "is dropped, but")
		began := time.Now()
		host.Stop()
		if time.Since(began) > 4*time.Second {
			t.Errorf("the stop took %v", time.Since(began))
		}
		d.bucket.delay.Store(0)
		host.Start()
		d.Pass(10 * time.Second)
		d.restoresWhole("123", "shop "+d.bucket.String())
		d.says("123", "query get k --on-machine shop", "v2.last")
	})
}

func TestSupersededNodesArchiveNothingForADrop(t *testing.T) {
	dir := t.TempDir()
	bucket := slowDir{archive.Dir(dir), new(atomic.Int64)}
	schedule := &archive.Schedule{Bucket: bucket, Every: time.Hour, LogLag: time.Second}
	adjust := func(c *server.Config) { c.Backup = schedule }
	withAdjustedEstate(t, adjust, func(e *estate, old []*Host) {
		must(e.operate(old, "machine", "create", "shop", "--script", "kv"))
		e.Pass(2 * noticeTime)
		bucket.delay.Store(int64(time.Hour))
		must(e.operate(old, "machine", "set", "shop", "--max-size", "64MiB")) // an entry of shop
		_, err := e.operate(old, "machine", "drop", "shop", "--confirm", "shop", "--wait", "1s")
		if err == nil {
			e.t.Fatal("the drop has not waited for the archive")
		}
		backup, hosts, own := e.lose(old), e.add(3), schedule
		bucket.delay.Store(0)
		schedule = nil // so that only old nodes can change the directory
		e.restore(backup, "", hosts[0])
		e.run(hosts...)
		schedule = own
		before := filesIn(dir)
		e.Names.set(func() { e.Names.delay = 8 * time.Second }) // they have a leader before they know
		e.run(old[:2]...)
		e.Names.set(func() { e.Names.delay = 0 })
		e.Pass(noticeTime)
		if after := filesIn(dir); !slices.Equal(after, before) {
			e.t.Errorf("got the files %q, want %q", after, before)
		}
	})
}

// A client that drops over HTTP learns nothing of the archive, so the restore has to warn.
func TestRestoreWarnsUnlessTheArchiveHasTheEndOfADroppedMachine(t *testing.T) {
	for _, lag := range []time.Duration{10 * time.Second, 0} {
		withDropping(t, lag, func(t *testing.T, d dropping) {
			copies, url := 0, d.bucket.String()
			restore := func(args string, warns bool) {
				t.Helper()
				copies++
				got := d.run("123", fmt.Sprint("machine restore copy", copies, " ", args))
				if !strings.Contains(got, "OK") || strings.Contains(got, "may be missing") != warns {
					t.Errorf("log=%v, %s: got %s\nwant a warning: %t", lag, args, got, warns)
				}
			}
			d.CreateMachine("whole", teller, 3)
			d.CreateMachine("shop", teller, 3)
			d.Pass(20 * time.Second)
			restore(url+" --of shop", false)
			d.says("123", "call keep k v2.last --on-machine whole", "index=")
			d.says("123", "machine drop whole --confirm whole", "OK")
			restore(url+" --of whole", lag == 0)

			d.Pass(5 * time.Second)
			d.bucket.delay.Store(int64(time.Hour)) // also the list of machines stays as it is
			d.says("123", "call keep k v2.last --on-machine shop", "index=")
			d.says("123", "machine drop shop --confirm shop", "OK")
			restore(url+" --of shop", true)
			restore(url+"/machines/shop", true)
			if lag != 0 {
				restore(url+" --of shop --at latest", true)
				restore(url+" --of whole", false)
			}

			// tidelock restore has only the list in the bucket, which has the first drop.
			var said strings.Builder
			r := source.Request{}.WithPath(url + "/machines/whole")
			r.IsLatest = lag != 0
			open := func() {
				streams := program.Streams{Err: &said}
				must(resolve.Open(t.Context(), streams, r.Path(), r, resolve.Options{})).Close()
			}
			open()
			if strings.Contains(said.String(), "may be missing") != (lag == 0) {
				t.Errorf("log=%v: got %q", lag, &said)
			}
			if lag != 0 {
				for _, seal := range must(filepath.Glob(string(d.bucket.Dir) + "/machines/*/log/*.end")) {
					d.Check(os.Remove(seal)) // as after a drop by 0.7
				}
				open()
				if !strings.Contains(said.String(), "may be missing") {
					t.Errorf("got %q without the seal, want a warning", &said)
				}
			}
		})
	}
}
