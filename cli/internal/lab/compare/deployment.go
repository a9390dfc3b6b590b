package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// deployment is three nodes and a gateway, run by the program tidelock.
type deployment struct {
	program, dir string
	env          []string // of clients
	apis         []string // the addresses of the nodes for clients
	leader       string   // one of apis
	gateway      string
	nodeGiB      int // the memory of each node
	processes    []*testcluster.Process
	running      sync.WaitGroup
	ended        atomic.Pointer[error] // why the first of the processes has ended
}

// deploy starts a deployment in a new directory, with further flags for the nodes, which have
// testcluster.NodeGiB each. It has to be closed even after an error.
func deploy(program, dir string, withTLS, withAccess bool, flags ...string) (*deployment, error) {
	each := func(int) []string { return flags }
	return deployEach(program, dir, testcluster.NodeGiB, withTLS, withAccess, each)
}

// deployEach is deploy with the memory of a node, and with flags that depend on the node.
func deployEach(
	program, dir string, gib int, withTLS, withAccess bool, flags func(id int) []string,
) (*deployment, error) {
	d := &deployment{program: program, dir: dir, nodeGiB: gib}
	addresses, err := freeAddresses(7)
	if err := errors.Join(err, os.Mkdir(dir, 0o700)); err != nil {
		return d, err
	}
	peers, apis := addresses[:3], addresses[3:6]
	d.gateway, d.env = addresses[6], []string{"RAFT_ENDPOINTS=" + strings.Join(apis, ",")}
	config := fmt.Sprintf("peer-apis = 1=%s,2=%s,3=%s\n[nodes]\n1 = %s\n2 = %s\n3 = %s\n",
		apis[0], apis[1], apis[2], peers[0], peers[1], peers[2])
	err = os.WriteFile(filepath.Join(dir, "config.ini"), []byte(config), 0o600)
	if withTLS {
		err = errors.Join(err, d.runAll("certs init", "certs node 1 2 3"))
		d.env = append(d.env, "RAFT_TLS_CA=certs/ca.pem")
	}
	for id := 1; id <= 3 && err == nil; id++ {
		line := fmt.Sprintf("node --config config.ini --id %d", id)
		if withTLS {
			line += fmt.Sprintf(" --%[1]s.ca certs/ca.pem --%[1]s.cert %[3]s.pem --%[1]s.key %[3]s.key"+
				" --%[2]s.cert %[3]s.pem --%[2]s.key %[3]s.key",
				"transport.tcp.tls", "api.tls", fmt.Sprint("certs/node-", id))
		}
		err = d.start(line, flags(id)...)
	}
	if err != nil {
		return d, err
	}
	d.apis, d.leader = apis, apis[0]
	if err := d.await(func() error { return d.runAll("client cluster transfer 1") }); err != nil {
		return d, err
	}
	if withAccess {
		d.env = append(d.env, "RAFT_USER=load", "RAFT_PASSWORD=for-a-benchmark")
		err = d.runAll("client user add root --role admin --password for-a-benchmark",
			"client user add load --role write --password for-a-benchmark", "client access enable")
	}
	return d, errors.Join(err, d.start("gateway --listen "+d.gateway))
}

func (d *deployment) command(line string) *exec.Cmd {
	c := exec.Command(d.program, strings.Fields(line)...)
	c.Dir, c.Env = d.dir, slices.Concat(os.Environ(), d.env)
	return c
}

// start starts a server, which runs until Close.
func (d *deployment) start(line string, more ...string) error {
	c := d.command(line)
	var said bytes.Buffer
	c.Args, c.Stderr = append(c.Args, more...), &said
	if strings.HasPrefix(line, "node ") {
		testcluster.LimitMemory(c, d.nodeGiB)
	}
	p, err := testcluster.Start(c)
	if err != nil {
		return err
	}
	d.processes = append(d.processes, p)
	d.running.Go(func() { // ends with the process
		p.Wait()
		last := said.Bytes()[max(said.Len()-maxSaid, 0):]
		err := fmt.Errorf("%s %s has ended (%v): %s", d.program, line, c.ProcessState, last)
		d.ended.CompareAndSwap(nil, &err)
	})
	return nil
}

// maxSaid is the number of bytes that an error quotes from the output of a server.
const maxSaid = 1 << 10

// await repeats a function until it succeeds, or a server has ended.
func (d *deployment) await(try func() error) (err error) {
	_ = await(func() bool { // err has the cause of a timeout
		if ended := d.ended.Load(); ended != nil {
			err = *ended
			return true
		}
		err = try()
		return err == nil
	})
	return err
}

// runAll runs commands until one fails.
func (d *deployment) runAll(lines ...string) error {
	for _, line := range lines {
		if out, err := d.command(line).CombinedOutput(); err != nil {
			return fmt.Errorf("tidelock %s: %w: %s", line, err, out)
		}
	}
	return nil
}

// bench runs tidelock bench, and returns the number of requests.
func (d *deployment) bench(seconds int, flags string) (int, error) {
	return d.benchWith(fmt.Sprintf("--warm-up 0s --duration %ds --clients %d %s", seconds, apiClients,
		flags))
}

// benchWith is bench with all flags from the caller. It uses the same keys as package load.
func (d *deployment) benchWith(flags string) (int, error) {
	out, err := d.command("bench --json --prefix key " + flags).Output()
	var result struct{ Requests, Errors int }
	if err := errors.Join(err, json.Unmarshal(out, &result)); err != nil || result.Errors > 0 {
		return 0, errors.Join(fmt.Errorf("tidelock bench: %s", out), err)
	}
	return result.Requests, nil
}

func (d *deployment) pids() (pids []int) {
	for _, p := range d.processes {
		pids = append(pids, p.PID())
	}
	return pids
}

// Close kills the servers.
func (d *deployment) Close() {
	for _, p := range d.processes {
		_ = p.Signal(syscall.SIGKILL)
	}
	d.running.Wait()
}
