package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// The processes whose processor time is measured. The nodes come first, in the order of their ids.
const (
	proxyProcess = nodes + iota
	loadProcess
	workerProcess
	processes
)

// syncBytes is the length of the write that measures the disk.
const syncBytes = 4096

// meter adds up the processor time of each process, also across its restarts. It is safe for
// concurrent use.
type meter struct {
	mu   sync.Mutex
	pids [processes]int           // zero: it does not run
	seen [processes]time.Duration // of pids, at the last update
	used [processes]time.Duration // since the last take
}

// follow sets the id of a process after its start, and zero before its end.
func (m *meter) follow(process, pid int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.update()
	m.pids[process], m.seen[process] = pid, 0
}

func (m *meter) pid(process int) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pids[process]
}

// take returns the times since the last take.
func (m *meter) take() (used [processes]time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.update()
	used, m.used = m.used, used
	return used
}

func (m *meter) update() {
	for i, pid := range m.pids {
		now := max(testcluster.ProcessorTime(pid), m.seen[i]) // an ended process has none
		m.used[i], m.seen[i] = m.used[i]+now-m.seen[i], now
	}
}

// hostTime is the time of all processors of the host. In steal, a hypervisor has run something
// else.
type hostTime struct{ busy, idle, iowait, steal time.Duration }

func readHostTime() (hostTime, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return hostTime{}, err
	}
	return parseHostTime(string(text))
}

func parseHostTime(stat string) (hostTime, error) {
	var user, nice, system, idle, iowait, irq, softirq, steal time.Duration
	_, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait,
		&irq, &softirq, &steal)
	if err != nil {
		return hostTime{}, fmt.Errorf("read /proc/stat: %w", err)
	}
	const tick = testcluster.Tick
	busy := user + nice + system + irq + softirq
	return hostTime{busy * tick, idle * tick, iowait * tick, steal * tick}, nil
}

func (h hostTime) since(old hostTime) hostTime {
	return hostTime{h.busy - old.busy, h.idle - old.idle, h.iowait - old.iowait, h.steal - old.steal}
}

func (h hostTime) percent(part time.Duration) float64 {
	return 100 * part.Seconds() / (h.busy + h.idle + h.iowait + h.steal).Seconds()
}

// timeSync returns the time of a synced write on the disk of the nodes. Like a write to their logs,
// it replaces bytes of a file.
func (s *site) timeSync() (time.Duration, error) {
	f, err := os.OpenFile(filepath.Join(s.dir, "sync"), os.O_WRONLY|os.O_CREATE|syscall.O_DSYNC, 0o600)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = f.Write(make([]byte, syncBytes))
	took := time.Since(began)
	return took, errors.Join(err, f.Close())
}

// costs formats the figures that tell a slower process from a slower disk or host.
func (t table) costs() string {
	var text strings.Builder
	text.WriteString("From nodes to rest are µs of processor time per call; rest is all else on the " +
		"host.\nIdle, iowait and steal are % of the host's time. Sync is ms for a write of 4 KiB.\n")
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "part\tleader\t")
	for i := range nodes {
		fmt.Fprintf(w, "node %d\t", i+1)
	}
	fmt.Fprintln(w, "haproxy\tload\tworker\trest\tidle\tiowait\tsteal\tsync p50\tsync max")
	for i, r := range t {
		fmt.Fprintf(w, "%d\t%d\t", i+1, r.leader)
		rest := r.host.busy
		for _, used := range r.processor {
			rest -= used
		}
		for _, used := range append(r.processor[:], rest) {
			fmt.Fprintf(w, "%.0f\t", used.Seconds()*1e6/float64(r.Calls))
		}
		fmt.Fprintf(w, "%.1f\t%.1f\t%.1f\t%.2f\t%.2f\n", r.host.percent(r.host.idle),
			r.host.percent(r.host.iowait), r.host.percent(r.host.steal),
			median(r.syncs).Seconds()*1000, slices.Max(r.syncs).Seconds()*1000)
	}
	_ = w.Flush() // a Builder does not fail
	return text.String()
}
