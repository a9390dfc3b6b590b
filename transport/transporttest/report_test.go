package transporttest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/memory"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// dropping returns the defect of losing the messages that match.
func dropping(match func(core.Message) bool) defect {
	return func(_ *memory.Config, _ *filter, b *broken) {
		b.send = func(next core.Transport, to core.Addr, msgs []core.Message) {
			next.Send(to, slices.DeleteFunc(slices.Clone(msgs), match))
		}
	}
}

// changing returns the defect of changing messages.
func changing(change func(*core.Message)) defect {
	return func(_ *memory.Config, _ *filter, b *broken) {
		b.send = func(next core.Transport, to core.Addr, msgs []core.Message) {
			next.Send(to, copied(msgs, change))
		}
	}
}

// checkNamed returns a check of Checks or OptionChecks.
func checkNamed(name string) transporttest.Check {
	all := append(transporttest.Checks(), transporttest.OptionChecks()...)
	return all[slices.IndexFunc(all, func(c transporttest.Check) bool { return c.Name == name })]
}

func TestReportSaysWhatHappenedToAMessage(t *testing.T) {
	const maxReportBytes = 1000
	tenth := dropping(func(m core.Message) bool { return m.Token == 10 })
	long := dropping(func(m core.Message) bool { return len(m.Data) >= 1<<20 })
	cut := changing(func(m *core.Message) { m.Data = m.Data[:min(len(m.Data), 100)] })
	blocking := func(_ *memory.Config, _ *filter, b *broken) {
		b.send = func(next core.Transport, to core.Addr, msgs []core.Message) {
			if len(msgs[0].Data) > 0 && msgs[0].Token == 0 {
				<-time.After(time.Minute)
			}
			next.Send(to, msgs)
		}
	}
	for _, c := range []struct {
		check       string
		defect      defect
		want, never string
	}{
		{"ReadOnlyForEver", tenth, "1 of 2000 messages never arrived; the first is message 10 (",
			"changed"},
		{"ReadOnlyForEver", defects["ReadOnlyForEver"], "changed after it was delivered", "never arr"},
		{"ReadOnlyForEver", cut, "arrived changed: Data has 100 bytes, want 101", "delivered"},
		{"Faithful", long, "never arrived; the first is message 1 (Forward, about 1048", "changed"},
		{"Faithful", cut, "arrived changed: Data has 100 bytes, want 1048576", "never arrived"},
		{"Faithful", defects["Faithful"], "arrived changed: Hint is ", "never sent"},
		{"Faithful", furtherDefects["Faithful"][0], "4096 entries, want 20000", "never sent"},
		{"Big", long, "never arrived; the first is message 1 (Forward, about 7", "changed"},
		{"Big", cut, "arrived changed: Data has 100 bytes, want 6290432", "never arrived"},
		{"Order", tenth, "only 999 of 1000 messages arrived at node 2", "after 9"},
		{"Order", furtherDefects["Order"][1], "message 50 arrived twice", "after 50"},
		{"Order", dropping(func(core.Message) bool { return true }),
			"a first message of node 1 reaches node 2", "1000"},
		{"CallersSlice", defects["CallersSlice"], "was read after Send had returned", "arrived after"},
		{"SlowPeer", blocking, "Send to a node that stalls still runs", "arrive"},
	} {
		err := verify(t, checkNamed(c.check), c.defect)
		if err == nil {
			t.Errorf("%s passes, want %q", c.check, c.want)
			continue
		}
		_, got, _ := strings.Cut(err.Error(), "\n") // after the rule
		if !strings.Contains(got, c.want) || strings.Contains(got, c.never) || len(got) > maxReportBytes {
			t.Errorf("%s: got %.300q of %d bytes, want %q and no %q",
				c.check, got, len(got), c.want, c.never)
		}
	}
}
