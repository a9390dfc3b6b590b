package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// events begin after a percentage of the run. The restarts come early, so that each process of a
// full run lives for an hour. The replacement comes first, so that the retained log of the new
// volume expires too. The last two fifths are calm.
var events = []struct {
	percent time.Duration
	name    string
	run     func(*soak, context.Context) error
}{
	{5, "profiles", (*soak).profile},
	{7, "replaced host", (*soak).replaceHost},
	{12, "rolling restart", (*soak).restartAll},
	{17, "killed leader", (*soak).killLeader},
	{27, "profiles", (*soak).profile},
	{30, "replay, and push with a conversion", (*soak).push},
	{45, "mistaken deletion", (*soak).deleteAndUndo},
	{55, "profiles", (*soak).profile},
	{75, "profiles", (*soak).profile},
	{95, "profiles", (*soak).profile},
}

// version2 turns shop.lua into a version with a currency, and a query that runs the invariant.
var version2 = []string{
	"---@field parcel? string", "---@field parcel? string\n---@field currency? string",
	"revision = 0,", `revision = 0, currency = "EUR",`,
	"version = 1,", `version = 2, migrations = { { name = "currency",
		convert = { orders = function(order) order.currency = "EUR" return order end },
		revert = { orders = function(order) order.currency = nil return order end } } },`,
	"---@type tidelock.Machine", "function queries.audit() invariant() end\n---@type tidelock.Machine",
}

