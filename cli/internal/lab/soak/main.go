// Command soak runs examples/shop for a long time, as a user would, and checks that nothing goes
// wrong. `make soak` runs it.
//
// The nodes are three containers of 1 GiB, which form by discovery. They have TLS, access control,
// and backups with the archive of the log, and otherwise default flags. The customers and the
// worker use the installed packages, and call through haproxy. Meanwhile come a replaced host, a
// rolling restart, a killed leader, a replay and a push with a conversion, and a mistaken deletion
// that is undone.
//
// It prints the figures of each fifth of the run, and keeps profiles of each. It fails if
//   - a call fails, or the ledger finds one lost or doubled;
//   - there are fewer than 1,000 calls a second;
//   - `cluster why` reports what no event explains;
//   - the replay finds other differences than the new version is meant to have;
//   - a node ends by itself, or the replicas or the restored archive differ;
//   - the figures do not level off, in a run of at least 75 minutes.
//
// A shorter run also shortens the period of backups, the life of a customer's token, and the time
// for which the shop keeps an open order.
//
// It needs Linux, Docker and haproxy, and what examples/shop needs, but no registry. It must run at
// the root of the module, after `make build`.
//
// Read next: site.go for the installation, load/ for the customers and the ledger, and events.go.
// figures.go and costs.go measure, and profiles.go keeps the profiles.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	// fullTime is long enough for all that lasts an hour to end once.
	fullTime = 75 * time.Minute
	minTime  = time.Minute
	parts    = 5
	minRate  = 1000 // calls a second
)

func main() {
	duration := flag.Duration("for", fullTime, "time of the run")
	dir := flag.String("dir", "/var/tmp", "a directory on a disk, with 15 GiB free for a full run")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *dir, *duration); err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, parent string, duration time.Duration) error {
	if duration < minTime {
		return fmt.Errorf("-for must be at least %v, got %v", minTime, duration)
	}
	dir, err := os.MkdirTemp(parent, "tidelock-soak-")
	if err != nil {
		return err
	}
	s := &site{dir: dir, period: duration / parts}
	if err = s.open(ctx); err == nil {
		err = (&soak{site: s, duration: duration, began: time.Now()}).run(ctx)
	}
	if err = errors.Join(err, s.close()); err != nil {
		return fmt.Errorf("%w\nthe profiles, the logs and the data are in %s", err, dir)
	}
	fmt.Println("the profiles and the logs are in", filepath.Join(dir, keptDir))
	return s.sh(context.Background(), "find . -mindepth 1 -maxdepth 1 ! -name %s -exec rm -r {} +",
		keptDir)
}

// soak is a run on an open site.
type soak struct {
	*site
	duration time.Duration
	began    time.Time
	alarms   alarms
	profiles int // the number of those that were taken
}

func (s *soak) logf(format string, args ...any) {
	fmt.Printf("%7v  %s\n", time.Since(s.began).Round(time.Second), fmt.Sprintf(format, args...))
}

func (s *soak) run(ctx context.Context) error {
	var started struct{ Worker int }
	if err := s.load.ask(ctx, "start", &started); err != nil {
		return err
	}
	s.meter.follow(workerProcess, started.Worker)
	s.began = time.Now()
	running, cancel := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	eventsOver := make(chan struct{})
	all.Go(func() { s.pollWhy(running) }) // ends with running
	all.Go(func() {                       // likewise
		defer close(eventsOver)
		if err := s.runEvents(running); err != nil {
			cancel(err)
		}
	})
	table, err := s.measure(running, eventsOver)
	cancel(nil)
	all.Wait()
	fmt.Printf("\n%v\n%s\n", table, table.costs())
	if err != nil {
		return err
	}
	if !s.judge(ctx, table).Print(os.Stdout) {
		return errors.New("a check has failed")
	}
	return nil
}

// judge ends the load, and makes the last checks.
func (s *soak) judge(ctx context.Context, t table) (v testcluster.Verdicts) {
	var audit struct{ Orders, Expired int }
	calls, rate := t.total()
	err := s.load.ask(ctx, "audit", &audit)
	v.Judge("ledger", err, "none of %d calls is refused, lost or doubled; %d orders are left, and "+
		"%d have expired", calls, audit.Orders, audit.Expired)
	v.Judge("stock", s.sh(ctx, "raft-client query audit"), "the reserved stock is that of the orders")
	if rate < minRate {
		v.Fail("rate", fmt.Errorf("got %.0f calls a second, want %d", rate, minRate))
	} else {
		v.Pass("rate", "%.0f calls a second", rate)
	}
	polls, err := s.alarms.result()
	v.Judge("why", err, "no false alarm in %d answers", polls)
	status, err := s.cluster.Agree(ctx)
	v.Judge("replicas", err, "the nodes have the same state at index %d", status.AppliedIndex)
	if err == nil {
		v.Judge("archive", s.checkArchive(ctx, status), "a restore gives that state too")
	}
	if s.duration >= fullTime {
		v.Judge("level", t.checkLevel(), "memory, disk, open files and latency level off")
	}
	return v
}
