package testcluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Place has the id, the addresses and the data directory of a node.
type Place struct {
	ID     core.NodeID
	Listen string // the address on which the node listens for other nodes
	Addr   string // the address to which they connect: Listen, or a proxy
	API    string // for clients
	Dir    string
}

// Ports returns n Places on free ports of 127.0.0.1, with their data below dir.
func Ports(dir string, n int) ([]Place, error) {
	ports, err := FreePorts(2 * n)
	if err != nil {
		return nil, err
	}
	places := make([]Place, n)
	for i := range places {
		places[i] = newPlace(dir, i+1, "127.0.0.1", ports[2*i], ports[2*i+1])
	}
	return places, nil
}

// Hosts returns n Places on the default ports, each on a loopback address of its own, with their
// data below dir. Linux supports these addresses without configuration.
func Hosts(dir string, n int) []Place {
	net := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(254), rand.IntN(256))
	places := make([]Place, n)
	for i := range places {
		id := i + 1
		places[i] = newPlace(dir, id, fmt.Sprint(net, id), defaults.BasePort+id,
			defaults.APIPort+id)
	}
	return places
}

func newPlace(dir string, id int, host string, port, apiPort int) Place {
	address := fmt.Sprintf("%s:%d", host, port)
	return Place{
		ID: core.NodeID(id), Listen: address, Addr: address, API: fmt.Sprintf("%s:%d", host, apiPort),
		Dir: filepath.Join(dir, fmt.Sprintf("node%d", id)),
	}
}

// Flags returns the flags of raft-node for this Place and the addresses of the others. how is
// --peers or --join.
func (p Place) Flags(how string, all []Place) []string {
	var peers, apis []string
	for _, other := range all {
		if other.ID != p.ID {
			peers = append(peers, fmt.Sprintf("%d=%s", other.ID, other.Addr))
			apis = append(apis, fmt.Sprintf("%d=%s", other.ID, other.API))
		}
	}
	flags := []string{
		"--id", fmt.Sprint(p.ID), "--data", p.Dir, "--listen", p.Listen, "--api-listen", p.API,
		how, strings.Join(peers, ","), "--peer-apis", strings.Join(apis, ","),
	}
	if p.Addr != p.Listen {
		flags = append(flags, "--advertise", p.Addr)
	}
	return flags
}

// Endpoints returns the value of --endpoints for clients of the nodes.
func Endpoints(places []Place) string {
	var list []string
	for _, p := range places {
		list = append(list, fmt.Sprintf("%d=%s", p.ID, p.API))
	}
	return strings.Join(list, ",")
}

// Node is a node of a tested cluster, running or not.
type Node struct {
	Place
	Program string   // the path of raft-node
	Args    []string // the arguments for the next Start
	GiB     int      // the limit of its memory; zero: none

	mu      sync.Mutex
	process *Process // nil: not started, or stopped
	removed bool
}

// Log returns the name of the file with the output of the node.
func (n *Node) Log() string { return n.Dir + ".log" }

// Start starts the node, unless it is running or removed. If its process had ended without Stop,
// Start starts another, and returns an error nevertheless.
func (n *Node) Start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.removed || n.running() {
		return nil
	}
	var crash error
	if n.process != nil {
		crash = fmt.Errorf("node %d exited unexpectedly: %v", n.ID, n.process.command.ProcessState)
	}
	log, err := os.OpenFile(n.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return errors.Join(crash, err)
	}
	defer log.Close() // the process has its own descriptor
	command := exec.Command(n.Program, n.Args...)
	LimitMemory(command, n.GiB)
	command.Stdout, command.Stderr = log, log
	if n.process, err = Start(command); err != nil {
		err = fmt.Errorf("start node %d: %w", n.ID, err)
	}
	return errors.Join(crash, err)
}

// Stop sends a signal that ends the process, and waits. It returns an error if the process ended
// otherwise than by the signal or with exit code 0. It does nothing if the node is not started.
func (n *Node) Stop(s syscall.Signal) error {
	n.mu.Lock()
	p := n.process
	n.mu.Unlock()
	if p == nil {
		return nil
	}
	if err := p.Signal(s); err != nil {
		return fmt.Errorf("stop node %d: %w", n.ID, err)
	}
	code := p.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == p {
		n.process = nil
	}
	if code != 0 && !p.endedBy(s) {
		return fmt.Errorf("node %d ended: %v", n.ID, p.command.ProcessState)
	}
	return nil
}

// Retire marks the node as removed: it is not a member, and Start does nothing. Its process keeps
// running.
func (n *Node) Retire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.removed = true
}

// Remove retires the node and kills its process.
func (n *Node) Remove() error {
	n.Retire()
	return n.Stop(syscall.SIGKILL)
}

// IsRemoved reports whether the node was retired.
func (n *Node) IsRemoved() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.removed
}

// IsRunning reports whether the process runs.
func (n *Node) IsRunning() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running()
}

func (n *Node) running() bool {
	if n.process == nil {
		return false
	}
	select {
	case <-n.process.ended:
		return false
	default:
		return true
	}
}

// Signal sends a signal to the process, if it runs.
func (n *Node) Signal(s syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return nil
	}
	return n.process.Signal(s)
}

// Resident returns the bytes of memory that the process has now, or zero if it is not started.
func (n *Node) Resident() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return 0
	}
	return Resident(n.process.PID())
}

// PID returns the id of the process, which must have been started.
func (n *Node) PID() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process.PID()
}
