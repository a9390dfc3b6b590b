package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed keys.lua
var machine string

const (
	keyBytes   = 16
	valueBytes = 32
	keyClients = 64

	fillKeys   = 5000 // per command
	fillers    = 16   // concurrent commands
	bytesGuess = 500  // estimated memory of a server per key, including snapshots

	// Nodes take a snapshot after snapshotBytes. Only the ballast reaches that.
	snapshotBytes = 128 << 20
	ballastBytes  = 1 << 20
)

// measureKeys measures three nodes with different numbers of keys, which the clients overwrite.
//
// Memory is the growth of the largest RSS from the start until all keys are loaded. A snapshot
// lasts from freezing the state until the file has been read back, pauses included, on the slowest
// of three nodes that take it at about the same time. A restart lasts from the start after SIGKILL
// until the node has caught up.
func measureKeys(ctx context.Context, o options) (string, error) {
	t := o.newTable("keys", "+load s", "RSS bytes per key", "+writes/s", "relative writes/s",
		"p99 ms", "+worst ms", "snapshot s", "+MB", "p99 ms during it", "+worst ms during it",
		"restart s", "+limit")
	note, first := "", 0.0
	for _, wanted := range o.keys {
		n := min(wanted, int(float64(testcluster.AvailableMemory())/3/bytesGuess))
		if n < wanted {
			note += fmt.Sprintf("Of %d keys, %d fit into the memory that is free.\n\n", wanted, n)
		}
		k, err := manyKeys(ctx, o, n)
		if err != nil {
			return "", fmt.Errorf("%d keys: %w", n, err)
		}
		first = cmp.Or(first, k.before.rate)
		t.row(n, number("%.1f", k.load.Seconds()), number("%.0f", k.memory),
			number("%.0f", k.before.rate), number("%.2f", k.before.rate/first),
			number("%.2f", k.before.p99), number("%.1f", k.before.worst),
			number("%.1f", k.snapshot.Seconds()), number("%.0f", k.bytes/1e6),
			number("%.2f", k.during.p99), number("%.1f", k.during.worst),
			number("%.1f", k.restart.Seconds()), k.before.limit())
	}
	return fmt.Sprintf("Keys of %d bytes, values of %d, %d clients.\n\n%s%s",
		keyBytes, valueBytes, keyClients, note, t), nil
}

// keyFigures has the figures for a number of keys.
type keyFigures struct {
	load, snapshot, restart time.Duration
	memory, bytes           float64 // memory per key; size of a snapshot
	before, during          figures // before and during the snapshot
}

func manyKeys(ctx context.Context, o options, n int) (k keyFigures, err error) {
	script := filepath.Join(o.dir, "keys.lua")
	if err := os.WriteFile(script, []byte(machine), 0o600); err != nil {
		return k, err
	}
	o.nodeGiB = testcluster.GiBFor(n)
	c, err := newCluster(ctx, o, 3, "--script", script,
		"--snapshot-bytes", fmt.Sprint(snapshotBytes), "--snapshot-entries", "100000000")
	if err != nil {
		return k, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	began := time.Now()
	if err = c.fill(ctx, n); err != nil {
		return k, err
	}
	k.load = time.Since(began)
	for _, one := range c.Members() {
		k.memory = max(k.memory, (resident(one.PID())-c.bare[one])/float64(n))
	}
	one := c.put(n, valueBytes)
	if k.before, err = c.measure(ctx, keyClients, o.hold, one); err != nil {
		return k, err
	}
	if k.during, err = c.whileSnapshot(ctx, one); err != nil {
		return k, err
	}
	for _, p := range c.Members() {
		took, bytes := snapshotOf(p)
		k.snapshot, k.bytes = max(k.snapshot, took), max(k.bytes, bytes)
	}
	k.restart, err = c.restart(ctx)
	return k, err
}

// fill creates keys, many per command, and waits until all nodes have them.
func (c *cluster) fill(ctx context.Context, n int) error {
	value := strings.Repeat("v", valueBytes)
	var calls [][]byte
	for lo := 0; lo < n; lo += fillKeys {
		data, err := scripting.EncodeCall("fill", lo, min(lo+fillKeys, n), value)
		if err != nil {
			return err
		}
		calls = append(calls, data)
	}
	if err := c.all(ctx, calls); err != nil {
		return err
	}
	_, err := c.Agree(ctx)
	return err
}

// all runs commands, several concurrently.
func (c *cluster) all(ctx context.Context, calls [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, testcluster.Patience)
	defer cancel()
	slots := make(chan struct{}, fillers)
	var running sync.WaitGroup
	var mu sync.Mutex
	var failed error
	for _, data := range calls {
		slots <- struct{}{}
		running.Go(func() { // ended by its answer, or ctx
			if _, err := c.Admin.Do(ctx, client.Request{Data: data}); err != nil {
				mu.Lock()
				failed = errors.Join(failed, err)
				mu.Unlock()
				cancel()
			}
			<-slots
		})
	}
	running.Wait()
	return failed
}

// whileSnapshot measures the load until all nodes have taken a snapshot.
func (c *cluster) whileSnapshot(ctx context.Context, one request) (figures, error) {
	data, err := scripting.EncodeCall("ballast", strings.Repeat("b", ballastBytes-headroom))
	if err != nil {
		return figures{}, err
	}
	calls := make([][]byte, snapshotBytes/ballastBytes)
	for i := range calls {
		calls[i] = data
	}
	loaded, stop := context.WithCancel(ctx)
	defer stop()
	if err := c.all(ctx, calls); err != nil {
		return figures{}, err
	}
	waited := make(chan error, 1)
	go func() { // ends with Await, which has a timeout
		defer stop()
		waited <- testcluster.Await(ctx, "a snapshot of every node", func() bool {
			for _, p := range c.Members() {
				if took, _ := snapshotOf(p); took == 0 {
					return false
				}
			}
			return true
		})
	}()
	f, err := c.measure(loaded, keyClients, testcluster.Patience, one)
	return f, errors.Join(err, <-waited)
}

// snapshotOf returns the duration and the size of the newest snapshot of a node, or zeros.
func snapshotOf(n *testcluster.Node) (took time.Duration, bytes float64) {
	log, err := os.ReadFile(n.Log())
	i := strings.LastIndex(string(log), `msg="snapshot taken"`)
	if err != nil || i < 0 {
		return 0, 0
	}
	line, _, _ := strings.Cut(string(log[i:]), "\n")
	for _, word := range strings.Fields(line) {
		name, text, _ := strings.Cut(word, "=")
		switch name {
		case "took":
			took, _ = time.ParseDuration(text)
		case "bytes":
			_, _ = fmt.Sscan(text, &bytes)
		}
	}
	return took, bytes
}

// restart kills a follower, and measures the time from its start until it has caught up.
func (c *cluster) restart(ctx context.Context) (time.Duration, error) {
	leader, s := c.Leader()
	for _, n := range c.Members() {
		if n == leader {
			continue
		}
		if err := n.Stop(syscall.SIGKILL); err != nil {
			return 0, err
		}
		began := time.Now()
		if err := n.Start(); err != nil {
			return 0, err
		}
		err := testcluster.Await(ctx, "the node that was started again", func() bool {
			own, ok := c.Status(n)
			return ok && own.AppliedIndex >= s.CommitIndex
		})
		return time.Since(began), err
	}
	return 0, errors.New("no follower")
}
