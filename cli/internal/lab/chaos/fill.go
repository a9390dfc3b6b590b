package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
)

// runFill lets one of twelve machines fill the disks while the others are written to, drops it, and
// restores the others after the loss of all disks.
func runFill(ctx context.Context, dir string, o options) (passed bool, err error) {
	c, err := newCluster(ctx, dir, o)
	if err != nil {
		return false, err
	}
	defer c.close()
	t := &tour{shop: &shop{nemesis: newNemesis(c, o)}, names: []string{"redis"}}
	_, err = c.operate("machine", "create", "redis", "--script", "redis")
	for err == nil && len(t.names) < movedMachines-1 {
		t.names = append(t.names, fmt.Sprint("kv", len(t.names)))
		_, err = c.operate("machine", "create", t.names[len(t.names)-1], "--script", "kv")
	}
	t.createBulk()
	if err != nil {
		return false, err
	}
	steps := []step{
		{name: "no change", run: func(*tour) error { return nil }},
		{name: "machine bulk fills the disks", run: (*tour).fill},
		{name: "drop machine bulk", run: (*tour).drop},
	}
	var v testcluster.Verdicts
	if !v.Fail("steps", t.underLoad(ctx, steps)) {
		err = t.printPauses(o.out, steps)
		writes, lost := t.verify(ctx)
		v.Judge("no lost write", lost, "%d acknowledged writes of %d clients to %d machines were read",
			writes, moveWriters, len(t.names))
		t.restoreAll(ctx, &v)
	}
	c.finding(c.Stop(syscall.SIGTERM))
	c.judgeFindings(&v)
	return v.Print(o.out), errors.Join(err, ctx.Err())
}

func (t *tour) fill() error {
	taken, refusal := t.cluster.fill(2*time.Minute, 4*diskBytes)
	if refusal == nil {
		return fmt.Errorf("machine %s took %d bytes, and was not refused", bulkName, taken)
	}
	why, _ := t.cluster.operate("cluster", "why") // it fails for findings
	fmt.Fprintf(t.options.out, "On disks of %d MiB, %s took %d MiB, and then got:\n%v\n\n%s\n\n",
		diskBytes>>20, bulkName, taken>>20, refusal, why)
	return nil
}

func (t *tour) drop() error {
	_, err := t.cluster.operate("machine", "drop", bulkName, "--confirm", bulkName)
	return err
}

// restoreAll saves all machines, destroys all disks, restores the machines, and compares digests.
func (t *tour) restoreAll(ctx context.Context, v *testcluster.Verdicts) {
	c := t.cluster
	file := filepath.Join(c.dir, "all.tar")
	before, err := t.digests(ctx)
	if err == nil {
		_, err = c.operate("cluster", "snapshot", "save", file, "--all")
	}
	if v.Fail("backup", err) {
		return
	}
	c.finding(c.Stop(syscall.SIGKILL))
	t.startFrom(file)
	out, err := c.operate("machine", "restore", "--all", file, "--cluster", c.name)
	fmt.Fprintf(t.options.out, "After the loss of all disks:\n%s\n\n", out)
	if v.Fail("restore", err) {
		return
	}
	after, err := t.digests(ctx)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		fmt.Fprintf(t.options.out, "%-6s %016x before, %016x after\n", name, before[name], after[name])
	}
	if err == nil && (len(before) != len(t.names) || !maps.Equal(before, after)) {
		err = fmt.Errorf("got %d machines, want %d with equal digests", len(after), len(t.names))
	}
	v.Judge("restore", err, "%d machines are back, with equal replicas and the digests from before",
		len(after))
}

// digests waits until the replicas of each named machine are equal, and returns the digest of each
// machine without its access floor, which a restore replaces by that of the new cluster.
func (t *tour) digests(ctx context.Context) (digests map[string]uint64, err error) {
	var v testcluster.Verdicts
	if !t.cluster.judgeMachines(ctx, &v) {
		v.Print(t.options.out)
		return nil, errors.New("the replicas are not settled")
	}
	d, err := t.cluster.Admin.Machines(ctx)
	if err != nil {
		return nil, err
	}
	digests = map[string]uint64{}
	for _, g := range d.Groups {
		file := filepath.Join(t.cluster.backups(), g.Name+".snap")
		_, err := t.cluster.operate("cluster", "snapshot", "save", file, "--on-machine", g.Name)
		if err == nil {
			digests[g.Name], err = digestOf(file)
		}
		if err != nil {
			return nil, err
		}
	}
	return digests, nil
}

// digestOf returns the digest of the script, the data and the sessions in a backup.
func digestOf(name string) (uint64, error) {
	file, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	body, err := backup.NewReader(file, name)
	if err != nil {
		return 0, err
	}
	inner, err := scripting.NewEmpty(scripting.KV(), scripting.Config{})
	if err != nil {
		return 0, err
	}
	m := session.Wrap(inner)
	defer m.Close()
	if err := m.Restore(body); err != nil {
		return 0, err
	}
	m.Detach(false)
	return m.Digest(), nil
}
