// Package systemd reports the state of a node to systemd, by the protocol of sd_notify(3). The unit
// that uses it is in cli/packaging.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	maxPeriod   = 2 * time.Second // between two notifications
	sendTimeout = time.Second
)

// Node has the methods of *server.Node that a Notifier uses.
type Node interface {
	// Status blocks while the event loop of the node does.
	Status() core.NodeStatus
	// Done is closed when the node has stopped.
	Done() <-chan struct{}
}

// Notifier sends notifications about one node.
type Notifier struct {
	period    time.Duration
	send      func(message string) error
	log       *slog.Logger
	isFailing bool // the last message was not sent
}

// New returns the notifier that the environment asks for, or nil if it asks for none. Errors:
// exit.ErrUsage.
func New(getenv func(string) string, log *slog.Logger) (*Notifier, error) {
	socket := getenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil, nil
	}
	n := &Notifier{period: maxPeriod, log: log}
	n.send = func(message string) error { return send(socket, message) }
	limit, pid := getenv("WATCHDOG_USEC"), getenv("WATCHDOG_PID")
	if limit == "" || pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return n, nil
	}
	timeout, err := time.ParseDuration(limit + "us")
	if err != nil || timeout < time.Microsecond {
		return nil, exit.Usagef("WATCHDOG_USEC must be a positive number, got %q", limit)
	}
	n.period = min(maxPeriod, timeout/2)
	return n, nil
}

// Run reports that the node has started, and then its role, until ctx ends or the node stops.
//
// The start waits for neither a leader nor an id, because the first node of a cluster has none. The
// watchdog is reset whenever the event loop answers: a restart helps a node that hangs, but not one
// that lacks a majority.
func (n *Notifier) Run(ctx context.Context, node Node) {
	n.notify("READY=1")
	defer n.notify("STOPPING=1\nSTATUS=stopping")
	ticker := time.NewTicker(n.period)
	defer ticker.Stop()
	for {
		n.notify("WATCHDOG=1\nSTATUS=" + describe(node.Status()))
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		case <-node.Done():
			return
		}
	}
}

// notify sends a message. It logs the first of consecutive errors.
func (n *Notifier) notify(message string) {
	err := n.send(message)
	if err != nil && !n.isFailing {
		n.log.Warn("systemd cannot be notified", "error", err)
	}
	n.isFailing = err != nil
}

// send connects for each message, because systemd may replace its socket when it is upgraded.
func send(socket, message string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	if err = conn.SetDeadline(time.Now().Add(sendTimeout)); err == nil {
		_, err = conn.Write([]byte(message))
	}
	return errors.Join(err, conn.Close())
}

// describe returns the line that systemctl status shows.
func describe(s core.NodeStatus) string {
	checks, _ := api.Checks(s, false)
	for _, check := range checks {
		if !check.OK && s.Node == 0 { // discovery has not given it an id yet
			return "the node is not ready: " + check.Message
		}
		if !check.OK {
			return fmt.Sprintf("node %d is not ready: %s", s.Node, check.Message)
		}
	}
	g, _ := s.Group(core.DefaultGroup) // a node without it is not ready
	if g.Leader == s.Node {
		return fmt.Sprintf("node %d leads in term %d", s.Node, g.Term)
	}
	return fmt.Sprintf("node %d follows node %d in term %d", s.Node, g.Leader, g.Term)
}
