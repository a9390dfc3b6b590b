package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// events begin after a percentage of the run. The restarts come early, so that each process of a
// full run lives for an hour. The last two fifths are calm.
var events = []struct {
	percent time.Duration
	name    string
	run     func(*soak, context.Context) error
}{
	{12, "rolling restart", (*soak).restartAll},
	{17, "killed leader", (*soak).killLeader},
	{30, "push with a conversion", (*soak).push},
	{45, "mistaken deletion", (*soak).deleteAndUndo},
}

// version2 turns shop.lua into a version with a currency, the command that undo.md needs, and a
// query that runs the invariant.
var version2 = []string{
	"---@field parcel? string", "---@field parcel? string\n---@field currency? string",
	"revision = 0,", `revision = 0, currency = "EUR",`,
	"version = 1,", `version = 2, convert = { orders = function(order)
		order.currency = order.currency or "EUR"
		return order
	end },`,
	"local function invariant()", `commands.put_missing = json.with_nulls(function(key, value)
		if not orders:has(key) then orders:set(key, value) end
	end)
	local function invariant()`,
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
		if err := s.restart(ctx, p.ID, "stop --time 30", "0"); err != nil {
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
	return s.restart(ctx, leader.ID, "kill", "137")
}

// restart ends a node by a command of docker, and starts it once `why` has reported it down.
func (s *soak) restart(ctx context.Context, id core.NodeID, how, wantCode string) error {
	defer s.alarms.excuse(ofRestart(id))()
	began := time.Now()
	code, err := s.output(ctx, "docker %s %s >/dev/null && docker wait %[2]s", how, s.container(id))
	if err != nil || code != wantCode {
		return errors.Join(err, fmt.Errorf("node %d: got exit code %s, want %s", id, code, wantCode))
	}
	err = s.awaitWhy(ctx, "the node is down", func(found []finding) bool {
		return slices.ContainsFunc(found, func(f finding) bool { return f.Cause == "down" })
	})
	if err == nil {
		err = s.sh(ctx, "docker start %s", s.container(id))
	}
	if err == nil {
		err = s.awaitCalm(ctx)
	}
	if err == nil {
		s.logf("  node %d is back after %v", id, time.Since(began).Round(100*time.Millisecond))
	}
	return err
}

func (s *soak) push(ctx context.Context) error {
	if err := s.edit("shop.lua", "shop_v2.lua", version2...); err != nil {
		return err
	}
	if err := s.show(ctx, "raft-client script push shop_v2.lua --wait"); err != nil {
		return err
	}
	return s.load.ask(ctx, "converted", nil)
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
		err = s.undo(ctx, spared.First, spared.Last)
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

// undo follows docs/operate/undo.md, for the shipped orders up to last. first is one of them.
func (s *soak) undo(ctx context.Context, first, last int) error {
	out, err := s.output(ctx, "raft-client log blame %d --collection orders --output json", first)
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
	defer s.alarms.excuse(ofCopy("earlier"))()
	for _, line := range []string{
		fmt.Sprint("raft-client machine restore earlier --before ", blamed.Entry.Index),
		fmt.Sprintf(`raft-client export orders --on-machine earlier |
			jq -c 'select(.key <= %d and .value.status == "shipped")' |
			raft-client import - --command put_missing`, last),
		"raft-client machine drop earlier --confirm earlier",
	} {
		if err := s.show(ctx, "%s", line); err != nil {
			return err
		}
	}
	return s.awaitCalm(ctx)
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
