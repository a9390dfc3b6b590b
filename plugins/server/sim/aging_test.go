package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// agedChecker checks that a healed cluster removes the commands in its logs within two periods.
type agedChecker struct {
	Bystander
	w *World
}

// Started implements Observer.
func (c *agedChecker) Started(h *Host) { c.w = h.w }

// check runs the world on, which has ended its seed.
func (c *agedChecker) check() error {
	w, newest := c.w, core.Index(0)
	hosts := w.membersOf(w.undamaged())
	for _, h := range hosts {
		for _, e := range w.oracle.disk(h.ID).entries {
			if e.Kind == core.EntryCommand || e.Kind == core.EntrySession {
				newest = max(newest, e.Index)
			}
		}
	}
	// A snapshot that has failed under the faults is repeated after at most 32 times DigestTicks.
	e := &w.Options.Engine
	limit := core.Instant(2*e.LogAge) + core.Instant(40*e.DigestTicks)*10*Millisecond
	at := 0
	err := w.Until(limit, fmt.Sprint("log without entry ", newest), func() bool {
		at = slices.IndexFunc(hosts, func(h *Host) bool {
			return h.Up() && h.Status().FirstIndex <= newest
		})
		return at < 0
	})
	if err != nil && at >= 0 {
		return fmt.Errorf("%w: host %d is %+v", err, hosts[at].ID, hosts[at].Status())
	}
	return err
}

// TestAgingSeeds runs seeds with periods so short that entries grow old during the faults.
func TestAgingSeeds(t *testing.T) {
	for n := range uint64(cmp.Or(*seeds, 3)) {
		seed := cmp.Or(*first, 1024) + n // in 1024, a leader kept its log for a follower that was gone
		var base Options
		base.Engine.LogAge = int64(1+seed%4) * int64(500*Millisecond)
		c := new(agedChecker)
		outcome := Run(Draw(seed, base), c)
		if outcome.Err == nil {
			outcome.Err = c.check()
		}
		if outcome.Failed() {
			t.Errorf("%v", outcome)
		}
	}
}

// filesWith returns the files of a host that have a text.
func (s *stage) filesWith(h *Host, text string) (found []string) {
	for _, dir := range []string{"wal", "snapshots"} {
		names, err := h.Disk.List(dir)
		s.ok(err)
		for _, name := range names {
			content, err := vfs.ReadFile(h.Disk, dir+"/"+name, 1<<30)
			s.ok(err)
			if bytes.Contains(content, []byte(text)) {
				found = append(found, name)
			}
		}
	}
	return found
}

// TestDeletedValueLeavesAllFiles runs with the default period, and restarts a follower within it.
func TestDeletedValueLeavesAllFiles(t *testing.T) {
	const secret, period = "ann-secret@example.org", 30 * Minute
	var o Options
	o.Engine.Tick, o.Engine.TailEntries = int64(100*Millisecond), 10_000 // fewer steps
	staged(t, o, 1, func(s *stage) {
		s.put("user", secret)
		s.run(period + Minute)
		s.fate(s.send(s.leader().ID, "del", "user"))
		s.run(period - 10*Minute)
		follower := s.other(s.leader().ID)
		s.equal("files with the value", len(s.filesWith(follower, secret)) > 0, true)
		s.power(follower.ID)
		s.start(follower.ID)
		s.run(period + 10*Minute)
		writes := 0
		for _, h := range s.w.Hosts {
			s.ok(h.store.(core.ErasingStore).Erase(func(int) error { return nil }))
			s.equal("files with the value", fmt.Sprint(s.filesWith(h, secret)), "[]")
			h.DiskFault = func(op vfs.Op) error {
				if op.Kind.Changes() {
					writes++
				}
				return nil
			}
		}
		s.run(2 * period)
		s.equal("writes of the idle cluster", writes, 0)
	})
}
