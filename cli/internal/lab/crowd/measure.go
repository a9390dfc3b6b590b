package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	// socketBytes is the size of the buffers of a client's socket. The kernel would take the replies
	// that the client does not read.
	socketBytes = 32 << 10
	// patience is the time for a request beside the crowd.
	patience = 30 * time.Second
	// retryPause is the time before the small query is repeated.
	retryPause = 100 * time.Millisecond
	// overBudget is a part of core.Budget.Refusal.
	overBudget = "clients would hold more than"
)

// group is the clients of one API.
type group struct {
	protocol
	load
	encoded []byte
}

func groupsOf(l load, apis []protocol) (groups []group) {
	for _, p := range apis {
		if request := l.request(p); request != nil {
			groups = append(groups, group{p, l, request})
		}
	}
	return groups
}

// measure runs groups against a new process, and returns the last three cells of the row.
func measure(ctx context.Context, o options, dir string, groups []group) (row string, err error) {
	address, server, stop, err := launch(ctx, o, dir)
	defer stop()
	if err != nil {
		return "| |", err
	}
	c := crowd{address: address, outcomes: map[string]int{}}
	running, cancel := context.WithCancel(ctx)
	for i := 0; i < o.clients && err == nil; i++ {
		for _, g := range groups {
			err = errors.Join(err, c.join(running, g))
		}
	}
	testcluster.Sleep(ctx, o.hold)
	waited, failure := probe(address, server.PID())
	err = errors.Join(err, failure)
	peak, failure := peakMiB(server.PID())
	cancel()
	c.running.Wait()
	err = errors.Join(err, failure)
	if peak > o.limitMiB+o.excessMiB {
		err = errors.Join(err, fmt.Errorf("the peak is %d MiB, the limit %d", peak, o.limitMiB))
	}
	return fmt.Sprintf("%d | %s | %s", peak, waited, c.summary()), err
}

// probe sends a small query. It returns how long that took, and how much processor time the process
// had meanwhile, which distinguishes a busy process from one that the host does not schedule.
func probe(address string, pid int) (waited string, err error) {
	began, before := time.Now(), testcluster.ProcessorTime(pid)
	refusals, err := insist(began.Add(patience), func(end time.Time) error {
		return ask(address, query("has", "large"), end)
	})
	if err != nil {
		err = fmt.Errorf("a small query: %w", err)
	}
	return fmt.Sprintf("%.2f s, %.2f s of processor, %d refusals", time.Since(began).Seconds(),
		max(testcluster.ProcessorTime(pid)-before, 0).Seconds(), refusals), err
}

// insist repeats a request until end, as long as its refusal is transient.
func insist(end time.Time, try func(end time.Time) error) (refusals int, err error) {
	for ; ; time.Sleep(retryPause) {
		err = try(end)
		r, isRefusal := err.(refusal)
		if !isRefusal {
			return refusals, err
		}
		refusals++
		if !r.isTransient() || time.Until(end) <= retryPause {
			return refusals, err
		}
	}
}

// refusal is the error of a reply.
type refusal struct{ name, message string }

func (r refusal) Error() string { return r.name + ": " + r.message }

// isTransient reports whether a crowd may cause a refusal that clients answer by trying again: it
// fills the queue of queries, and delays writes until the leader steps down. But the budget must
// have room for a small query at all times.
func (r refusal) isTransient() bool {
	return slices.Contains([]string{"busy", "not_leader", "unavailable"}, r.name) &&
		!strings.Contains(r.message, overBudget)
}

// launch starts a node with the keys large and small, and a gateway if the options ask for one. It
// returns the process that clients connect to. stop is valid after an error too.
func launch(ctx context.Context, o options, dir string) (
	address string, server *testcluster.Process, stop func(), err error,
) {
	var started []*testcluster.Process
	stop = func() {
		for _, p := range started {
			_ = p.Signal(syscall.SIGKILL) // it may have ended
			p.Wait()
		}
	}
	places, err := testcluster.Ports(dir, 2)
	if err != nil {
		return "", nil, stop, err
	}
	node := places[0]
	commands := [][]string{{"node", "--id", "1", "--data", node.Dir, "--listen", node.Listen,
		"--api-listen", node.API}}
	if o.gateway {
		commands = append(commands, []string{"gateway", "--listen", places[1].API, "--nodes", node.API})
	}
	for i, args := range commands {
		command := exec.Command(filepath.Join(o.programs, "tidelock"), args...)
		command.Env = append(os.Environ(), fmt.Sprintf("GOMEMLIMIT=%dMiB", o.limitMiB))
		if server, err = testcluster.Start(command); err != nil {
			return "", nil, stop, err
		}
		started, address = append(started, server), places[i].API
		if err = testcluster.Await(ctx, "a process that takes writes", func() bool {
			end := time.Now().Add(patience)
			return ask(address, putLarge(), end) == nil && ask(address, putSmall(), end) == nil
		}); err != nil {
			break
		}
	}
	return address, server, stop, err
}

// ask carries out a call on a connection of its own, before end.
func ask(address string, c call, end time.Time) error {
	link, err := (&net.Dialer{Deadline: end}).Dial("tcp", address)
	if err != nil {
		return err
	}
	defer link.Close()
	_ = link.SetDeadline(end)
	one := protocols[0].connect(link)
	if err := one.send(protocols[0].encode(c)); err != nil {
		return err
	}
	body, err := one.receive()
	if err == nil && body.Error != "" {
		return refusal{body.Error, body.Message}
	}
	return err
}

// peakMiB returns the most memory that a process has had.
func peakMiB(pid int) (int, error) {
	peak := testcluster.PeakResident(pid)
	if peak == 0 {
		return 0, errors.New("the process has ended")
	}
	return int(peak >> 20), nil
}

// crowd is the clients of one row.
type crowd struct {
	address string
	running sync.WaitGroup

	mu       sync.Mutex
	outcomes map[string]int
}

// join connects a client, which runs until ctx ends.
func (c *crowd) join(ctx context.Context, g group) error {
	link, err := c.dial(ctx)
	if err != nil {
		return err
	}
	c.running.Go(func() { // ends with ctx, which closes the connection
		for err == nil {
			c.serve(g, link)
			if !g.reads {
				return
			}
			_ = link.Close()
			link, err = c.dial(ctx)
		}
	})
	return nil
}

func (c *crowd) dial(ctx context.Context) (net.Conn, error) {
	link, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = link.Close() })
	tcp := link.(*net.TCPConn)
	return link, errors.Join(tcp.SetReadBuffer(socketBytes), tcp.SetWriteBuffer(socketBytes),
		tcp.SetLinger(0))
}

// serve sends the requests of a client, until its connection fails if it reads.
func (c *crowd) serve(g group, link net.Conn) {
	for one := g.connect(link); ; {
		for range g.repeats {
			if one.send(g.encoded) != nil {
				break // an answer may have come before
			}
		}
		if !g.reads {
			c.count("unread")
			return
		}
		body, err := one.receive()
		if err != nil {
			return
		}
		if body.Error == "" {
			body.Error = "ok"
		}
		c.count(body.Error)
	}
}

// summary lists the outcomes, once all clients have ended.
func (c *crowd) summary() string {
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(c.outcomes)) {
		counts = append(counts, fmt.Sprint(c.outcomes[name], " ", name))
	}
	return strings.Join(counts, ", ")
}

func (c *crowd) count(outcome string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outcomes[outcome]++
}
