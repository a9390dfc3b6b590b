package redisapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// maxMonitoredBytes is how much of a command a monitor sees, with a byte for each word.
	maxMonitoredBytes = 64 << 10
	// monitorCheck is how often the right of a monitor is checked again.
	monitorCheck = time.Second
)

// unmonitored are the commands that monitors do not see: those with passwords, and their own.
var unmonitored = []string{"auth", "hello", "acl", "config", "monitor", "slowlog"}

// monitors are the connections that see the commands of a server as these arrive.
type monitors struct {
	count atomic.Int64 // len(conns)

	mu    sync.Mutex
	conns []*conn
}

func (c *conn) monitor([]string) error {
	if c.monitoring != nil {
		return c.ok()
	}
	ctx, stop := context.WithCancel(c.server.draining)
	c.monitoring = stop
	c.server.running.Go(func() { c.checkMonitor(ctx) }) // ends with stopMonitor
	c.out.hold()                                        // the first command follows the reply
	m := &c.server.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = append(m.conns, c)
	m.count.Add(1)
	return c.ok()
}

// checkMonitor closes the connection when its user loses the right to monitor.
func (c *conn) checkMonitor(ctx context.Context) {
	for sleep.For(ctx, monitorCheck) == nil {
		err := c.guarded(c.login.Load(), auditor, func() error { return nil })
		if core.IsDenied(err) && ctx.Err() == nil {
			c.out.close(0)
		}
	}
}

func (c *conn) stopMonitor() {
	if c.monitoring == nil {
		return
	}
	c.monitoring()
	c.monitoring = nil
	m := &c.server.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = slices.DeleteFunc(m.conns, func(o *conn) bool { return o == c })
	m.count.Add(-1)
}

// showToMonitors sends the current command to the monitors.
func (c *conn) showToMonitors(db uint8, args [][]byte) {
	if slices.Contains(unmonitored, string(c.name)) {
		return
	}
	now := time.Now()
	line := fmt.Appendf(nil, "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, c.address)
	room := maxMonitoredBytes
	for _, arg := range args {
		line = appendQuoted(append(line, ' '), arg[:min(len(arg), room)])
		if room -= len(arg) + 1; room < 0 {
			line = append(line, ` "..."`...)
			break
		}
	}
	line = append(line, "\r\n"...)
	m := &c.server.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, to := range m.conns {
		to.out.push(line)
	}
}

// appendQuoted appends a string as redis-cli reads it.
func appendQuoted(dst, text []byte) []byte {
	const special, escapes = "\\\"\n\r\t\a\b", `\"nrtab`
	dst = append(dst, '"')
	for _, b := range text {
		if i := strings.IndexByte(special, b); i >= 0 {
			dst = append(dst, '\\', escapes[i])
		} else if b < ' ' || b > '~' {
			dst = fmt.Appendf(dst, `\x%02x`, b)
		} else {
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}
