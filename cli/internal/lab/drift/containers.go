package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	nodes = 3
	// mibTime is the time in which the neighbour takes one MiB.
	mibTime = 20 * time.Millisecond
)

// containers is a cluster whose processes are `docker run`. The nodes use the network of the host.
type containers struct {
	*testcluster.Cluster
	options
	image   string // its name also begins those of the containers; empty: it was not built
	pids    [nodes]int
	visited atomic.Int64 // the id of the node that has the neighbour; zero: none
}

// usage has the peaks of some samples.
type usage struct {
	resident, used, gaps sizes
	written              sizes // to the disk, since the start
	visited              int64 // see containers
}

func docker(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "docker", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("docker %s: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return strings.TrimSpace(string(out)), nil
}

// startContainers builds the image, and starts the nodes. The result has to be closed even after an
// error.
func startContainers(ctx context.Context, o options) (*containers, error) {
	c, script := &containers{options: o}, filepath.Join(o.dir, "drift.lua")
	self, selfErr := os.Executable()
	places, err := testcluster.Ports(o.dir, nodes)
	if err := errors.Join(selfErr, err, os.WriteFile(script, []byte(source), 0o600)); err != nil {
		return c, err
	}
	if _, err := docker(ctx, "build", "--tag", filepath.Base(o.dir), "."); err != nil {
		return c, err
	}
	c.image = filepath.Base(o.dir)
	if c.Cluster, err = testcluster.New(places, client.Config{Timeout: o.timeout}); err != nil {
		return c, err
	}
	memory := fmt.Sprint(o.nodeMiB, "m")
	for i := range places {
		err = errors.Join(err, c.Add("docker", func(p testcluster.Place) []string {
			return append([]string{
				"run", "--name", c.name(i), "--memory", memory, "--memory-swap", memory,
				"--network", "host", "--env", "RAFT_BIND=127.0.0.1", "--no-healthcheck",
				"--user", fmt.Sprint(os.Getuid(), ":", os.Getgid()),
				"--volume", o.dir + ":" + o.dir, "--volume", self + ":/usr/bin/neighbour:ro",
				c.image, "node", "--script", script,
			}, p.Flags("--peers", places)...)
		}).Start())
	}
	if err == nil {
		err = c.findProcesses(ctx)
	}
	if err == nil {
		_, err = c.AwaitLeader(ctx)
	}
	return c, err
}

func (c *containers) name(i int) string { return fmt.Sprint(c.image, "-", i+1) }

func (c *containers) findProcesses(ctx context.Context) (err error) {
	for i := 0; i < nodes && err == nil; i++ {
		err = testcluster.Await(ctx, "the container "+c.name(i), func() bool {
			out, _ := docker(ctx, "inspect", "--format", "{{.State.Pid}}", c.name(i)) // once it exists
			c.pids[i], _ = strconv.Atoi(out)
			return c.pids[i] != 0
		})
	}
	return err
}

// close removes the containers and the image.
func (c *containers) close() (err error) {
	ctx := context.Background()
	if c.Cluster != nil {
		for i := range c.Members() {
			_, failure := docker(ctx, "rm", "--force", "--volumes", c.name(i))
			err = errors.Join(err, failure)
		}
		_ = c.Close() // it reports that the nodes have ended
	}
	if c.image != "" {
		_, failure := docker(ctx, "rmi", c.image)
		err = errors.Join(err, failure)
	}
	return err
}

func (c *containers) checkRunning() (err error) {
	for _, n := range c.Members() {
		if !n.IsRunning() {
			err = errors.Join(err, fmt.Errorf("node %d has ended", n.ID))
		}
	}
	return err
}

// sample adds the present figures to u.
func (c *containers) sample(ctx context.Context, u *usage) {
	u.visited = max(u.visited, c.visited.Load())
	for i, n := range c.Members() {
		u.resident[i] = max(u.resident[i], testcluster.Resident(c.pids[i]))
		u.written[i] = max(u.written[i], writtenBy(c.pids[i]))
		asking, cancel := context.WithTimeout(ctx, time.Second)
		if s, err := c.Admin.Status(asking, n.API); err == nil && s.Memory != nil {
			u.used[i], u.gaps[i] = max(u.used[i], s.Memory.UsedBytes), max(u.gaps[i], s.Memory.GapBytes)
		}
		cancel()
	}
}

// writtenBy returns the bytes that a process has written to disks, or zero if it has ended.
func writtenBy(pid int) (n int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
	_, _ = fmt.Sscan(rest, &n)
	return n
}

// visitInTurn runs the neighbour in one container after the other, for a third of the time, until
// ctx ends.
func (c *containers) visitInTurn(ctx context.Context) (visits int, err error) {
	stay := c.period / nodes / 3
	for ; c.neighbourMiB > 0 && testcluster.Sleep(ctx, 2*stay); visits++ {
		c.visited.Store(int64(visits%nodes + 1))
		_, err := docker(context.WithoutCancel(ctx), "exec", c.name(visits%nodes), "neighbour",
			"-be-neighbour", "-neighbour", fmt.Sprint(c.neighbourMiB), "-for", stay.String())
		c.visited.Store(0)
		if err != nil {
			return visits, fmt.Errorf("the neighbour: %w", err)
		}
	}
	return visits, nil
}

// takeMemory is the neighbour. It holds the memory for a time, once it has all.
func takeMemory(ctx context.Context, mib int, stay time.Duration) {
	var held [][]byte
	for len(held) < mib && testcluster.Sleep(ctx, mibTime) {
		held = append(held, bytes.Repeat([]byte{1}, 1<<20))
	}
	testcluster.Sleep(ctx, stay)
	runtime.KeepAlive(held)
}
