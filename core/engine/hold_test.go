package engine

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// writing returns a desk that leads alone and is writing command 1.
func writing(t *testing.T, n notes) *desk {
	t.Helper()
	d := newDesk(t, Config{Node: 1}, 1)
	d.until("leader", d.leads)
	d.until("no write", func() bool { return len(d.engine.writes) == 0 })
	d.ask(n, command(1, 0))
	d.slow()
	return d
}

// slow runs a step with a slow disk.
func (d *desk) slow() {
	d.t.Helper()
	d.in.Wrote = 0
	d.step()
}

func (d *desk) proposed() int {
	count := 0
	for i := range d.out.Write {
		count += len(d.out.Write[i].Entries)
	}
	return count
}

// TestCommandsGatherDuringAWrite: commands that arrive during a write form the next one.
func TestCommandsGatherDuringAWrite(t *testing.T) {
	n := notes{}
	d := writing(t, n)
	wrote := d.in.Wrote
	for token := range uint64(3) {
		d.ask(n, command(2+token, 10))
		d.slow()
		if d.proposed() != 0 {
			t.Fatalf("command %d did not wait for the write under way", 2+token)
		}
	}
	d.in.Wrote = wrote
	d.step()
	if d.proposed() != 3 {
		t.Errorf("%d commands were written after the write, want 3", d.proposed())
	}
	d.until("answers", func() bool { return len(n) == 4 })
	for token, r := range n {
		if r.Err != nil || r.Index != core.Index(token)+1 {
			t.Errorf("command %d: index %d, error %v", token, r.Index, r.Err)
		}
	}
}

// TestOnlySoManyCommandsWait: many or large commands do not wait for the write in progress.
func TestOnlySoManyCommandsWait(t *testing.T) {
	for name, c := range map[string]struct{ count, size int }{
		"many": {MaxHeld, 0}, "large": {2, maxHeldBytes / 2},
	} {
		n := notes{}
		d := writing(t, n)
		for i := range c.count {
			d.slow()
			if d.proposed() != 0 {
				t.Fatalf("%s: %d commands did not wait", name, i)
			}
			d.ask(n, command(uint64(i)+2, c.size))
		}
		d.slow()
		if d.proposed() != c.count {
			t.Errorf("%s: %d commands were written, want %d", name, d.proposed(), c.count)
		}
	}
}

// TestCommandsThatWaitAreRefused: commands that were not proposed yet fail with the certainty that
// they were not applied.
func TestCommandsThatWaitAreRefused(t *testing.T) {
	t.Run("in another term", func(t *testing.T) {
		n := notes{}
		d := newDesk(t, Config{Node: 1}, 1, 2, 3)
		for _, kind := range []core.MessageKind{core.MsgPreVote, core.MsgVote} {
			d.until("campaign", func() bool { return len(d.take(kind)) > 0 })
			d.in.Messages = append(d.in.Messages, core.Message{
				Kind: kind + 1, Group: core.DefaultGroup, From: 2, To: 1, Term: 1,
			})
		}
		d.until("leader", d.leads)
		d.slow()
		d.ask(n, command(2, 0))
		d.slow()
		d.in.Messages = append(d.in.Messages, core.Message{
			Kind: core.MsgAppend, Group: core.DefaultGroup, From: 3, To: 1, Term: 2, Round: 1,
		})
		d.slow()
		var other *core.NotLeaderError
		if !errors.As(n[2].Err, &other) {
			t.Errorf("got %v, want that this node does not lead", n[2].Err)
		}
	})
	t.Run("at the end", func(t *testing.T) {
		n := notes{}
		d := writing(t, n)
		d.ask(n, command(2, 0))
		d.slow()
		d.engine.Abandon(&d.out)
		for _, a := range d.out.Answers {
			a.Caller.Replied(a.Token, a.Reply)
		}
		if !errors.Is(n[1].Err, core.ErrUnknownOutcome) || !errors.Is(n[2].Err, core.ErrClosed) {
			t.Errorf("got %v and %v, want unknown and closed", n[1].Err, n[2].Err)
		}
	})
}

// TestGroupsGatherDuringAWrite: the commands of all groups wait for the write in progress, and for
// no later one.
func TestGroupsGatherDuringAWrite(t *testing.T) {
	d, n := newCrowd(t, Config{}, 3), notes{}
	d.ask(n, command(1, 0))
	d.slow()
	first := d.in.Wrote
	d.ask(n, to(2, command(2, 0)))
	d.ask(n, to(3, command(3, 0)))
	d.slow()
	if d.proposed() != 0 || !d.engine.Holds() {
		t.Fatalf("%d commands did not wait for the write of another group", d.proposed())
	}
	for token := range uint64(MaxHeld) { // these do not wait, and form a second write
		d.ask(n, command(10+token, 0))
	}
	d.slow()
	d.in.Wrote = first
	d.step()
	if d.proposed() != 2 {
		t.Errorf("%d commands were written after the first write, want 2", d.proposed())
	}
}

// TestCommitIndexWaitsForATick: while the node writes for another group. It never waits on a quiet
// node.
func TestCommitIndexWaitsForATick(t *testing.T) {
	for _, isBusy := range []bool{false, true} {
		p := newReplicas(t, placedConfig, 2)
		d, n := p.leaderOf(2), notes{}
		d.ask(n, to(2, command(1, 0)))
		p.step()
		p.step()
		if isBusy {
			e := d.engine
			e.writes = append(e.writes, groupWrite{e.groups[0], 0, e.batch + 9})
		}
		hasSent := func() bool {
			return slices.ContainsFunc(d.take(core.MsgAppend), func(m core.Message) bool {
				return m.Group == 2 && m.Commit == n[1].Index
			})
		}
		d.now -= 10e6 // no tick
		d.step()
		if n[1].Index == 0 || hasSent() == isBusy {
			t.Fatalf("busy %v: the command has index %d, and the commit index is sent wrongly", isBusy,
				n[1].Index)
		}
		d.step()
		if isBusy && !hasSent() {
			t.Error("the tick has not sent the commit index")
		}
	}
}

// TestCommandsWaitWhileAGroupCloses: those of the group that is left are still proposed.
func TestCommandsWaitWhileAGroupCloses(t *testing.T) {
	d, n := newCrowd(t, Config{}, 2), notes{}
	d.ask(n, to(2, command(1, 0)))
	d.slow()
	d.ask(n, to(2, command(2, 0)))
	d.ask(n, command(3, 0))
	d.slow()
	d.closeReplica(2)
	d.until("answers", func() bool { return len(n) == 3 })
	if !errors.Is(n[1].Err, core.ErrUnknownOutcome) || !errors.Is(n[2].Err, core.ErrNotLeader) ||
		n[3].Err != nil {
		t.Errorf("got %+v", n)
	}
}
