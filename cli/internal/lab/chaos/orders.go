package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// The files of the order service in the directory of a run.
const firstOrders, secondOrders, ordersConfig = "orders.lua", "orders_v2.lua", "orders.ini"

// restoreStep is the time for calls to pile up before a backup, for payments to go on after it, and
// for each leader of a restored cluster to send what it must not.
const restoreStep = 2 * time.Second

// shop is a run with -orders.
type shop struct {
	*nemesis
	providers *providers
	close     func()       // stops the customers
	refs      atomic.Int64 // the last reference

	accepting sync.Mutex // guards books.Accepted while customers run
	books     books
}

// runOrders runs examples/orders under storms and restores, and prints the verdicts on its books.
// It reports whether all are passed.
func runOrders(ctx context.Context, dir string, o options) (passed bool, err error) {
	s := &shop{providers: newProviders(o.seed)}
	defer s.providers.Close()
	if err := errors.Join(copyScripts(dir), s.configure(dir)); err != nil {
		return false, err
	}
	c, err := newCluster(ctx, dir, o)
	if err != nil {
		return false, err
	}
	defer c.close()
	s.nemesis = newNemesis(c, o)
	if err := s.enableAccess(); err != nil {
		return false, err
	}
	s.trade(ctx)
	var verdicts testcluster.Verdicts
	if !verdicts.Fail("last reads", s.closeBooks(ctx)) {
		s.books.judge(&verdicts)
	}
	g, err := c.Agree(ctx)
	verdicts.Judge("agreement", err, "%d nodes, index %d, digest %016x, %s", len(c.Members()),
		g.AppliedIndex, g.Digest, g.Machine)
	c.finding(c.Stop(syscall.SIGTERM))
	c.judgeFindings(&verdicts)
	table := tabwriter.NewWriter(o.out, 0, 0, 2, ' ', 0)
	s.printFaults(table)
	fmt.Fprintln(table)
	text, err := json.Marshal(s.books)
	err = errors.Join(err, os.WriteFile(filepath.Join(dir, "books.json"), text, 0o600),
		table.Flush(), ctx.Err())
	return verdicts.Print(o.out), err
}

// exampleDir returns the directory of an example.
func exampleDir(name string) (string, error) {
	dir, err := exec.Command("go", "list", "-f", "{{.Dir}}",
		"github.com/tidelock-raft/tidelock/examples/"+name).Output()
	if err != nil {
		return "", fmt.Errorf("find examples/%s: %w", name, err)
	}
	return string(bytes.TrimSpace(dir)), nil
}

// copyScripts copies both versions of the example into a directory.
func copyScripts(dir string) error {
	example, err := exampleDir("orders")
	if err != nil {
		return err
	}
	for _, name := range []string{firstOrders, secondOrders} {
		text, err := os.ReadFile(filepath.Join(example, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// configure writes the configuration of the history that begins.
func (s *shop) configure(dir string) error {
	text := s.providers.config(len(s.books.Restored))
	return os.WriteFile(filepath.Join(dir, ordersConfig), text, 0o600)
}

// enableAccess adds the users, and turns access control on.
func (s *shop) enableAccess() (err error) {
	for user, role := range map[string]string{"app": "write", "root": "admin"} {
		if _, err := s.cluster.operate("user", "add", user, "--role", role, "--no-password"); err != nil {
			return err
		}
	}
	if s.cluster.token, err = s.cluster.operate("token", "create", "root"); err != nil {
		return err
	}
	config := s.cluster.Config()
	config.Credentials = &core.Credentials{Token: s.cluster.token}
	_, err = s.cluster.operate("access", "enable")
	return errors.Join(err, s.cluster.Connect(config))
}

// trade runs the customers under storms, each of which is followed by a restore. Version 2 is
// pushed in the storm at half of the time.
func (s *shop) trade(ctx context.Context) {
	faults, stopFaults := context.WithTimeout(ctx, s.options.duration)
	defer stopFaults()
	s.open(ctx)
	defer func() { s.close() }()
	for r, isPushed := s.stream(0), false; faults.Err() == nil && !s.cluster.hasFindings(); {
		var pushing sync.WaitGroup
		if !isPushed && time.Since(s.start)+stormTime >= s.options.duration/2 {
			isPushed = true
			pushing.Go(func() { s.pushSecond(faults) }) // ends within testcluster.Patience
		}
		s.storm(faults, r)
		pushing.Wait()
		if ctx.Err() == nil {
			begin := time.Since(s.start)
			s.cluster.finding(s.restoreAndResume(ctx))
			s.record(event{"restore", "all", begin, time.Since(s.start)})
		}
	}
}

// pushSecond pushes version 2 once the storm has begun.
func (s *shop) pushSecond(ctx context.Context) {
	testcluster.Sleep(ctx, longestHold)
	begin := time.Since(s.start)
	s.retry("push a script", func() bool {
		// Refused, unknown or done: the status shows it.
		_, _ = s.cluster.operate("script", "push", filepath.Join(s.cluster.dir, secondOrders))
		_, g := s.cluster.Leader()
		return strings.Contains(g.Machine, "v2")
	})
	s.record(event{"new script", "all", begin, time.Since(s.start)})
}

// restoreAndResume saves a backup with pending calls, lets the cluster go on, and replaces it by
// the backup. The new cluster takes payments and changes its leader before it may send.
func (s *shop) restoreAndResume(ctx context.Context) error {
	c := s.cluster
	backup := filepath.Join(c.backups(), "orders.snap")
	s.providers.isDown.Store(true)
	testcluster.Sleep(ctx, restoreStep)
	_, err := s.cluster.operate("cluster", "snapshot", "save", backup)
	s.providers.isDown.Store(false)
	if err != nil {
		return err
	}
	testcluster.Sleep(ctx, restoreStep)
	c.finding(c.Stop(syscall.SIGKILL))
	s.close()

	s.books.Restored = append(s.books.Restored, nil)
	history := len(s.books.Restored)
	c.finding(s.configure(c.dir))
	s.startFrom(backup)
	if s.books.Restored[history-1], _, err = s.read(ctx); err != nil {
		return err
	}
	s.open(ctx)
	testcluster.Sleep(ctx, restoreStep)
	election := fault{"kill the leader before resume", killing(syscall.SIGKILL, leaders)}
	s.strike(ctx, election, nil, restoreStep)
	s.awaitWhole()
	testcluster.Sleep(ctx, restoreStep)
	s.providers.resume(history)
	_, err = s.cluster.operate("calls", "resume")
	return err
}

// closeBooks waits for the last answers, and reads the result.
func (s *shop) closeBooks(ctx context.Context) (err error) {
	_ = testcluster.Await(ctx, "the last answers", func() bool { // the verdicts name what is missing
		paying, _, err := s.read(ctx, "paying")
		return err != nil || len(paying) == 0
	})
	s.books.Orders, s.books.Revenue, err = s.read(ctx)
	s.books.Charges = s.providers.charges()
	return err
}
