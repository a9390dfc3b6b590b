//go:build ui

package uitest

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

var program = flag.String("tidelock", "../../../../tidelock", "the program to test")

// lastPort is below the ports that the system gives to outgoing connections, so that a port stays
// free while its node is down.
var lastPort = 25000

// freePorts returns the first of two consecutive free ports: for clients, and for peers.
func freePorts() int {
	for found := 0; found < 2; {
		lastPort++
		l, err := net.Listen("tcp", local(lastPort))
		found++
		if err != nil || l.Close() != nil {
			found = 0
		}
	}
	return lastPort - 1
}

func local(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// eventually calls try until it succeeds, for up to a minute.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	limit, tick := time.After(time.Minute), time.Tick(50*time.Millisecond)
	for err := try(); err != nil; err = try() {
		select {
		case <-tick:
		case <-limit:
			t.Fatal(err)
		}
	}
}

// cluster has the nodes 1 to 3.
type cluster struct {
	t     *testing.T
	dir   string // in which all programs run
	ports map[int]int
	kill  map[int]func()
}

func newCluster(t *testing.T) *cluster {
	return &cluster{t: t, dir: t.TempDir(), kill: map[int]func(){},
		ports: map[int]int{1: freePorts(), 2: freePorts(), 3: freePorts()}}
}

// addresses lists all nodes but one, with their ports for clients plus offset.
func (c *cluster) addresses(without, offset int) string {
	var list []string
	for id, port := range c.ports {
		if id != without {
			list = append(list, fmt.Sprintf("%d=%s", id, local(port+offset)))
		}
	}
	return strings.Join(list, ",")
}

func (c *cluster) command(words ...string) *exec.Cmd {
	path, err := filepath.Abs(*program)
	if err != nil {
		c.t.Fatal(err)
	}
	command := exec.Command(path, words...)
	command.Dir, command.Env = c.dir, []string{"RAFT_ENDPOINTS=" + c.addresses(0, 0)}
	return command
}

// write creates a file in the directory of the programs.
func (c *cluster) write(name, text string) {
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// serve starts a server, and waits until it listens on a port.
func (c *cluster) serve(port int, words ...string) (kill func()) {
	return c.launch(port, c.command(words...))
}

// launch is serve for any program.
func (c *cluster) launch(port int, command *exec.Cmd) (kill func()) {
	var log bytes.Buffer
	command.Stderr = &log
	if err := command.Start(); err != nil {
		c.t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
	})
	c.t.Cleanup(func() {
		kill()
		if c.t.Failed() {
			c.t.Logf("%v:\n%s", command.Args, &log)
		}
	})
	eventually(c.t, func() error {
		conn, err := net.Dial("tcp", local(port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return kill
}

// start starts a node. Its election timeout is long, so that a busy machine keeps its leader.
func (c *cluster) start(id int, flags ...string) {
	port := c.ports[id]
	c.kill[id] = c.serve(port, append([]string{"node", "--id", fmt.Sprint(id), "--election", "2s",
		"--api-listen", local(port), "--peer-apis", c.addresses(id, 0),
		"--listen", local(port + 1), "--peers", c.addresses(id, 1)}, flags...)...)
}

// gateway starts a gateway, and returns its address.
func (c *cluster) gateway(flags ...string) string {
	port := freePorts()
	words := []string{"gateway", "--listen", local(port), "--nodes", c.addresses(0, 0)}
	c.serve(port, append(words, flags...)...)
	return local(port)
}

// run runs a command until it succeeds, and returns its output.
func (c *cluster) run(words ...string) string {
	c.t.Helper()
	var out []byte
	eventually(c.t, func() (err error) {
		var log bytes.Buffer
		command := c.command(words...)
		command.Stderr = &log
		if out, err = command.Output(); err != nil {
			return fmt.Errorf("%v: %w\n%s%s", words, err, out, &log)
		}
		return nil
	})
	return strings.TrimSpace(string(out))
}

// load sends commands and queries to a node until stop is called.
func (c *cluster) load(id int) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		calls := []string{"commands/incr", "queries/get", "queries/has"}
		for i, tick := 0, time.Tick(5*time.Millisecond); ctx.Err() == nil; i++ {
			url := fmt.Sprintf("http://%s/v1/%s?key=visits", local(c.ports[id]), calls[i%len(calls)])
			if response, err := http.Post(url, "", nil); err == nil {
				_, _ = new(bytes.Buffer).ReadFrom(response.Body) // keeps the connection
				_ = response.Body.Close()
			}
			<-tick
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
