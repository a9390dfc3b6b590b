package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/front"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// patience is the timeout for the election of a leader, and for a replica to catch up.
const patience = 2 * time.Minute

// loopback returns the address at which replicas listen. COMPARE_HOST sets another one.
func loopback() string { return cmp.Or(os.Getenv("COMPARE_HOST"), "127.0.0.1") }

// cluster has three replicas, in this process or in separate ones.
type cluster struct {
	system.Target            // reaches the leader
	replicas      []*process // replicas in separate processes
	pids          []int      // of processes of other programs
	dir           string
	again         func(i int) (*process, error) // starts a replica that was killed
	closers       []func() error
}

// start starts three replicas with their data under dir.
func start(s system.System, dir string, apart bool, how setup) (*cluster, error) {
	if s.OwnCluster != nil {
		target, pids, err := s.OwnCluster(dir)
		return &cluster{Target: target, pids: pids, dir: dir}, err
	}
	peers, err := freeAddresses(3)
	if err != nil {
		return nil, err
	}
	c := new(cluster)
	if apart {
		err = c.startProcesses(s, peers, dir, how)
	} else {
		err = c.startHere(s, peers, dir)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *cluster) startHere(s system.System, peers []string, dir string) error {
	var nodes []system.Node
	for i := range peers {
		n, err := openNode(s, system.Config{ID: i + 1, Peers: peers, Dir: dir, Beside: len(peers) - 1})
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
		c.closers = append(c.closers, n.Close)
	}
	return await(func() bool {
		for _, n := range nodes {
			if n.Leads() && n.Put("key00000000", []byte("x")).Wait() == nil {
				c.Target = here{n}
				return true
			}
		}
		return false
	})
}

// here is a target that the node closes.
type here struct{ system.Target }

// Close implements system.Target.
func (here) Close() error { return nil }

// await waits until a condition holds.
func await(so func() bool) error {
	for deadline := time.Now().Add(patience); !so(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("not so after %v", patience)
		}
	}
	return nil
}

// startProcesses starts three replicas in separate processes.
func (c *cluster) startProcesses(s system.System, peers []string, dir string, how setup) error {
	c.again = func(i int) (*process, error) { return startProcess(s, i+1, peers, dir, how) }
	for i := range peers {
		p, err := c.again(i)
		if err != nil {
			return err
		}
		c.replicas = append(c.replicas, p)
	}
	return await(func() bool { return c.dial(s) == nil })
}

// dial connects to the leader, and checks that it accepts a write.
func (c *cluster) dial(s system.System) error {
	var addresses []string
	for _, p := range c.replicas {
		addresses = append(addresses, p.address)
	}
	target, err := dialOf(s)(addresses)
	if err != nil {
		return err
	}
	if err := target.Put("key00000000", []byte("x")).Wait(); err != nil {
		return errors.Join(err, target.Close()) // the caller dials again
	}
	c.Target = target
	return nil
}

// dialOf returns the function that connects clients to a system.
func dialOf(s system.System) func([]string) (system.Target, error) {
	if s.Dial != nil {
		return s.Dial
	}
	return front.Dial
}

// setProcs sets GOMAXPROCS of all processes.
func (c *cluster) setProcs(n int) error {
	runtime.GOMAXPROCS(n)
	for _, p := range c.replicas {
		if _, err := p.ask(askProcs, strconv.Itoa(n)); err != nil {
			return err
		}
	}
	return nil
}

// Close ends the cluster.
func (c *cluster) Close() error {
	var err error
	if c.Target != nil {
		err = c.Target.Close()
	}
	for _, end := range c.closers {
		err = errors.Join(err, end())
	}
	for _, p := range c.replicas {
		err = errors.Join(err, p.Close())
	}
	return err
}

// cpu returns the processor time of this process and those of the cluster.
func (c *cluster) cpu() time.Duration {
	var own syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &own); err != nil {
		return 0
	}
	others := testcluster.ProcessorTime(c.processes()...)
	return time.Duration(own.Utime.Nano()+own.Stime.Nano()) + others
}

// processes returns the ids of the other processes.
func (c *cluster) processes() []int {
	pids := slices.Clone(c.pids)
	for _, p := range c.replicas {
		pids = append(pids, p.command.Process.Pid)
	}
	return pids
}

// freeAddresses returns free loopback addresses.
func freeAddresses(n int) ([]string, error) { return freeAddressesOn(loopback(), n) }

func freeAddressesOn(host string, n int) ([]string, error) {
	ports, err := testcluster.FreePorts(n)
	var addresses []string
	for _, port := range ports {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addresses, err
}