func (s *soak) runEvents(ctx context.Context) error {
	for _, e := range events {
		if !testcluster.Sleep(ctx, time.Until(s.began.Add(s.duration*e.percent/100))) {
			return context.Cause(ctx)
		}
		s.logf("%s", e.name)
		if err := e.run(s, ctx); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	s.logf("the events are over")
	return nil
}

func (s *soak) restartAll(ctx context.Context) error {
	for _, p := range s.places {
		if err := s.restart(ctx, p, "stop --time 30", "0"); err != nil {
			return err
		}
	}
	return nil
}

func (s *soak) killLeader(ctx context.Context) error {
	leader, err := s.cluster.AwaitLeader(ctx)
	if err != nil {
		return err
	}
	return s.restart(ctx, leader.Place, "kill", "137")
}

// restart ends a node by a command of docker, and starts it once `why` has reported it down.
func (s *soak) restart(ctx context.Context, p testcluster.Place, how, wantCode string) error {
	defer s.alarms.excuse(ofRestart(p.ID))()
	began := time.Now()
	if err := s.stop(ctx, p, how, wantCode); err != nil {
		return err
	}
	return s.start(ctx, p, began)
}

// replaceHost kills the first node, and starts an empty one at its address. As
// docs/operate/nodes.md says, that one must get the id and the vote without a command.
func (s *soak) replaceHost(ctx context.Context) error {
	p := s.places[0]
	defer s.alarms.excuse(ofReplacement(p))()
	began := time.Now()
	err := s.stop(ctx, p, "kill", "137")
	if err == nil {
		err = errors.Join(s.removeContainer(ctx, s.container(p)), os.RemoveAll(p.Dir))
	}
	if err == nil {
		err = s.createContainer(ctx, p)
	}
	if err == nil {
		err = s.start(ctx, p, began)
	}
	if err != nil {
		return err
	}
	status, err := s.cluster.Admin.Status(ctx, p.API)
	if err != nil {
		return err
	}
	group, _ := status.Group(core.DefaultGroup)
	voters := 0
	for _, m := range group.Members {
		if m.Role == "voter" {
			voters++
		}
	}
	if status.Node != p.ID || voters != nodes || len(group.Members) != nodes {
		return fmt.Errorf("got node %d and %d voters of %d members, want node %d and %d voters",
			status.Node, voters, len(group.Members), p.ID, nodes)
	}
	return nil
}

// stop ends a node by a command of docker, and waits until `why` reports it down.
func (s *soak) stop(ctx context.Context, p testcluster.Place, how, wantCode string) error {
	s.meter.follow(int(p.ID)-1, 0)
	code, err := s.output(ctx, "docker %s %s >/dev/null && docker wait %[2]s", how, s.container(p))
	if err != nil || code != wantCode {
		return errors.Join(err, fmt.Errorf("node %d: got exit code %s, want %s", p.ID, code, wantCode))
	}
	return s.awaitWhy(ctx, "the node is down", func(found []finding) bool {
		return slices.ContainsFunc(found, func(f finding) bool { return f.Cause == "down" })
	})
}

// start starts a node, and waits until `why` reports nothing of it.
func (s *soak) start(ctx context.Context, p testcluster.Place, stopped time.Time) error {
	err := s.sh(ctx, "docker start %s", s.container(p))
	if err == nil {
		err = s.followNode(ctx, p)
	}
	if err == nil {
		err = s.awaitCalm(ctx)
	}
	if err == nil {
		s.logf("  node %d is back after %v", p.ID, time.Since(stopped).Round(100*time.Millisecond))
	}
	return err
}

func (s *soak) push(ctx context.Context) error {
	if err := s.edit("shop.lua", "shop_v2.lua", version2...); err != nil {
		return err
	}
	if err := s.tryVersion2(ctx); err != nil {
		return err
	}
	if err := s.show(ctx, "raft-client script push shop_v2.lua --wait"); err != nil {
		return err
	}
	return s.load.ask(ctx, "converted", nil)
}

// replay is the report of `script push --replay`.
type replay struct {
	Calls, Differ, Skipped int
	Groups                 []struct {
		Function string
		Fields   []string
		Calls    int
	}
}

// tryVersion2 follows "A risky push" of docs/scripts/debug.md. The exit code is 1, as calls differ.
func (s *soak) tryVersion2(ctx context.Context) error {
	out, err := s.output(ctx, "raft-client script push shop_v2.lua --replay 1h --output json; "+
		"test $? = 1")
	if err != nil {
		return err
	}
	var r replay
	if err = json.Unmarshal([]byte(out), &r); err == nil {
		err = r.check()
	}
	if err != nil {
		return fmt.Errorf("replay: %w\n%s", err, out)
	}
	s.logf("  %d calls ran again; %d differ, only in the currency", r.Calls, r.Differ)
	return nil
}

// check returns an error unless the new currency of the returned orders is the only difference.
func (r replay) check() error {
	if r.Differ == 0 || r.Skipped > 0 {
		return fmt.Errorf("%d of %d calls differ and %d are skipped, want some and none", r.Differ,
			r.Calls, r.Skipped)
	}
	for _, g := range r.Groups {
		if !slices.Equal(g.Fields, []string{"result.currency"}) {
			return fmt.Errorf("%d calls of %s differ in %v", g.Calls, g.Function, g.Fields)
		}
	}
	return nil
}

// show runs a command of an operator, and prints what it says.
func (s *soak) show(ctx context.Context, format string, args ...any) error {
	out, err := s.output(ctx, "{ %s; } 2>&1", fmt.Sprintf(format, args...))
	if err == nil {
		for line := range strings.Lines(out) {
			s.logf("  %s", strings.TrimSpace(line))
		}
	}
	return err
}

// deleteAndUndo purges orders behind the back of the ledger, which must miss exactly those.
func (s *soak) deleteAndUndo(ctx context.Context) error {
	var spared struct{ Orders, First, Last int }
	err := s.load.ask(ctx, "spare", &spared)
	if err == nil {
		err = s.show(ctx, "raft-client call purge %d", spared.Last)
	}
	if err == nil {
		err = s.wantLost(ctx, spared.Orders)
	}
	if err == nil {
		err = s.undo(ctx, spared.First)
	}
	if err == nil {
		err = s.wantLost(ctx, 0)
	}
	if err != nil {
		return err
	}
	return s.load.ask(ctx, "release", nil)
}

func (s *soak) wantLost(ctx context.Context, want int) error {
	var lost struct{ Orders int }
	if err := s.load.ask(ctx, "lost", &lost); err != nil {
		return err
	}
	if lost.Orders != want {
		return fmt.Errorf("the ledger misses %d orders, want %d", lost.Orders, want)
	}
	s.logf("  the ledger misses %d orders", want)
	return nil
}

// undo follows docs/operate/undo.md, for the entry that has deleted an order.
func (s *soak) undo(ctx context.Context, order int) error {
	out, err := s.output(ctx, "raft-client log blame %d --collection orders --output json", order)
	if err != nil {
		return err
	}
	var blamed struct {
		Deleted bool
		Entry   struct{ Index core.Index }
	}
	if err := json.Unmarshal([]byte(out), &blamed); err != nil || !blamed.Deleted {
		return errors.Join(err, fmt.Errorf("log blame names no deletion: %s", out))
	}
	if err := s.show(ctx, "raft-client log undo %d", blamed.Entry.Index); err != nil {
		return err
	}
	return s.show(ctx, "raft-client log undo %d --confirm", blamed.Entry.Index)
}

// checkArchive restores the state of an index from the backups, and compares the digests.
func (s *soak) checkArchive(ctx context.Context, want core.GroupStatus) error {
	if err := s.sh(ctx, "raft-client call purge 0"); err != nil { // an entry after that index
		return err
	}
	var out string
	var err error
	late := testcluster.Await(ctx, "the last entries in the archive", func() bool {
		out, err = s.output(ctx, `env -i PATH="$PATH" tidelock restore %s --before %d `+
			"--cluster trial --id 1 --data trial 2>&1", s.backupURL(), want.AppliedIndex+1)
		isEarly := err != nil && strings.Contains(err.Error(), "is not covered")
		return !isEarly || !testcluster.Sleep(ctx, time.Second)
	})
	// The digest of the line OK is another one, because the restore pauses the outgoing requests.
	if err == nil && !strings.Contains(out, fmt.Sprintf(", digest=%d", want.Digest)) {
		err = fmt.Errorf("got %s, want the digest %d", out, want.Digest)
	}
	return errors.Join(late, err)
}
